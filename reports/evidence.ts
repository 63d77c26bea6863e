/**
 * The evidence for a pass, in words: what the checks judged, how well the system worked under the faults, and which
 * claims the run leaves open. The terminal, the page and the Markdown summary all tell it from here.
 */
import { judgedWords, leftOutWords } from '../harness/history/examined.ts';
import { buildAuditModel } from '../harness/store/audit-model.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import type { ClaimResult, RunResults } from '../harness/store/results.ts';
import { formatDuration, NANOS_PER_MS } from '../harness/base/time.ts';
import { formatCount } from '../harness/base/words.ts';
import { claimWords, cut, isDecisive } from './words.ts';
import { isJsonObject } from '../harness/base/json.ts';
import { withRoundedMs } from '../harness/history/words.ts';

/** These checks only count outcomes, which the summary shows anyway. */
const COUNTING = ['stats', 'errors'];
const ERRORS = { named: 3, length: 60 };

/** `4,149 reads by linearizable; 12 terms by election-safety`. Empty if no check says what it examined. */
export function describeExamined(results: RunResults): string {
  const counted = results.checks.filter((check) => check.valid === true && isDecisive(check, results));
  return counted
    .flatMap(({ checker, examined }) => {
      if (examined === undefined || COUNTING.includes(checker)) return [];
      const { leftOut = [] } = examined;
      const rest = leftOut.length === 0 ? '' : `, which skipped ${leftOutWords(leftOut)}`;
      return [`${judgedWords(examined)} by ${checker}${rest}`];
    })
    .join('; ');
}

/** `"404 Not Found" (1,686), "timeout" (12)`: the most frequent errors of the clients. Empty if there were none. */
export function frequentErrors({ checks }: RunResults): string {
  const groups = checks.find(({ checker }) => checker === 'errors')?.details?.['errors'];
  const named = (Array.isArray(groups) ? groups : [])
    .filter(isJsonObject)
    .flatMap(({ example, count }) =>
      typeof example === 'string'
        ? `"${cut(withRoundedMs(example), ERRORS.length)}" (${formatCount(Number(count))})`
        : [],
    );
  return named.slice(0, ERRORS.named).join(', ');
}

/** `9,000 operations succeeded during faults, 2,000 between them and 139 after`. Empty for an unchecked run. */
export function describeService(record: RunRecord): string {
  const { service } = record.results;
  if (service === undefined) return '';
  const { successes, stalledNs, prolongedNs } = service;
  const { before, during, between, after } = successes;
  const audited =
    buildAuditModel(record)?.calls.filter(({ completion }) => completion?.type === 'ok').length ?? 0;
  const counts =
    during + between + after === 0
      ? `${formatCount(before)} successes, all before any fault`
      : `${formatCount(during)} successes during faults, ${formatCount(between)} between them, ` +
        `${formatCount(after)} after them`;
  const served = audited === 0 ? counts : `${counts} (${formatCount(audited)} of these in the audit)`;
  const span = (ns: number): string => formatDuration(ns / NANOS_PER_MS);
  const prolonged = `the run was prolonged by ${span(prolongedNs)}`;
  if (stalledNs < 1e9) return prolongedNs > 0 ? `${served}; ${prolonged}` : served;
  return `${served}; stalled for ${span(stalledNs)}${prolongedNs > 0 ? `, so ${prolonged}` : ''}`;
}

/**
 * Lists the claims that have this label. `brief` only names them. `whole` adds the reasons: `"a", "b" (needs --workload
 * kv); "c" (no data moved)`.
 */
export function listOpenClaims(
  { claims }: RunResults,
  word: 'NOT TESTED' | 'NOT CLAIMED',
): { readonly whole: string; readonly brief: string } {
  const open = claims.filter((claim) => claimWords(claim).word === word);
  const named = (some: readonly ClaimResult[]): string =>
    some.map(({ property }) => `"${property}"`).join(', ');
  const groups = [...Map.groupBy(open, (claim) => claimWords(claim).note)];
  return { whole: groups.map(([note, some]) => `${named(some)} (${note})`).join('; '), brief: named(open) };
}
