/**
 * Replays the responses of HTTP mocks. A mock such as nock's responds only once, and the test's own request (the
 * *original*) uses it up. When the harness sends that request again for a race (as a *copy*), the application's call
 * would fail. So this file records the responses that an original gets from `http.request` and `fetch`, and gives the
 * same responses to its copies. context.ts tells which request the running code serves.
 *
 * A response is taken to come from a mock if this process has never really connected to its address. Responses of real
 * servers are not replayed, because they may depend on the race.
 */
import { once } from 'node:events';
import http, { type ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import https from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { attempt } from '../../../../base/attempt.ts';
import { toRoute } from '../../../../databases/route.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { tests } from '../../../../project/foreign.ts';
import { type MockedCall, findOriginal, requestContexts } from './context.ts';
import { connectToPrivateServer, startPrivateServer, unpatchedRequest } from './private-network.ts';

/** A copy's call gets a recorded response if it has the same target as the original's call. */
type CallTarget = Pick<MockedCall, 'address' | 'route'>;

/** Tells which of the functions `http.request`, `http.get`, `https.request` and `https.get` was called. */
interface ClientFunction {
  readonly isHttps: boolean;
  /** `get` ends its request itself. */
  readonly isGet: boolean;
}

export class MockedCalls {
  /** The addresses to which this process has really connected, as `host:port`. preload-main.ts adds them. */
  readonly dialledAddresses = new Set<string>();
  /**
   * The responses that the replay server is about to be asked for, each under a path that is used once, such as `/7`.
   */
  readonly #pendingReplays = new Map<string | undefined, MockedCall>();
  /** `http.request` must return a real `ClientRequest`, so its replays come from this private server. */
  #replayServer: http.Server | undefined;
  #replayCount = 0;
  /** How many calls of `watch` have not been ended yet. */
  #watcherCount = 0;
  #removePatches: (() => void)[] = [];

  /** Call it before copies are sent. */
  async startReplayServer(): Promise<void> {
    if (this.#replayServer !== undefined) return;
    this.#replayServer = startPrivateServer((incoming, outgoing) => {
      const { status = 404, headers, chunks = [] } = this.#pendingReplays.get(incoming.url) ?? {};
      this.#pendingReplays.delete(incoming.url);
      incoming.resume().on('end', () => outgoing.writeHead(status, headers).end(Buffer.concat(chunks)));
    });
    await once(this.#replayServer, 'listening');
  }

  /**
   * Patches the HTTP clients until the returned function is called. The patches are made anew for each request or race,
   * because they must wrap the test's current mocks, and because the test must find its own mocks in place afterwards.
   */
  watch(): () => void {
    if (this.#watcherCount++ === 0) this.#removePatches = this.#patchClients();
    return () => {
      if (--this.#watcherCount === 0) for (const removePatch of this.#removePatches) removePatch();
    };
  }

  #patchClients(): (() => void)[] {
    const removePatches = [];
    for (const module of [http, https])
      for (const name of ['request', 'get']) {
        const called = { isHttps: module === https, isGet: name === 'get' };
        removePatches.push(
          wrapMethod(module, name, (_, args, send) =>
            this.#request(args, send as () => ClientRequest, called),
          ),
        );
      }
    if (Reflect.getOwnPropertyDescriptor(tests.global, 'fetch')?.writable === true)
      removePatches.push(wrapMethod(tests.global, 'fetch', (_, args, send) => this.#fetch(args, send)));
    return removePatches;
  }

  /**
   * Returns the response to replay, or undefined if the caller is not a copy or the call was not recorded. Several
   * responses for one target are used up in their order, but the last one stays for any further calls.
   */
  #takeRecordedCall(target: CallTarget): MockedCall | undefined {
    const { copy, mockedCalls = [] } = requestContexts.getStore() ?? {};
    if (copy === undefined || this.dialledAddresses.has(target.address)) return undefined;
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
    this.#recordResponse(request, target, mockedCalls);
    return request;
  }

  #replayRequest(call: MockedCall, args: unknown[], { isHttps, isGet }: ClientFunction): ClientRequest {
    const path = `/${++this.#replayCount}`;
    this.#pendingReplays.set(path, call);
    const socket = connectToPrivateServer(this.#replayServer as http.Server);
    // The socket has no TLS, but some HTTPS clients write only after this event.
    if (isHttps) socket.once('connect', () => socket.emit('secureConnect'));
    const onResponse = args.find((argument) => typeof argument === 'function') as (() => void) | undefined;
    const request = unpatchedRequest({ method: 'POST', path, createConnection: () => socket }, onResponse);
    return isGet ? request.end() : request;
  }

  /** Patches `emit`, because listeners for `response` and `data` would change how Node lets the response flow. */
  #recordResponse(request: ClientRequest, target: CallTarget, mockedCalls: MockedCall[]): void {
    wrapMethod(request, 'emit', (_, [event, argument], emit) => {
      if (event !== 'response' || this.dialledAddresses.has(target.address)) return emit();
      const response = argument as IncomingMessage;
      const chunks: Buffer[] = [];
      mockedCalls.push({
        ...target,
        status: response.statusCode ?? 200,
        headers: { ...response.headers },
        chunks,
      });
      wrapMethod(response, 'emit', (_response, [responseEvent, chunk], emitOnResponse) => {
        if (responseEvent === 'data') chunks.push(Buffer.from(chunk as string));
        return emitOnResponse();
      });
      return emit();
    });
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
      if (!isReadable || this.dialledAddresses.has(target.address)) return response;
      const head = { ...target, status: response.status, headers: Object.fromEntries(response.headers) };
      const record = (bytes: ArrayBuffer): unknown =>
        mockedCalls.push({ ...head, chunks: [Buffer.from(bytes)] });
      // The application does not wait for this clone, whose body may never end.
      const body = response.clone().arrayBuffer();
      body.then(record, () => undefined);
      return response;
    });
  }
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
