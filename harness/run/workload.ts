/** The contract of a workload. It names no system, so that one workload can test many targets. */
import type { Json } from '../base/json.ts';
import type { ClientFactory } from '../client/client.ts';
import type { Generator } from '../generator/generator.ts';
import type { Checker } from '../history/checker.ts';
import type { History } from '../history/operation.ts';
import type { NodeId } from '../node/program.ts';
import type { OptionRanges } from './search-options.ts';

/** The argument of a workload's generator functions. */
export interface WorkloadOptions {
  /** The number of concurrent clients. */
  readonly concurrency: number;
  /** The planned duration of the workload. The run can take longer if clients stall. */
  readonly timeLimitMs?: number | undefined;
  /**
   * A multiplier, set by a search, for the number of clients per key, lock or account. Limit the result to what the
   * checkers can handle. Default: 1.
   */
  readonly contention?: number | undefined;
  /** A multiplier, set by a search, for the number of operations per key. Default: 1. */
  readonly keyLife?: number | undefined;
  /** True with an external system, which gets few runs: vary the data within this one. */
  readonly varies?: boolean | undefined;
}

/** What the instances of an application do in the background, for a workload that checks it. */
export interface Background {
  /** Operations that only start the instance's function. The instance responds without waiting for its end. */
  readonly detached?: readonly string[];
  /**
   * Events that each instance must report again after a fault, each with what it means if none comes: `{ ran: 'ran no
   * job' }`. Until then, the instance has not recovered.
   */
  readonly recurring?: Readonly<Record<string, string>>;
  /** Work that must be done before the run ends. The run waits as long as its amount falls. */
  readonly backlog?: {
    /** Returns the amount of work that is left. */
    count(history: History): number;
    /** The run gives up when the amount has not fallen for this long. */
    readonly patienceMs: number;
    /** Whether the run goes on for `patienceMs` after the work is done, because some of it may yet come again. */
    mayRecur?(history: History): boolean;
  };
  /** Present if the instances are devices that sync. They go offline by default, and each is read at the end. */
  readonly devices?: {
    /** The operation that returns a device's state. Its value is null, and in the final read the device's name. */
    readonly read: string;
    /** Whether the latest reads leave nothing to wait for. */
    isSettled(history: History): boolean;
    /** How long the devices may take to catch up after the faults. */
    readonly settleMs: number;
    /** How long the run goes on after that. Default: 100 s in the simulator, and otherwise 30 s. */
    readonly watchMs?: number | undefined;
    /** The restarts that lose nothing. The default faults depend on them. */
    readonly survives: Readonly<Record<'device' | 'server', boolean>>;
  };
}

export type Devices = NonNullable<Background['devices']>;

/** The operations that clients perform, and the checks that the history must pass. */
export interface Workload {
  /** The name that `--workload` selects. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /**
   * The names of the operations, each with a description of what it takes and returns. The target's client must support
   * them.
   */
  readonly operations: Readonly<Record<string, string>>;
  /** The default of `--rate`: operations per second across all clients. Without it, there is no limit. */
  readonly rate?: number;
  /** The clients' operations. The harness adds the rate, the time limit and the nemesis. */
  generator(options: WorkloadOptions): Generator;
  /**
   * Operations after all faults are healed, such as a read of each of the `keys` that the test used, or on each of the
   * `nodes`. `clientNodes` leaves out those whose role serves no clients. They may take `finalLimitMs`.
   */
  finalGenerator?(
    options: WorkloadOptions & {
      readonly keys: readonly Json[];
      readonly nodes?: readonly NodeId[];
      readonly clientNodes?: readonly NodeId[];
    },
  ): Generator;
  /** Time limit for all final operations together. Default: 15 s. Raise it if they wait for work that has piled up. */
  readonly finalLimitMs?: number;
  /**
   * Operations that prove progress. Each is retried on any client until it succeeds; when all have succeeded, the
   * healthy majority has made progress. Begin with a write, which reads may follow. Omit operations that a correct
   * system may reject for a long time. Use `delay` to limit retries on a cluster that is stuck.
   */
  progressGenerator?(options: WorkloadOptions): Generator;
  /**
   * Operations besides `cas` and `dequeue` that a healthy system may reject for a long time, such as a `create` of a
   * name that is taken. If any other operation stops succeeding, the nemesis waits for it, and a run in which it rarely
   * succeeds does not pass.
   */
  readonly mayFail?: readonly string[];
  /** Present if the workload checks the background work of an application. */
  readonly background?: Background;
  /** Ranges that replace those of `Target.searchOptions`, where this workload needs other limits. */
  readonly searchOptions?: OptionRanges;
  /** The checkers that run on this workload's history. */
  readonly checkers: readonly Checker[];
  /**
   * The default client for targets that define none. Set it if the workload has its own protocol, as Maelstrom's do.
   */
  readonly client?: ClientFactory;
}
