/**
 * Hides the garbage collector, which runs at different moments in each run. Also confines what a program registers with
 * the whole process, such as hooks and subscriptions: they are called only for its own host, and released when that
 * host ends.
 */
import hooks, { type AsyncHook, type AsyncLocalStorage } from 'node:async_hooks';
import { channel, type Channel } from 'node:diagnostics_channel';
import { getEventListeners } from 'node:events';
import { currentHost, type Host, perHost, runOnHost } from '../guard/host.ts';
import { type AnyFunction, replace } from './replace.ts';

const getWrappers = perHost(() => new WeakMap<AnyFunction, AnyFunction>());

/** Wraps a listener so that it ignores other hosts. A listener always gets the same wrapper, so it can be removed. */
function confine(host: Host, given: unknown): unknown {
  if (typeof given !== 'function') return given;
  const listener = given as AnyFunction;
  const wrapper: AnyFunction = (...args) => currentHost() === host && listener(...args);
  return getWrappers(host).getOrInsert(listener, wrapper);
}

function releaseResults(holder: object, name: string, release: (result: never) => void): void {
  replace(holder, name, (host, args, self, real) => {
    const result = real.apply(self, args);
    host.cleanups.add(() => release(result as never));
    return result;
  });
}

export function replaceLifetimes(): void {
  // Each WeakRef keeps its target alive, so `deref` never depends on the garbage collector.
  const targets = new WeakMap<object, unknown>();
  replace(globalThis, 'WeakRef', (_, [target], __, real) => {
    const reference = real(target) as object;
    targets.set(reference, target);
    return reference;
  });
  replace(FinalizationRegistry.prototype, 'register', () => undefined);
  // The `destroy` callback is left out, because the garbage collector calls it.
  replace(hooks, 'createHook', (host, [callbacks], _, real) => {
    const names = ['init', 'before', 'after', 'promiseResolve'];
    return real(
      Object.fromEntries(names.map((name) => [name, confine(host, Reflect.get(Object(callbacks), name))])),
    );
  });
  releaseResults(hooks, 'createHook', (hook: AsyncHook) => hook.disable());
  releaseResults(hooks, 'AsyncLocalStorage', (storage: AsyncLocalStorage<unknown>) => storage.disable());
  // Node.js keeps such a signal for as long as it has listeners.
  releaseResults(AbortSignal, 'any', (signal: AbortSignal) => {
    for (const listener of getEventListeners(signal, 'abort'))
      signal.removeEventListener('abort', listener as AnyFunction);
  });
  replaceSubscriptions();
}

function replaceSubscriptions(): void {
  // A channel has another prototype while it has subscribers, and all subscriptions pass through that one.
  const sample = channel(Symbol('sample'));
  sample.subscribe(() => undefined);
  const activePrototype = Reflect.getPrototypeOf(sample) as object;
  replace(activePrototype, 'subscribe', (host, [listener], self, real) => {
    const wrapper = confine(host, listener) as AnyFunction;
    real.call(self, wrapper);
    host.cleanups.add(() => runOnHost(undefined, () => (self as Channel).unsubscribe(wrapper)));
  });
  replace(activePrototype, 'unsubscribe', (host, [listener], self, real) =>
    real.call(self, confine(host, listener)),
  );
  replace(activePrototype, 'bindStore', (host, [store, transform], self, real) => {
    real.call(self, store, confine(host, transform));
    host.cleanups.add(() => (self as Channel).unbindStore(store as AsyncLocalStorage<unknown>));
  });
}
