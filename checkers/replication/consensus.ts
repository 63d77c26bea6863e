/**
 * Consensus: each instance (the operations' key) is an object that decides once. `propose` returns the decision;
 * `read` returns it, or null if there is none yet. The requirements in Lamport's words ("Paxos Made Simple",
 * section 1): only a value that has been proposed may be chosen, only a single value is chosen, and a process never
 * learns that a value has been chosen unless it actually has been.
 *
 * In the history, an instance is a linearizable object that keeps its first value. Deciding that needs no search.
 * If all clients that saw a decision saw the same one, d, then an order exists if and only if there is a moment for
 * the first proposal of d. That moment must be after some proposal of d began, after every read of null began (each
 * such read comes before the moment), and before the first client that saw d got its response. All other operations
 * fit in: reads of null before the moment, the others after it.
 *
 * The nodes' logs show decisions that no client saw. Each entry `chosen`, with an `instance` and a `value`, must
 * agree with all others of its instance, on every node and after every restart. Its value must have been proposed,
 * and must be the one that clients saw.
 */
import { addTo } from '../../harness/base/collections.ts';
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Checker, LogEntry } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History, type Operation } from '../../harness/history/operation.ts';
import { callMark, type Figure, type Lane, type Mark } from '../../harness/history/figure.ts';
import { callWords, show, subjectOf } from '../../harness/history/words.ts';
import type { Named } from '../../harness/history/tag.ts';
import { firstAndLast, sketchCalls, type Sketch, judgeSketches } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, type Vocabulary } from '../common/vocabulary.ts';
import { entriesOf } from '../common/calls.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { listLogged } from '../common/logs.ts';

const VOCABULARY: Vocabulary = { what: 'decided instances', needed: [['propose'], ['read']] };
const EVENT = 'chosen';
const VALUES_SHOWN = 3;

/** A client or a node that learned a value. The evidence is the client's call, or the node's log. */
type Sighting = { readonly who: string; readonly value: Json } & (
  | { readonly call: Call & { readonly completion: Operation }; readonly logged?: undefined }
  | { readonly logged: { readonly node: string; readonly time: number }; readonly call?: undefined }
);

interface Instance {
  readonly key: Json;
  /** Proposals of each value, by its canonical text, in order of completion. */
  readonly proposals: Map<string, Call[]>;
  /** For each value, the clients that learned it, in order of completion, and then the nodes. */
  readonly sightings: Map<string, Sighting[]>;
  /** Reads that found no decision. */
  readonly undecided: Call[];
}

/** All instances that clients or nodes mention, by the canonical text of their key. */
class Instances extends Map<string, Instance> {
  at(key: Json): Instance {
    const create = (): Instance => ({ key, proposals: new Map(), sightings: new Map(), undecided: [] });
    return this.getOrInsertComputed(canonical(key), create);
  }

  addCall(call: Call): void {
    const { invoke, completion } = call;
    const instance = this.at(invoke.key ?? null);
    if (invoke.f === 'propose') addTo(instance.proposals, canonical(invoke.value), call);
    if (completion?.type !== 'ok') return;
    const decision = completion.value;
    const who = `process ${invoke.process} (${invoke.f}, operation ${completion.index})`;
    if (decision !== null)
      addTo(instance.sightings, canonical(decision), { who, value: decision, call: { invoke, completion } });
    else if (invoke.f === 'read') instance.undecided.push(call);
  }

  addEntry(node: string, entry: LogEntry): void {
    const { instance: key, value } = entry as Partial<LogEntry>;
    if (key === undefined || value === undefined) return;
    const logged = { node, time: entry.time };
    addTo(this.at(key).sightings, canonical(value), { who: `${node} (its log)`, value, logged });
  }
}

function collectInstances(history: History, logs: Readonly<Record<string, readonly LogEntry[]>>): Instances {
  const instances = new Instances();
  const completedAt = ({ completion }: Call): number => completion?.index ?? Infinity;
  const calls = pairCalls(history).filter(({ invoke: { f } }) => f === 'propose' || f === 'read');
  for (const call of calls.toSorted((a, b) => completedAt(a) - completedAt(b))) instances.addCall(call);
  for (const { node, entry } of listLogged(logs, EVENT)) instances.addEntry(node, entry);
  return instances;
}

const indicesOf = (calls: readonly (Call | undefined)[]): number[] =>
  entriesOf(calls.filter((call) => call !== undefined));

const findFirstCall = (sightings: readonly Sighting[] = []): Sighting['call'] =>
  sightings.find(({ call }) => call !== undefined)?.call;

/** The first node and the first client that learned a value. */
function pickWitnesses(sightings: readonly Sighting[]): Sighting[] {
  const nodes = sightings.filter((sighting) => sighting.logged !== undefined);
  const clients = sightings.filter((sighting) => sighting.call !== undefined);
  return [...nodes.sort((a, b) => a.logged.time - b.logged.time).slice(0, 1), ...clients.slice(0, 1)];
}

const learnerOf = ({ logged, call }: Sighting): string => logged?.node ?? `process ${call?.invoke.process}`;
const nodesOf = (shown: readonly Sighting[]): string[] => [
  ...new Set(shown.flatMap(({ logged, call }) => logged?.node ?? call?.completion.node ?? [])),
];

function drawSightings(key: Json, shown: readonly Sighting[], proposals: readonly Call[] = []): Figure {
  const toMark = ({ value, logged, call }: Sighting): Mark =>
    call === undefined
      ? { from: { logged: logged.time }, label: `learns ${show(value)}`, look: 'wrong' }
      : callMark(call, true, `${call.invoke.f} → ${show(value)}`);
  const lanes = [...Map.groupBy(shown, learnerOf)].map(([name, sightings]): Lane => {
    const marks = sightings.map(toMark);
    return sightings[0].logged === undefined ? { name, marks } : { name, node: name, marks };
  });
  if (proposals.length > 0) lanes.push({ name: 'proposals', marks: proposals.map((call) => callMark(call)) });
  return { shape: 'lanes', title: `Who learned what in instance ${show(key)}`, lanes };
}

/**
 * Leaves out what began after two values had been learned, because reports take the figure's end as the time of the
 * violation. Each side has the witnesses of one value.
 */
function upToConflict(sides: readonly Sighting[][], startedMs: number | undefined): Sighting[] {
  if (startedMs === undefined) return sides.flat();
  const timeOf = ({ call, logged }: Sighting): number =>
    call === undefined ? (logged.time - startedMs) * NANOS_PER_MS : call.invoke.time;
  const end = Math.max(timeOf(sides[0][0]), timeOf(sides[1][0]));
  return sides.flat().filter((sighting) => timeOf(sighting) <= end);
}

/** Agreement: all clients and nodes learned the same value. */
function findDisagreement({ key, proposals, sightings }: Instance, startedMs?: number): Sketch | undefined {
  if (sightings.size < 2) return undefined;
  const accounts = [...sightings].map(([value, [first, ...others]]) => {
    const more = others.length === 0 ? '' : ` and ${others.length} more`;
    return `${value} was learned by ${first.who}${more}`;
  });
  const sides = [...sightings.values()].slice(0, VALUES_SHOWN).map(pickWitnesses);
  const [[earlier], [later]] = sides;
  const proposed = [...sightings.keys()].map((value) => proposals.get(value)?.at(0));
  const learned = [...sightings.values()].map(findFirstCall);
  const second = learnerOf(earlier) === learnerOf(later) ? 'also' : `${learnerOf(later)} learned`;
  return {
    title: `Instance ${canonical(key)} decided ${sightings.size} values`,
    explanation: `In instance ${canonical(key)}, ${accounts.join('; ')}. An instance must decide a single value.`,
    operations: [...new Set(indicesOf([...proposed, ...learned]))],
    kind: 'several values decided',
    sentence:
      `Instance ${show(key)} may decide only one value, ` +
      `but ${learnerOf(earlier)} learned ${show(earlier.value)} and ${second} ${show(later.value)}.`,
    key,
    nodes: nodesOf(sides.flat()),
    draw: () => drawSightings(key, upToConflict(sides, startedMs)),
  };
}

function explainInvalid(proposals: readonly Call[]): string {
  if (proposals.length === 0) return 'it was never proposed';
  const haveAllFailed = proposals.every(({ completion }) => completion?.type === 'fail');
  if (haveAllFailed) return 'its proposal failed, so it certainly did not take part';
  return 'its proposal began later';
}

/** Validity: a value that was learned had been proposed before, by a proposal that did not fail. */
function findUnproposed({ key, proposals, sightings }: Instance, value: string): Sketch | undefined {
  const learners = sightings.get(value) ?? [];
  const seen = findFirstCall(learners);
  const attempts = proposals.get(value) ?? [];
  const canBeSource = ({ invoke, completion }: Call): boolean =>
    completion?.type !== 'fail' && invoke.index < (seen?.completion.index ?? Infinity);
  if (attempts.some(canBeSource)) return undefined;
  const [first] = learners;
  const shown = pickWitnesses(learners);
  const why = explainInvalid(attempts);
  return {
    title: `Instance ${canonical(key)} decided ${value}, which was not proposed`,
    explanation: `In instance ${canonical(key)}, ${first.who} learned ${value}, but ${why}.`,
    operations: indicesOf([seen, ...firstAndLast(attempts)]),
    kind: 'decided value not proposed',
    sentence: `In instance ${show(key)}, ${learnerOf(first)} learned ${show(first.value)}, but ${why}.`,
    key,
    nodes: nodesOf(shown),
    draw: () => drawSightings(key, shown, firstAndLast(attempts)),
  };
}

/** Finds lost decisions: a read that begins after a client learned the decision must find it. */
function findLostDecision({ key, undecided, sightings }: Instance, value: string): Sketch | undefined {
  const seen = findFirstCall(sightings.get(value));
  const late = undecided.find(({ invoke }) => seen !== undefined && invoke.index > seen.completion.index);
  if (seen === undefined || late === undefined) return undefined;
  const decision = show(seen.completion.value);
  return {
    title: `Instance ${canonical(key)} lost its decision`,
    explanation:
      `Process ${seen.invoke.process} learned at operation ${seen.completion.index} that instance ` +
      `${canonical(key)} had decided ${value}. Process ${late.invoke.process} began to read later, ` +
      `at operation ${late.invoke.index}, and found no decision.`,
    operations: indicesOf([seen, late]),
    window: [seen.completion.time, late.completion?.time ?? late.invoke.time],
    kind: 'lost decision',
    sentence:
      `${subjectOf(late)} found no decision, though process ${seen.invoke.process} had learned ${decision} ` +
      `${earlierWords(seen, late)}.`,
    mismatch: { expected: decision, got: 'nothing' },
    ...sketchCalls(
      'The decision, and the read that missed it',
      [late, callWords(late)],
      [[seen, `${seen.invoke.f} → ${decision}`]],
    ),
  };
}

function findProblems(instance: Instance, startedMs: number | undefined): Sketch[] {
  const byValue = [...instance.sightings.keys()].flatMap((value) => [
    findUnproposed(instance, value),
    findLostDecision(instance, value),
  ]);
  return [findDisagreement(instance, startedMs), ...byValue].filter((problem) => problem !== undefined);
}

/**
 * Fails if a consensus instance decided two values, decided a value that was not proposed, or lost its decision.
 * `unknown` if no instance decided.
 */
export const consensus: Checker & Named<'consensus'> = {
  name: 'consensus',
  check(history, { logs, startedMs }) {
    const instances = collectInstances(history, logs);
    const decided = [...instances.values()].filter(({ sightings }) => sightings.size > 0);
    const problems = decided.flatMap((instance) => findProblems(instance, startedMs));
    const checked = `${decided.length} of ${instances.size} instances decided`;
    const verdict = judgeSketches(problems, checked, 'each decided one proposed value and kept it');
    return withExamined(VOCABULARY, history, decided.length, verdict);
  },
};
