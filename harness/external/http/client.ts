/**
 * The HTTP helpers of outside systems. They do not use `fetch`, because a client must know whether a request may have
 * been sent. Only a request that got no connection is known to be unsent. All requests but streams pass through
 * `#send`, which gives the usual ones to direct.ts, and the others to `node:http`.
 */
import type { Agent, ClientRequest } from 'node:http';
import https from 'node:https';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { tryParseJson } from '../../base/attempt.ts';
import { exchange } from '../../cluster/call.ts';
import type { Json } from '../../base/json.ts';
import { learnFromMessage, learnFromText } from '../../base/secrets/learn.ts';
import {
  type Http,
  HttpError,
  type HttpRequest,
  type HttpResponse,
  NeverSent,
  type StreamRequest,
  hostAndPort,
} from '../../cluster/access.ts';
import { type RecordedRequest, recordRequest } from '../exchanges/http.ts';
import { DirectHttp, type OutgoingRequest, type Transport } from './direct.ts';
import { realNetwork } from './real-network.ts';
import { openStream, readMessages } from './stream.ts';
import { createRequestError, findClientSignal, sending, unwatched } from '../sockets.ts';
import type { Protocol } from '../system.ts';

// An `import` would also load all of `fetch`.
const http = process.getBuiltinModule('node:http');

const JSON_HEADERS = { 'content-type': 'application/json' };
const FRAMING_HEADER = /^(?:content-length|transfer-encoding)$/i;

/** A node's own address, and the one to dial, which may be that of a proxy. */
interface Destination {
  readonly address: string;
  readonly dial: string;
  /** Why no request may be sent there now. */
  readonly obstacle?: string | undefined;
}

interface BegunRequest {
  readonly to: Destination;
  readonly outgoing: OutgoingRequest;
  /** Present if an operation makes the request. */
  readonly record: RecordedRequest | undefined;
}

/** Leaves all requests to `node:http`. For code that may run in a simulation. */
export const NODE_HTTP: Transport = { exchange: () => undefined, close: () => undefined };

/** Keeps the connections to one cluster alive. */
export class HttpClient {
  readonly #headers: HttpRequest['headers'];
  readonly #tls: https.AgentOptions | undefined;
  readonly #transport: Transport;
  /** By the nodes' own hosts. */
  readonly #agents = new Map<string, Agent>();

  constructor({ headers, tls }: Protocol['http'] = {}, transport: Transport = new DirectHttp(realNetwork)) {
    this.#headers = headers;
    this.#tls = tls as https.AgentOptions | undefined;
    this.#transport = tls === undefined ? transport : NODE_HTTP;
  }

  /** The helpers for one node. `deadline` is a time of `performance.now()`. */
  to(destinationOf: (port: string) => Destination, deadline: number): Http {
    const request: Http['request'] = async (port, path, options = {}) =>
      this.#send(this.#begin(destinationOf(port), path, options), Math.ceil(deadline - performance.now()));
    const withJson =
      (method: string) =>
      async <Answer>(port: string, path: string, body?: Json): Promise<Answer> => {
        const options =
          body === undefined ? { method } : { method, headers: JSON_HEADERS, body: JSON.stringify(body) };
        return jsonOf(await request(port, path, options)) as Answer;
      };
    const stream = <Item>(port: string, path: string, options: StreamRequest = {}): AsyncIterable<Item> =>
      this.#stream(
        this.#begin(destinationOf(port), path, options),
        options.signal,
        findClientSignal(),
      ) as AsyncIterable<Item>;
    return { request, stream, get: withJson('GET'), post: withJson('POST'), put: withJson('PUT') };
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
    this.#transport.close();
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

  /** Throws `NeverSent` if the destination has an obstacle. */
  #begin(to: Destination, path: string, request: HttpRequest): BegunRequest {
    const outgoing = this.#prepare(to, path, request);
    learnFromText(path);
    learnFromMessage(outgoing.headers, outgoing.body);
    const record = recordRequest(to.address, outgoing);
    if (to.obstacle !== undefined) throw giveUp(to.obstacle, record);
    return { to, outgoing, record };
  }

  async #send({ to, outgoing, record }: BegunRequest, timeoutMs: number): Promise<HttpResponse> {
    if (timeoutMs <= 0) throw giveUp('the time of the operation was over', record);
    const outcome = await sending(
      () =>
        this.#transport.exchange(outgoing, timeoutMs) ??
        unwatched(() => exchange(this.#open(to, outgoing), outgoing.body, timeoutMs)),
    );
    record?.setOutcome(outcome);
    if (!('response' in outcome)) throw toError(outcome);
    learnFromMessage(outcome.response.headers, outcome.response.text);
    return outcome.response;
  }

  async *#stream(
    { to, outgoing, record }: BegunRequest,
    ...signals: (AbortSignal | undefined)[]
  ): AsyncIterable<Json> {
    const signal = AbortSignal.any(signals.filter((each) => each !== undefined));
    signal.throwIfAborted();
    const outcome = await sending(() =>
      unwatched(() => openStream(this.#open(to, outgoing), outgoing.body, signal)),
    );
    if ('error' in outcome) {
      record?.setOutcome(outcome);
      throw toError(outcome);
    }
    record?.setOutcome({
      isSent: true,
      response: { status: outcome.response.statusCode ?? 0, headers: {}, text: '' },
    });
    for await (const message of readMessages(outcome.response)) yield parseBody(message);
  }

  #prepare(to: Destination, path: string, request: HttpRequest): OutgoingRequest {
    const { method = 'GET' } = request;
    // Virtual hosts go by this header, and Node.js takes the name for TLS from it.
    const headers = {
      ...(to.dial !== to.address && { host: to.address }),
      ...this.#headers,
      ...request.headers,
    };
    return { dial: to.dial, path, method, headers, body: request.body ?? '' };
  }

  #open(to: Destination, { path, method, headers: given, body }: OutgoingRequest): ClientRequest {
    const agent = this.#agentFor(hostAndPort(to.address).host);
    const headers = { ...given };
    // Node.js adds no length for DELETE, GET and OPTIONS, and the server would take the body for the next request.
    const isFramed = Object.keys(headers).some((name) => FRAMING_HEADER.test(name));
    if (body.length > 0 && !isFramed) headers['Content-Length'] = String(Buffer.byteLength(body));
    const options = { path, method, headers, agent, ...hostAndPort(to.dial) };
    return (agent instanceof https.Agent ? https : http).request(options);
  }
}

function giveUp(error: string, record: RecordedRequest | undefined): Error {
  record?.setOutcome({ isSent: false, error });
  return toError({ isSent: false, error });
}

function toError({ isSent, error }: { readonly isSent: boolean; readonly error: string }): Error {
  return createRequestError(() => (isSent ? new Error(error) : new NeverSent(error)));
}

function jsonOf(response: HttpResponse): Json {
  if (response.status < 200 || response.status > 299) throw createRequestError(() => new HttpError(response));
  return parseBody(response.text);
}

/** An answer that is not JSON stays a string, and an empty one is null. */
export function parseBody(text: string): Json {
  const json = text === '' ? null : tryParseJson(text);
  return json === undefined ? text : json;
}
