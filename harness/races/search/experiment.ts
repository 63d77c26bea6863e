/** An experiment with all that is needed to run it again. */
import type { Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-runner.ts';
import type { Experiment } from '../observation/observation.ts';

export interface LiveExperiment extends Experiment {
  readonly schedule: TrialPlan;
  readonly precautions: Precautions;
  readonly trial: Trial;
  readonly orders: readonly Trial[];
  readonly alone: readonly Trial[];
  /** For a trial of one request: the pair that a repro must name to come to its starting state. */
  readonly pair?: readonly string[] | undefined;
}

export type SerialRuns = Pick<LiveExperiment, 'orders' | 'alone'>;
