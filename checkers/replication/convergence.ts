/**
 * Convergence: once clients and faults have come to rest, all replicas of a key hold the same. The operation `copies`
 * shows it. It waits until the nodes' own copies of a key are equal, and returns them by node: `{ n1: copy, … }`. If
 * they still differ when its time is over, it fails with the error `{ copies }`. End the test with this operation
 * for each key.
 *
 * A copy can be any JSON. If it is a list of siblings that carry their version vectors, they must obey these rules too:
 * none of them replaces another one, none is there twice, and a version has the same value on every node. This file
 * reads the vectors with code of its own, so that it does not repeat a mistake of the system.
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

/** The copies that an operation shows, by node. */
interface Shown {
  readonly call: Call;
  readonly copies: JsonObject;
}

/** A violation. `value` is its key. */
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

function shownBy(call: Call): Shown[] {
  const { completion } = call;
  const error = isJsonObject(completion?.error) ? completion.error['copies'] : undefined;
  const copies = completion?.type === 'ok' ? completion.value : error;
  return isJsonObject(copies) ? [{ call, copies }] : [];
}

/** History index of the last fault or change of the key, either of which may have delayed convergence. */
function lastDisturbance(calls: readonly Call[], lastFault: number): number {
  const changes = calls.filter(({ invoke: { f } }) => f !== 'copies' && f !== 'read');
  return changes.reduce(
    (last, { invoke, completion = invoke }) => Math.max(last, completion.index),
    lastFault,
  );
}

function judge(calls: readonly Call[], lastFault: number): Verdict {
  const unrest = lastDisturbance(calls, lastFault);
  const all = calls.filter(({ invoke }) => invoke.f === 'copies');
  const asked = all.filter(({ invoke }) => invoke.index > unrest);
  const siblings = all.flatMap(shownBy).flatMap(siblingsIn);
  const replicas = Object.keys(asked.flatMap(shownBy).at(-1)?.copies ?? {}).length;
  const found = verdictOn(
    plural(replicas, 'replica'),
    [
      finding('different', differenceIn(asked), explain('replicas differ')),
      finding('superseded', siblings.flatMap(supersededIn), explain('replaced version kept')),
      finding('repeated', siblings.flatMap(repeatedIn), explain('duplicated version')),
      finding('ambiguous', ambiguousIn(siblings), explain('version with two values')),
    ],
    { replicas },
  );
  const verdict = { ...found, examined: { judged: replicas, what: 'replica states' } };
  if (verdict.valid === false || (asked.at(-1)?.completion?.type === 'ok' && replicas > 0)) return verdict;
  const explanation =
    'After the last write and the last fault, no operation "copies" succeeded, and the replicas did not have enough ' +
    'time to converge, so convergence was not tested.';
  return undecided('The replicas were not compared', explanation);
}

/** The difference that remains in the end, provided that all nodes answered and had enough time. */
function differenceIn(asked: readonly Call[]): Flaw[] {
  const shown = asked.flatMap(shownBy);
  const last = shown.at(-1);
  if (last === undefined) return [];
  const { call, copies } = last;
  const [first, ...others] = Object.entries(copies);
  const other = others.find(([, copy]) => !equal(copy, first[1]));
  const waitedNs = (call.completion?.time ?? 0) - asked[0].invoke.time;
  const isDue = call.completion?.type === 'ok' || (waitedNs >= LIMIT_NS && shown.length === asked.length);
  if (other === undefined || !isDue) return [];
  const { key = null } = call.invoke;
  const nodes = [first[0], other[0]];
  const text = differenceWords(last, nodes);
  const sentence =
    `${formatList(nodes)} still held different values${key === null ? '' : ` of key ${show(key)}`} ` +
    `after ${spanWords(waitedNs)} without writes or faults.`;
  return [{ value: key, title: 'Replicas stay different', text, sentence, nodes, call }];
}

/** Names the siblings that only one of two nodes has, or else both copies. */
function differenceWords(shown: Shown, nodes: readonly string[]): string {
  const copies = siblingsIn(shown);
  const names = nodes.map((node) => copies.find((copy) => copy.node === node)?.siblings.map(named) ?? []);
  const sentences = nodes.flatMap((node, side) => {
    const own = names[side].filter((name) => !names[1 - side].includes(name));
    return own.length === 0 ? [] : `${node} has ${formatList(own)}, which ${nodes[1 - side]} lacks.`;
  });
  return (
    sentences.join(' ') || `${nodes.map((node) => `${node} has ${show(shown.copies[node])}`).join(', and ')}.`
  );
}

interface Copy {
  readonly call: Call;
  readonly node: string;
  readonly siblings: readonly Sibling[];
}

function siblingsIn({ call, copies }: Shown): Copy[] {
  return Object.entries(copies).map(([node, copy]) => {
    const all = Array.isArray(copy) ? (copy as readonly Json[]) : [];
    const siblings = all.filter((one) => isJsonObject(one) && 'dot' in one && 'past' in one);
    return { call, node, siblings: siblings as unknown as readonly Sibling[] };
  });
}

function supersededIn({ call, node, siblings }: Copy): Flaw[] {
  return siblings.flatMap((old) => {
    const newer = siblings.find(({ past }) => covers(past, old.dot));
    if (newer === undefined) return [];
    const text = `${node} still shows ${named(old)}, though ${named(newer)} replaces it.`;
    return [
      { value: old.value, title: `Version ${old.dot.join('/')} was replaced`, text, nodes: [node], call },
    ];
  });
}

function covers(past: Sibling['past'], [source, number]: Sibling['dot']): boolean {
  const ranges = Object.entries(past).flatMap(([name, own]) => (name === source ? own : []));
  return ranges.some(([first, last]) => number >= first && number <= last);
}

function repeatedIn({ call, node, siblings }: Copy): Flaw[] {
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

/** Versions that have several values. */
function ambiguousIn(copies: readonly Copy[]): Flaw[] {
  const known = new Map<string, Sibling>();
  const flaws = new Map<string, Flaw>();
  for (const { call, node, siblings } of copies) {
    for (const sibling of siblings) {
      const name = canonical(sibling.dot);
      const first = known.get(name) ?? sibling;
      known.set(name, first);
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
function copiesTable(shown: Shown, nodes: readonly string[]): TableFigure {
  const rows = siblingsIn(shown)
    .sort((a, b) => Number(nodes.includes(b.node)) - Number(nodes.includes(a.node)))
    .map(({ node, siblings }) => {
      const whole = equal(shown.copies[node], []) ? 'nothing' : show(shown.copies[node]);
      const copy = siblings.length === 0 ? whole : siblings.map(named).join(', ');
      return [node, nodes.includes(node) ? { wrong: copy } : copy];
    });
  return { shape: 'table', title: 'What each replica holds', columns: ['Replica', 'Copy'], rows };
}

function explain(kind: string): (flaw: Flaw) => Problem {
  return ({ title, text, sentence = text, nodes, call }) => {
    const figures = shownBy(call).map((shown) => copiesTable(shown, nodes));
    return { title, explanation: text, operations: entriesOf([call]), kind, sentence, nodes, figures };
  };
}

/** Fails if replicas still have different values at the end. `unknown` if their copies could not be compared. */
export const convergence: Checker & Named<'convergence'> = {
  name: 'convergence',
  check(history, context) {
    const lastFault = history.findLastIndex(isNemesisAction);
    return perKey({ name: 'convergence', judge: (calls) => judge(calls, lastFault) }).check(history, context);
  },
};
