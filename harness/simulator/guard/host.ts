/**
 * Tells Node's replaced functions (../builtins) which host is calling. All hosts share one realm, because Node's
 * buffers and errors would fail `instanceof` in another.
 *
 * The host is kept in the asynchronous context, so code keeps its host even if something real wakes it. Following that
 * context costs time, so a node program's host is set for each event instead (blame.ts).
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { UsageError } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';

export interface Host {
  readonly id: string;
  /** Set for a program that is written against `NodeContext`. It has no files, sockets or process of its own. */
  readonly isNodeProgram?: boolean;
  /** Set while the top level of a node program's modules runs, which may read real files. */
  readonly isLoading?: boolean;
  readonly random: Random;
  /** If present, `Math.random` uses it in place of `random`. */
  readonly momentRandom?: { here(): Random } | undefined;
  /** Milliseconds since the epoch, on a clock that faults can skew. */
  wall(): number;
  monotonic(): number;
  /**
   * Runs the code in an event of its own, in the caller's asynchronous context: later if the host is paused, and never
   * if it has ended. Equal delays keep their order. Returns a function that cancels it.
   */
  after(ms: number, run: () => void, cause?: 'timer' | 'io'): () => void;
  /** Does real work outside any host while time stands still. Its result arrives in an event. */
  awaitReal<T>(work: () => Promise<T>): Promise<T>;
  /** The timers, sockets and requests that keep the process alive. It exits when there are none. */
  readonly handles: Set<object>;
  /** Each is called once when the host ends, to release something real. */
  readonly cleanups: Set<() => void>;
  /** The code of a host that has ended may run to the end of its event, but must have no effect. */
  readonly hasEnded: boolean;
  /** Ends the simulation with this error, even if the caller catches it. */
  refuse(error: UsageError): void;
}

const hosts = new AsyncLocalStorage<Host | undefined>();

let eventHost: Host | undefined;

export function currentHost(): Host | undefined {
  return eventHost ?? hosts.getStore();
}

export function setEventHost(host: Host | undefined): void {
  eventHost = host;
}

/** Runs the code, and all that follows from it, on this host. Without one, it gets Node's real modules. */
export function runOnHost<T>(host: Host | undefined, run: () => T): T {
  const outer = eventHost;
  eventHost = host?.isNodeProgram === true ? host : undefined;
  const stored = eventHost === undefined ? host : undefined;
  try {
    return stored === hosts.getStore() ? run() : hosts.run(stored, run);
  } finally {
    eventHost = outer;
  }
}

/** State that Node.js has once in a process, and each host needs for itself. */
export function perHost<T>(create: (host: Host) => T): (host: Host) => T {
  const states = new WeakMap<Host, T>();
  return (host) => states.getOrInsertComputed(host, create);
}
