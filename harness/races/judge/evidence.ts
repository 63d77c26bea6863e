/** What the parts of the judge share about one experiment, and what they return. */
import { messageTemplate } from '../../history/failure-name.ts';
import type { Anomaly, RequestOutcome } from '../../history/external/races.ts';
import type { Experiment, Observation } from '../observation/observation.ts';
import { type Mismatch, type State, groupByTable } from '../observation/state.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { Excuses } from './exemptions.ts';

export interface JudgedAnomaly extends Anomaly {
  /** The statement in the trial that has read the outdated data on which a request has acted. */
  readonly decidedBy?: ObservedStatement | undefined;
  /** Whether it is named after data that no request reads. */
  readonly isUnread?: boolean;
  /** For a warning: that of the database's error behind it. */
  readonly errorCode?: string;
}

export interface Evidence extends Experiment {
  readonly profile: AppProfile;
  readonly excuses: Excuses;
  /** The data that the trial has left. */
  readonly found: State;
  /** The serial orders, with those that jobs allow. */
  readonly serialRuns: readonly Observation[];
  readonly serialStates: readonly State[];
  readonly aloneStates: readonly State[];
}

export function gatherEvidence(experiment: Experiment, profile: AppProfile): Evidence {
  const { trial, orders, jobOrders = [], alone } = experiment;
  const findState = (run: Observation): State => profile.noise.findState(run, trial.requests);
  const serialRuns = [...(orders.length === 0 ? alone : orders), ...jobOrders];
  const states = {
    found: findState(trial),
    serialStates: serialRuns.map(findState),
    aloneStates: alone.map(findState),
  };
  return { ...experiment, profile, excuses: new Excuses(), serialRuns, ...states };
}

export function listSerialOutcomes({ trial, serialRuns }: Evidence, position: number): RequestOutcome[] {
  return serialRuns.flatMap(({ outcomes }) =>
    outcomes.filter((_, at) => trial.requests[at] === trial.requests[position]),
  );
}

/** Whether the request fails in a serial order too, or is refused there for the same reason. */
export function hasSerialOutcome(evidence: Evidence, position: number): boolean {
  const summarize = ({ type, message = '' }: RequestOutcome): string =>
    type === 'refused' ? `${type} ${messageTemplate(message)}` : type;
  return listSerialOutcomes(evidence, position)
    .map(summarize)
    .includes(summarize(evidence.trial.outcomes[position]));
}

/** By table. A table that the requests read comes before one that only follows it, as an audit does. */
export function groupContestedFirst(mismatches: readonly Mismatch[], { profile }: Evidence): Mismatch[][] {
  return groupByTable(mismatches).sort(([a], [b]) => Number(profile.isRead(b)) - Number(profile.isRead(a)));
}
