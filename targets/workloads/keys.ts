/**
 * The common part of workloads with many keys: how many clients share a key, and how long a key is used. A
 * key is used for a short time only. So its history stays small and quick to check, however long the test is.
 */
import {
  type Generator,
  concurrentKeys,
  defer,
  delay,
  fromFunction,
  onKey,
  op,
  processLimit,
  repeat,
  reserve,
  sequence,
  stagger,
  steppable,
  untilOk,
} from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import type { WorkloadOptions } from '../../harness/run/target/workload.ts';
import { varyByPhase } from './variation.ts';
import { limitKeyLife } from './key-life.ts';

const OPERATIONS_PER_KEY = 150;
/** Limits the operations with unknown outcomes on a key. Each ends a process and makes checking harder. */
const PROCESSES_PER_KEY = 20;
/** The most clients on a key when the contention is set. Each further one makes checking much harder. */
const CLIENTS_PER_KEY_MAX = 8;
/** With fewer operations, a key would hardly be read after it was written. */
const OPERATIONS_MIN = 12;

/** Share of a key's clients that only read, if it has enough clients. */
const READER_SHARE = 0.4;

/**
 * Mean time between two reads of such a client. A leader that was cut off answers reads at once, but never updates.
 * Without this pause, its readers would exhaust the key's operations before another client has written to it.
 */
const READ_GAP_MS = 20;

export interface KeyedOperations {
  /** Updates and some reads, without end. */
  readonly updates: Generator;
  /** Reads only, without end. Default: whole reads. */
  readonly reads?: Generator;
  /** The reads for a search in steps. Default: `reads`. */
  readonly stepReads?: Generator;
}

export interface KeyOptions {
  /** The key with this number. Default: the number itself. */
  readonly keyOf?: (index: number) => Json;
  readonly operations?: number;
  readonly threadsMax?: number;
  /** Number of processes on one key. An operation with an unknown outcome uses up its process. */
  readonly processes?: number;
}

const READS = repeat(op('read'));
/** For `concurrentKeys`: the keys 0, 1, 2 and so on. */
export const numberedKeys = (index: number): number => index;

/**
 * Splits the clients between two keys at a time, and moves on to new keys after a while. Some clients only
 * read. A client that also writes leaves a deposed leader as soon as its write times out, and only a deposed
 * leader returns stale reads. (Jepsen's register workloads reserve readers for the same reason.)
 *
 * @param clients the workload's options, or only a number of clients if a search must not vary the use of keys
 */
export function onManyKeys(
  clients: WorkloadOptions | number,
  operationsOn: (index: number) => KeyedOperations,
  options: KeyOptions = {},
): Generator {
  const { keyOf = numberedKeys } = options;
  const generator = varyByPhase({
    options: typeof clients === 'number' ? { concurrency: clients } : clients,
    numberOf,
    build: (workloadOptions, firstKey) =>
      shareKeys(workloadOptions, (index) => keyOf(firstKey + index), operationsOn, options),
  });
  return steppable(generator, (index) => {
    const { reads = READS, stepReads = reads, ...others } = operationsOn(index);
    return { key: keyOf(index), reads: stepReads, ...others };
  });
}

function countClientsPerKey({ concurrency, contention }: WorkloadOptions, processes: number): number {
  const half = Math.ceil(concurrency / 2);
  if (contention === undefined && half <= processes) return half;
  const scaled = Math.round(Math.min(half, CLIENTS_PER_KEY_MAX) * (contention ?? 1));
  // A group with more threads than processes could use no key at all.
  return Math.min(scaled, CLIENTS_PER_KEY_MAX, processes);
}

function shareKeys(
  workloadOptions: WorkloadOptions,
  keyOf: (index: number) => Json,
  operationsOn: (index: number) => KeyedOperations,
  { operations = OPERATIONS_PER_KEY, processes = PROCESSES_PER_KEY, threadsMax = Infinity }: KeyOptions,
): Generator {
  const threads = Math.max(
    1,
    Math.min(threadsMax, workloadOptions.concurrency, countClientsPerKey(workloadOptions, processes)),
  );
  const readers = Math.floor(threads * READER_SHARE);
  return concurrentKeys(threads, keyOf, (key) => {
    const { updates, reads = READS } = operationsOn(numberOf(key));
    // The last group may be smaller than the others, and needs a writer too.
    const withReaders = defer(({ threads: { length } }) =>
      length === 1
        ? updates
        : reserve([[Math.min(readers, length - 1), stagger(READ_GAP_MS, reads)]], updates),
    );
    const mixed = readers === 0 ? updates : withReaders;
    return processLimit(processes, limitKeyLife(scaleKeyLife(operations, workloadOptions), mixed));
  });
}

function scaleKeyLife(operations: number, { keyLife = 1 }: WorkloadOptions): number {
  return Math.max(Math.min(operations, OPERATIONS_MIN), Math.round(operations * keyLife));
}

/** The number in a key, which is either a number or a pair of kind and number. */
export function numberOf(key: Json): number {
  return Array.isArray(key) ? Number((key as readonly Json[]).at(-1)) : Number(key);
}

/** Reads every key once successfully. This reveals any write that was lost at any time. */
export function readEveryKey(
  keys: readonly Json[],
  readOf: (key: Json) => Generator = () => READS,
): Generator {
  return concurrentKeys(1, keys, (key) => untilOk(readOf(key)));
}

const ATTEMPT_GAP_MS = 1000;

/** Starts an attempt each second until one succeeds. While one client waits for a dead node, another asks elsewhere. */
export function retried(attempts: Generator): Generator {
  return untilOk(delay(ATTEMPT_GAP_MS, attempts));
}

/**
 * A successful update followed by a successful read, on a separate key. Together they prove that the store
 * makes progress. The update must not be a compare-and-set, which can keep failing in a correct store.
 */
export function updateAndRead(update: Generator, read: Generator = READS, key: Json = 'progress'): Generator {
  return onKey(key, sequence(retried(update), retried(read)));
}

export function numbered(f: string): Generator {
  return fromFunction((index) => ({ f, value: index }));
}
