/**
 * Simulates `node:fs` by replacing its native functions. An application gets its node's files, and the harness the real
 * ones. An asynchronous call completes in an event. A call of the harness takes effect at once, and that of an
 * application when its thread runs (file-threads.ts).
 */
import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type Host, runOnHost } from '../../guard/host.ts';
import { withoutWarnings } from '../internals.ts';
import { asBytes } from '../randomness.ts';
import { type AnyFunction, refuse, replaceForApplications as replace } from '../replace.ts';
import { viaSyncVariant } from '../thread-pool.ts';
import { callBackLater, completeLater, settleLater } from '../timers.ts';
import { NATIVE_FUNCTIONS, type NativeFunction } from './binding.ts';
import type { DiskWait } from './disk.ts';
import { fail, Failure, systemError, toPath } from './node-files.ts';
import { mounts, type SystemCalls } from './system-calls.ts';
import { replaceWatching } from './watching.ts';
import { replaceWholeFiles } from './whole-files.ts';

interface Binding {
  readonly FSReqCallback: new () => { oncomplete: AnyFunction };
  /** Node.js passes this symbol in place of a request object to get a promise. */
  readonly kUsePromises: symbol;
  readonly statValues: Float64Array;
  readonly open: AnyFunction;
  readonly close: AnyFunction;
}

interface CallOutcome {
  readonly result: unknown;
  readonly wait?: DiskWait | undefined;
}

/** Only Node's module loader calls these, and they only read. */
const LOADER_FUNCTIONS = new Set(['getFormatOfExtensionlessFile', 'legacyMainResolve']);
/** These do no work by themselves, or refusals.ts catches it. */
const HARMLESS_CLASSES = new Set(['FSReqCallback', 'FileHandle', 'StatWatcher']);

export function replaceFiles(): void {
  const binding = withoutWarnings(() => (Reflect.get(process, 'binding') as AnyFunction)('fs')) as Binding;
  for (const name of Object.keys(binding)) {
    if (LOADER_FUNCTIONS.has(name) || HARMLESS_CLASSES.has(name)) continue;
    if (/^[a-z]/.test(name)) replaceNative(binding, name);
    else refuseClass(binding, name);
  }
  replaceFileHandles(binding);
  replaceWholeFiles(binding);

  // These functions do not go through the native functions above.
  replace(fs, 'opendirSync', (host, [path, options]) => openDirectory(host, path as string, options));
  replace(fs, 'cpSync', (host, [from, to, options], _, real) => {
    // Node.js keeps the `opendirSync` of its first copy, which may be the real one.
    if (!mounts.has(host)) runOnHost(undefined, () => real(from, to, options));
    else copyTree(host, toPath(from), toPath(to), options ?? {});
  });
  for (const name of ['opendir', 'cp']) replace(fs, name, viaSyncVariant(fs, name));
  for (const name of ['opendir', 'cp'] as const)
    replace(fs.promises, name, (host, args) =>
      promiseCall(host, () => ({ result: Reflect.apply(fs[`${name}Sync`], fs, args) })),
    );
  replace(fs, 'openAsBlob', (host, args) => settleLater(host, () => readBlob(args)));
  replace(fs, 'openAsBlobSync', (_, args) => readBlob(args));
  replaceWatching();
}

function readBlob([path, options]: unknown[]): Blob {
  return new Blob([fs.readFileSync(path as string)], options as { type: string });
}

/** Node's own code may have kept a reference to the class, so this refuses its methods. */
function refuseClass(binding: Binding, name: string): void {
  const { prototype = {} } = Object(Reflect.get(binding, name)) as { prototype?: object };
  for (const [method, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype)))
    if (typeof value === 'function' && method !== 'constructor')
      replace(prototype, method, (host) =>
        refuse(host, `${name}.${method}() of node:fs`, 'it is not simulated'),
      );
}

function replaceFileHandles(binding: Binding): void {
  const createHandle = (fd: unknown): object => ({
    fd,
    close: () => binding.close(fd, binding.kUsePromises),
    getAsyncId: () => 0,
    releaseFD: () => fd,
  });
  replace(binding, 'openFileHandle', (host, [path, flags, mode]) =>
    promiseCall(host, () => ({ result: createHandle(binding.open(path, flags, mode)) })),
  );
  replace(binding, 'mkstemp', (host, args, _, real) => {
    if (args[2] !== binding.kUsePromises) return real(...args);
    return settleLater(host, () => {
      const [path, fd] = real(args[0], args[1]) as unknown[];
      return [path, createHandle(fd)];
    });
  });
}

function replaceNative(binding: Binding, name: string): void {
  replace(binding, name, (host, args, self, real) => {
    const calls = mounts.get(host);
    const requestIndex = args.findIndex(
      (given) => given === binding.kUsePromises || given instanceof binding.FSReqCallback,
    );
    if (requestIndex < 0) {
      if (calls === undefined) return real.apply(self, args);
      // `realpathSync` reads this shared array, which still has the result of the last real `stat`.
      binding.statValues.fill(0);
      const { result, wait } = callSimulated(calls, name, args);
      if (wait !== undefined) calls.disk?.block();
      wait?.finish?.();
      return result;
    }
    const request = args[requestIndex];
    // An unsupported function is refused now, while the caller's line is still on the stack.
    if (calls !== undefined) requireNative(host, name);
    const work = (): CallOutcome =>
      calls === undefined
        ? { result: callReal(real.bind(self), name, args, requestIndex) }
        : callSimulated(calls, name, args.with(requestIndex, undefined));
    if (!(request instanceof binding.FSReqCallback)) return promiseCall(host, work);
    submitCall(host, work, (...results) => request.oncomplete(...results));
    return undefined;
  });
}

function promiseCall(host: Host, work: () => CallOutcome): Promise<unknown> {
  return new Promise((resolve, reject) => {
    submitCall(host, work, (error, result) => (error instanceof Error ? reject(error) : resolve(result)));
  });
}

/** An asynchronous call has three steps: `work` takes effect, the call waits for the disk, and `done` is called. */
function submitCall(host: Host, work: () => CallOutcome, done: AnyFunction): void {
  const { threads, disk } = mounts.get(host) ?? {};
  let outcome: CallOutcome = { result: undefined };
  let failure: unknown;
  const catchFailure = (step: () => unknown): void => {
    try {
      step();
    } catch (error) {
      failure = error;
    }
  };
  const takeEffect = (): void => catchFailure(() => (outcome = work()));
  const complete = (releaseThread?: () => void): void => {
    const { result, wait } = outcome;
    const finish = (): void => {
      catchFailure(() => wait?.finish?.());
      releaseThread?.();
      if (host.hasEnded) return;
      if (failure !== undefined || result === undefined) done(failure ?? null);
      else done(null, result);
    };
    if (wait === undefined || (wait.ms === 0 && wait.finish === undefined)) finish();
    else completeLater(host, finish, wait.ms);
  };
  if (threads !== undefined) {
    threads.submit({ takeEffect: disk?.bindCaller(takeEffect) ?? takeEffect, complete });
    return;
  }
  takeEffect();
  // As in Node.js, an invalid argument throws.
  if (failure instanceof TypeError || failure instanceof RangeError) throw failure;
  completeLater(host, complete);
}

function requireNative(host: Host, name: string): NativeFunction {
  return NATIVE_FUNCTIONS[name] ?? refuse(host, `${name}() of node:fs`, 'it is not simulated');
}

function callSimulated(calls: SystemCalls, name: string, given: unknown[]): CallOutcome {
  const native = requireNative(calls.host, name);
  const args = given.map((value, index) =>
    index < native.paths && value instanceof Uint8Array ? asBytes(value).toString() : value,
  );
  const asSystemCall = <T>(run: () => T): T => {
    try {
      if (calls.host.hasEnded) fail('EIO');
      return run();
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      throw systemError(error.message, native.syscall ?? name, ...args.slice(0, native.paths).map(String));
    }
  };
  const result = asSystemCall(() => native.run(calls, ...(args as never[])));
  const wait = calls.takeWait();
  if (wait?.finish === undefined) return { result, wait };
  const { ms, finish } = wait;
  return { result, wait: { ms, finish: () => asSystemCall(finish) } };
}

/**
 * Makes an asynchronous call synchronously, on the real files. Native code tells the two forms apart by the number of
 * arguments. Two of the functions report a failure in an object, and the `stat` functions need to be told to throw.
 */
function callReal(real: AnyFunction, name: string, args: unknown[], requestIndex: number): unknown {
  const before = args.slice(0, requestIndex);
  if (name === 'writeBuffer' || name === 'writeString') {
    const failure: { code?: string } = {};
    const count = real(...before, undefined, failure);
    if (failure.code !== undefined) throw systemError(failure.code, 'write');
    return count;
  }
  const isStat = name.endsWith('stat');
  const throwsIfMissing = args[requestIndex + 1] ?? name !== 'fstat';
  const result = isStat ? real(...before, undefined, throwsIfMissing) : real(...before);
  // The array is shared, and the next synchronous call would overwrite it.
  return result instanceof Float64Array || result instanceof BigInt64Array ? result.slice() : result;
}

function openDirectory(host: Host, path: string, options: unknown): object {
  const entries = fs.readdirSync(path, { ...(options as object), withFileTypes: true });
  const readSync = (): fs.Dirent | null => entries.shift() ?? null;
  const closeSync = (): void => void entries.splice(0);
  const runAsync = (work: () => unknown, callback?: AnyFunction): unknown =>
    callback === undefined ? settleLater(host, work) : callBackLater(host, callback, work);
  return {
    path,
    readSync,
    closeSync,
    read: (callback?: AnyFunction) => runAsync(readSync, callback),
    close: (callback?: AnyFunction) => runAsync(closeSync, callback),
    [Symbol.dispose]: closeSync,
    async *[Symbol.asyncIterator]() {
      while (entries.length > 0) yield await settleLater(host, readSync);
    },
  };
}

function copyTree(host: Host, from: string, to: string, options: fs.CopyOptions): void {
  const isWanted = options.filter === undefined || options.filter(from, to);
  if (isWanted instanceof Promise) refuse(host, 'fs.cp()', 'an asynchronous filter is not simulated');
  if (!isWanted) return;
  const stats = options.dereference === true ? fs.statSync(from) : fs.lstatSync(from);
  if (`${resolve(to)}/`.startsWith(`${resolve(from)}/`)) throw systemError('EINVAL', 'cp', from, to);
  if (stats.isDirectory() && options.recursive !== true) throw systemError('EISDIR', 'cp', from);
  fs.mkdirSync(stats.isDirectory() ? to : dirname(to), { recursive: true });
  if (stats.isDirectory()) {
    for (const name of fs.readdirSync(from)) copyTree(host, join(from, name), join(to, name), options);
  } else if (options.force === false && fs.existsSync(to)) {
    if (options.errorOnExist === true) throw systemError('EEXIST', 'cp', to);
  } else if (stats.isSymbolicLink()) {
    const target = fs.readlinkSync(from);
    fs.rmSync(to, { force: true });
    fs.symlinkSync(options.verbatimSymlinks === true ? target : resolve(dirname(from), target), to);
  } else {
    fs.copyFileSync(from, to, options.mode);
    if (options.preserveTimestamps === true) fs.utimesSync(to, stats.atime, stats.mtime);
  }
}
