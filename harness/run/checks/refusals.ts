/**
 * Finds an operation that the system has nearly always refused, so that the run has hardly tested it. service.ts then
 * makes the run `unknown`. A *refusal* is a definite response that says that the request had no effect.
 *
 * Only refusals that keep requests away from the data count, such as those of a rate limit or a missing login. A
 * refusal because of the data is itself a test of that data, as when a shop is sold out or a lock is held. The history
 * does not say which of the two a refusal is, so this file guesses, and in doubt it lets the run pass.
 */
import { formatCount } from '../../base/words.ts';
import { isRefusal } from '../../history/errors.ts';
import { type History, type Operation, isClient } from '../../history/operation.ts';
import { MAY_FAIL } from '../../history/stalls.ts';

/** An operation may be refused this many times for each success. Refusals because of the data do not count. */
const REFUSALS_PER_SUCCESS_MAX = 10;
/** An operation with this many successes was tested, however often it was refused. */
const SUCCESSES_ENOUGH = 100;
/** With fewer successes of all operations together, the data has hardly changed, and so explains few refusals. */
const SUCCESSES_TO_CHANGE_DATA = 10;
/** An error by which a missing login (401, 407) or a rate limit (429) stops a request before it reaches the data. */
const NOT_ADMITTED = /^status (?:40[17]|429)\b|rate.?limit|too many requests|throttl/i;
/** An error by which the data refuses a request: Conflict (409), Precondition Failed (412) or Locked (423). */
const REFUSED_BY_DATA = /^status 4(?:09|12|23)\b/;

const isSuccess = ({ type }: Operation): boolean => type === 'ok';

/**
 * Describes the first operation that was nearly always refused, and not because of the data. Undefined if none was.
 *
 * @param mayFail the workload's list of operations that a healthy system may refuse for a long time
 */
export function describeExcessiveRefusals(
  history: History,
  mayFail: readonly string[] = [],
): string | undefined {
  const allCompletions = history.filter((entry) => isClient(entry) && entry.type !== 'invoke');
  const hasDataChanged = allCompletions.filter(isSuccess).length >= SUCCESSES_TO_CHANGE_DATA;
  for (const [name, completions] of Map.groupBy(allCompletions, ({ f }) => f)) {
    const successCount = completions.filter(isSuccess).length;
    if (successCount >= SUCCESSES_ENOUGH || [...MAY_FAIL, ...mayFail].includes(name)) continue;
    const errors = listUnexplainedRefusals(completions, { hasDataChanged });
    // An operation without any success may be refused as often as an operation with one success.
    if (errors.length <= REFUSALS_PER_SUCCESS_MAX * Math.max(1, successCount)) continue;
    return (
      `the run tested too little: ${successCount} of ${formatCount(completions.length)} operations "${name}" ` +
      `succeeded, and most were refused, as with "${errors[0]}"; lift the limit for tests, or send requests that the ` +
      `system accepts. If these refusals are what you test, list "${name}" in the workload's mayFail`
    );
  }
  return undefined;
}

/** Returns the error of each refusal of one operation that the state of the data cannot explain. */
function listUnexplainedRefusals(
  completions: readonly Operation[],
  { hasDataChanged }: { readonly hasDataChanged: boolean },
): string[] {
  const lastSuccessIndex = completions.findLastIndex(isSuccess);
  return completions.flatMap((entry, index) => {
    const { error } = entry;
    const hasMessage = typeof error === 'string' && error !== '';
    if (!isRefusal(entry) || !hasMessage) return [];
    if (NOT_ADMITTED.test(error)) return error;
    // After the last success, the data may have run out, as in a shop that is sold out.
    const mayHaveRunOut = index > lastSuccessIndex;
    const mayBeDueToData = hasDataChanged || mayHaveRunOut || REFUSED_BY_DATA.test(error);
    return mayBeDueToData ? [] : error;
  });
}
