/** Judges what the requests have responded, once their data has been compared (judge.ts). */
import type { Json } from '../../base/json.ts';
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, isOk, listStatements } from '../observation.ts';
import {
  type Evidence,
  HANDLE_CONFLICT,
  findFailedTable,
  formatOrigin,
  listCauses,
  nameCause,
} from './cause.ts';
import { isUsual, listSerialOutcomes } from './comparison.ts';
import { describeMismatch, describeOutcome, describePair, locate, toLines } from './show.ts';
import { type Row, isSameState, isSameTable, toMismatch } from './state.ts';
import { FRESH, UNKNOWN } from './variation.ts';
import { WORD, isNumber, isTime } from './words.ts';

/**
 * For a trial whose data is that of an order in which one of its successes is a refusal.
 *
 * @param evidence without bookkeeping, and without the tables that have findings already
 * @param isExplained whether those findings can account for the successes
 */
export function judgeSuccesses(evidence: Evidence, isExplained: boolean): Anomaly[] {
  const { trial, found } = evidence;
  const winners = trial.requests.filter((_, at) => isOk(trial.outcomes[at]));
  const cause = listCauses(evidence, []).at(0);
  const row = cause?.row ?? (isExplained ? undefined : [...found, ...evidence.alone.flat()].at(0));
  if (row === undefined || (winners.length === 2 && didTheSame(evidence, row))) return [];
  const [claim, loser] =
    winners.length === 2 ? ['both succeeded', 'one'] : [`let ${winners[0]} succeed`, 'it'];
  const left = found.find((each) => each.id === row.id && isSameTable(each, row));
  const shown = left === undefined ? toMismatch(undefined, row) : toMismatch(left, undefined);
  const { did } = describeMismatch(shown, found, [], cause?.column);
  return [
    {
      severity: 'failure',
      kind: 'unexplained success',
      origin: formatOrigin(cause ?? { row }),
      sentence: `${describePair(trial)} ${claim}, and ${did}; in the order that does so, ${loser} does not succeed`,
      remedy:
        'If only one may succeed, write with a condition (UPDATE … WHERE), and refuse if that changed no row.',
      rows: [],
      ...locate(shown),
      // Other schedules of the same race spoil the data, and releases have failed only those.
      ...(cause && { formerNames: [nameCause(cause)] }),
    },
  ];
}

/**
 * Two logouts are as good as one. Two requests that each take the last item, or each set a new token, are not.
 *
 * @param claimed the row that decides. An amount elsewhere only follows it, as the number of a post's comments does.
 */
function didTheSame({ trial, alone }: Evidence, claimed: Row): boolean {
  const [first, second] = trial.results.map((text) =>
    text.replaceAll(WORD, (word) => (isTime(word) ? '' : word)),
  );
  const isAmount = (value: Json | undefined): boolean =>
    typeof value !== 'object' && isNumber(String(value)) && !isTime(String(value));
  const takesAmount = [...claimed.cells.keys()].some(
    (column) => claimed.roles?.[column] !== 'reference' && isAmount(claimed.before?.[column]),
  );
  const setsToken = ({ before, cells }: Row): boolean =>
    before !== null && [...cells.values()].some((text) => text.includes(FRESH) || text.includes(UNKNOWN));
  return first === second && isSameState(alone[0], alone[1]) && !takesAmount && !alone[0].some(setsToken);
}

/** Warns about an error that no serial order has, also if the application passes it on as a refusal. */
export function judgeErrors(evidence: Evidence): Anomaly[] {
  const { trial, found, alone } = evidence;
  return trial.outcomes.flatMap((outcome, at): Anomaly[] => {
    const own = listStatements(trial, at);
    const isLeaked =
      outcome.type === 'refused' &&
      own.some(({ footprint }) => footprint.hasFailed) &&
      listSerialOutcomes(evidence, at).every(isOk);
    if (!isLeaked && (outcome.type !== 'failed' || isUsual(evidence, at))) return [];
    const table = findFailedTable(own, [...alone[at], ...found]);
    const ending = `with ${describePair(trial)}, ${trial.requests[at]} ${describeOutcome(outcome)}`;
    return [
      {
        severity: 'warning',
        kind: isLeaked ? 'concurrent refusal' : 'concurrent error',
        origin: table ?? trial.requests[at],
        sentence: isLeaked
          ? `${ending} after an error of the database; one after the other, it succeeds`
          : `${ending}; one after the other, it does not`,
        remedy: isLeaked
          ? 'The request was valid. Retry it after the error, or write with INSERT … ON CONFLICT.'
          : HANDLE_CONFLICT,
        rows: [],
        ...(table !== undefined && { table }),
      },
    ];
  });
}

/**
 * Warns about a request that fails whenever it follows the other. The comparison with serial orders accepts that.
 *
 * @param order the positions of the requests, as they ran
 */
export function judgeOrder(
  run: Observation,
  order: readonly number[],
  alone: readonly Observation[],
): Anomaly[] {
  const [first, second] = order;
  if (run.outcomes[second].type !== 'failed' || alone[second].outcomes[0].type === 'failed') return [];
  const name = run.requests[second];
  return toLines([
    {
      severity: 'warning',
      kind: 'serial error',
      origin: name,
      sentence: `after ${run.requests[first]}, ${name} ${describeOutcome(run.outcomes[second])}; alone, it does not`,
      remedy: `Let ${name} expect the data that ${run.requests[first]} leaves, and refuse with a 4xx if need be.`,
      rows: [],
    },
  ]);
}
