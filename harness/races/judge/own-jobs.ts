/** Judges a request that was held while its own jobs ran, or whose job was held while the other workers ran. */
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, isOk } from '../observation.ts';
import { HANDLE_CONFLICT } from './cause.ts';
import { type Knowledge, isEmptyCache } from './comparison.ts';
import { describeMismatch, describeOutcome, locate, showRows, toLines } from './show.ts';
import { type Mismatch, type State, listMismatches, nameTable } from './state.ts';

const KINDS = {
  'early job': {
    how: 'when its job overtook it',
    usual: 'when the job runs afterwards',
    remedy:
      'Let the job become visible only with the last write: store it in the same transaction (an outbox).',
  },
  'concurrent jobs': {
    how: 'with two workers at once',
    usual: 'with one after the other',
    remedy:
      'Claim a job with one atomic statement (FOR UPDATE SKIP LOCKED), and lock what several jobs change.',
  },
};
/** Releases have found these races in pairs. */
const FORMER_KINDS = ['inconsistent data', 'duplicate row', 'repeated call'];

/** @param serial the request alone, and then the other orders of its jobs */
export function judgeOwnJobs(
  trial: Observation,
  serial: readonly Observation[],
  knowledge: Knowledge,
): Anomaly[] {
  const [request] = trial.requests;
  const kind = trial.sent.some(({ isCued, isLate }) => isCued && isLate) ? 'concurrent jobs' : 'early job';
  const { how, usual, remedy } = KINDS[kind];
  if (!isOk(trial.outcomes[0])) {
    const sentence = `${how}, ${request} ${describeOutcome(trial.outcomes[0])}; ${usual}, it succeeds`;
    return toLines([
      {
        severity: 'warning',
        kind: 'concurrent error',
        origin: request,
        sentence,
        remedy: HANDLE_CONFLICT,
        rows: [],
      },
    ]);
  }
  const [found, ...states] = knowledge.noise.mask([trial, ...serial]);
  const compare = (state: State): Mismatch[] =>
    listMismatches(found, state).filter(
      (one) => !isEmptyCache(one, states) && !knowledge.bookkeeping.covers(one, trial.requests),
    );
  if (states.some((state) => compare(state).length === 0)) return [];
  const [expected] = states;
  const report = (own: readonly Mismatch[]): Anomaly => {
    const { did, instead, verb } = describeMismatch(own[0], found, expected);
    const origin = own[0].table;
    return {
      severity: 'failure',
      kind,
      origin,
      sentence: `${how}, ${request} ${did}; ${usual}, it ${verb}s ${instead}`,
      remedy,
      rows: showRows(own, found, expected),
      ...locate(own[0]),
      formerNames: FORMER_KINDS.map((former) => ({ kind: former, origin })),
    };
  };
  return toLines([...Map.groupBy(compare(expected), nameTable).values()].map(report));
}
