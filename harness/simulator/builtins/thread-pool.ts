/** Work that Node.js gives to other threads is done at once, or while time stands still. Its result is an event. */
import crypto from 'node:crypto';
import zlib from 'node:zlib';
import { rememberPasswordHashes } from './password-hashes.ts';
import { withOptionalCallback } from './randomness.ts';
import { type AnyFunction, replace, type Simulated } from './replace.ts';
import { callBackLater, completeLater, settleLater } from './timers.ts';

/** One stream for each class of native handle. */
const ZLIB_KINDS = [
  'Inflate',
  'BrotliCompress',
  'BrotliDecompress',
  'ZstdCompress',
  'ZstdDecompress',
] as const;

interface ZlibHandle {
  onerror: AnyFunction;
  writeSync: AnyFunction;
}

interface Wasm {
  readonly Module: new (...args: unknown[]) => object;
  readonly Instance: new (...args: unknown[]) => object;
  readonly compile: AnyFunction;
  readonly instantiate: AnyFunction;
}

/** Simulates a function with a callback by calling its synchronous variant, such as `pbkdf2Sync`. */
export function viaSyncVariant(holder: object, name: string): Simulated {
  const sync = Reflect.get(holder, `${name}Sync`) as AnyFunction;
  return (host, args, _, real) => {
    const callbackIndex = args.findLastIndex((given) => typeof given === 'function');
    // Without a callback, Node.js throws its own error.
    if (callbackIndex < 0) real(...args);
    else callBackLater(host, args[callbackIndex], () => sync(...args.slice(0, callbackIndex)));
  };
}

export function replaceThreadPool(): void {
  rememberPasswordHashes();
  for (const name of ['pbkdf2', 'scrypt', 'hkdf', 'argon2', 'checkPrime', 'generateKey', 'randomFill'])
    replace(crypto, name, viaSyncVariant(crypto, name));
  const atOnce = withOptionalCallback((_, args, self, real) => real.apply(self, args));
  for (const name of ['sign', 'verify', 'diffieHellman', 'decapsulate']) replace(crypto, name, atOnce);
  const subtle = Reflect.getPrototypeOf(crypto.subtle) as object;
  for (const name of Object.keys(subtle))
    replace(subtle, name, (host, args, self, real) =>
      host.awaitReal(() => real.apply(self, args) as Promise<unknown>),
    );
  replace(Blob.prototype, 'stream', (_, __, self) => streamBlob(self as Blob));
  replace(Blob.prototype, 'textStream', (_, __, self) =>
    streamBlob(self as Blob).pipeThrough(new TextDecoderStream()),
  );
  replaceCompression();
  replaceWasm();
}

/** Node's own stream waits for the real event loop between its chunks. */
function streamBlob(blob: Blob): ReadableStream {
  return new ReadableStream({
    type: 'bytes',
    async pull(controller) {
      if (blob.size > 0) controller.enqueue(await blob.bytes());
      controller.close();
      controller.byobRequest?.respond(0);
    },
  });
}

function replaceCompression(): void {
  const callbacks = new WeakMap<ZlibHandle, AnyFunction>();
  for (const kind of ZLIB_KINDS) {
    // The classes of the handles are not exported, so a temporary stream provides each prototype.
    const stream = zlib[`create${kind}`]();
    const handles = Reflect.getPrototypeOf(Reflect.get(stream, '_handle') as object) as object;
    stream.close();
    replace(handles, 'init', (_, args, self, real) => {
      callbacks.set(self as ZlibHandle, args.find((given) => typeof given === 'function') as AnyFunction);
      return real.apply(self, args);
    });
    replace(handles, 'write', (host, args, self, real) => {
      const handle = self as ZlibHandle;
      let complete = callbacks.get(handle);
      // The stream was created outside the simulation.
      if (complete === undefined) return void real.apply(self, args);
      // `writeSync` reports an error through `onerror`. That call is postponed, and then replaces the usual callback.
      const { onerror } = handle;
      handle.onerror = (...failure) => (complete = () => onerror.apply(handle, failure));
      handle.writeSync(...args);
      handle.onerror = onerror;
      completeLater(host, complete.bind(handle));
      return undefined;
    });
  }
}

function replaceWasm(): void {
  const wasm = Reflect.get(globalThis, 'WebAssembly') as Wasm;
  replace(wasm, 'compile', (host, args) => settleLater(host, () => new wasm.Module(...args)));
  replace(wasm, 'instantiate', (host, [source, imports, options]) =>
    settleLater(host, () => {
      if (source instanceof wasm.Module) return new wasm.Instance(source, imports);
      const module = new wasm.Module(source, options);
      return { module, instance: new wasm.Instance(module, imports) };
    }),
  );
  for (const name of ['compile', 'instantiate'] as const)
    replace(wasm, `${name}Streaming`, async (_, [response, ...rest]) =>
      wasm[name](await ((await response) as Response).arrayBuffer(), ...rest),
    );
}
