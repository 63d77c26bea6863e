/**
 * An *experiment* is a *trial*, in which requests overlap or meet a fault, together with the undisturbed runs that the
 * trial is compared with. The judge needs only the results (`Experiment`). The search also keeps how the trial was run,
 * so that confirm.ts can run the same experiment again after a fresh start of the application.
 */
import type { Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import type { Experiment } from '../observation/observation.ts';

export interface LiveExperiment extends Experiment {
  /** Which request begins, and at which statement it is held or meets a fault. */
  readonly schedule: TrialPlan;
  /** The additional waits and restarts with which the trial was run. */
  readonly precautions: Precautions;
  readonly trial: Trial;
  /** The runs of a pair one after the other: one for each order. Empty for a single request. */
  readonly orders: readonly Trial[];
  /** For each of the trial's requests: a run of that request alone. */
  readonly alone: readonly Trial[];
  /**
   * The requests that a replay must select to reach this trial, if they are not the trial's own requests. A recorded
   * request may fail only on the data from which it is raced with a partner, and the replay must then name that pair.
   */
  readonly pair?: readonly string[] | undefined;
}

export type SerialRuns = Pick<LiveExperiment, 'orders' | 'alone'>;
