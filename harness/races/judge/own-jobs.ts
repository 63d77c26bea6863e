/**
 * Judges a race between one request and its own jobs, as when a job looks for an order that its request has not
 * committed yet. The data must equal that of a serial run, in which the jobs run one at a time after the request.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { findBreakpointStatement, hasSucceeded } from '../observation/observation.ts';
import { type Mismatch, type State, listMismatches } from '../observation/state.ts';
import { writes } from '../observation/statement.ts';
import { describeMismatch } from './describe-mismatch.ts';
import { type Evidence, groupReadTablesFirst } from './evidence.ts';
import { Excuses } from './exemptions.ts';
import { HANDLE_CONFLICT } from './remedies.ts';
import { nameByError } from './responses.ts';
import { showData } from './show-data.ts';
import { describeOutcome } from './show.ts';

/** For each kind of finding: the words for the trial and for the serial run, and the fix. */
const WORDING = {
  'early job': {
    inTrial: 'when its job overtook it',
    inSerialRun: 'when the job runs afterwards',
    remedy:
      'Let the job become visible only with the last write: store it in the same transaction (an outbox).',
  },
  'concurrent jobs': {
    inTrial: 'with two workers at once',
    inSerialRun: 'with one after the other',
    remedy:
      'Take a job with one atomic statement (FOR UPDATE SKIP LOCKED, or LMOVE), and lock what several jobs change.',
  },
};
type RaceKind = keyof typeof WORDING;

interface SerialComparison {
  readonly expected: State;
  /** The differences from `expected` that no rule has excused. */
  readonly mismatches: readonly Mismatch[];
  readonly excuses: Excuses;
}

/** Returns a failure for each wrong table, and a warning if the race has made the request fail. */
export function judgeOwnJobs(evidence: Evidence): Anomaly[] {
  const { trial } = evidence;
  const isJobPaused = findBreakpointStatement(trial)?.isJob === true;
  const kind = isJobPaused ? 'concurrent jobs' : 'early job';
  const { expected, mismatches, excuses } = compareWithSerialRuns(evidence);
  evidence.excuses.addAll(excuses);
  const failures = groupReadTablesFirst(mismatches, evidence).map((tableMismatches) =>
    reportWrongTable(kind, tableMismatches, expected, evidence),
  );
  return hasSucceeded(trial) ? failures : [...failures, reportError(kind, evidence)];
}

function reportWrongTable(
  kind: RaceKind,
  tableMismatches: readonly Mismatch[],
  expected: State,
  evidence: Evidence,
): Anomaly {
  const { trial, trialState } = evidence;
  const { inTrial, inSerialRun, remedy } = WORDING[kind];
  const { did, instead, verb } = describeMismatch(tableMismatches[0], trialState, expected);
  const events = hasSucceeded(trial) ? did : `${describeOutcome(trial.outcomes[0])} and ${did}`;
  const origin = tableMismatches[0].table;
  return {
    severity: 'failure',
    kind,
    origin,
    sentence: `${inTrial}, ${trial.requests[0]} ${events}; ${inSerialRun}, it ${verb}s ${instead}`,
    remedy,
    ...showData(tableMismatches, expected, evidence),
  };
}

function reportError(kind: RaceKind, { trial }: Evidence): Anomaly {
  const { inTrial, inSerialRun } = WORDING[kind];
  const [request] = trial.requests;
  const warning: Anomaly = {
    severity: 'warning',
    kind: 'concurrent error',
    origin: request,
    sentence: `${inTrial}, ${request} ${describeOutcome(trial.outcomes[0])}; ${inSerialRun}, it succeeds`,
    remedy: HANDLE_CONFLICT,
    rows: [],
  };
  const requestStatements = trial.sent.filter(({ isJob }) => !isJob);
  return nameByError(warning, requestStatements);
}

/** Returns a comparison without mismatches if there is one, and otherwise the comparison with the first serial run. */
function compareWithSerialRuns(evidence: Evidence): SerialComparison {
  const { trial, serialStates } = evidence;
  // A request that has not succeeded may also have changed nothing.
  const noChange: State = [];
  const allowedStates = hasSucceeded(trial) ? serialStates : [...serialStates, noChange];
  const comparisons = allowedStates.map((expected) => compareWithState(expected, evidence));
  return comparisons.find(({ mismatches }) => mismatches.length === 0) ?? comparisons[0];
}

function compareWithState(expected: State, evidence: Evidence): SerialComparison {
  const { trial, profile, trialState, serialRuns, serialStates } = evidence;
  const statements = [trial, ...serialRuns].flatMap(({ sent }) => sent);
  const excuses = new Excuses();
  const isExcused = (mismatch: Mismatch): boolean => {
    const { table } = mismatch;
    if (excuses.tryExcuse(table, 'cache', { mismatch, serialStates })) return true;
    if (excuses.tryExcuse(table, 'single', { mismatch, trial, profile, expected })) return true;
    if (hasSucceeded(trial)) return false;
    // A request that has failed may also log other lines, and may leave its caches half filled.
    const writers = statements.filter((statement) => writes(statement, mismatch));
    const isWrittenOnlyByRequest = writers.length > 0 && !writers.some(({ isJob }) => isJob);
    if (excuses.tryExcuse(table, 'overtaken', { mismatch, trial, profile, isWrittenOnlyByRequest }))
      return true;
    return excuses.tryExcuse(table, 'unfinished', { mismatch, hasLostReply: false });
  };
  const mismatches = listMismatches(trialState, expected).filter((mismatch) => !isExcused(mismatch));
  return { expected, mismatches, excuses };
}
