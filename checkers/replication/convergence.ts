/**
 * Convergence: once clients and faults have stopped, all replicas of a key hold the same. The operation `copies` waits
 * until the nodes' own copies of a key are equal, and returns them by node: `{ n1: copy, … }`. If they still differ
 * when its time is over, it fails with the error `{ copies }`. End the test with this operation for each key.
 *
 * A copy can be any JSON. If it is a list of siblings that carry their version vectors, they must obey these rules too:
 * none of them replaces another one, none is there twice, and a version has the same value on every node. This file
 * reads the vectors with code of its own, so that it does not repeat a bug of the system.
 */
import { isNemesisAction } from '../../harness/history/external/background.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import type { TableFigure } from '../../harness/history/figure.ts';
import type { Call } from '../../harness/history/operation.ts';
import { canonical, equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import type { Named } from '../../harness/history/tag.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import { perKey } from '../common/per-key.ts';

/** Time that replicas have to become equal, in nanoseconds. */
const LIMIT_NS = 8e9;

/** A sibling as a replica shows it. */
interface Sibling {
  /** The name of the version: the node that made it, and its number there. */
  readonly dot: readonly [source: string, count: number];
  /** The versions that it replaces, as ranges of numbers by source. */
  readonly past: Readonly<Record<string, readonly (readonly [first: number, last: number])[]>>;
  readonly value: Json;
}

interface Snapshot {
  readonly call: Call;
  readonly copies: JsonObject;
}

/** A violation. `value` is its key, or the value of the sibling. */
interface Flaw {
  readonly value: Json;
  readonly title: string;
  readonly text: string;
  /** Default: the text. */
  readonly sentence?: string;
  /** The replicas whose copies show it. */
  readonly nodes: readonly string[];
  readonly call: Call;
}

function readSnapshot(call: Call): Snapshot[] {
  const { completion } = call;
  const error = isJsonObject(completion?.error) ? completion.error['copies'] : undefined;
  const copies = completion?.type === 'ok' ? completion.value : error;
  return isJsonObject(copies) ? [{ call, copies }] : [];
}

/** History index of the last fault or change of the key, either of which may have delayed convergence. */
function lastDisturbance(calls: readonly Call[], lastFault: number): number {
  const changes = calls.filter(({ invoke: { f } }) => f !== 'copies' && f !== 'read');
  const ends = changes.map(({ invoke, completion = invoke }) => completion.index);
  return ends.reduce((last, end) => Math.max(last, end), lastFault);
}

function judge(calls: readonly Call[], lastFault: number): Verdict {
  const lastDisturbed = lastDisturbance(calls, lastFault);
  const comparisons = calls.filter(({ invoke }) => invoke.f === 'copies');
  const finalComparisons = comparisons.filter(({ invoke }) => invoke.index > lastDisturbed);
  const copies = comparisons.flatMap(readSnapshot).flatMap(parseCopies);
  const replicas = Object.keys(finalComparisons.flatMap(readSnapshot).at(-1)?.copies ?? {}).length;
  const found = verdictOn(
    plural(replicas, 'replica'),
    [
      finding('different', findDifference(finalComparisons), (flaw) => explain('replicas differ', flaw)),
      finding('superseded', copies.flatMap(findSuperseded), (flaw) => explain('replaced version kept', flaw)),
      finding('repeated', copies.flatMap(findRepeated), (flaw) => explain('duplicated version', flaw)),
      finding('ambiguous', findAmbiguous(copies), (flaw) => explain('version with two values', flaw)),
    ],
    { replicas },
  );
  const verdict = { ...found, examined: { judged: replicas, what: 'replica states' } };
  const wereCompared = finalComparisons.at(-1)?.completion?.type === 'ok' && replicas > 0;
  if (verdict.valid === false || wereCompared) return verdict;
  const explanation =
    'After the last write and the last fault, no operation "copies" succeeded, and the replicas did not have enough ' +
    'time to converge, so convergence was not tested.';
  return undecided('The replicas were not compared', explanation);
}

/** The difference that remains in the end, provided that all nodes responded and had enough time. */
function findDifference(comparisons: readonly Call[]): Flaw[] {
  const shown = comparisons.flatMap(readSnapshot);
  const last = shown.at(-1);
  if (last === undefined) return [];
  const { call, copies } = last;
  const [first, ...others] = Object.entries(copies);
  const other = others.find(([, copy]) => !equal(copy, first[1]));
  const waitedNs = (call.completion?.time ?? 0) - comparisons[0].invoke.time;
  const didAllRespond = shown.length === comparisons.length;
  // A comparison that succeeded claims that the copies are equal, so a difference counts at once.
  const isDue = call.completion?.type === 'ok' || (waitedNs >= LIMIT_NS && didAllRespond);
  if (other === undefined || !isDue) return [];
  const { key = null } = call.invoke;
  const nodes = [first[0], other[0]] as const;
  const text = differenceWords(last, nodes);
  const sentence =
    `${formatList(nodes)} still held different values${key === null ? '' : ` of key ${show(key)}`} ` +
    `after ${spanWords(waitedNs)} without writes or faults.`;
  return [{ value: key, title: 'Replicas stay different', text, sentence, nodes, call }];
}

/** Names the siblings that only one of two nodes has, or else both copies. */
function differenceWords(snapshot: Snapshot, [a, b]: readonly [string, string]): string {
  const copies = parseCopies(snapshot);
  const namesOn = (node: string): string[] =>
    copies.find((copy) => copy.node === node)?.siblings.map(named) ?? [];
  const describeExtra = (node: string, other: string): string[] => {
    const extra = namesOn(node).filter((name) => !namesOn(other).includes(name));
    return extra.length === 0 ? [] : [`${node} has ${formatList(extra)}, which ${other} lacks.`];
  };
  const sentences = [...describeExtra(a, b), ...describeExtra(b, a)];
  if (sentences.length > 0) return sentences.join(' ');
  return `${a} has ${show(snapshot.copies[a])}, and ${b} has ${show(snapshot.copies[b])}.`;
}

interface Copy {
  readonly call: Call;
  readonly node: string;
  readonly siblings: readonly Sibling[];
}

function parseCopies({ call, copies }: Snapshot): Copy[] {
  return Object.entries(copies).map(([node, copy]) => {
    const items = Array.isArray(copy) ? (copy as readonly Json[]) : [];
    const siblings = items.filter((item) => isJsonObject(item) && 'dot' in item && 'past' in item);
    return { call, node, siblings: siblings as unknown as readonly Sibling[] };
  });
}

function findSuperseded({ call, node, siblings }: Copy): Flaw[] {
  return siblings.flatMap((old) => {
    const newer = siblings.find(({ past }) => covers(past, old.dot));
    if (newer === undefined) return [];
    const text = `${node} still shows ${named(old)}, though ${named(newer)} replaces it.`;
    const title = `Version ${old.dot.join('/')} was replaced`;
    return { value: old.value, title, text, nodes: [node], call };
  });
}

function covers(past: Sibling['past'], [source, number]: Sibling['dot']): boolean {
  const ranges = Object.hasOwn(past, source) ? past[source] : [];
  return ranges.some(([first, last]) => number >= first && number <= last);
}

function findRepeated({ call, node, siblings }: Copy): Flaw[] {
  const names = siblings.map(({ dot }) => canonical(dot));
  const twice = siblings.filter(({ dot }, at) => names.indexOf(canonical(dot)) < at);
  return twice.map((sibling) => ({
    value: sibling.value,
    title: `Version ${sibling.dot.join('/')} is there twice`,
    text: `${node} shows ${named(sibling)} more than once.`,
    nodes: [node],
    call,
  }));
}

function findAmbiguous(copies: readonly Copy[]): Flaw[] {
  const known = new Map<string, Sibling>();
  const flaws = new Map<string, Flaw>();
  for (const { call, node, siblings } of copies) {
    for (const sibling of siblings) {
      const name = canonical(sibling.dot);
      const first = known.getOrInsert(name, sibling);
      if (equal(first.value, sibling.value)) continue;
      const title = `Version ${sibling.dot.join('/')} has two values`;
      const text = `${node} has the value ${show(sibling.value)} for it, and another replica has ${show(first.value)}.`;
      flaws.set(name, { value: sibling.value, title, text, nodes: [node], call });
    }
  }
  return [...flaws.values()];
}

function named({ dot, value }: Sibling): string {
  return `${show(value)} (version ${dot.join('/')})`;
}

/** A table of the copies, starting with those of `nodes`. */
function copiesTable(shown: Snapshot, nodes: readonly string[]): TableFigure {
  const rows = parseCopies(shown)
    .sort((a, b) => Number(nodes.includes(b.node)) - Number(nodes.includes(a.node)))
    .map(({ node, siblings }) => {
      const whole = equal(shown.copies[node], []) ? 'nothing' : show(shown.copies[node]);
      const copy = siblings.length === 0 ? whole : siblings.map(named).join(', ');
      return [node, nodes.includes(node) ? { wrong: copy } : copy];
    });
  return { shape: 'table', title: 'What each replica holds', columns: ['Replica', 'Copy'], rows };
}

function explain(kind: string, { title, text, sentence = text, nodes, call }: Flaw): Problem {
  const figures = readSnapshot(call).map((shown) => copiesTable(shown, nodes));
  return { title, explanation: text, operations: entriesOf([call]), kind, sentence, nodes, figures };
}

/** Fails if replicas still have different values at the end. `unknown` if their copies could not be compared. */
export const convergence: Checker & Named<'convergence'> = {
  name: 'convergence',
  check(history, context) {
    const lastFault = history.findLastIndex(isNemesisAction);
    return perKey({ name: 'convergence', judge: (calls) => judge(calls, lastFault) }).check(history, context);
  },
};
