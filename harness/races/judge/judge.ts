import type { Anomaly } from '../../history/external/races.ts';
import type { Observation, SerialRuns } from '../observation.ts';
import type { Noise } from './noise.ts';

/** Judges two requests that ran at once. */
export function judgeSchedule(_trial: Observation, _serial: SerialRuns, _noise: Noise): Anomaly | undefined {
  throw new Error('not written yet');
}

/** Judges a request whose connection was broken, against a run of it alone without a fault. */
export function judgeBreak(_trial: Observation, _alone: Observation, _noise: Noise): Anomaly | undefined {
  throw new Error('not written yet');
}
