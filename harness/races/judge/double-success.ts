/**
 * Gathers the facts for the `doubleSuccess` rules of exemptions.ts: may two overlapping requests both succeed, although
 * only one succeeds serially? Two logouts may. Two withdrawals that lower a balance only once may not, and neither may
 * two password resets that each send a token of which only one is stored.
 */
import type { Json } from '../../base/json.ts';
import { type Observation, listStatements } from '../observation/observation.ts';
import { type Row, type State, isInserted, isSameState } from '../observation/state.ts';
import { type ObservedStatement, mayWrite, tookEffect } from '../observation/statement.ts';
import { FRESH, UNKNOWN, isNumber, isTime, maskTimes } from '../observation/words.ts';
import type { Evidence } from './evidence.ts';
import type { RuleInputs } from './exemptions.ts';

/**
 * @param contestedRow the row that decides which request may succeed. Only an amount in this row counts, because an
 *   amount in another row, such as a count of comments, just follows from the decision.
 */
export function compareSuccesses(
  { trial, aloneStates }: Evidence,
  contestedRow: Row,
): RuleInputs['doubleSuccess'] {
  const [firstAlone, secondAlone] = aloneStates;
  const [firstResponse, secondResponse] = trial.results.map(maskTimes);
  const { cells, roles, before } = contestedRow;
  // A reference to another row is a number too, but not an amount.
  const valueColumns = [...cells.keys()].filter((column) => roles?.[column] !== 'reference');
  const tokenRows = firstAlone.filter((row) => !isInserted(row) && hasGeneratedValue(row));
  return {
    areAlike: firstResponse === secondResponse && isSameState(firstAlone, secondAlone),
    takesAmount: valueColumns.some((column) => isAmount(before?.[column])),
    setsToken: tokenRows.length > 0,
    hasSecondCopyStopped: trial.requests[0] === trial.requests[1] && hasSkippedToken(trial, tokenRows),
  };
}

function isAmount(value: Json | undefined): boolean {
  if (typeof value === 'object') return false;
  return isNumber(String(value)) && !isTime(String(value));
}

/** Whether a written value is masked because it differs in each run, as a token or a PIN does. */
function hasGeneratedValue({ cells }: Row): boolean {
  return [...cells.values()].some((value) => value.includes(FRESH) || value.includes(UNKNOWN));
}

/** Whether one request has sent fewer writes to the tables of the tokens, and none of these writes has taken effect. */
function hasSkippedToken(trial: Observation, tokenRows: State): boolean {
  const listTokenWrites = (position: number): ObservedStatement[] =>
    listStatements(trial, position).filter((statement) => tokenRows.some((row) => mayWrite(statement, row)));
  const [fewerWrites, moreWrites] = [listTokenWrites(0), listTokenWrites(1)].sort(
    (a, b) => a.length - b.length,
  );
  return fewerWrites.length < moreWrites.length && !fewerWrites.some(tookEffect);
}
