/**
 * The HTTP helpers of outside systems. They use `node:http` and not `fetch`, because a client must know whether a
 * request may have been sent. Only a request that got no connection is known to be unsent.
 */
import type { Agent, ClientRequest } from 'node:http';
import https from 'node:https';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { tryParseJson } from '../../base/attempt.ts';
import { exchange } from '../../cluster/call.ts';
import type { Json } from '../../base/json.ts';
import {
  type Http,
  HttpError,
  type HttpRequest,
  type HttpResponse,
  NeverSent,
  type StreamRequest,
  hostAndPort,
} from '../../cluster/access.ts';
import { openStream, readMessages } from './stream.ts';
import { findClientSignal, sending } from '../sockets.ts';
import type { Protocol } from '../system.ts';

// An `import` would also load all of `fetch`.
const http = process.getBuiltinModule('node:http');

const FRAMING_HEADER = /^(?:content-length|transfer-encoding)$/i;

/** A node's own address, and the one to dial, which may be that of a proxy. */
interface Destination {
  readonly address: string;
  readonly dial: string;
}

/** Keeps the connections to one cluster alive. */
export class HttpClient {
  readonly #headers: HttpRequest['headers'];
  readonly #tls: https.AgentOptions | undefined;
  /** By the nodes' own hosts. */
  readonly #agents = new Map<string, Agent>();

  constructor({ headers, tls }: Protocol['http'] = {}) {
    this.#headers = headers;
    this.#tls = tls as https.AgentOptions | undefined;
  }

  /** The helpers for one node. `deadline` is a time of `performance.now()`. */
  to(destinationOf: (port: string) => Destination, deadline: number): Http {
    const request: Http['request'] = async (port, path, options = {}) =>
      this.#send(destinationOf(port), path, options, Math.ceil(deadline - performance.now()));
    const withJson =
      (method: string) =>
      async <Answer>(port: string, path: string, body?: Json): Promise<Answer> => {
        const content = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
        return jsonOf(await request(port, path, { method, ...(body !== undefined && content) })) as Answer;
      };
    const stream = <Item>(port: string, path: string, options: StreamRequest = {}): AsyncIterable<Item> =>
      this.#stream(destinationOf(port), path, options, findClientSignal()) as AsyncIterable<Item>;
    return { request, stream, get: withJson('GET'), post: withJson('POST'), put: withJson('PUT') };
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  /** Behind a proxy, a certificate must still be for the node's own host. */
  #agentFor(host: string): Agent {
    const agent =
      this.#agents.get(host) ??
      (this.#tls === undefined
        ? new http.Agent({ keepAlive: true })
        : new https.Agent({
            keepAlive: true,
            checkServerIdentity: (name, cert) => checkServerIdentity(isIP(name) === 0 ? name : host, cert),
            ...this.#tls,
          }));
    this.#agents.set(host, agent);
    return agent;
  }

  async #send(to: Destination, path: string, request: HttpRequest, timeoutMs: number): Promise<HttpResponse> {
    if (timeoutMs <= 0) throw new NeverSent('the time of the operation was over');
    const outcome = await sending(() =>
      exchange(this.#open(to, path, request), request.body ?? '', timeoutMs),
    );
    if ('response' in outcome) return outcome.response;
    throw outcome.isSent ? new Error(outcome.error) : new NeverSent(outcome.error);
  }

  async *#stream(
    to: Destination,
    path: string,
    request: StreamRequest,
    client?: AbortSignal,
  ): AsyncIterable<Json> {
    const signal = AbortSignal.any([request.signal, client].filter((each) => each !== undefined));
    signal.throwIfAborted();
    const outcome = await sending(() =>
      openStream(this.#open(to, path, request), request.body ?? '', signal),
    );
    if ('error' in outcome) throw outcome.isSent ? new Error(outcome.error) : new NeverSent(outcome.error);
    for await (const message of readMessages(outcome.response)) yield parseBody(message);
  }

  #open(to: Destination, path: string, request: HttpRequest): ClientRequest {
    const { method = 'GET' } = request;
    const body = request.body ?? '';
    const agent = this.#agentFor(hostAndPort(to.address).host);
    // Virtual hosts go by this header, and Node.js takes the name for TLS from it.
    const headers: Record<string, string> = {
      ...(to.dial !== to.address && { host: to.address }),
      ...this.#headers,
      ...request.headers,
    };
    // Node.js adds no length for DELETE, GET and OPTIONS, and the server would take the body for the next request.
    const isFramed = Object.keys(headers).some((name) => FRAMING_HEADER.test(name));
    if (body.length > 0 && !isFramed) headers['Content-Length'] = String(Buffer.byteLength(body));
    const options = { path, method, headers, agent, ...hostAndPort(to.dial) };
    return (agent instanceof https.Agent ? https : http).request(options);
  }
}

function jsonOf(response: HttpResponse): Json {
  if (response.status < 200 || response.status > 299) throw new HttpError(response);
  return parseBody(response.text);
}

/** An answer that is not JSON stays a string, and an empty one is null. */
export function parseBody(text: string): Json {
  const json = text === '' ? null : tryParseJson(text);
  return json === undefined ? text : json;
}
