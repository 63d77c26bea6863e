/**
 * Lets the harness record the original requests of this process, one at a time. Each goes through these steps:
 *
 * 1. A hook (servers.ts or hono.ts) holds it back, and calls `record`, which announces it to the harness.
 * 2. When no other request is running, the harness calls `serve`. The application gets the request unchanged.
 * 3. The harness reads the changes in the databases, and replies. `record` resolves, and the client gets its response.
 *
 * The harness may skip step 2, and the request then runs unrecorded. For a slow request, it may take step 3 early.
 */
import type { RequestListener } from 'node:http';
import type { PreloadSettings, RequestHead, ServedRequest } from '../protocol.ts';
import { isRacing } from '../shared-files.ts';
import { type OriginalContext, requestContexts } from './context.ts';
import type { Copies } from './copies.ts';
import type { MockedCalls } from './mocked-calls.ts';
import type { NestedRequests } from './nested-requests.ts';
import type { ObservedExchange } from './observed-exchange.ts';
import { collectTimers, findLongestDelayMs } from './timers.ts';

// Saved at load time, because the tests may fake it.
const { queueMicrotask } = globalThis;

interface HeldRequest {
  readonly head: RequestHead;
  /** Passes a copy of the request to the same application. */
  readonly handleCopy: RequestListener;
  /** Passes the request itself to the application. The context is undefined if the request is not recorded. */
  readonly start: (context: OriginalContext | undefined) => void;
  /** Resolves when the application has responded. */
  readonly exchange: Promise<ObservedExchange>;
}

interface OriginalsOptions {
  readonly settings: PreloadSettings;
  readonly copies: Copies;
  readonly mockedCalls: MockedCalls;
  readonly nestedRequests: NestedRequests;
  /** Tells the harness about a held request. Resolves when the client may have the response. */
  readonly announce: (id: number, head: RequestHead) => Promise<void>;
}

export class Originals {
  readonly #options: OriginalsOptions;
  /** The requests between steps 1 and 2, by id. */
  readonly #waitingRequests = new Map<number, HeldRequest>();
  /** For each request between steps 2 and 3, by id: the function that stops observing it. */
  readonly #stopObservingById = new Map<number, () => void>();
  /** The contexts of the originals whose clients have not got their responses yet. */
  readonly #activeContexts = new WeakSet<OriginalContext>();
  #lastId = 0;

  constructor(options: OriginalsOptions) {
    this.#options = options;
  }

  /** Whether the running code is the application at work on a request, and not a test. */
  get isCalledByApplication(): boolean {
    const context = requestContexts.getStore();
    // No test runs during a race.
    if (context === undefined) return isRacing(this.#options.settings.directory);
    // An original's context alone proves nothing, because a test's callback may inherit it along with the response.
    return context.kind === 'copy' || this.#activeContexts.has(context);
  }

  /** Steps 1 and 3. Resolves when the client may have the response. */
  async record(held: HeldRequest): Promise<void> {
    const id = ++this.#lastId;
    this.#waitingRequests.set(id, held);
    await this.#options.announce(id, held.head);
    this.#stopObservingById.get(id)?.();
    this.#stopObservingById.delete(id);
    const wasNeverServed = this.#waitingRequests.delete(id);
    if (wasNeverServed) queueMicrotask(() => held.start(undefined));
  }

  /** Step 2. Resolves when the application has responded, and keeps the request for copies. */
  async serve(id: number): Promise<ServedRequest> {
    const { settings, copies, nestedRequests } = this.#options;
    const held = this.#waitingRequests.get(id);
    if (held === undefined) throw new Error('the request is not waiting');
    this.#waitingRequests.delete(id);
    const context: OriginalContext = { kind: 'original', mockedCalls: [], timers: [] };
    const stopObserving = this.#startObserving(context, held.exchange);
    this.#stopObservingById.set(id, stopObserving);
    nestedRequests.clear();
    // In a microtask, an error that the application throws stays uncaught, instead of rejecting the harness's call.
    queueMicrotask(() => held.start(context));
    const { requestBody, response } = await held.exchange;
    copies.keepOriginal(id, {
      request: { ...held.head, body: requestBody },
      handle: held.handleCopy,
      mockedCalls: context.mockedCalls,
    });
    const lateMs = findLongestDelayMs(context.timers, settings.lateMsMax);
    return { body: requestBody.toString('base64'), response, lateMs };
  }

  /** Collects the request's timers and its calls to mocks in its context, until the returned function is called. */
  #startObserving(context: OriginalContext, exchange: Promise<ObservedExchange>): () => void {
    const stopCollectingTimers = collectTimers(context);
    const stopWatchingMocks = this.#options.mockedCalls.watch();
    this.#activeContexts.add(context);
    return () => {
      stopCollectingTimers();
      stopWatchingMocks();
      // A slow request may not have responded yet, and stays active until it does.
      void exchange.then(() => this.#activeContexts.delete(context));
    };
  }
}
