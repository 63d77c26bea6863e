/** Judges a request that was held while its own jobs ran, or whose job was held while the other workers ran. */
import type { Anomaly } from '../../history/external/races.ts';
import { findDisturbed, hasSucceeded } from '../observation/observation.ts';
import { listMismatches } from '../observation/state.ts';
import { HANDLE_CONFLICT } from './cause.ts';
import { type Evidence, groupContestedFirst } from './evidence.ts';
import { Excuses } from './exemptions.ts';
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
  const { trial, profile, found, serialStates } = evidence;
  const [request] = trial.requests;
  const kind = findDisturbed(trial)?.isJob === true ? 'concurrent jobs' : 'early job';
  const { how, serially, remedy } = KINDS[kind];
  if (!hasSucceeded(trial)) {
    const sentence = `${how}, ${request} ${describeOutcome(trial.outcomes[0])}; ${serially}, it succeeds`;
    const warning: Anomaly = {
      severity: 'warning',
      kind: 'concurrent error',
      origin: request,
      sentence,
      remedy: HANDLE_CONFLICT,
      rows: [],
    };
    return [
      nameByError(
        warning,
        trial.sent.filter(({ isJob }) => !isJob),
      ),
    ];
  }
  const comparisons = serialStates.map((expected) => {
    const excuses = new Excuses();
    const mismatches = listMismatches(found, expected)
      .filter((mismatch) => !excuses.grant(mismatch.table, 'cache', { mismatch, serialStates }))
      .filter((mismatch) => !excuses.grant(mismatch.table, 'single', { mismatch, trial, profile, expected }));
    return { expected, mismatches, excuses };
  });
  const { expected, mismatches, excuses } =
    comparisons.find((each) => each.mismatches.length === 0) ?? comparisons[0];
  for (const [table, rule] of excuses) evidence.excuses.set(table, rule);
  return groupContestedFirst(mismatches, evidence).map((ofTable) => {
    const { did, instead, verb } = describeMismatch(ofTable[0], found, expected);
    const origin = ofTable[0].table;
    return {
      severity: 'failure',
      kind,
      origin,
      sentence: `${how}, ${request} ${did}; ${serially}, it ${verb}s ${instead}`,
      remedy,
      ...showData(ofTable, expected, evidence),
      formerNames: FORMER_KINDS.map((former) => ({ kind: former, origin })),
    };
  });
}
