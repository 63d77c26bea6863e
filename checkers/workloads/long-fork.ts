/**
 * Long forks: one read shows write x and lacks write y, another one shows y and lacks x. Then there is no order of the
 * writes that both agree with. Parallel snapshot isolation allows that; snapshot isolation forbids it.
 *
 * Clients write keys that are nil at first, and read several keys in one transaction. A value is a list of
 * micro-operations such as `["w", 3, 1]` and `["r", 3, null]`. A key never becomes nil again, so what counts is whether
 * a read shows it at all. In Jepsen's tests, keys form groups, and a read takes a whole group. This check does not need
 * groups: each read puts the keys that it shows before those that it lacks, and a cycle in this order is a fork. So it
 * also finds forks that only three or more reads show together. It takes linear time.
 *
 * A transaction that also writes counts as a read of the keys that it does not write.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import { isTransaction } from '../../harness/history/formats/fields/entry-fields.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';
import { equal, type Json } from '../../harness/base/json.ts';
import { entriesOf, withUnusable } from '../common/calls.ts';
import { Values } from '../common/values.ts';
import { show, subjectOf } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import { ConstraintGraph } from '../common/constraint-graph.ts';
import { Element, hasAnswer, unexpected, type Answered } from '../common/elements.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';

export interface LongForkOptions {
  /** The number of keys in each read. A read of any other size makes the verdict `unknown`. Default: any size. */
  readonly group?: number;
}

type MicroOperation = readonly [f: string, key: Json, value: Json];

function microOperations({ index, f, value }: Operation): readonly MicroOperation[] {
  if (value === null) return [];
  if (isTransaction(value)) return value as unknown as readonly MicroOperation[];
  throw new UsageError(
    `operation ${index}: expected ${f} to have a list of micro-operations such as ["r", 3, null], got ${show(value)}`,
  );
}

const isRead = ([f]: MicroOperation): boolean => f === 'r' || f === 'read';

/** The reads of keys that the transaction does not write. Only these show the writes of others. */
function readsIn(entry: Operation): readonly MicroOperation[] {
  const steps = microOperations(entry);
  if (steps.every(isRead)) return steps;
  const writes = steps.filter((step) => !isRead(step));
  return steps.filter((step) => isRead(step) && !writes.some(([, key]) => equal(key, step[1])));
}

/** Whether a call succeeded without the results of its reads. A request without steps may have been a read. */
function lacksResults({ invoke, completion }: Call): boolean {
  if (completion?.type !== 'ok' || readsIn(completion).length > 0) return false;
  return invoke.value === null ? completion.value === null : readsIn(invoke).length > 0;
}

/** An upper bound on the number of values, so that a key's id and a value's id fit into one number. */
const VALUES_MAX = 2 ** 26;

/** The writes of clients. Each pair of key and value is one element. */
class Writes {
  readonly #keys: Values;
  readonly #values = new Values();
  readonly #elements = new Map<number, Element>();

  constructor(keys: Values) {
    this.#keys = keys;
  }

  of(key: Json, value: Json): Element {
    // The pair is encoded as a number, because building a string for each would take most of the check's time.
    const pair = this.#keys.idOf(key) * VALUES_MAX + this.#values.idOf(value);
    return this.#elements.getOrInsertComputed(pair, () => new Element([key, value]));
  }

  get isEmpty(): boolean {
    return this.#elements.size === 0;
  }

  unexpected(): readonly Element[] {
    return [...this.#elements.values()].filter(({ unexpectedIn }) => unexpectedIn !== undefined);
  }
}

/** A read of several keys, with the keys as ids. */
interface Snapshot {
  readonly read: Answered;
  readonly shown: readonly number[];
  readonly lacking: readonly number[];
}

const sizeOf = ({ shown, lacking }: Snapshot): number => shown.length + lacking.length;

function snapshotOf(read: Answered, keys: Values): Snapshot {
  const shown: number[] = [];
  const lacking: number[] = [];
  for (const [, key, value] of readsIn(read.completion))
    (value === null ? lacking : shown).push(keys.idOf(key));
  return { read, shown, lacking };
}

/** For each key, the numbers of the snapshots that show it: those from `starts[key]` up to `starts[key + 1]`. */
function indexByShownKey(
  snapshots: readonly Snapshot[],
  keyCount: number,
): { starts: Int32Array; numbers: Int32Array } {
  const starts = new Int32Array(keyCount + 1);
  for (const { shown } of snapshots) for (const key of shown) starts[key] += 1;
  for (let key = 1; key <= keyCount; key++) starts[key] += starts[key - 1];
  const numbers = new Int32Array(starts[keyCount]);
  // Each key's range is filled from its end, which leaves `starts` at the ranges' beginnings.
  for (const [number, { shown }] of snapshots.entries())
    for (const key of shown) numbers[--starts[key]] = number;
  return { starts, numbers };
}

/**
 * The snapshots that are left after a topological sort of the keys. A key comes next if no remaining snapshot lacks it,
 * and a snapshot is removed once all keys that it shows have come. Any that remain contain a cycle.
 */
function findCyclicSnapshots(snapshots: readonly Snapshot[], keyCount: number): readonly Snapshot[] {
  const unsortedKeys = Int32Array.from(snapshots, ({ shown }) => shown.length);
  const lackedBy = new Int32Array(keyCount);
  for (const { lacking } of snapshots) for (const key of lacking) lackedBy[key] += 1;
  const { starts, numbers } = indexByShownKey(snapshots, keyCount);
  const order = Array.from(lackedBy.keys()).filter((key) => lackedBy[key] === 0);
  for (const key of order) {
    for (const number of numbers.subarray(starts[key], starts[key + 1])) {
      if (--unsortedKeys[number] > 0) continue;
      for (const lacked of snapshots[number].lacking) if (--lackedBy[lacked] === 0) order.push(lacked);
    }
  }
  return snapshots.filter((_, number) => unsortedKeys[number] > 0);
}

/** The shortest cycle in the order of keys: each read shows the first key and lacks the second one. */
type Fork = readonly { readonly read: Answered; readonly shown: Json; readonly lacking: Json }[];

function forkIn(snapshots: readonly Snapshot[], keys: Values): Fork | undefined {
  const partial = snapshots.filter(({ shown, lacking }) => shown.length > 0 && lacking.length > 0);
  const rest = findCyclicSnapshots(partial, keys.size);
  if (rest.length === 0) return undefined;
  const order = new ConstraintGraph<Answered>(keys.size);
  for (const { read, shown, lacking } of rest) {
    // An extra node for each read needs one edge for each key, instead of one for each pair of keys.
    const between = order.addNode();
    for (const key of shown) order.add(key, between, read);
    for (const key of lacking) order.add(between, key, read);
  }
  const cycle = order.cycle();
  return cycle?.flatMap(({ before, reason: read }, place) => {
    const isReadNode = before >= keys.size;
    if (isReadNode) return [];
    const { after } = cycle[(place + 1) % cycle.length];
    return [{ read, shown: keys.at(before), lacking: keys.at(after) }];
  });
}

function explainFork({ fork }: { readonly fork: Fork }): Problem {
  const reads = fork.map(
    ({ read, shown, lacking }) =>
      `the read at operation ${read.invoke.index} shows key ${show(shown)} and lacks key ${show(lacking)}`,
  );
  const members = fork.map(({ read, shown, lacking }) => ({
    name: `Key ${show(shown)}`,
    lines: ['is written'],
    arrow: 'before',
    reason: `${subjectOf(read, 'read')} saw key ${show(shown)} without key ${show(lacking)}`,
  }));
  return {
    kind: 'long fork',
    sentence: `Long fork: ${plural(fork.length, 'read')} saw the writes of keys in orders that contradict each other.`,
    figures: [{ shape: 'ring', title: 'Each write must come before the next', members }],
    title: `Reads disagree on the order of ${fork.length} keys`,
    explanation: `No order in which the keys were written fits all of these: ${reads.join('; ')}.`,
    operations: entriesOf(fork.map(({ read }) => read)),
  };
}

/** Writes that reads show though they cannot have happened. Empty if the history records no writes at all. */
function unexpectedWrites(
  calls: readonly Call[],
  reads: readonly Answered[],
  keys: Values,
): readonly Element[] {
  const writes = new Writes(keys);
  for (const call of calls) {
    for (const [f, key, value] of microOperations(call.invoke))
      if (f === 'w' || f === 'write') writes.of(key, value).attempt(call);
  }
  if (writes.isEmpty) return [];
  for (const read of reads) {
    for (const [, key, value] of readsIn(read.completion)) {
      if (value !== null) writes.of(key, value).appear(read);
    }
  }
  return writes.unexpected();
}

function judge(calls: readonly Call[], { group }: LongForkOptions): Verdict {
  const keys = new Values();
  const reads = calls.filter(hasAnswer).filter(({ completion }) => readsIn(completion).length > 0);
  const snapshots = reads.map((read) => snapshotOf(read, keys));
  const examined = {
    judged: snapshots.length,
    what: 'reads',
    remedy:
      'Make clients read several keys in one transaction, and make sure that such transactions succeed.',
  };
  const hasWrongSize = (snapshot: Snapshot): boolean =>
    sizeOf(snapshot) !== group && microOperations(snapshot.read.completion).every(isRead);
  const wrongSized = group === undefined ? undefined : snapshots.find(hasWrongSize);
  if (wrongSized !== undefined) {
    const { index } = wrongSized.read.invoke;
    const why = `The read at operation ${index} has ${sizeOf(wrongSized)} keys instead of ${group ?? ''}.`;
    return { ...undecided('Reads take other groups', why), summary: why, examined };
  }
  const fork = forkIn(snapshots, keys);
  const forks = fork === undefined ? [] : [{ value: fork.map(({ shown }) => shown), fork }];
  const impossibleWrites = unexpectedWrites(calls, reads, keys);
  const findings = [
    finding('long fork', forks, explainFork),
    finding('unexpected', impossibleWrites, (write) => unexpected('Key and value', write)),
  ];
  const verdict = verdictOn(plural(reads.length, 'read'), findings, { reads: reads.length }, examined);
  const remedy =
    'These transactions succeeded without the results of their reads. Record the steps with the values that were ' +
    'read, or else record the transaction as failed.';
  return withUnusable(verdict, calls.filter(lacksResults), remedy);
}

/** Fails if reads disagree on the order of writes. `unknown` if no read succeeded. */
export function longFork(options: LongForkOptions = {}): WorkloadChecker {
  return perKey({ name: 'long-fork', judge: (calls) => judge(calls, options) });
}
