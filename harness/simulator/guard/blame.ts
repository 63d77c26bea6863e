/**
 * Tracks the owner of the running code. An event belongs to one node or to the harness, and so do all the microtasks
 * that follow from it. The owner decides whose log gets an assertion, whose host provides time and randomness
 * (host.ts), which node an uncaught error crashes, and which node is blamed for an endless loop (run-away.ts).
 *
 * Node.js reports uncaught errors before the next event begins, so they belong to the owner of the current one. While a
 * simulation runs, its listeners replace all others, because a test runner would take a node's crash for a failed test.
 * Errors of the harness are passed on to the other listeners.
 */
import type { UsageError } from '../../base/errors.ts';
import { setAssertionsFinder, type NodeAssertions } from '../../node/assertions.ts';
import { type Host, runOnHost, setEventHost } from './host.ts';

export interface EventOwner {
  readonly id: string;
  /** Virtual time in nanoseconds. */
  readonly now: number;
  readonly assertions?: NodeAssertions;
  readonly programHost?: Host | undefined;
  crash(error: unknown): void;
  /** The node's code did something that makes its runs unrepeatable. The simulation ends with this error. */
  refuse(error: UsageError): void;
}

const ERROR_EVENTS = ['unhandledRejection', 'uncaughtException'] as const;

type Listener = (...details: unknown[]) => void;

/**
 * A heartbeat: odd while a node's code runs, and different for each event. Another thread watches it in shared memory
 * (run-away.ts), so an event costs only one plain write.
 */
export const pulse = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

const IN_NODE_CODE = 0b01;
const BEAT_STEP = 0b10;

let beat = 0;
let runningOwner: EventOwner | undefined;
let runningSimulations = 0;
let displaced: { readonly name: string; readonly listeners: readonly Listener[] }[] = [];
let ownerListener: ((owner: EventOwner | undefined) => void) | undefined;
let rejection: unknown;

export function onOwnerChange(listener: typeof ownerListener): void {
  ownerListener = listener;
}

function switchTo(owner: EventOwner | undefined): void {
  runningOwner = owner;
  setEventHost(owner?.programHost);
  ownerListener?.(owner);
}

/** During a call of `EventOwner.crash` for an unhandled rejection: its promise. */
export function currentRejection(): unknown {
  return rejection;
}

/** Runs code of this node. Everything that follows from it until the next event belongs to the node as well. */
export function runFor(owner: EventOwner, run: () => void): void {
  switchTo(owner);
  pulse[0] = beat |= IN_NODE_CODE;
  try {
    run();
  } catch (error) {
    owner.crash(error);
  }
}

/** Runs code of the harness, such as an observer's, in the middle of a node's event, and without a host. */
export function runForNobody<T>(run: () => T): T {
  const owner = runningOwner;
  switchTo(undefined);
  try {
    return runOnHost(undefined, run);
  } finally {
    switchTo(owner);
  }
}

/** Runs code of the running node that has a deadline of its own, and so may compute for longer than an event. */
export function runUnwatched<T>(run: () => T): T {
  pulse[0] = beat & ~IN_NODE_CODE;
  try {
    return run();
  } finally {
    // A new value restarts the watchdog's clock for the rest of the event.
    pulse[0] = beat = (beat + BEAT_STEP) | 0;
  }
}

/** A new event begins. It belongs to the harness until `runFor` is called. */
export function beginEvent(): void {
  switchTo(undefined);
  pulse[0] = beat = (beat + BEAT_STEP) & ~IN_NODE_CODE;
}

export function currentOwner(): EventOwner | undefined {
  return runningOwner;
}

/** Sends uncaught errors to their node until `releaseErrors`. Calls are counted, because simulations may overlap. */
export function holdErrors(): void {
  runningSimulations++;
  if (runningSimulations > 1) return;
  setAssertionsFinder(() => runningOwner?.assertions);
  displaceListeners();
}

function displaceListeners(): void {
  displaced = ERROR_EVENTS.map((name) => ({
    name,
    listeners: process.listeners(name as 'exit') as Listener[],
  }));
  for (const name of ERROR_EVENTS) process.removeAllListeners(name).on(name, handlers[name]);
}

export function releaseErrors(): void {
  runningSimulations--;
  if (runningSimulations === 0) restoreListeners();
}

function restoreListeners(): void {
  for (const name of ERROR_EVENTS) process.off(name, handlers[name]);
  for (const { name, listeners } of displaced) for (const listener of listeners) process.on(name, listener);
  displaced = [];
}

/**
 * Gives an error to the displaced listeners, and throws it if there are none. For a rejection, Mocha's listener removes
 * itself and emits the event again, which `throwIfAlone` also catches.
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

function handleError(name: string, error: unknown, details: readonly unknown[]): void {
  rejection = name === 'unhandledRejection' ? details[0] : undefined;
  if (runningOwner === undefined) passOn(name, error, details);
  else runningOwner.crash(error);
  rejection = undefined;
}

const handlers: Record<(typeof ERROR_EVENTS)[number], Listener> = {
  unhandledRejection: (error, ...details) => handleError('unhandledRejection', error, details),
  uncaughtException: (error, ...details) => handleError('uncaughtException', error, details),
};
