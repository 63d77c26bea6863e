/**
 * Both sides of a shuffle, in bounded memory. The writing task starts a new file whenever its table is full. The
 * reading task spills a full table to its disk as a sorted run, and merges the runs at the end (runs.ts). So the values
 * of a key come in portions, in the order of the input. A fold can take any number of values; an array cannot.
 */
import type { Json } from '../../../harness/base/json.ts';
import { always, sometimes } from '../../../harness/node/assertions.ts';
import type { AnyRound, Key, Round } from '../../lib/batch-jobs/api.ts';
import { compareKeys, type hashPartition } from '../../lib/batch-jobs/keys.ts';
import type { Task } from '../driver.ts';
import { JobError } from '../protocol.ts';
import { asJson, asPair } from '../records.ts';
import { shown, WrongRecord, type Sink, type UserFunction } from '../user-code.ts';
import { decodeBlock, encodeBlock, Groups, type Combiner, type KeyOrder } from './groups.ts';
import type { Work, Writer } from './io.ts';
import { merge, Run, type Portion } from './runs.ts';

export type Consumer = (portion: Portion) => void;

interface Side {
  readonly order: KeyOrder;
  readonly combine?: Combiner | undefined;
}

export function shuffleWriter(
  { order, combine }: Side,
  partitions: number,
  partitionOf: typeof hashPartition,
): Writer {
  const groups = new Groups(combine);
  return {
    kind: 'shuffle',
    sink(record) {
      const pair = asPair(record);
      groups.add(pair[0], asJson(pair[1]));
    },
    bytes: () => groups.bytes,
    take() {
      const parts = Array.from({ length: partitions }, (): Json[] => []);
      for (const [key, values] of groups.drain(order)) {
        const part = parts[partitionOf(key, partitions)];
        part.push(key, values.length);
        for (const value of values) part.push(value);
      }
      return parts.map(encodeBlock);
    },
  };
}

/** Declares the task's partition of a stage's output. Returns the computation that feeds it to the consumer. */
export function shuffleReader(
  { io, partition }: Task,
  stage: number,
  { order, combine }: Side,
  consumer: Consumer,
): () => Work {
  const groups = new Groups(combine);
  const runs: Run[] = [];
  /** Only the assertions at the end use this. */
  const audit = { pendingValues: 0, isOrdered: true, last: undefined as Portion | undefined };
  const consume: Consumer = (portion) => {
    const { last } = audit;
    const isSorted = order === 'sorted' || runs.length > 0;
    if (last?.isLast === false) audit.isOrdered &&= last.key === portion.key;
    else if (last !== undefined && isSorted) audit.isOrdered &&= compareKeys(last.key, portion.key) < 0;
    audit.last = portion;
    audit.pendingValues -= portion.values.length;
    consumer(portion);
  };
  let given = io.declare({ stage, partition, from: 0 });
  function* spill(): Work {
    const run = new Run(io);
    for (const [key, values] of groups.drain('sorted')) yield* run.add(key, values);
    yield* run.flush();
    runs.push(run);
  }
  function* collect(items: readonly Json[]): Work {
    for (let at = 0; at < items.length;) {
      const key = items[at++] as Key;
      const count = items[at++] as number;
      audit.pendingValues += count;
      for (let left = count; left > 0; left--) groups.add(key, items[at++]);
      if (groups.bytes >= io.spillBytes) yield* spill();
    }
  }
  return function* () {
    for (let from = 0; ; given = yield { read: { stage, partition, from } }) {
      for (const block of given.blocks) yield* collect(decodeBlock(block));
      from += given.blocks.length;
      if (!given.isPart) break;
    }
    if (runs.length > 0) {
      yield* spill();
      const take = combine ? combined(combine, consume) : consume;
      yield* merge(io, runs, (portion) => {
        take(portion);
        return io.isFull ? io.flush() : undefined;
      });
    }
    for (const [key, values] of groups.drain(order)) {
      consume({ key, values, isLast: true, bytes: 0 });
      if (io.isFull) yield* io.flush();
    }
    const isComplete = audit.isOrdered && audit.last?.isLast !== false;
    always(isComplete, 'each key of a shuffle comes once, whole and in order');
    always(combine !== undefined || audit.pendingValues === 0, 'a shuffle passes on each value once');
  };
}

/** Each run has one combined value for a key. This combines the values from all runs into one. */
function combined(combine: Combiner, consume: Consumer): Consumer {
  let earlier: Json[] = [];
  return ({ key, values, isLast }) => {
    earlier = [[...earlier, ...values].reduce((a, b) => combine(a, b))];
    if (isLast) consume({ key, values: earlier.splice(0), isLast, bytes: 0 });
  };
}

/** Makes the lines of a round from the values of each key, by its `reduce` or else by its fold. */
export function reducer(task: Task, label: string, round: AnyRound, sink: Sink): Consumer {
  if ('fold' in round && !('reduce' in round))
    return foldValues(task, label, round, task.user.many(`finish ${label}`, round.finish, sink));
  return gatherValues(task, 'reduce', task.user.many(`reduce ${label}`, (round as Round).reduce, sink));
}

/** For error messages: the operations that need all values of a key at once, and what to use instead. */
const ARRAY_TAKERS = {
  reduce: 'the array that reduce takes: give the round start, fold and finish instead of reduce',
  groupByKey: 'the array that groupByKey makes: use foldByKey or reduceByKey instead',
};

export function gatherValues(
  { io, groupBytes }: Task,
  taker: keyof typeof ARRAY_TAKERS,
  take: (key: Key, values: Json[]) => void,
): Consumer {
  let collected: Json[] | undefined;
  let collectedBytes = 0;
  return ({ key, values, isLast, bytes }) => {
    if (collected === undefined) collected = values;
    else for (const value of values) collected.push(value);
    collectedBytes += bytes;
    sometimes(!isLast, 'the values of a key come in portions');
    // A key this large is the likely cause if the task runs out of memory.
    if (collectedBytes > Math.min(groupBytes, io.spillBytes / 4)) {
      io.strain = `the values of the key ${shown(key)} do not fit into ${ARRAY_TAKERS[taker]}`;
      if (collectedBytes > groupBytes)
        throw new JobError(
          `${io.strain}, or raise groupBytes above ${groupBytes} if the workers have the memory`,
        );
    }
    if (!isLast) return;
    take(key, collected);
    collected = undefined;
    collectedBytes = 0;
    io.strain = undefined;
  };
}

export function foldValues(
  { user }: Task,
  label: string,
  functions: { readonly start: UserFunction; readonly fold: UserFunction },
  take: (key: Key, state: unknown) => void,
): Consumer {
  const start = user.one(`start ${label}`, functions.start, asState);
  const fold = user.one(`fold ${label}`, functions.fold, asState);
  let state: unknown;
  return ({ key, values, isLast }) => {
    if (state === undefined) state = start(key);
    for (const value of values) state = fold(state, value);
    if (!isLast) return;
    take(key, state);
    state = undefined;
  };
}

function asState(result: unknown): unknown {
  if (result === undefined) throw new WrongRecord(result, 'a state');
  return result;
}
