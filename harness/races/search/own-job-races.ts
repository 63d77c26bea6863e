/**
 * Keeps one bug from being reported again for every pair. If `buy` stores its job before its order, the job can
 * overtake it whenever `buy` is held, also in a race with an unrelated request. So what a request gets wrong by itself
 * is recorded here, and is left out of its races with other requests.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { isHold } from '../observation/observation.ts';
import type { LiveExperiment } from './experiment.ts';

export class OwnJobRaces {
  /** Maps `nameHeldWork` to the `nameWrongData` of each failure that this work has shown without another request. */
  readonly #wrongDataByHeldWork = new Map<string, Set<string>>();

  /** Remembers the anomaly if it is a failure in a race between a single request and its own jobs. */
  learn(experiment: LiveExperiment, anomaly: Anomaly): void {
    const racesOwnJobs = experiment.trial.requests.length === 1 && isHold(experiment.schedule);
    if (!racesOwnJobs || anomaly.severity !== 'failure') return;
    const wrongData = this.#wrongDataByHeldWork.getOrInsertComputed(
      nameHeldWork(experiment),
      () => new Set(),
    );
    wrongData.add(nameWrongData(anomaly));
  }

  /** Whether the anomaly is from a race of two requests, and the held request gets the same data wrong by itself. */
  explains(experiment: LiveExperiment, anomaly: Anomaly): boolean {
    const isRaceOfPair = isHold(experiment.schedule) && experiment.schedule.order.length === 2;
    if (!isRaceOfPair) return false;
    return this.#wrongDataByHeldWork.get(nameHeldWork(experiment))?.has(nameWrongData(anomaly)) === true;
  }
}

/** Returns a key for what the trial has held: `request pay`, or `job pay` for a job of that request. */
function nameHeldWork({ schedule: { order, breakpoint }, trial }: LiveExperiment): string {
  return `${breakpoint?.isJob === true ? 'job' : 'request'} ${trial.requests[order[0]]}`;
}

/** Returns the anomaly's table. An anomaly without a table gives its origin, such as the name of an invariant. */
function nameWrongData({ table, origin }: Anomaly): string {
  return table ?? origin;
}
