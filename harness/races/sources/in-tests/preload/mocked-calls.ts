/**
 * Records the responses that an original request gets from HTTP mocks, and replays them to its copies, because a mock
 * such as nock's responds only once. A response counts as mocked if this process has never really connected to its
 * address. Responses of real servers are not replayed, because they may depend on the race.
 */
import http, { type ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import https from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { attempt } from '../../../../base/attempt.ts';
import { toRoute } from '../../../../databases/route.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { tests } from '../../../../project/foreign.ts';
import { type MockedCall, findOriginal, requestContexts } from './context.ts';
import { ReplayServer } from './replay-server.ts';

/** A copy's call gets a recorded response if it has the same target as the original's call. */
type CallTarget = Pick<MockedCall, 'address' | 'route'>;

interface ClientFunction {
  readonly isHttps: boolean;
  /** `get` ends its request itself. */
  readonly isGet: boolean;
}

export class MockedCalls {
  /** The addresses to which this process has really connected, as `host:port` or as the path of a socket. */
  readonly #dialledAddresses: ReadonlySet<string>;
  readonly #replayServer = new ReplayServer();
  /** How many calls of `watch` have not been ended yet. They share one set of patches. */
  #watcherCount = 0;
  #removePatches: (() => void)[] = [];

  /** @param dialledAddresses a set to which the caller adds each real connection */
  constructor(dialledAddresses: ReadonlySet<string>) {
    this.#dialledAddresses = dialledAddresses;
  }

  /** Call it before copies are sent. */
  prepareReplays(): Promise<void> {
    return this.#replayServer.start();
  }

  /**
   * Patches the HTTP clients until the returned function is called. The patches are made anew for each request or race,
   * because they must wrap the test's current mocks, and because the test must find its own mocks in place afterwards.
   */
  watch(): () => void {
    this.#watcherCount++;
    if (this.#watcherCount === 1) this.#removePatches = this.#patchClients();
    return () => {
      this.#watcherCount--;
      if (this.#watcherCount === 0) for (const removePatch of this.#removePatches) removePatch();
    };
  }

  #patchClients(): (() => void)[] {
    const removePatches = [];
    for (const module of [http, https])
      for (const name of ['request', 'get']) {
        const called = { isHttps: module === https, isGet: name === 'get' };
        const removePatch = wrapMethod(module, name, (_, args, send) =>
          this.#request(args, send as () => ClientRequest, called),
        );
        removePatches.push(removePatch);
      }
    // `tests.global` is the global object of the current test file, whose `fetch` may be missing or read-only.
    if (Reflect.getOwnPropertyDescriptor(tests.global, 'fetch')?.writable !== true) return removePatches;
    const removeFetchPatch = wrapMethod(tests.global, 'fetch', (_, args, send) => this.#fetch(args, send));
    return [...removePatches, removeFetchPatch];
  }

  /**
   * Returns the response to replay, or undefined if the caller is not a copy or the call was not recorded. Several
   * responses for one target are used up in their order, but the last one stays for any further calls.
   */
  #takeRecordedCall(target: CallTarget): MockedCall | undefined {
    const context = requestContexts.getStore();
    if (context?.kind !== 'copy' || !this.#isMocked(target)) return undefined;
    const { mockedCalls } = context;
    const matches = mockedCalls.filter(
      ({ address, route }) => address === target.address && route === target.route,
    );
    if (matches.length > 1) mockedCalls.splice(mockedCalls.indexOf(matches[0]), 1);
    return matches.at(0);
  }

  /** Stands in for `http.request` and its siblings. `send` makes the call as the application has asked for it. */
  #request(args: unknown[], send: () => ClientRequest, called: ClientFunction): ClientRequest {
    const target = attempt(() => readTarget(args, called));
    if (target === undefined) return send();
    const recordedCall = this.#takeRecordedCall(target);
    if (recordedCall !== undefined) return this.#replayRequest(recordedCall, args, called);
    const mockedCalls = findOriginal()?.mockedCalls;
    if (mockedCalls === undefined) return send();
    const request = send();
    // `emit` is patched, because listeners for `response` and `data` would change how Node lets the response flow.
    wrapMethod(request, 'emit', (_, [event, response], emit) => {
      if (event === 'response' && this.#isMocked(target))
        recordNodeResponse(response as IncomingMessage, target, mockedCalls);
      return emit();
    });
    return request;
  }

  #replayRequest(call: MockedCall, args: unknown[], { isHttps, isGet }: ClientFunction): ClientRequest {
    const onResponse = args.find((argument) => typeof argument === 'function') as (() => void) | undefined;
    const request = this.#replayServer.request(call, { isHttps, onResponse });
    return isGet ? request.end() : request;
  }

  /** Stands in for `fetch`, whose first argument is a string, a URL or a `Request`. */
  #fetch([input, init]: unknown[], send: () => unknown): unknown {
    const { url = String(input), method } = Object(input) as Partial<Request>;
    const options = { method: (init as RequestInit | undefined)?.method ?? method };
    const target = attempt(() => readTarget([url, options], { isHttps: url.startsWith('https:') }));
    if (target === undefined) return send();
    const recordedCall = this.#takeRecordedCall(target);
    if (recordedCall !== undefined) return Promise.resolve(toResponse(recordedCall));
    const mockedCalls = findOriginal()?.mockedCalls;
    if (mockedCalls === undefined) return send();
    // A test's mock of `fetch` may return anything, and need not return a promise.
    return Promise.resolve(send()).then((response) => {
      const isReadable = response instanceof Response && !response.bodyUsed;
      if (isReadable && this.#isMocked(target)) recordFetchResponse(response, target, mockedCalls);
      return response;
    });
  }

  /** For an original, ask only once the response has come, because a real call has connected by then. */
  #isMocked({ address }: CallTarget): boolean {
    return !this.#dialledAddresses.has(address);
  }
}

/** Adds the response to `mockedCalls` at once, and its body as the application reads it. */
function recordNodeResponse(response: IncomingMessage, target: CallTarget, mockedCalls: MockedCall[]): void {
  const chunks: Buffer[] = [];
  mockedCalls.push({
    ...target,
    status: response.statusCode ?? 200,
    headers: { ...response.headers },
    chunks,
  });
  wrapMethod(response, 'emit', (_, [event, chunk], emit) => {
    if (event === 'data') chunks.push(Buffer.from(chunk as string));
    return emit();
  });
}

/** Adds the response to `mockedCalls` when its body has ended. That may never happen, so nothing waits for it. */
function recordFetchResponse(response: Response, target: CallTarget, mockedCalls: MockedCall[]): void {
  const head = { ...target, status: response.status, headers: Object.fromEntries(response.headers) };
  const body = response.clone().arrayBuffer();
  body.then(
    (bytes) => mockedCalls.push({ ...head, chunks: [Buffer.from(bytes)] }),
    () => undefined,
  );
}

function toResponse({ status, headers, chunks }: MockedCall): Response {
  const body = Buffer.concat(chunks);
  // A status such as 204 allows no body, not even an empty one.
  return new Response(body.length === 0 ? null : body, {
    status,
    headers: headers as Record<string, string>,
  });
}

/** Reads the arguments of `http.request`, which are `(url, options?)` or `(options)`. Throws if they are invalid. */
function readTarget([urlOrOptions, extraOptions]: unknown[], { isHttps }: { isHttps: boolean }): CallTarget {
  const isUrl = typeof urlOrOptions === 'string' || urlOrOptions instanceof URL;
  const options = (
    isUrl ? { ...urlToHttpOptions(new URL(urlOrOptions)), ...(extraOptions as object) } : urlOrOptions
  ) as RequestOptions;
  const { socketPath, hostname, host, port, method = 'GET', path } = options;
  const defaultPort = isHttps ? 443 : 80;
  return {
    address: socketPath ?? `${hostname ?? host ?? 'localhost'}:${port || defaultPort}`,
    route: `${method.toUpperCase()} ${toRoute(path ?? '/')}`,
  };
}
