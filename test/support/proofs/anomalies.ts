/** Holds the isolation checker's examples against the history: their transactions, their arrows and their clauses. */
import { getOrInsert } from '../../../harness/base/collections.ts';
import { asList, equal } from '../../../harness/base/json.ts';
import type { Problem, Verdict } from '../../../harness/history/checker.ts';
import type { History } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';
import type { AnomalyExample } from '../../../checkers/isolation/report.ts';
import { ARROWS, FINDINGS, SUMMARIES, type Clause } from './clauses.ts';
import { listTransactions, type Transaction } from './transactions.ts';
import { KeyVersions, type Assumed } from './versions.ts';

const ASSUMED = ', according to the assumed version order';
const PARTS = { from: 'T\\d+', to: 'T\\d+', other: 'T\\d+', number: '\\d+', predicate: 'all values.*?' };
const expressions = new Map<string, RegExp>();

/** A name in braces becomes a group, which must have the same text wherever it recurs. */
function compile(pattern: string): RegExp {
  const named = new Set<string>();
  const source = pattern
    .replace('{set}', '(?:deleted|set to {after})')
    .replaceAll(/\{(\w+)\}/g, (_, name) => {
      const group = named.has(name) ? `\\k<${name}>` : `(?<${name}>${PARTS[name] ?? '.+?'})`;
      named.add(name);
      return name === 'key' ? `(?:key )?${group}` : group;
    });
  return new RegExp(`^${source}$`);
}

/** One case of a proof: `earlier` wrote the key before `later`. */
type Supposed = Readonly<Record<'earlier' | 'key' | 'later', string>>;

class ExampleCheck {
  readonly objections: string[] = [];
  readonly #all: readonly Transaction[];
  readonly #versionsOf: (key: string) => KeyVersions;
  readonly #named = new Map<string, Transaction>();

  constructor(
    all: readonly Transaction[],
    versionsOf: (key: string) => KeyVersions,
    example: AnomalyExample,
  ) {
    this.#all = all;
    this.#versionsOf = versionsOf;
    for (const transaction of example.transactions) this.#addTransaction(transaction);
    if (this.objections.length > 0) return;
    const { cycle, explanation } = example;
    if (cycle.length > 0) this.#checkCycle(cycle, []);
    this.#checkCases(explanation.split(/\. But |, then /), []);
  }

  #addTransaction({
    name,
    process,
    invoked,
    returned,
    outcome,
    text,
  }: AnomalyExample['transactions'][number]) {
    const found = this.#all.find(({ invoke }) => invoke.index === invoked);
    const actual = found && [
      found.invoke.process,
      found.outcome,
      found.outcome === 'ok' ? found.completion.index : null,
    ];
    if (found === undefined || !equal(actual, [process, outcome, returned])) {
      this.objections.push(`${name} is not in the history as stated`);
      return;
    }
    this.#named.set(name, found);
    const steps = [
      ...found.writes.flatMap(({ key, value }) => ['w', 'append'].map((f) => `${f} ${key} ${show(value)}`)),
      ...found.reads.flatMap(({ key, value }) =>
        [value, value ?? []].map((got) => `r ${key} → ${show(got)}`),
      ),
      ...found.searches.map((search) => `r ${search.name} → ${show(search.found)}`),
      ...found.asked.map((key) => `r ${key}`),
    ];
    for (const step of text.replace(/(, )?… [\d,]+ more$/, '').split(/, (?=(?:r|w|append) )/))
      if (step !== '' && !steps.includes(step) && !found.reads.some((read) => isExcerptOfRead(step, read)))
        this.objections.push(`${name} has no step "${step}"`);
  }

  /** Takes one proof from the list: either clauses, or two cases of which each has a proof. */
  #checkCases(parts: string[], supposed: readonly Supposed[]): void {
    const parseCase = () =>
      /^if (?<earlier>T\d+) wrote (?:key )?(?<key>.+) before (?<later>T\d+)$/.exec(parts[0] ?? '')
        ?.groups as Supposed;
    if (parseCase() === undefined) return this.#checkClauses((parts.shift() ?? '').split('; '), supposed);
    const cases = [0, 1].map(() => {
      const one = parseCase();
      parts.shift();
      if (one !== undefined) this.#checkCases(parts, [...supposed, one]);
      return one;
    });
    if (cases[0].key !== cases[1]?.key || cases[0].earlier === cases[1].earlier)
      this.objections.push(`the order of ${cases[0].key} has only one case`);
  }

  #checkClauses(clauses: readonly string[], supposed: readonly Supposed[]): void {
    const arrows = clauses.map(
      (clause) => /^(?<from>T\d+) comes before (?<to>T\d+) because (?<why>.+)$/.exec(clause)?.groups,
    );
    if (arrows.every((arrow) => arrow !== undefined)) return this.#checkCycle(arrows, supposed);
    for (const clause of clauses)
      if (!SUMMARIES.test(clause) && !this.#holds(FINDINGS, clause))
        this.objections.push(`untrue: ${clause}`);
  }

  #checkCycle(arrows, supposed: readonly Supposed[]): void {
    for (const [place, { from, to, type, key, why }] of arrows.entries()) {
      if (from === to || to !== arrows[(place + 1) % arrows.length].from)
        this.objections.push(`the arrow from ${from} to ${to} does not continue the cycle`);
      const clauses = type === undefined ? Object.values(ARROWS).flat() : ARROWS[type];
      const given = {
        from,
        to,
        ...(key !== undefined && { key: typeof key === 'string' ? key : show(key) }),
      };
      if (!this.#holds(clauses, why, given, supposed))
        this.objections.push(`no arrow from ${from} to ${to}: ${why}`);
    }
  }

  /** Whether one of the patterns fits the text, has the `given` parts, and is true. */
  #holds(clauses: readonly Clause[], text: string, given = {}, supposed: readonly Supposed[] = []): boolean {
    return clauses.some(([pattern, holds]) => {
      const groups = getOrInsert(expressions, pattern, () => compile(pattern)).exec(
        text.replace(ASSUMED, ''),
      )?.groups;
      if (groups === undefined || Object.entries(given).some(([name, part]) => groups[name] !== part))
        return false;
      const named = Object.entries(groups).filter(([name]) => ['from', 'to', 'other'].includes(name));
      if (named.some(([, name]) => !this.#named.has(name))) return false;
      const transactions = Object.fromEntries(named.map(([part, name]) => [part, this.#named.get(name)]));
      const versions = this.#versionsOf(groups.key);
      const isReplaced = (writer) =>
        versions.isBefore(writer, transactions.to) ||
        (text.endsWith(ASSUMED) && versions.isAssumedBefore(writer, transactions.to)) ||
        supposed.some(
          ({ earlier, key, later }) =>
            key === groups.key && later === groups.to && this.#named.get(earlier) === writer,
        );
      const known = { all: this.#all, versions, versionsOf: this.#versionsOf, isReplaced };
      return holds({ ...groups, after: groups.after ?? 'nil', ...transactions, ...known });
    });
  }
}

/** Whether the problem tells this example, in its text, its operations and its ring. */
function tells({ explanation, operations = [], figures = [] }: Problem, example: AnomalyExample): boolean {
  const steps = example.transactions.map(({ name, text }) => ` ${name}: ${text}.`).join('');
  const ring = figures.find(({ shape }) => shape === 'ring')?.members ?? [];
  return (
    explanation === `${example.explanation}.${steps}` &&
    example.transactions.every(({ invoked }) => operations.includes(invoked)) &&
    equal(
      ring.map(({ name, arrow, reason }) => [name, arrow, reason]),
      example.cycle.map(({ from, type, why }) => [from, type, why]),
    )
  );
}

/** Whether the step shows a part of the list that was read, such as `r 0 → [… 2 more …, 3,12, … 3 more …]`. */
function isExcerptOfRead(step: string, { key, value }: Transaction['reads'][number]): boolean {
  const [, name, before = 0, shown, after = 0] =
    /^r (.+) → \[(?:… (\d+) more …, )?([^…]+?)(?:, … (\d+) more …)?\]$/.exec(step) ?? [];
  const list = asList(value);
  return (
    name === key && JSON.stringify(list.slice(Number(before), list.length - Number(after))) === `[${shown}]`
  );
}

/** A name such as `G-single-item-process` says that the cycle needs no real time. Real time includes process order. */
function findFalseName(name: string, { cycle }: AnomalyExample): string[] {
  const needsTime = cycle.some(({ type }) => type === 'realtime');
  return name.endsWith('-process') && needsTime ? [`${name} has an arrow of real time`] : [];
}

export function findFalseAnomalies(
  history: History,
  { details, problems }: Verdict,
  options: Assumed,
): string[] {
  const examples = [
    ...details.anomalies.flatMap((anomaly) => anomaly.examples),
    ...details.violated.map(({ example }) => example),
  ];
  const all = listTransactions(history);
  const versions = new Map<string, KeyVersions>();
  const versionsOf = (key: string) => getOrInsert(versions, key, () => new KeyVersions(all, key, options));
  return [
    ...[...new Set(examples)].flatMap((example) => new ExampleCheck(all, versionsOf, example).objections),
    ...details.violated.flatMap(({ anomaly, example }) => findFalseName(anomaly, example)),
    ...details.anomalies.flatMap(({ name, examples: own }) =>
      own.flatMap((each) => findFalseName(name, each)),
    ),
    ...problems
      .filter((problem) => !examples.some((example) => tells(problem, example)))
      .map(({ title }) => `"${title}" tells none of the examples`),
  ];
}
