/** The evidence for a pass: what was checked, how well the system served, and which claims were not tested. */
import { judgedWords, leftOutWords } from '../harness/history/examined.ts';
import { buildAuditModel } from '../harness/store/audit-model.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import type { ClaimResult, RunResults } from '../harness/store/results.ts';
import { formatDuration, NANOS_PER_MS, NANOS_PER_SECOND } from '../harness/base/time.ts';
import { formatCount } from '../harness/base/words.ts';
import { claimWords, cut, isDecisive, quoteClaims } from './words.ts';
import { isJsonObject, asList } from '../harness/base/json.ts';
import { withRoundedMs } from '../harness/history/words.ts';

/** These checks only count outcomes, which the summary shows anyway. */
const COUNTING_CHECKS = ['stats', 'errors'];
const ERRORS = { named: 3, length: 60 };

/** `4,149 reads by linearizable; 12 terms by election-safety`. Empty if no check says what it examined. */
export function describeExamined(results: RunResults): string {
  const counted = results.checks.filter((check) => check.valid === true && isDecisive(check, results));
  return counted
    .flatMap(({ checker, examined }) => {
      if (examined === undefined || COUNTING_CHECKS.includes(checker)) return [];
      const { leftOut = [] } = examined;
      const rest = leftOut.length === 0 ? '' : `, which skipped ${leftOutWords(leftOut)}`;
      return [`${judgedWords(examined)} by ${checker}${rest}`];
    })
    .join('; ');
}

/** `"404 Not Found" (1,686), "timeout" (12)`: the most frequent errors of the clients. Empty if there were none. */
export function frequentErrors({ checks }: RunResults): string {
  const groups = checks.find(({ checker }) => checker === 'errors')?.details?.['errors'];
  const quoted = asList(groups)
    .filter(isJsonObject)
    .flatMap(({ example, count }) =>
      typeof example === 'string'
        ? `"${cut(withRoundedMs(example), ERRORS.length)}" (${formatCount(Number(count))})`
        : [],
    );
  return quoted.slice(0, ERRORS.named).join(', ');
}

/** `9,000 successes during faults, 2,000 between them, 139 after them`. Empty for an unchecked run. */
export function describeService(record: RunRecord): string {
  const { service } = record.results;
  if (service === undefined) return '';
  const { successes, stalledNs, prolongedNs } = service;
  const { before, during, between, after } = successes;
  const auditedCount =
    buildAuditModel(record)?.calls.filter(({ completion }) => completion?.type === 'ok').length ?? 0;
  const counts =
    during + between + after === 0
      ? `${formatCount(before)} successes, all before any fault`
      : `${formatCount(during)} successes during faults, ${formatCount(between)} between them, ` +
        `${formatCount(after)} after them`;
  const served =
    auditedCount === 0 ? counts : `${counts} (${formatCount(auditedCount)} of these in the audit)`;
  const span = (ns: number): string => formatDuration(ns / NANOS_PER_MS);
  const prolonged = `the run was prolonged by ${span(prolongedNs)}`;
  if (stalledNs < NANOS_PER_SECOND) return prolongedNs > 0 ? `${served}; ${prolonged}` : served;
  return `${served}; stalled for ${span(stalledNs)}${prolongedNs > 0 ? `, so ${prolonged}` : ''}`;
}

/** `brief` only names the claims. `whole` adds the reasons: `"a", "b" (needs --workload kv); "c" (no data moved)`. */
export function listOpenClaims(
  { claims }: RunResults,
  word: 'NOT TESTED' | 'NOT CLAIMED',
): { readonly whole: string; readonly brief: string } {
  const open = claims.filter((claim) => claimWords(claim).word === word);
  const quoted = (group: readonly ClaimResult[]): string =>
    quoteClaims(group.map(({ property }) => property));
  const groups = [...Map.groupBy(open, (claim) => claimWords(claim).note)];
  return {
    whole: groups.map(([note, group]) => `${quoted(group)} (${note})`).join('; '),
    brief: quoted(open),
  };
}
