/** The input and the output that the parts of the judge share. */
import { messageTemplate } from '../../history/failure-name.ts';
import type { Anomaly, RequestOutcome } from '../../history/external/races.ts';
import type { Experiment, Observation } from '../observation/observation.ts';
import { type Mismatch, type State, groupByTable } from '../observation/state.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { Excuses } from './exemptions.ts';

/** Something that is wrong with a trial. The search needs the fields below, but does not store them in its report. */
export interface JudgedAnomaly extends Anomaly {
  /** The statement of the trial that has read the outdated data on which a request has acted. */
  readonly decidedBy?: ObservedStatement | undefined;
  /** Whether the anomaly is named after data that no request reads, such as a log. */
  readonly isUnread?: boolean;
  /** The code of the database error behind a warning, such as `SQLSTATE 40001`. */
  readonly errorCode?: string;
}

export interface Evidence extends Experiment {
  readonly profile: AppProfile;
  /** Collects the rules that let a difference pass. The parts of the judge add to it. */
  readonly excuses: Excuses;
  readonly trialState: State;
  /**
   * The undisturbed runs whose data counts as correct: the requests one after the other, or a single request alone.
   * The list ends with the further orders that background jobs allow.
   */
  readonly serialRuns: readonly Observation[];
  readonly serialStates: readonly State[];
  /** For each position: the state after that request has run alone. */
  readonly aloneStates: readonly State[];
}

export function gatherEvidence(experiment: Experiment, profile: AppProfile): Evidence {
  const { trial, orders, jobOrders = [], alone } = experiment;
  // All states get the masks of the trial's requests. Otherwise they could not be compared.
  const findState = (run: Observation): State => profile.noise.findState(run, trial.requests);
  const serialRuns = [...(orders.length === 0 ? alone : orders), ...jobOrders];
  return {
    ...experiment,
    profile,
    excuses: new Excuses(),
    trialState: findState(trial),
    serialRuns,
    serialStates: serialRuns.map(findState),
    aloneStates: alone.map(findState),
  };
}

export const otherPosition = (position: number): number => 1 - position;

/** Lists how the request at this position ends in the serial runs. If it is paired with itself, both copies count. */
export function listSerialOutcomes({ trial, serialRuns }: Evidence, position: number): RequestOutcome[] {
  return serialRuns.flatMap(({ outcomes }) =>
    outcomes.filter((_, index) => trial.requests[index] === trial.requests[position]),
  );
}

/** Whether the request ends in some serial run as it did in the trial. A refusal must also have the same reason. */
export function hasSerialOutcome(evidence: Evidence, position: number): boolean {
  const summarize = ({ type, message = '' }: RequestOutcome): string =>
    type === 'refused' ? `${type} ${messageTemplate(message)}` : type;
  const trialSummary = summarize(evidence.trial.outcomes[position]);
  return listSerialOutcomes(evidence, position).map(summarize).includes(trialSummary);
}

/**
 * Groups the mismatches by table, and puts the tables that the application reads first. A table that is only written,
 * such as an audit log, is more likely to show a consequence of the bug than its cause.
 */
export function groupReadTablesFirst(mismatches: readonly Mismatch[], { profile }: Evidence): Mismatch[][] {
  return groupByTable(mismatches).sort(([a], [b]) => Number(profile.isRead(b)) - Number(profile.isRead(a)));
}
