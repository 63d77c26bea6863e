/**
 * Refuses everything that would make a simulated node's runs unrepeatable. While a node's code runs, the forbidden
 * functions (forbidden.ts) throw an error that names the call, the node, the line and what to use instead. A program
 * may swallow the error, so the simulation also ends with it.
 *
 * The functions are patched on their modules and globals, and only while simulations run. The harness can still use
 * them: a call is refused only while a node's code runs (blame.ts), and only if the calling line belongs to the
 * program. A reference that a program saved before the patching escapes this check. If that function later wakes the
 * node, `isInEventOf` catches it at the node's next action; otherwise the second run of --verify-determinism does.
 */
import { syncBuiltinESMExports } from 'node:module';
import { UsageError } from '../../../base/errors.ts';
import { isSplitbrainFile } from '../../../base/loading/entry-points.ts';
import { interceptExit } from '../../../base/threads/exit-guard.ts';
import { culpritNow, type Culprit } from './blame.ts';
import { forbidden, type Forbidden } from './forbidden.ts';
import { supervisor } from './supervisor.ts';
import { callerIn, isOfHarness, isOfNode, isOfPackage, placeName, stackHere } from '../../../base/stack.ts';

/** A property that is replaced while simulations run. */
interface Replacement {
  readonly holder: object;
  readonly name: string;
  /** Absent when the object inherits the property. */
  readonly original: PropertyDescriptor | undefined;
  readonly guarded: PropertyDescriptor;
}

/** A program that is being loaded. */
interface Load {
  refusal?: UsageError;
}

const loads = new Set<Load>();
let holders = 0;
let replacements: Replacement[] | undefined;

/** Guards nodes from now on. Calls are counted, because simulations may run side by side. */
export function holdGuard(): void {
  holders++;
  if (holders > 1) return;
  // Otherwise `releaseGuard` could put back a `process.exit` that is not intercepted.
  interceptExit();
  replacements ??= forbidden().map(replacementOf);
  for (const { holder, name, guarded } of replacements) Object.defineProperty(holder, name, guarded);
  syncBuiltinESMExports();
}

/** Reverses one `holdGuard`; the last one restores all functions. */
export function releaseGuard(): void {
  holders--;
  if (holders > 0) return;
  for (const { holder, name, original } of replacements ?? []) {
    if (original === undefined) Reflect.deleteProperty(holder, name);
    else Object.defineProperty(holder, name, original);
  }
  syncBuiltinESMExports();
}

/** Loads a program, with its modules' top-level code under the same guard. Throws a UsageError. */
export async function guardedLoad<T>(load: () => Promise<T>): Promise<T> {
  const loading: Load = {};
  loads.add(loading);
  holdGuard();
  let loaded: T;
  try {
    loaded = await load();
  } finally {
    releaseGuard();
    loads.delete(loading);
  }
  // The module may have swallowed the error.
  if (loading.refusal !== undefined) throw loading.refusal;
  return loaded;
}

/**
 * Whether the running event belongs to this node. If not, a real timer, a real socket or another node has woken the
 * program, and the simulation ends with an error.
 */
export function isInEventOf(culprit: Culprit): boolean {
  const running = culpritNow();
  if (running === culprit) return true;
  const place = placeName(
    stackHere().find((frame) => frame.file !== '' && !isOfNode(frame) && !isOfHarness(frame)),
  );
  const why =
    running === undefined
      ? "outside the simulator's control: it awaited something that is not simulated (a file, a socket, a " +
        "thread, import()), so the run is not repeatable. Use only the APIs of the node's context"
      : `during an event of ${running.id}: the two nodes share a promise or a callback, for example through a ` +
        'global variable. Create all state inside start()';
  culprit.refuse(new UsageError(`${place}: ${culprit.id} resumed ${why}.`));
  return false;
}

function replacementOf(thing: Forbidden): Replacement {
  const { holder, name } = thing;
  const original = Object.getOwnPropertyDescriptor(holder, name);
  const value = guardedFunction(thing);
  return { holder, name, original, guarded: { writable: true, ...original, configurable: true, value } };
}

/**
 * Wraps the function so that it refuses calls by nodes. It uses a proxy, because a class may have static properties.
 */
function guardedFunction(thing: Forbidden): unknown {
  const original = Reflect.get(thing.holder, thing.name) as (...parameters: unknown[]) => unknown;
  return new Proxy(original, {
    apply(target, self, parameters): unknown {
      refuseNow(thing);
      return Reflect.apply(target, self, parameters);
    },
    construct(target, parameters: unknown[], made): object {
      // `new Date(value)` is repeatable.
      if (thing.name !== 'Date' || parameters.length === 0) refuseNow(thing);
      return Reflect.construct(target, parameters, made) as object;
    },
  });
}

/** Throws if a node's code makes the call. */
function refuseNow(thing: Forbidden): void {
  const culprit = culpritNow();
  if (culprit === undefined && loads.size === 0) return;
  if (supervisor?.isInteractive === true) return;
  const stack = stackHere().filter(({ file }) => file !== import.meta.filename);
  const caller = callerIn(stack);
  // Node.js itself makes the call for something allowed: writing to the console, loading a module, showing an
  // assertion.
  if (stack.length > 0 && isOfNode(stack[0])) return;
  if (caller !== undefined && isOfHarness(caller)) return;
  if (culprit !== undefined) {
    const error = refusalOf(placeName(caller), culprit.id, thing);
    culprit.refuse(error);
    throw error;
  }
  const inModule = stack.some(({ file }) => file.startsWith('node:internal/modules/'));
  if (caller === undefined || isOfPackage(caller) || isSplitbrainFile(caller.file) || !inModule) return;
  const error = refusalOf(placeName(caller), "the program's top-level code", thing);
  for (const load of loads) load.refusal ??= error;
  throw error;
}

function refusalOf(place: string, who: string, { call, is, instead }: Forbidden): UsageError {
  return new UsageError(
    `${place}: ${who} calls ${call}, which is ${is}. This is not allowed in the simulator, where the same seed ` +
      `must give the same run: use ${instead}.`,
  );
}
