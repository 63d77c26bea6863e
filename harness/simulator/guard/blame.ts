/**
 * Tells which node the running code belongs to. An event of the simulation belongs to one node, with all the microtasks
 * that follow from it, or to the harness. Four things depend on that:
 * - An assertion goes to the log of its node.
 * - A node that throws outside any `catch`, in a microtask or in a promise that is never awaited, would end a real
 *   process. Here it must end only its own simulated node.
 * - A node program gets simulated time and randomness from Node's own modules (host.ts).
 * - A node that never yields is caught (run-away.ts).
 *
 * Node.js reports uncaught errors to the whole process before the next event begins, so they belong to the node of the
 * running event. While a simulation runs, its listeners replace all others, since a test runner would take a node's
 * crash for its own. Errors of the harness are passed on to the other listeners.
 */
import type { UsageError } from '../../base/errors.ts';
import { hostAssertions, type NodeAssertions } from '../../node/assertions.ts';
import { type Host, runOnHost, setEventHost } from './host.ts';

/** The owner of the code that runs. */
export interface Culprit {
  /** Name of the node. */
  readonly id: string;
  /** Virtual time in nanoseconds. */
  readonly now: number;
  readonly assertions?: NodeAssertions;
  /** Only for a node program. */
  readonly programHost?: Host | undefined;
  /** The node's code threw, and nothing caught it. */
  crash(error: unknown): void;
  /** The node's code did something that makes its runs unrepeatable. The simulation ends with this error. */
  refuse(error: UsageError): void;
}

const EVENTS = ['unhandledRejection', 'uncaughtException'] as const;

type Listener = (...details: unknown[]) => void;

/**
 * A heartbeat: odd while a node's code runs, and different for each event. Another thread watches it in shared memory
 * (run-away.ts), so an event costs only one plain write.
 */
export const pulse = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

let beat = 0;
let running: Culprit | undefined;
let holders = 0;
let displaced: { readonly name: string; readonly listeners: readonly Listener[] }[] = [];
let onSwitch: ((culprit: Culprit | undefined) => void) | undefined;
let rejection: unknown;

/** Sets the listener that is told whenever the running code gets its owner. */
export function watchCulprit(listener: typeof onSwitch): void {
  onSwitch = listener;
}

function switchTo(culprit: Culprit | undefined): void {
  running = culprit;
  setEventHost(culprit?.programHost);
  onSwitch?.(culprit);
}

/** During a call of `Culprit.crash` for an unhandled rejection: its promise. */
export function rejectionNow(): unknown {
  return rejection;
}

/** Runs code of this node. Everything that follows from it until the next event belongs to the node as well. */
export function runFor(culprit: Culprit, run: () => void): void {
  switchTo(culprit);
  pulse[0] = beat |= 1;
  try {
    run();
  } catch (error) {
    culprit.crash(error);
  }
}

/** Runs code of the harness, such as an observer's, in the middle of a node's event, and without a host. */
export function runForNobody<T>(run: () => T): T {
  const culprit = running;
  switchTo(undefined);
  try {
    return runOnHost(undefined, run);
  } finally {
    switchTo(culprit);
  }
}

/** Runs code of the running node that has a deadline of its own, and so may compute for longer than an event. */
export function runUnwatched<T>(run: () => T): T {
  pulse[0] = beat & ~1;
  try {
    return run();
  } finally {
    pulse[0] = beat = (beat + 2) | 0;
  }
}

/** A new event begins. It belongs to the harness until `runFor` is called. */
export function beginEvent(): void {
  switchTo(undefined);
  pulse[0] = beat = (beat + 2) & ~1;
}

/** The owner of the running code; undefined for the harness. */
export function culpritNow(): Culprit | undefined {
  return running;
}

/** Uncaught errors go to their node from now on. Calls are counted, because simulations may run side by side. */
export function holdErrors(): void {
  holders++;
  if (holders > 1) return;
  hostAssertions(() => running?.assertions);
  displaceListeners();
}

function displaceListeners(): void {
  displaced = EVENTS.map((name) => ({ name, listeners: process.listeners(name as 'exit') as Listener[] }));
  for (const name of EVENTS) process.removeAllListeners(name).on(name, handlers[name]);
}

/** Reverses one `holdErrors`. */
export function releaseErrors(): void {
  holders--;
  if (holders === 0) restoreListeners();
}

function restoreListeners(): void {
  for (const name of EVENTS) process.off(name, handlers[name]);
  for (const { name, listeners } of displaced) for (const listener of listeners) process.on(name, listener);
  displaced = [];
}

/**
 * Gives an error to the displaced listeners, and throws it if none takes it. Mocha's listener does not take a
 * rejection: it steps aside and emits the event again.
 */
function passOn(name: string, error: unknown, details: readonly unknown[]): void {
  const emitter: NodeJS.EventEmitter = process;
  const throwIfAlone = (): void => {
    if (emitter.listenerCount(name) === 1) throw error;
  };
  restoreListeners();
  try {
    emitter.prependListener(name, throwIfAlone).emit(name, error, ...details);
  } finally {
    emitter.off(name, throwIfAlone);
    displaceListeners();
  }
}

const handlers = Object.fromEntries(
  EVENTS.map((name) => [
    name,
    (error: unknown, ...details: unknown[]): void => {
      rejection = name === 'unhandledRejection' ? details[0] : undefined;
      if (running === undefined) passOn(name, error, details);
      else running.crash(error);
      rejection = undefined;
    },
  ]),
) as Record<(typeof EVENTS)[number], Listener>;
