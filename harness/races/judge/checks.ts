/**
 * Finds the checks of two requests in their serial orders: if the second `redeem` sends `SELECT … FROM voucher` and is
 * then refused, that query is a check. A race usually means that both requests have passed a check that should have
 * stopped one of them.
 */
import { type Observation, isOk, listStatements } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { Evidence } from './evidence.ts';

export interface RaceEvidence extends Evidence {
  /** Whether more requests have succeeded in the race than in some serial order. */
  readonly hasBypassedCheck: boolean;
  /** All queries of each request that is refused or fails in a serial order. */
  readonly checks: readonly ObservedStatement[];
  /** The last query of each such request. A request stops at the check that refuses it. */
  readonly refusingChecks: readonly ObservedStatement[];
}

export function addChecks(evidence: Evidence): RaceEvidence {
  const { trial, serialRuns } = evidence;
  const checksByRefusal = serialRuns.flatMap(listQueriesOfRefusedRequests);
  return {
    ...evidence,
    hasBypassedCheck: serialRuns.some((run) => countSuccesses(run) < countSuccesses(trial)),
    checks: checksByRefusal.flat(),
    refusingChecks: checksByRefusal.flatMap((checks) => checks.at(-1) ?? []),
  };
}

const countSuccesses = ({ outcomes }: Observation): number => outcomes.filter(isOk).length;

function listQueriesOfRefusedRequests(run: Observation): ObservedStatement[][] {
  const isQuery = ({ footprint }: ObservedStatement): boolean => footprint.reads.length > 0;
  return run.outcomes.flatMap((outcome, position) =>
    isOk(outcome) ? [] : [listStatements(run, position).filter(isQuery)],
  );
}
