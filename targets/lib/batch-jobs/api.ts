/**
 * The API for batch jobs on both engines, MapReduce and dataflow. It is separate from the engines, so that a workload
 * can use the example jobs without importing a target. A job's driver is its main program. The functions that the
 * driver passes to the engine run in tasks on the workers.
 */
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';

export type Key = string | number;
export type Pair<K extends Key = Key, V = Json> = readonly [key: K, value: V];

/** A file in the distributed file system. */
export type DataFile = {
  readonly path: string;
  readonly length: number;
  readonly chunks?: readonly { readonly length: number; readonly servers: readonly NodeId[] }[];
};

/** A sum that tasks add to. Each record counts once, however often its partition is computed. */
export interface Accumulator {
  /** Adds to the sum. Call it only in a function that runs in a task, such as `map`. */
  add(amount?: number): void;
  /** Returns the sum as of the latest action. Call it only in the driver. */
  value(): number;
}

/** The context passed to a job's driver (its main function) by both `mapreduce` and `dataflow`. */
export interface JobContext {
  readonly parameters: JsonObject;
  /** The default number of partitions of a shuffle. */
  readonly partitions: number;
  readonly accumulator: (name: string) => Accumulator;
}

/** The functions of one MapReduce round. They must be deterministic, and must not change their arguments. */
export interface Round<K extends Key = Key, V extends Json = Json> {
  map(this: void, line: string): Iterable<Pair<K, V>>;
  /** Merges two values of a key within a map task. It must be associative. */
  combine?(this: void, a: V, b: V): V;
  /** Returns the zero-based index of the reduce task for a key. Default: chosen by the key's hash. */
  partition?(this: void, key: K, partitions: number): number;
  /** Returns lines of the output. Keys come in ascending order, and their values in the order of the input. */
  reduce(this: void, key: K, values: V[]): Iterable<string>;
  readonly partitions?: number;
}

/**
 * A round that takes the values of a key one by one, in the order of the input, so that a key can be larger than a
 * worker's memory. The state need not be JSON, and `fold` may change it.
 */
export interface FoldingRound<K extends Key = Key, V extends Json = Json, S = unknown> extends Omit<
  Round<K, V>,
  'reduce'
> {
  /** Returns the state of a key before its first value. */
  start(this: void, key: K): S;
  /** Adds one value to the state, and returns the new state. */
  fold(this: void, state: S, value: V): S;
  /** Returns lines of the output. Keys come in ascending order. */
  finish(this: void, key: K, state: S): Iterable<string>;
}

export type AnyRound<K extends Key = Key, V extends Json = Json, S = unknown> =
  | Round<K, V>
  | FoldingRound<K, V, S>;

export type Files = readonly DataFile[];

/** The context of a MapReduce driver. The driver returns the output files of one of its rounds. */
export interface Rounds extends JobContext {
  readonly input: Files;
  /** Runs a round, and returns its output. */
  readonly run: <K extends Key, V extends Json, S = unknown>(input: Files, round: AnyRound<K, V, S>) => Files;
  /** Returns the lines of the files to the driver: all lines, or about `sample` evenly spaced ones. */
  readonly read: (files: Files, sample?: number) => string[];
}

export type MapReduceJob = AnyRound | { mapreduce(rounds: Rounds): Files };

type Pairs<K extends Key, V> = Dataset<Pair<K, V>>;

/**
 * A partitioned collection of records. Functions on it must be deterministic and must not change their arguments,
 * because partitions can be computed again and cached records are shared. Records that leave a task must be JSON.
 */
export interface Dataset<out T> {
  map<const U>(change: (record: T) => U): Dataset<U>;
  flatMap<const U>(expand: (record: T) => Iterable<U>): Dataset<U>;
  filter(accepts: (record: T) => boolean): Dataset<T>;
  /** Transforms the value of each pair. Unlike `map`, it keeps the partitioning. */
  mapValues<K extends Key, V, U>(this: Pairs<K, V>, change: (value: V) => U): Pairs<K, U>;
  /** Returns a dataset with the same records, which workers keep in memory once they are computed. */
  cache(): Dataset<T>;
  /**
   * An action that writes the records to the file system. The returned dataset reads them from there, so earlier
   * stages are not recomputed when a worker fails.
   */
  checkpoint(): Dataset<T>;
  /** Returns the partitions of this dataset followed by those of `other`. Duplicates are kept. */
  union<U>(other: Dataset<U>): Dataset<T | U>;
  /** Removes duplicates. Records are compared as JSON, regardless of the order of their fields. */
  distinct(partitions?: number): Dataset<T>;
  /** Moves each pair to the partition of its key, unless it is there already. */
  partitionByKey<K extends Key, V>(this: Pairs<K, V>, partitions?: number): Pairs<K, V>;
  /** Merges the values of each key with `combine`, which must be associative. */
  reduceByKey<K extends Key, V>(
    this: Pairs<K, V>,
    combine: (a: V, b: V) => V,
    partitions?: number,
  ): Pairs<K, V>;
  /** Collects the values of each key into an array, which must fit into memory. */
  groupByKey<K extends Key, V>(this: Pairs<K, V>, partitions?: number): Pairs<K, V[]>;
  /** Folds any number of values of a key into a state, in the order of the input. `fold` may change the state. */
  foldByKey<K extends Key, V, S>(
    this: Pairs<K, V>,
    start: (key: K) => S,
    fold: (state: S, value: V) => S,
    partitions?: number,
  ): Pairs<K, S>;
  /** Sorts within and across partitions. It begins with an action, which takes a sample of the keys. */
  sortByKey<K extends Key, V>(this: Pairs<K, V>, partitions?: number): Pairs<K, V>;
  /**
   * An inner join. It shuffles only a side that is not partitioned by key already. Each partition of `other` must fit
   * into memory.
   */
  join<K extends Key, V, W>(this: Pairs<K, V>, other: Pairs<K, W>): Pairs<K, readonly [V, W]>;
  /** Runs one MapReduce round, with the same output as on the `mapreduce` target. */
  mapReduce<K extends Key, V extends Json, S = unknown>(
    this: Dataset<string>,
    round: AnyRound<K, V, S>,
  ): Dataset<string>;
  /** An action that returns all records to the driver. */
  collect(): T[];
  /** An action that returns the first `count` records to the driver. It stops once it has read enough partitions. */
  take(count: number): T[];
  /** An action that counts the records. */
  count(): number;
}

/** The context of a dataflow driver. */
export interface Flow extends JobContext {
  /** The lines of the job's input. */
  readonly input: Dataset<string>;
  /**
   * Makes a read-only copy of the value for use in tasks. The copy is not sent with them: each worker replays the
   * driver and so builds the value itself, once for all its tasks of an action.
   */
  readonly broadcast: <T extends Json>(value: T) => { readonly value: T };
}

export type DataflowJob = AnyRound | { dataflow(flow: Flow): Dataset<string> };
