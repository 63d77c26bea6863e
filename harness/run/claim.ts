/** What a target guarantees, and what a run must show for that to count as tested. checks/claims.ts applies it. */
import type { CheckContext } from '../history/checker.ts';
import type { History } from '../history/operation.ts';
import type { CheckResult, FaultRecord } from '../store/results.ts';

/** What happened in a run. */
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
  /** Completes "not tested, because …": `no data moved`. */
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
  /** Name of the checker that checks the claim. A workload tests only the claims whose checkers it runs. */
  readonly checker: CheckerName;
  /** Fault types under which the claim holds: a list, all, or all except some. */
  readonly under: readonly Family[] | 'any' | { readonly except: readonly Family[] };
  /** What must have happened in a run. Otherwise the claim is NOT TESTED, though its checker found nothing. */
  readonly needs?: readonly Need[];
  /** The kinds of problems that violate the claim, if its checker tests other claims too. Default: every kind. */
  readonly violatedBy?: readonly string[];
}
