/** An experiment together with how its trial was run, so that it can be run again after a fresh start. */
import type { Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import type { Experiment } from '../observation/observation.ts';

export interface LiveExperiment extends Experiment {
  readonly schedule: TrialPlan;
  readonly precautions: Precautions;
  readonly trial: Trial;
  readonly orders: readonly Trial[];
  readonly alone: readonly Trial[];
  /**
   * The requests that a replay must select to reach this trial, if they are not the trial's own requests. A recorded
   * request may fail only on the data from which it is raced with a partner, and the replay must then name that pair.
   */
  readonly pair?: readonly string[] | undefined;
}

export type SerialRuns = Pick<LiveExperiment, 'orders' | 'alone'>;
