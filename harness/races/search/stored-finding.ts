/**
 * Converts a confirmed anomaly into the `RaceFinding` that reports store, with the statements of the confirming run.
 */
import type { RaceFinding, RaceStatement } from '../../history/external/races.ts';
import type { Trial } from '../execution/app-session.ts';
import type { JudgedAnomaly } from '../judge/evidence.ts';
import type { Schedule } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { Confirmation } from './confirm.ts';

const FAULT_EVENTS = { break: 'broken', lose: 'reply lost', kill: 'killed' } as const;

/** @param judged an anomaly that the judge has found in the confirmation's trial */
export function toFinding(judged: JudgedAnomaly, confirmation: Confirmation): Omit<RaceFinding, 'pairs'> {
  // The fields that only the search needs are not stored.
  const { decidedBy, isUnread: _isUnread, errorCode: _errorCode, ...anomaly } = judged;
  const { trial, exceptions } = confirmation;
  const { requests, instances, source } = trial;
  const outcomes = trial.outcomes.map((outcome, position) => {
    const exception = outcome.type === 'failed' ? exceptions.get(instances[position]) : undefined;
    return exception === undefined ? outcome : { ...outcome, exception };
  });
  return {
    ...anomaly,
    requests,
    outcomes,
    statements: toRaceStatements(confirmation, decidedBy),
    ...(source && { test: source.test }),
  };
}

/** @param staleRead the statement that has read outdated data, if the judge has found such a statement */
function toRaceStatements(
  { schedule, trial, places }: Confirmation,
  staleRead: ObservedStatement | undefined,
): RaceStatement[] {
  return trial.sent.map((statement, index) => {
    const { by, from: instance, service, text, outcome, reading, isJob } = statement;
    const marks = {
      isJob,
      isStale: statement === staleRead,
      event: findEvent(statement, schedule, trial),
      place: places.at(index),
    };
    // A stored statement omits the marks that are false or undefined.
    const presentMarks = Object.entries(marks).filter(([, mark]) => Boolean(mark));
    return { by, instance, service, text, kind: reading.kind, outcome, ...Object.fromEntries(presentMarks) };
  });
}

function findEvent(
  statement: ObservedStatement,
  { fault, breakpoint }: Schedule,
  trial: Trial,
): RaceStatement['event'] {
  if (trial.leaks?.includes(statement)) return 'left open';
  if (!statement.isAtBreakpoint) return trial.waited.includes(statement) ? 'waited' : undefined;
  if (fault !== undefined) return FAULT_EVENTS[fault];
  return breakpoint?.isInside === true ? 'held inside' : 'held';
}
