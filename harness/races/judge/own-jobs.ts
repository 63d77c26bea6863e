/** Judges a request that was held while its own jobs ran, or whose job was held while the other workers ran. */
import type { Anomaly } from '../../history/external/races.ts';
import { findDisturbed, hasSucceeded } from '../observation/observation.ts';
import { type Mismatch, type State, listMismatches } from '../observation/state.ts';
import { writes } from '../observation/statement.ts';
import { type Evidence, groupContestedFirst } from './evidence.ts';
import { Excuses } from './exemptions.ts';
import { HANDLE_CONFLICT } from './remedies.ts';
import { nameByError } from './responses.ts';
import { describeMismatch, describeOutcome, showData } from './show.ts';

const KINDS = {
  'early job': {
    how: 'when its job overtook it',
    serially: 'when the job runs afterwards',
    remedy:
      'Let the job become visible only with the last write: store it in the same transaction (an outbox).',
  },
  'concurrent jobs': {
    how: 'with two workers at once',
    serially: 'with one after the other',
    remedy:
      'Take a job with one atomic statement (FOR UPDATE SKIP LOCKED, or LMOVE), and lock what several jobs change.',
  },
};
/** Releases have found these races in pairs. */
const FORMER_KINDS = ['inconsistent data', 'duplicate row', 'repeated call'];

export function judgeOwnJobs(evidence: Evidence): Anomaly[] {
  const { trial, found } = evidence;
  const [request] = trial.requests;
  const kind = findDisturbed(trial)?.isJob === true ? 'concurrent jobs' : 'early job';
  const { how, serially, remedy } = KINDS[kind];
  const { expected, mismatches } = compareWithSerialRuns(evidence);
  const outcome = `${how}, ${request} ${describeOutcome(trial.outcomes[0])}`;
  const lead = hasSucceeded(trial) ? `${how}, ${request}` : `${outcome} and`;
  const failures = groupContestedFirst(mismatches, evidence).map((ofTable): Anomaly => {
    const { did, instead, verb } = describeMismatch(ofTable[0], found, expected);
    const origin = ofTable[0].table;
    return {
      severity: 'failure',
      kind,
      origin,
      sentence: `${lead} ${did}; ${serially}, it ${verb}s ${instead}`,
      remedy,
      ...showData(ofTable, expected, evidence),
      formerNames: FORMER_KINDS.map((former) => ({ kind: former, origin })),
    };
  });
  if (hasSucceeded(trial)) return failures;
  const warning: Anomaly = {
    severity: 'warning',
    kind: 'concurrent error',
    origin: request,
    sentence: `${outcome}; ${serially}, it succeeds`,
    remedy: HANDLE_CONFLICT,
    rows: [],
  };
  const ofRequest = trial.sent.filter(({ isJob }) => !isJob);
  return [...failures, nameByError(warning, ofRequest)];
}

/** The data must be that of a serial run. A request that has not succeeded may also leave nothing. */
function compareWithSerialRuns(evidence: Evidence): { expected: State; mismatches: Mismatch[] } {
  const { trial, profile, found, serialRuns, serialStates } = evidence;
  const hasFailed = !hasSucceeded(trial);
  const statements = [trial, ...serialRuns].flatMap(({ sent }) => sent);
  const comparisons = (hasFailed ? [...serialStates, []] : serialStates).map((expected) => {
    const excuses = new Excuses();
    const isExcused = (mismatch: Mismatch): boolean => {
      const { table } = mismatch;
      if (excuses.grant(table, 'cache', { mismatch, serialStates })) return true;
      if (excuses.grant(table, 'single', { mismatch, trial, profile, expected })) return true;
      if (!hasFailed) return false;
      const writers = statements.filter((statement) => writes(statement, mismatch));
      const isOfRequestOnly = writers.length > 0 && !writers.some(({ isJob }) => isJob);
      if (excuses.grant(table, 'overtaken', { mismatch, trial, profile, isOfRequestOnly })) return true;
      return excuses.grant(table, 'unfinished', { mismatch, hasLostReply: false });
    };
    const mismatches = listMismatches(found, expected).filter((mismatch) => !isExcused(mismatch));
    return { expected, mismatches, excuses };
  });
  const closest = comparisons.find(({ mismatches }) => mismatches.length === 0) ?? comparisons[0];
  for (const [table, rule] of closest.excuses) evidence.excuses.set(table, rule);
  return closest;
}
