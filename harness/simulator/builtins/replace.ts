/**
 * Replaces functions and values of Node.js on their modules and globals. Code without a host gets the real ones. A
 * later replacement of the same thing wraps the earlier one.
 */
import { sep } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { isOfHarness, isOfNode, isOfPackage, placeName, stackHere } from '../../base/stack.ts';
import { currentHost, type Host, runOnHost } from '../guard/host.ts';

export type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;

/** In a call with `new`, `self` is `new.target`, and calling `real` constructs. */
export type Simulated = (host: Host, args: unknown[], self: unknown, real: AnyFunction) => unknown;

export interface Replacement {
  readonly holder: object;
  readonly name: PropertyKey;
  /** Absent when the object inherits the property. */
  readonly original: PropertyDescriptor | undefined;
  readonly replaced: PropertyDescriptor;
}

let recorded: Replacement[] | undefined;

/** Returns the replacements that the code makes, oldest first, so that they can be undone. */
export function recordReplacements(replaceAll: () => void): Replacement[] {
  const replacements = (recorded = []);
  replaceAll();
  recorded = undefined;
  return replacements;
}

/**
 * Whether something has restored the original. A wrapper that a package has put around the replacement does not count.
 */
export function isUndone({ holder, name, original }: Replacement): boolean {
  const inherited = Object.getOwnPropertyDescriptor(Reflect.getPrototypeOf(holder) ?? {}, name);
  const now = Object.getOwnPropertyDescriptor(holder, name);
  const before = original ?? inherited;
  return now === undefined || (now.value === before?.value && now.get === before?.get);
}

/** Redefines a property for all callers, with or without a host. */
export function define(holder: object, name: PropertyKey, property: PropertyDescriptor): void {
  const original = Object.getOwnPropertyDescriptor(holder, name);
  const { enumerable = false, configurable = true } = original ?? {};
  const replaced = { enumerable, configurable, ...property };
  Object.defineProperty(holder, name, replaced);
  recorded?.push({ holder, name, original, replaced });
}

/** Replaces a function or class, if this version of Node.js has it. A proxy keeps its name and properties. */
export function replace(holder: object, name: PropertyKey, simulated: Simulated): void {
  const original: unknown = Reflect.get(holder, name);
  if (typeof original !== 'function') return;
  const value = new Proxy(original as AnyFunction, {
    apply(real, self, args: unknown[]): unknown {
      const host = currentHost();
      return host === undefined ? Reflect.apply(real, self, args) : simulated(host, args, self, real);
    },
    construct(real, args: unknown[], newTarget): object {
      const host = currentHost();
      const target = newTarget === value ? real : newTarget;
      const construct = (...given: unknown[]): object => Reflect.construct(real, given, target) as object;
      return host === undefined
        ? construct(...args)
        : (simulated(host, args, newTarget, construct) as object);
    },
  });
  define(holder, name, { value, writable: true });
}

/** Like `replace`, but node programs still get the previous function. */
export function replaceForApplications(holder: object, name: PropertyKey, simulated: Simulated): void {
  replace(holder, name, (host, args, self, real) =>
    isNodeProgram(host) ? real.apply(self, args) : simulated(host, args, self, real),
  );
}

/** Replaces a property. What a host assigns to it, only that host sees. */
export function replaceValue(
  holder: object,
  name: PropertyKey,
  simulated: (host: Host, readReal: () => unknown) => unknown,
): void {
  // Node's lazy properties redefine themselves when they are first read.
  Reflect.get(holder, name);
  const original = Object.getOwnPropertyDescriptor(holder, name);
  // This object keeps the original property, which may be an accessor or inherited.
  const properties = original ? { [name]: original } : {};
  const realHolder = Object.create(Reflect.getPrototypeOf(holder), properties) as object;
  const readReal = (): unknown => Reflect.get(realHolder, name, holder);
  const assigned = new WeakMap<Host, unknown>();
  define(holder, name, {
    get(): unknown {
      const host = currentHost();
      if (host === undefined) return readReal();
      return assigned.has(host) ? assigned.get(host) : simulated(host, readReal);
    },
    set(value: unknown): void {
      const host = currentHost();
      if (host === undefined) Reflect.set(realHolder, name, value);
      else assigned.set(host, value);
    },
  });
}

export function isNodeProgram(host: Host): boolean {
  return host.isNodeProgram === true;
}

/** The line that makes the running call. If it is in a package, also its name and the user's line that led there. */
export function describeCaller(): string {
  const stack = runOnHost(undefined, stackHere);
  const callers = stack.filter((frame) => frame.file !== '' && !isOfNode(frame) && !isOfHarness(frame));
  const caller = callers.at(0);
  if (caller === undefined || !isOfPackage(caller)) return placeName(caller);
  const [scope, name] = (caller.file.split(`${sep}node_modules${sep}`).at(-1) ?? '').split(sep);
  const userFrame = callers.find((frame) => !isOfPackage(frame));
  const origin = userFrame === undefined ? '' : `, called from ${placeName(userFrame)}`;
  return `${placeName(caller)} (package ${scope.startsWith('@') ? `${scope}/${name}` : scope}${origin})`;
}

/**
 * @param call as a program writes it: `tls.connect()`
 * @param why completes "but …": `TLS is not simulated`
 */
export function createRefusal(host: Host, call: string, why: string, caller = describeCaller()): UsageError {
  return new UsageError(`${caller}: ${host.id} calls ${call}, but ${why}: use --runtime process.`);
}

/** Throws the refusal, and ends the simulation with it even if the caller catches it. */
export function refuse(host: Host, call: string, why: string, caller?: string): never {
  const error = createRefusal(host, call, why, caller);
  host.refuse(error);
  throw error;
}
