/**
 * Finds an operation that the system has nearly always refused, so that the run has hardly tested it. Only refusals
 * that keep requests away from the data count, such as those of a rate limit. A refusal because of the data, as when a
 * lock is held, is itself a test. The history does not say which it is, so this file guesses, in favour of a pass.
 */
import { sum } from '../../base/collections.ts';
import { formatCount } from '../../base/words.ts';
import type { ServiceRecord } from '../../history/service/record.ts';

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

/** Describes the first operation that was nearly always refused, and not because of the data. Undefined if none was. */
export function describeExcessiveRefusals({ activities, mayFail }: ServiceRecord): string | undefined {
  const countAcknowledged = (group: typeof activities): number =>
    sum(group.flatMap(({ keys }) => [...keys.values()].map(({ successes }) => successes)));
  const hasDataChanged = countAcknowledged(activities) >= SUCCESSES_TO_CHANGE_DATA;
  for (const [name, group] of Map.groupBy(activities, ({ f }) => f)) {
    const successCount = countAcknowledged(group);
    if (successCount >= SUCCESSES_ENOUGH || mayFail.includes(name)) continue;
    const errors = group.flatMap(({ refusals, served }) =>
      refusals.flatMap(({ error, time }) => {
        if (typeof error !== 'string' || error === '') return [];
        // After the last success, the data may have run out, as in a shop that is sold out.
        const mayBeDueToData = hasDataChanged || time >= (served?.time ?? 0) || REFUSED_BY_DATA.test(error);
        return mayBeDueToData && !NOT_ADMITTED.test(error) ? [] : error;
      }),
    );
    // An operation without any success may be refused as often as an operation with one success.
    if (errors.length <= REFUSALS_PER_SUCCESS_MAX * Math.max(1, successCount)) continue;
    const callCount = formatCount(sum(group.map(({ calls }) => calls)));
    return (
      `the run tested too little: ${successCount} of ${callCount} operations "${name}" ` +
      `succeeded, and most were refused, as with "${errors[0]}"; lift the limit for tests, or send requests that the ` +
      `system accepts. If these refusals are what you test, list "${name}" in the workload's mayFail`
    );
  }
  return undefined;
}
