/**
 * The API for batch jobs on both engines, MapReduce and dataflow. It is separate from the engines, so that a workload
 * can use the example jobs without importing a target. A job's driver is its main program. The functions that the
 * driver passes to the engine run in tasks on the workers.
 */
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';

/** The key by which a batch job groups its records. */
export type Key = string | number;
/** A record that consists of a key and a value. */
export type Pair<K extends Key = Key, V = Json> = readonly [key: K, value: V];

/** A file in the distributed file system. */
export type DataFile = {
  /** The file's full path in the distributed file system. */
  readonly path: string;
  /** The file's size in bytes. */
  readonly length: number;
  /** The file's chunks in order, each with the servers that store a replica. */
  readonly chunks?: readonly { readonly length: number; readonly servers: readonly NodeId[] }[];
};

/** A counter to which the tasks of a job can add. Each record counts once, however often its partition is computed. */
export interface Accumulator {
  /** Adds to the sum. Call it only in a function that runs in a task, such as `map`. */
  add(amount?: number): void;
  /** Returns the sum as of the latest action. Call it only in the driver. */
  value(): number;
}

/** The context passed to a job's driver (its main function) by both `mapreduce` and `dataflow`. */
export interface JobContext {
  /** The `parameters` with which the job was submitted. */
  readonly parameters: JsonObject;
  /** The default number of partitions of a shuffle. */
  readonly partitions: number;
  /** Returns the accumulator with this name, for example to count malformed records. */
  readonly accumulator: (name: string) => Accumulator;
}

/** The functions of one MapReduce round. They must be deterministic, and must not change their arguments. */
export interface Round<K extends Key = Key, V extends Json = Json> {
  /** Converts one line of the input into any number of pairs of key and value. */
  map(this: void, line: string): Iterable<Pair<K, V>>;
  /** Merges two values of a key within a map task. It must be associative. */
  combine?(this: void, a: V, b: V): V;
  /** Returns the zero-based index of the reduce task for a key. Default: chosen by the key's hash. */
  partition?(this: void, key: K, partitions: number): number;
  /** Returns the output lines for a key. Keys arrive in ascending order, and values in the order of the input. */
  reduce(this: void, key: K, values: V[]): Iterable<string>;
  /** The number of reduce tasks. Default: the job's `partitions`. */
  readonly partitions?: number;
}

/**
 * A round that takes the values of a key one by one, so that they need not fit into memory together. The state need not
 * be JSON, and `fold` may change it.
 */
export interface FoldingRound<K extends Key = Key, V extends Json = Json, S = unknown> extends Omit<
  Round<K, V>,
  'reduce'
> {
  /** Returns the state of a key before its first value. */
  start(this: void, key: K): S;
  /** Adds one value to the state, and returns the new state. Values arrive in the order of the input. */
  fold(this: void, state: S, value: V): S;
  /** Returns the output lines for a key. Keys arrive in ascending order. */
  finish(this: void, key: K, state: S): Iterable<string>;
}

/** One MapReduce round, with either `reduce` or `fold`. */
export type AnyRound<K extends Key = Key, V extends Json = Json, S = unknown> =
  | Round<K, V>
  | FoldingRound<K, V, S>;

/** The input or the output of a round. */
export type Files = readonly DataFile[];

/** The context of a MapReduce driver. The driver returns the output files of one of its rounds. */
export interface Rounds extends JobContext {
  /** The files with the job's input, for the first round. */
  readonly input: Files;
  /** Runs a round, and returns its output. */
  readonly run: <K extends Key, V extends Json, S = unknown>(input: Files, round: AnyRound<K, V, S>) => Files;
  /** Returns the lines of the files to the driver. With `sample`, it returns about that many evenly spaced lines. */
  readonly read: (files: Files, sample?: number) => string[];
}

/** A job for `mapReduceNode`: a single round, or a driver function that runs several rounds. */
export type MapReduceJob = AnyRound | { mapreduce(rounds: Rounds): Files };

/** A dataset whose records are pairs of key and value. */
type Pairs<K extends Key, V> = Dataset<Pair<K, V>>;

/**
 * A partitioned collection of records. Functions on it must be deterministic and must not change their arguments,
 * because partitions can be computed again and cached records are shared. Records that leave a task must be JSON.
 */
export interface Dataset<out T> {
  /** Returns a dataset with the result of `change` for each record. */
  map<const U>(change: (record: T) => U): Dataset<U>;
  /** Returns a dataset with all the records that `expand` returns for each record. */
  flatMap<const U>(expand: (record: T) => Iterable<U>): Dataset<U>;
  /** Returns a dataset with the records for which `accepts` returns true. */
  filter(accepts: (record: T) => boolean): Dataset<T>;
  /** Transforms the value of each pair. Unlike `map`, it keeps the partitioning. */
  mapValues<K extends Key, V, U>(this: Pairs<K, V>, change: (value: V) => U): Pairs<K, U>;
  /** Returns a dataset with the same records, which workers keep in memory once they are computed. */
  cache(): Dataset<T>;
  /**
   * An action that writes the records to the file system. The returned dataset reads from those files, so the earlier
   * stages need not run again when a worker fails.
   */
  checkpoint(): Dataset<T>;
  /** Returns the partitions of this dataset, followed by the partitions of `other`. Duplicates are kept. */
  union<U>(other: Dataset<U>): Dataset<T | U>;
  /** Removes duplicates. Records are compared as JSON, regardless of the order of their fields. */
  distinct(partitions?: number): Dataset<T>;
  /** Moves each pair to the partition of its key, unless the pair is already there. */
  partitionByKey<K extends Key, V>(this: Pairs<K, V>, partitions?: number): Pairs<K, V>;
  /** Merges the values of each key with `combine`, which must be associative. */
  reduceByKey<K extends Key, V>(
    this: Pairs<K, V>,
    combine: (a: V, b: V) => V,
    partitions?: number,
  ): Pairs<K, V>;
  /** Collects the values of each key into an array, which must fit into memory. */
  groupByKey<K extends Key, V>(this: Pairs<K, V>, partitions?: number): Pairs<K, V[]>;
  /** Folds the values of each key into a state, in the order of the input. `fold` may change the state in place. */
  foldByKey<K extends Key, V, S>(
    this: Pairs<K, V>,
    start: (key: K) => S,
    fold: (state: S, value: V) => S,
    partitions?: number,
  ): Pairs<K, S>;
  /** Sorts the pairs within and across partitions. It first runs an action that takes a sample of the keys. */
  sortByKey<K extends Key, V>(this: Pairs<K, V>, partitions?: number): Pairs<K, V>;
  /**
   * Computes the inner join by key. A dataset that is already partitioned by key is not shuffled again. Each partition
   * of `other` must fit into memory.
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
   * Makes a read-only copy of the value for use in tasks. The copy is not sent with each task. Instead, each worker
   * computes the value by rerunning the driver function. The worker does this once for each action, such as `collect`.
   */
  readonly broadcast: <T extends Json>(value: T) => { readonly value: T };
}

/** A job for `dataflowNode`: a single MapReduce round, or a driver function that transforms datasets. */
export type DataflowJob = AnyRound | { dataflow(flow: Flow): Dataset<string> };
