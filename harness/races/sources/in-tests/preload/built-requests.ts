/**
 * Tells the harness of each `Request` that the project's code builds outside a request (../direct-calls.ts). Packages
 * do not count, because HTTP clients and mocks build such objects for their own use.
 */
import { channel } from 'node:diagnostics_channel';
import { attempt } from '../../../../base/attempt.ts';
import { PRELOAD_FILE, captureStack } from '../../../../external/origins/frames.ts';
import { tests } from '../../../../project/foreign.ts';
import type { HarnessCalls } from '../protocol.ts';
import type { Servers } from './servers.ts';

// Tests may fake it.
const { now } = Date;
/** Node drops a channel, with its subscribers, unless a variable refers to it. */
const FETCHES = channel('undici:request:create');

/** Returns a function to call before each test file. Node loads the class lazily, so other processes are spared. */
export function watchBuiltRequests(
  servers: Servers,
  harness: Pick<HarnessCalls, 'buildRequest' | 'sendRequest'>,
): () => void {
  const watched = new WeakSet<object>();
  let hasBuilt = false;
  function construct(target: typeof Request, args: unknown[], subclass: typeof Request): Request {
    const request = Reflect.construct(target, args, subclass) as Request;
    // A subclass may not be ready to respond to its own getters.
    const read = (name: string): string => String(Reflect.get(target.prototype, name, request));
    if (!servers.isInternal && isCalledByProject())
      attempt(() => {
        harness.buildRequest({ method: read('method'), path: new URL(read('url')).pathname }, now());
        hasBuilt = true;
      });
    return request;
  }
  FETCHES.subscribe((message) => {
    const { method, path } = (message as { request: { method: string; path: string } }).request;
    if (hasBuilt) harness.sendRequest({ method, path });
  });
  return () => {
    const original = tests.global.Request as typeof Request | undefined;
    if (original === undefined || watched.has(original)) return;
    const proxy = new Proxy(original, { construct });
    watched.add(proxy);
    Reflect.set(tests.global, 'Request', proxy);
  };
}

/** Skips the constructors of subclasses, such as NextRequest. */
function isCalledByProject(): boolean {
  const frames = String(captureStack().stack).split('\n').slice(1);
  const caller = frames.find((frame) => !frame.includes(PRELOAD_FILE) && !/^\s*at new /.test(frame));
  return caller !== undefined && !/\/node_modules\/|[ (]node:/.test(caller);
}
