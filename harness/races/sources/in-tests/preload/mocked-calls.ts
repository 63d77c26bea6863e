/**
 * A mock such as nock's responds once, and the test's own request has used it up. So copies get the responses that the
 * request has got. That holds only for hosts to which this process has never connected: what a real server responds may
 * depend on the race.
 */
import { once } from 'node:events';
import http, { type ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import https from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { attempt } from '../../../../base/attempt.ts';
import { toRoute } from '../../../../databases/route.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { tests } from '../../../../project/foreign.ts';
import { type Call, context, findOriginal } from './context.ts';
import { connectTo, createOwnServer, request } from './own-network.ts';

type Target = Pick<Call, 'address' | 'route'>;

export class MockedCalls {
  /** As `host:port`. */
  readonly dialled = new Set<string>();
  readonly #pending = new Map<string | undefined, Call>();
  #server: http.Server | undefined;
  #count = 0;
  #watchers = 0;
  #restores: (() => void)[] = [];

  /** Call before copies are sent. */
  async listen(): Promise<void> {
    if (this.#server !== undefined) return;
    this.#server = createOwnServer((incoming, outgoing) => {
      const { status = 404, headers, chunks = [] } = this.#pending.get(incoming.url) ?? {};
      this.#pending.delete(incoming.url);
      incoming.resume().on('end', () => outgoing.writeHead(status, headers).end(Buffer.concat(chunks)));
    });
    await once(this.#server, 'listening');
  }

  /** Lies above the mocks, until the returned function is called. The test itself must see its own mocks again. */
  watch(): () => void {
    if (this.#watchers++ === 0) {
      this.#restores = [http, https].flatMap((module) =>
        ['request', 'get'].map((name) =>
          wrapMethod(module, name, (_, args, send) =>
            this.#request(args, send as () => ClientRequest, module === https, name === 'get'),
          ),
        ),
      );
      if (Reflect.getOwnPropertyDescriptor(tests.global, 'fetch')?.writable === true)
        this.#restores.push(wrapMethod(tests.global, 'fetch', (_, args, send) => this.#fetch(args, send)));
    }
    return () => {
      if (--this.#watchers === 0) for (const restore of this.#restores) restore();
    };
  }

  /** The responses come in the order of the request's own calls, and the last response stays. */
  #findCall(target: Target): Call | undefined {
    const { copy, calls = [] } = context.getStore() ?? {};
    if (copy === undefined || this.dialled.has(target.address)) return undefined;
    const alike = calls.filter(({ address, route }) => address === target.address && route === target.route);
    if (alike.length > 1) calls.splice(calls.indexOf(alike[0]), 1);
    return alike.at(0);
  }

  #request(args: unknown[], send: () => ClientRequest, isSecure: boolean, ends: boolean): ClientRequest {
    const target = attempt(() => readTarget(args, isSecure));
    if (target === undefined) return send();
    const call = this.#findCall(target);
    if (call !== undefined) {
      const path = `/${++this.#count}`;
      this.#pending.set(path, call);
      const socket = connectTo(this.#server as http.Server);
      // Some clients write only after this event.
      if (isSecure) socket.once('connect', () => socket.emit('secureConnect'));
      const onResponse = args.find((argument) => typeof argument === 'function') as (() => void) | undefined;
      const replayed = request({ method: 'POST', path, createConnection: () => socket }, onResponse);
      return ends ? replayed.end() : replayed;
    }
    const calls = findOriginal()?.calls;
    if (calls === undefined) return send();
    const sent = send();
    // Listeners would change how the streams flow.
    wrapMethod(sent, 'emit', (_, [event, first], emit) => {
      if (event !== 'response' || this.dialled.has(target.address)) return emit();
      const incoming = first as IncomingMessage;
      const chunks: Buffer[] = [];
      calls.push({ ...target, status: incoming.statusCode ?? 200, headers: { ...incoming.headers }, chunks });
      wrapMethod(incoming, 'emit', (_incoming, [name, chunk], pass) => {
        if (name === 'data') chunks.push(Buffer.from(chunk as string));
        return pass();
      });
      return emit();
    });
    return sent;
  }

  #fetch([input, init]: unknown[], send: () => unknown): unknown {
    const { url = String(input), method } = Object(input) as Partial<Request>;
    const options = { method: (init as RequestInit | undefined)?.method ?? method };
    const target = attempt(() => readTarget([url, options], url.startsWith('https:')));
    if (target === undefined) return send();
    const call = this.#findCall(target);
    if (call !== undefined) {
      const body = Buffer.concat(call.chunks);
      const headers = call.headers as Record<string, string>;
      return Promise.resolve(new Response(body.length === 0 ? null : body, { status: call.status, headers }));
    }
    const calls = findOriginal()?.calls;
    if (calls === undefined) return send();
    return Promise.resolve(send()).then((response) => {
      const isReadable = response instanceof Response && !response.bodyUsed;
      if (!isReadable || this.dialled.has(target.address)) return response;
      const head = { ...target, status: response.status, headers: Object.fromEntries(response.headers) };
      const keep = (bytes: ArrayBuffer): unknown => calls.push({ ...head, chunks: [Buffer.from(bytes)] });
      const body = response.clone().arrayBuffer();
      body.then(keep, () => undefined);
      return response;
    });
  }
}

/** Takes all forms of the arguments of `http.request`. */
function readTarget([first, second]: unknown[], isSecure: boolean): Target {
  const isUrl = typeof first === 'string' || first instanceof URL;
  const options = (
    isUrl ? { ...urlToHttpOptions(new URL(first)), ...(second as object) } : first
  ) as RequestOptions;
  const { socketPath, hostname, host, port, method = 'GET', path } = options;
  return {
    address: socketPath ?? `${hostname ?? host ?? 'localhost'}:${port || (isSecure ? 443 : 80)}`,
    route: `${method.toUpperCase()} ${toRoute(path ?? '/')}`,
  };
}
