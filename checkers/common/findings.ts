/** Turns findings into a verdict. A history may have millions of violations, so only the first few are explained. */
import { formatCount } from '../../harness/base/words.ts';
import type { Examined, Problem, Validity, Verdict } from '../../harness/history/checker.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { countProblems, problemKind, type Titled } from '../../harness/history/problem-kind.ts';

const EXPLAINED_MAX = 20;
/** The most values of one kind that the details list. */
const VALUES_MAX = 1000;

/** Violations of one kind. */
export interface Finding {
  /** A word that completes "2 elements were …", such as `lost`. */
  readonly kind: string;
  readonly count: number;
  readonly problems: readonly Problem[];
  /** The affected elements, accounts or ids. */
  readonly values: readonly Json[];
}

/** Explains the first of these violations of one kind. The first problem's `unlisted` counts the rest. */
export function explainFirst<Item>(
  items: readonly Item[],
  explain: (item: Item) => Problem,
  most = EXPLAINED_MAX,
): Problem[] {
  const problems = items.slice(0, most).map((item) => explain(item));
  return items.length > most ? problems.with(0, { ...problems[0], unlisted: items.length - most }) : problems;
}

/**
 * The first `most` problems, plus one problem each of up to `most` further kinds, so that a frequent kind hides no
 * other. The first problem of each kind counts the omitted ones in `unlisted`.
 */
export function firstProblems<Found extends Titled>(all: readonly Found[], most = EXPLAINED_MAX): Found[] {
  const listed = all.slice(0, most);
  const kinds = new Set(listed.map(problemKind));
  const omittedByKind = Map.groupBy(all.slice(most), problemKind);
  for (const [kind, omitted] of omittedByKind) {
    if (!kinds.has(kind) && listed.length < 2 * most) listed.push(...omitted.splice(0, 1));
  }
  return listed.map((problem) => {
    const omitted = omittedByKind.get(problemKind(problem)) ?? [];
    omittedByKind.delete(problemKind(problem));
    return omitted.length === 0
      ? problem
      : { ...problem, unlisted: countProblems([problem, ...omitted]) - 1 };
  });
}

/** Collects the violations of one kind. `explain` is called only for the first `EXPLAINED_MAX`. */
export function finding<Item extends { readonly value: Json }>(
  kind: string,
  items: readonly Item[],
  explain: (item: Item) => Problem,
): Finding {
  return {
    kind,
    count: items.length,
    problems: explainFirst(items, explain),
    values: items.slice(0, VALUES_MAX).map(({ value }) => value),
  };
}

export function findingsByKind<Item extends { readonly kind: string; readonly value: Json }>(
  kinds: readonly string[],
  items: readonly Item[],
  explain: (item: Item) => Problem,
): Finding[] {
  const byKind = Map.groupBy(items, ({ kind }) => kind);
  return kinds.map((kind) => finding(kind, byKind.get(kind) ?? [], explain));
}

/** The verdict, which is false if there is any finding. `checked` begins the summary, for example `12 reads`. */
export function verdictOn(
  checked: string,
  findings: readonly Finding[],
  counts: JsonObject,
  examined?: Examined,
): Verdict {
  const found = findings.filter(({ count }) => count > 0);
  const outcome = found.map(({ kind, count }) => `${formatCount(count)} ${kind}`).join(', ');
  return {
    valid: found.length === 0,
    summary: `${checked}: ${outcome === '' ? 'no problems found' : outcome}.`,
    problems: found.flatMap(({ problems }) => problems),
    ...(examined !== undefined && { examined }),
    details: {
      ...counts,
      ...Object.fromEntries(findings.map(({ kind, count }) => [fieldFor(kind), count])),
      values: Object.fromEntries(found.map(({ kind, values }) => [fieldFor(kind), values])),
    },
  };
}

/** Turns a kind such as `out of order` into a field name such as `outOfOrder`. */
function fieldFor(kind: string): string {
  return kind.replaceAll(/ (\w)/g, (_, letter: string) => letter.toUpperCase());
}

/** False if there are violations. Otherwise any problem is a reason for `unknown`. */
export function toValidity(violations: readonly Problem[], problems: readonly Problem[]): Validity {
  if (violations.length > 0) return false;
  return problems.length > 0 ? 'unknown' : true;
}

export function undecided(title: string, explanation: string, details: JsonObject = {}): Verdict {
  return { valid: 'unknown', summary: `${title}.`, problems: [{ title, explanation }], details };
}
