/** The types with which users state their target's claims. checks/claims.ts gives each claim its verdict. */
import type { CheckContext } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import type { CheckResult, FaultRecord } from '../../store/results.ts';

/** What happened in a run. A `Need` reads it to decide whether its event occurred. */
export interface Happenings {
  /** All operations of the run. */
  readonly history: History;
  /** Each node's log entries, by node name. */
  readonly logs: CheckContext['logs'];
  /** The faults that a probe confirmed. */
  readonly faults: readonly FaultRecord[];
  /** The results of the checkers. */
  readonly checks: readonly CheckResult[];
}

/** An event that must occur in a run for a claim to count as tested. */
export interface Need {
  /** Completes the sentence "not tested, because …", for example with `no data moved`. */
  readonly unmet: string;
  /** How to make the event occur, such as `add --nemesis membership`. */
  readonly remedy?: string;
  /** Returns whether the event occurred in the run. */
  isMet(run: Happenings): boolean;
}

/** A property that the target guarantees, and the faults under which it must hold. */
export interface Claim<CheckerName = string, Family = string> {
  /** The name of the property in reports, such as `linearizable`. */
  readonly property: string;
  /** The name of the checker that tests the claim. Only a workload that runs this checker tests the claim. */
  readonly checker: CheckerName;
  /** The fault types under which the claim holds: a list, `'any'`, or all types `except` some. */
  readonly under: readonly Family[] | 'any' | { readonly except: readonly Family[] };
  /** Events that must occur in a run. Without them the claim is NOT TESTED, even if its checker found nothing. */
  readonly needs?: readonly Need[];
  /** The kinds of problem that violate the claim. Set it if one checker tests several claims. Default: every kind. */
  readonly violatedBy?: readonly string[];
}
