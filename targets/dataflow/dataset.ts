/** Datasets. A transformation only adds to the lineage (lineage.ts), and an action runs the stages that it needs. */
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Driver } from '../batch/driver.ts';
import type { AnyRound, Dataset as JobDataset, Files, Key, Pair } from '../lib/batch-jobs/api.ts';
import { rangePartitioner } from '../lib/batch-jobs/keys.ts';
import { asJson, asPair } from '../batch/records.ts';
import { foldValues, gatherValues, reducer } from '../batch/task/shuffle.ts';
import { WrongRecord, type Sink, type UserCode } from '../batch/user-code.ts';
import { collect, count, sampleKeys, take, write } from './actions.ts';
import { cached, concatenated, joined, restored, shuffled, type Lineage, type Shuffle } from './lineage.ts';

/** The number of keys that a sort samples for each of its partitions. */
const SAMPLED_KEYS = 50;

interface Graph {
  readonly driver: Driver;
  datasets: number;
}

type Pairs<K extends Key, V> = Dataset<Pair<K, V>>;

export class Dataset<out T> implements JobDataset<T> {
  readonly #graph: Graph;
  readonly #lineage: Lineage;

  constructor(graph: Graph, lineage: Lineage) {
    this.#graph = graph;
    this.#lineage = lineage;
  }

  map<const U>(change: (record: T) => U): Dataset<U> {
    return this.#narrow('map', false, (user, label, sink) =>
      user.one(label, change, (made) => sink(asRecord(made))),
    );
  }

  flatMap<const U>(expand: (record: T) => Iterable<U>): Dataset<U> {
    return this.#narrow('flatMap', false, (user, label, sink) => user.many(label, expand, sink));
  }

  filter(accepts: (record: T) => boolean): Dataset<T> {
    return this.#narrow('filter', true, (user, label, sink) => {
      const test = user.one(label, accepts, asBoolean);
      return (record) => {
        if (test(record)) sink(record);
      };
    });
  }

  mapValues<K extends Key, V, U>(this: Pairs<K, V>, change: (value: V) => U): Pairs<K, U> {
    return this.#narrow('mapValues', true, (user, label, sink) => {
      let pair: Pair<Key, unknown>;
      const call = user.one(label, change, (made) => sink([pair[0], asRecord(made)]));
      return (record) => call((pair = asPair(record))[1]);
    });
  }

  cache(): Dataset<T> {
    return new Dataset(this.#graph, cached(this.#lineage, ++this.#graph.datasets));
  }

  checkpoint(): Dataset<T> {
    const parts = write(this.#graph.driver, this.#lineage, 'checkpoint', (record) =>
      JSON.stringify(asJson(record)),
    );
    return new Dataset(this.#graph, restored(parts, this.#lineage.isHashed === true));
  }

  union<U>(other: Dataset<U>): Dataset<T | U> {
    if (!(other instanceof Dataset)) throw new TypeError('union() expects a dataset as its argument');
    const parents = [this.#lineage, other.#lineage];
    const partitions = this.#lineage.partitions + other.#lineage.partitions;
    return new Dataset(this.#graph, concatenated('union', parents, 0, partitions));
  }

  /** Shuffles each record as the key of a pair, so that equal records meet and are combined. */
  distinct(partitions = this.#defaultPartitions): Dataset<T> {
    const asKeys = this.#narrow('encode', false, (_user, _label, sink) => {
      return (record) => sink([canonical(asJson(record)), 0]);
    });
    return asKeys.#wide({
      operation: 'distinct',
      partitions,
      combine: () => 0,
      consumer: (_task, sink) => (portion) => sink(JSON.parse(portion.key as string)),
      dropsKeys: true,
    });
  }

  partitionByKey<K extends Key, V>(this: Pairs<K, V>, partitions = this.#defaultPartitions): Pairs<K, V> {
    if (this.#lineage.isHashed === true && this.#lineage.partitions === partitions) return this;
    return this.#wide({ operation: 'partitionByKey', partitions });
  }

  reduceByKey<K extends Key, V>(
    this: Pairs<K, V>,
    combine: (a: V, b: V) => V,
    partitions = this.#defaultPartitions,
  ): Pairs<K, V> {
    if (typeof combine !== 'function')
      throw new TypeError('reduceByKey() expects a function as its first argument');
    return this.#wide({ operation: 'reduceByKey', partitions, combine });
  }

  groupByKey<K extends Key, V>(this: Pairs<K, V>, partitions = this.#defaultPartitions): Pairs<K, V[]> {
    return this.#wide({
      operation: 'groupByKey',
      partitions,
      consumer: (task, sink) => gatherValues(task, 'groupByKey', (key, values) => sink([key, values])),
    });
  }

  foldByKey<K extends Key, V, S>(
    this: Pairs<K, V>,
    start: (key: K) => S,
    fold: (state: S, value: V) => S,
    partitions = this.#defaultPartitions,
  ): Pairs<K, S> {
    return this.#wide({
      operation: 'foldByKey',
      partitions,
      consumer: (task, sink, label) =>
        foldValues(task, `in ${label}`, { start, fold }, (key, state) => sink([key, state])),
    });
  }

  sortByKey<K extends Key, V>(this: Pairs<K, V>, partitions = this.#defaultPartitions): Pairs<K, V> {
    const perPartition = Math.ceil((SAMPLED_KEYS * partitions) / this.#lineage.partitions);
    return this.#wide({
      operation: 'sortByKey',
      partitions,
      partition: rangePartitioner(sampleKeys(this.#graph.driver, this.#lineage, perPartition), partitions),
      order: 'sorted',
    });
  }

  join<K extends Key, V, W>(this: Pairs<K, V>, other: Pairs<K, W>): Pairs<K, readonly [V, W]> {
    if (!(other instanceof Dataset)) throw new TypeError('join() expects a dataset as its argument');
    const partitions = [this.#lineage, other.#lineage].find(({ isHashed }) => isHashed)?.partitions;
    const left = this.partitionByKey(partitions).#lineage;
    return new Dataset(this.#graph, joined(left, other.partitionByKey(partitions).#lineage));
  }

  mapReduce<K extends Key, V extends Json, S>(
    this: Dataset<string>,
    round: AnyRound<K, V, S>,
  ): Dataset<string> {
    const { map, combine, partition, partitions = this.#defaultPartitions } = round;
    return this.#narrow('map', false, (user, label, sink) => user.many(label, map, sink)).#wide({
      ...{ operation: 'mapReduce', partitions, combine, partition, order: 'sorted', dropsKeys: true },
      consumer: (task, sink, label) => reducer(task, `in ${label}`, round, sink),
    });
  }

  collect(): T[] {
    return collect(this.#graph.driver, this.#lineage, 'collect', Infinity) as T[];
  }

  take(wanted: number): T[] {
    return take(this.#graph.driver, this.#lineage, wanted) as T[];
  }

  count(): number {
    return count(this.#graph.driver, this.#lineage);
  }

  /** The last action of every job. It writes the lines of each partition to files. */
  static save(lines: Dataset<unknown>): Files {
    return write(lines.#graph.driver, lines.#lineage, 'save', (line) => line).flat();
  }

  get #defaultPartitions(): number {
    return this.#graph.driver.job.partitions;
  }

  #label(operation: string): string {
    return `${operation} of dataset ${++this.#graph.datasets}`;
  }

  /** A transformation within each partition. `through` wraps the sink, and `keepsKeys` keeps the partitioning valid. */
  #narrow<U>(
    operation: string,
    keepsKeys: boolean,
    through: (user: UserCode, label: string, sink: Sink) => Sink,
  ): Dataset<U> {
    const parent = this.#lineage;
    const label = this.#label(operation);
    return new Dataset(this.#graph, {
      operation,
      partitions: parent.partitions,
      isHashed: keepsKeys && parent.isHashed === true,
      narrow: [parent],
      open: (task, sink) => parent.open(task, through(task.user, label, sink)),
    });
  }

  #wide<U>(options: Omit<Shuffle, 'label'>): Dataset<U> {
    const shuffle = { ...options, label: this.#label(options.operation) };
    return new Dataset(this.#graph, shuffled(this.#graph.driver, this.#lineage, shuffle));
  }
}

function asRecord(result: unknown): unknown {
  if (result === undefined) throw new WrongRecord(result, 'a record');
  return result;
}

function asBoolean(result: unknown): boolean {
  if (typeof result !== 'boolean') throw new WrongRecord(result, 'true or false');
  return result;
}
