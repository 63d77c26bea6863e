/**
 * The contract of a workload. A workload names no system, so one workload can test many targets: each target's client
 * maps the operations to its own system. The built-in workloads are in targets/workloads.
 */
import type { Json } from '../../base/json.ts';
import type { ClientFactory } from '../../client/client.ts';
import type { Generator } from '../../generator/generator.ts';
import type { Checker } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { OptionRanges } from './search-options.ts';

/** The argument of a workload's generator functions. */
export interface WorkloadOptions {
  /** The number of concurrent clients. */
  readonly concurrency: number;
  /** The planned duration of the workload. The run can take longer if clients stall. */
  readonly timeLimitMs?: number | undefined;
  /**
   * A multiplier for the number of clients per key, lock or account. A search varies it between runs. Limit the
   * resulting number of clients to what your checkers can handle. Default: 1.
   */
  readonly contention?: number | undefined;
  /** A multiplier for the number of operations per key. A search varies it between runs. Default: 1. */
  readonly keyLife?: number | undefined;
  /**
   * True if the generator should vary its data within one run. splitbrain sets it for an external system, because a
   * search has time for only a few runs there.
   */
  readonly varies?: boolean | undefined;
  /** True outside the simulator. Runs take real time there, so a generator should not leave rare cases to chance. */
  readonly isReal?: boolean | undefined;
}

/** Describes the background work of an application's instances, for a workload that checks that work. */
export interface Background {
  /** The operations that run in the background. The instance responds without waiting for them to end. */
  readonly detached?: readonly string[];
  /**
   * The events that show that an instance has recovered. Each instance must report each event again after a fault. Map
   * each event's name to the message for its absence, as in `{ ran: 'ran no job' }`.
   */
  readonly recurring?: Readonly<Record<string, string>>;
  /** Counts the work that must be done before the run ends. The run waits as long as the count keeps falling. */
  readonly backlog?: {
    /** Returns the amount of work that is left. */
    count(history: History): number;
    /** The run stops waiting when the amount has not fallen for this long. */
    readonly patienceMs: number;
    /** Whether the run goes on for `patienceMs` after the work is done, because finished work may be repeated. */
    mayRecur?(history: History): boolean;
  };
  /** Present if each instance is a device that syncs data, such as a phone. The default faults take devices offline. */
  readonly devices?: {
    /** The operation that returns a device's state. Its argument is null, or the device's name in the final read. */
    readonly read: string;
    /** Whether the devices' latest reads show that syncing is complete, so that the run can stop waiting. */
    isSettled(history: History): boolean;
    /** How long the devices may take to catch up after the faults. */
    readonly settleMs: number;
    /** How long to wait for late changes after the devices have caught up. Default: 100 s if simulated, else 30 s. */
    readonly watchMs?: number | undefined;
    /** Whether a device, and the server, keep their data across a restart. The default faults depend on this. */
    readonly survives: Readonly<Record<'device' | 'server', boolean>>;
  };
}

/** The settings of a workload whose instances are devices that sync data. */
export type Devices = NonNullable<Background['devices']>;

/** The operations that clients perform, and the checks that the history must pass. */
export interface Workload {
  /** The name that `--workload` selects. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /** The operations that the target's client must support, each with a description of its argument and result. */
  readonly operations: Readonly<Record<string, string>>;
  /** The default of `--rate`: operations per second across all clients. Without it, there is no limit. */
  readonly rate?: number;
  /** Returns the clients' operations. The harness adds the rate, the time limit and the nemesis. */
  generator(options: WorkloadOptions): Generator;
  /**
   * Returns the operations that run after all faults are healed, such as one read of each key. Its argument has the
   * `keys` that the test used, all `nodes`, and the `clientNodes` that serve clients.
   */
  finalGenerator?(
    options: WorkloadOptions & {
      readonly keys: readonly Json[];
      readonly nodes?: readonly NodeId[];
      readonly clientNodes?: readonly NodeId[];
    },
  ): Generator;
  /** The time limit for all final operations together. Raise it if they wait for a backlog. Default: 15 s. */
  readonly finalLimitMs?: number;
  /**
   * Returns the operations that must succeed in the liveness check (`--progress-limit`). The harness retries each
   * operation on any client until it succeeds. Begin with a write, and add reads after it if you like. Omit operations
   * that a correct system may reject for a long time. Use `delay` to limit the retries on a cluster that is stuck.
   */
  progressGenerator?(options: WorkloadOptions): Generator;
  /**
   * The operations that a healthy system may reject for a long time, such as a `create` of a name that is taken. You
   * need not list `cas` and `dequeue`. If an unlisted operation stops succeeding, the nemesis waits until it succeeds
   * again. If the system keeps rejecting an unlisted operation after a fault, even on a single key, the run fails.
   */
  readonly mayFail?: readonly string[];
  /**
   * The operations that a healthy system accepts again with the same key and value, such as `write`. After the faults,
   * the recovery audit repeats them on old keys and at each node. No checker sees these repeats. Omit operations such
   * as a `create` of a unique name, or the `release` of a lock. You need not list the final reads. A copy of a
   * built-in workload that replaces `generator` does not inherit this list.
   */
  readonly repeatable?: readonly string[];
  /** Present if the workload checks the background work of an application. */
  readonly background?: Background;
  /** The option values that a search may pick under this workload. They override the target's `searchOptions`. */
  readonly searchOptions?: OptionRanges;
  /** The checkers that run on this workload's history. */
  readonly checkers: readonly Checker[];
  /** The client for targets that define no `client`. Set it if the workload has its own protocol. */
  readonly client?: ClientFactory;
}
