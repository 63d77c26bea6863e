/**
 * The lineage of a dataset: how each of its partitions is computed from others (Zaharia et al., "Resilient Distributed
 * Datasets", NSDI 2012). With a narrow dependency, a partition needs one partition of its parent, and
 * records flow through both in one task. With a wide dependency it needs all of them, so the stage is cut there.
 */
import { addTo } from '../../harness/base/collections.ts';
import { sometimes } from '../../harness/node/assertions.ts';
import type { Driver, Task } from '../batch/driver.ts';
import type { Split, StagePlan } from '../batch/protocol.ts';
import { hashPartition } from '../lib/batch-jobs/keys.ts';
import type { Files, Key } from '../lib/batch-jobs/api.ts';
import { asJson, asPartition, sizeOf } from '../batch/records.ts';
import { linesOf } from '../batch/splits.ts';
import type { Combiner, KeyOrder } from '../batch/task/groups.ts';
import type { Work } from '../batch/task/io.ts';
import { shuffleReader, shuffleWriter, type Consumer } from '../batch/task/shuffle.ts';
import type { Sink, UserFunction } from '../batch/user-code.ts';
import { findPartition, keepPartition } from './cache.ts';

/** A stage's name lists at most this many of its operations. */
const NAMED_MAX = 5;
const JOIN_TOO_LARGE =
  'a partition of the right side of a join does not fit into memory: put the larger dataset on the left';

export interface Lineage {
  readonly operation: string;
  readonly partitions: number;
  /** Whether each pair is in the partition that its key's hash gives. A join then needs no shuffle. */
  readonly isHashed?: boolean;
  /** The parents with a narrow dependency. */
  readonly narrow?: readonly Lineage[];
  /** Whether a partition has another number than its parent. Tasks are then placed without regard to their data. */
  readonly isRenumbered?: boolean;
  /** The wide dependency: returns the number of the stage that writes the shuffle. */
  readonly wide?: () => number;
  readonly splits?: readonly Split[];
  /** The number under which workers keep the partitions in memory. */
  readonly cachedAs?: number;
  /** Declares the task's inputs. Returns the function that feeds the partition's records to the sink. */
  open(task: Task, sink: Sink): () => Work;
}

/** Plans the stage that computes a dataset. The stage includes all ancestors back to the nearest shuffles. */
export function planStage(last: Lineage, purpose: string): StagePlan {
  const found = new Set([last]);
  for (const { narrow = [] } of found) for (const parent of narrow) found.add(parent);
  const members = [...found];
  const operations = [purpose, ...members.map(({ operation }) => operation)];
  const placed = members.some(({ isRenumbered }) => isRenumbered) ? [] : members;
  const splits = placed.find((member) => member.splits !== undefined)?.splits;
  return {
    name: operations.slice(0, NAMED_MAX).reverse().join(', '),
    tasks: last.partitions,
    parents: members.flatMap(({ wide }) => wide?.() ?? []),
    caches: placed.flatMap(({ cachedAs }) => cachedAs ?? []),
    ...(splits && { hosts: splits.map(({ hosts }) => hosts) }),
  };
}

export function textOf(splits: readonly Split[]): Lineage {
  return {
    operation: 'input',
    partitions: splits.length,
    splits,
    open({ io, partition }, sink) {
      const lines = io.lines(splits[partition]);
      return () => io.feed(lines(), sink, splits[partition]);
    },
  };
}

/** Reads a checkpoint, which has files for each partition and a line of JSON for each record. It has no parent. */
export function restored(parts: readonly Files[], isHashed: boolean): Lineage {
  return {
    operation: 'restore',
    partitions: parts.length,
    isHashed,
    open: ({ io, partition }, sink) =>
      function* () {
        for (const { path, length } of parts[partition]) {
          const split = { path, fileLength: length, start: 0, end: length, hosts: [] };
          yield* io.feed(linesOf(yield* io.read({ split }), split), (line) => sink(JSON.parse(line)));
        }
      },
  };
}

/** A dataset whose partitions are those of its parents, one after another, from the partition `from` on. */
export function concatenated(
  operation: string,
  parents: readonly Lineage[],
  from: number,
  partitions: number,
): Lineage {
  return {
    operation,
    partitions,
    narrow: parents,
    isRenumbered: true,
    open(task, sink) {
      let parent = 0;
      let partition = from + task.partition;
      while (partition >= parents[parent].partitions) partition -= parents[parent++].partitions;
      return task.user.within(partition, () => parents[parent].open({ ...task, partition }, sink));
    },
  };
}

export function cached(parent: Lineage, dataset: number): Lineage {
  return {
    operation: 'cache',
    partitions: parent.partitions,
    isHashed: parent.isHashed === true,
    narrow: [parent],
    cachedAs: dataset,
    open(task, sink) {
      const found = findPartition(task, dataset);
      sometimes(found !== undefined, 'a task finds its partition in the cache');
      if (found !== undefined) {
        task.user.counts.push(...found.counts);
        return () => task.io.feed(found.records, sink);
      }
      const records: unknown[] = [];
      let bytes = 0;
      const before = task.user.counts.length;
      const compute = parent.open(task, (record) => {
        // A partition that is larger than the cache must not fill the memory on its way.
        if (bytes <= task.cacheBytes) bytes += sizeOf(record);
        if (bytes <= task.cacheBytes) records.push(record);
        else records.length = 0;
        sink(record);
      });
      const counts = [...new Set(task.user.counts.slice(before))];
      task.onSuccess(() => {
        if (bytes <= task.cacheBytes) keepPartition(task, dataset, { records, counts });
      });
      return compute;
    },
  };
}

export interface Shuffle {
  readonly operation: string;
  readonly label: string;
  readonly partitions: number;
  /** The partition of a key. Default: by its hash. */
  readonly partition?: UserFunction | undefined;
  /** Merges the values of a key, both before and after the shuffle. */
  readonly combine?: UserFunction | undefined;
  readonly order?: KeyOrder;
  /** Makes records from the values of each key. Default: a pair for each value. */
  readonly consumer?: (task: Task, sink: Sink, label: string) => Consumer;
  /** Set if the records are no longer pairs with the keys of the shuffle. */
  readonly dropsKeys?: boolean;
}

export function shuffled(driver: Driver, parent: Lineage, shuffle: Shuffle): Lineage {
  const { operation, label, partitions, partition, combine, order = 'unsorted', consumer = pairs } = shuffle;
  const combinerIn = ({ user }: Task, side: string): Combiner | undefined =>
    combine && user.one(`combine in ${label} ${side} the shuffle`, combine, asJson);
  // The stage is defined once, so that later actions find its output.
  let stage: number | undefined;
  const wide = (): number =>
    (stage ??= driver.stage(planStage(parent, 'shuffle'), (task) => {
      const partitionOf = partition
        ? task.user.one(`partition in ${label}`, partition, asPartition(partitions))
        : hashPartition;
      const side = { order: 'unsorted', combine: combinerIn(task, 'before') } as const;
      const output = shuffleWriter(side, partitions, partitionOf);
      return { output, compute: parent.open(task, output.sink) };
    }));
  return {
    operation,
    partitions,
    isHashed: partition === undefined && shuffle.dropsKeys !== true,
    wide,
    open: (task, sink) =>
      shuffleReader(task, wide(), { order, combine: combinerIn(task, 'after') }, consumer(task, sink, label)),
  };
}

function pairs(_: Task, sink: Sink): Consumer {
  return ({ key, values }) => {
    for (const value of values) sink([key, value]);
  };
}

/** A hash join of two datasets with the same partitioning. It keeps the right side in a table. */
export function joined(left: Lineage, right: Lineage): Lineage {
  return {
    operation: 'join',
    partitions: left.partitions,
    isHashed: true,
    narrow: [left, right],
    open(task, sink) {
      const table = new Map<Key, unknown[]>();
      let bytes = 0;
      const build = right.open(task, (record) => {
        const [key, value] = record as [Key, unknown];
        if (bytes <= task.io.spillBytes) {
          bytes += sizeOf(value);
          if (bytes > task.io.spillBytes) task.io.strain = JOIN_TOO_LARGE;
        }
        addTo(table, key, value);
      });
      const probe = left.open(task, (record) => {
        const [key, value] = record as [Key, unknown];
        for (const other of table.get(key) ?? []) sink([key, [value, other]]);
      });
      return function* () {
        yield* build();
        yield* probe();
      };
    },
  };
}
