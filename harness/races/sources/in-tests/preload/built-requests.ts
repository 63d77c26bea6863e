/**
 * Tells the harness about each `Request` that a test builds, and each that `fetch` sends, for ../direct-calls.ts. Only
 * the project's own code counts, because HTTP clients and mocks build such objects for their own use.
 */
import { channel } from 'node:diagnostics_channel';
import { attempt } from '../../../../base/attempt.ts';
import { PRELOAD_FILE, captureStack } from '../../../../external/origins/frames.ts';
import { tests } from '../../../../project/foreign.ts';
import type { HarnessCalls, RequestLine } from '../protocol.ts';
import type { Originals } from './originals.ts';

// Saved at load time, because the tests may fake the clock.
const { now } = Date;
/** `fetch` publishes each request here. Node drops a channel, with its subscribers, unless a variable refers to it. */
const FETCH_CHANNEL = channel('undici:request:create');
/** A line of a stack trace such as `at new NextRequest (…)`. */
const CONSTRUCTOR_FRAME = /^\s*at new /;
/** A line of a stack trace that lies in a package or in Node itself. */
const LIBRARY_FRAME = /\/node_modules\/|[ (]node:/;

/**
 * Returns the function that patches `Request`. Call it before each test file, because Jest gives each file its own
 * globals. The patch is not made at once, because Node loads the class at its first use, which processes without tests
 * should not pay for.
 */
export function watchBuiltRequests(
  originals: Originals,
  harness: Pick<HarnessCalls, 'noteBuiltRequest' | 'noteFetch'>,
): () => void {
  const proxies = new WeakSet<object>();
  // Until a `Request` has been reported, no call of `fetch` can match one, so those calls are not reported either.
  let hasReportedRequest = false;
  function construct(target: typeof Request, args: unknown[], newTarget: typeof Request): Request {
    const request = Reflect.construct(target, args, newTarget) as Request;
    // This uses the getters of `Request` itself. A subclass's getters may fail before its constructor has finished.
    const read = (name: string): string => String(Reflect.get(target.prototype, name, request));
    if (!originals.isCalledByApplication && isCalledByProject())
      attempt(() => {
        harness.noteBuiltRequest({ method: read('method'), path: new URL(read('url')).pathname }, now());
        hasReportedRequest = true;
      });
    return request;
  }
  FETCH_CHANNEL.subscribe((message) => {
    const { method, path } = (message as { request: RequestLine }).request;
    if (hasReportedRequest) harness.noteFetch({ method, path });
  });
  return function patchRequestClass() {
    // `tests.global` is the global object of the current test file.
    const requestClass = tests.global.Request as typeof Request | undefined;
    if (requestClass === undefined || proxies.has(requestClass)) return;
    const proxy = new Proxy(requestClass, { construct });
    proxies.add(proxy);
    Reflect.set(tests.global, 'Request', proxy);
  };
}

/** Looks at the first frame outside this script and outside the constructors of subclasses, such as NextRequest. */
function isCalledByProject(): boolean {
  const [_message, ...frames] = String(captureStack().stack).split('\n');
  const caller = frames.find((frame) => !frame.includes(PRELOAD_FILE) && !CONSTRUCTOR_FRAME.test(frame));
  return caller !== undefined && !LIBRARY_FRAME.test(caller);
}
