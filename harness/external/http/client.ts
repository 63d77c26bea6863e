/** The HTTP helpers of external systems. Each request is recorded as evidence, and searched for secrets. */
import type { ConnectionOptions } from 'node:tls';
import { tryParseJson } from '../../base/attempt.ts';
import type { Json } from '../../base/json.ts';
import { learnFromMessage, learnFromText } from '../../base/secrets/learn.ts';
import {
  type Http,
  HttpError,
  type HttpRequest,
  type HttpResponse,
  NeverSent,
  type StreamRequest,
} from '../../cluster/access.ts';
import { HttpPool, type OutgoingRequest } from '../../cluster/http-pool.ts';
import { type RecordedRequest, recordRequest } from '../exchanges/http.ts';
import { readMessages } from './stream.ts';
import { createRequestError, findClientSignal, sending, unwatched } from '../sockets.ts';
import type { Protocol } from '../system.ts';

const JSON_HEADERS = { 'content-type': 'application/json' };

/** A node's own address, and the one to dial, which may be that of a proxy. */
interface Destination {
  readonly address: string;
  readonly dial: string;
  /** Why no request may be sent there now. */
  readonly obstacle?: string | undefined;
}

interface BegunRequest {
  readonly outgoing: OutgoingRequest;
  /** Present if an operation makes the request. */
  readonly record: RecordedRequest | undefined;
}

/** Keeps the connections to one cluster alive. */
export class HttpClient {
  readonly #headers: HttpRequest['headers'];
  readonly #pool: HttpPool;

  constructor({ headers, tls }: Protocol['http'] = {}) {
    this.#headers = headers;
    this.#pool = new HttpPool(tls as ConnectionOptions | undefined);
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
    this.#pool.destroy();
  }

  /** Throws `NeverSent` if the destination has an obstacle. */
  #begin(to: Destination, path: string, request: HttpRequest): BegunRequest {
    const outgoing = this.#prepare(to, path, request);
    learnFromText(path);
    learnFromMessage(outgoing.headers, outgoing.body);
    const record = recordRequest(to.address, outgoing);
    if (to.obstacle !== undefined) throw giveUp(to.obstacle, record);
    return { outgoing, record };
  }

  async #send({ outgoing, record }: BegunRequest, timeoutMs: number): Promise<HttpResponse> {
    if (timeoutMs <= 0) throw giveUp('the time of the operation was over', record);
    const outcome = await sending(() => unwatched(() => this.#pool.exchange(outgoing, timeoutMs)));
    record?.setOutcome(outcome);
    if (!('response' in outcome)) throw toError(outcome);
    learnFromMessage(outcome.response.headers, outcome.response.text);
    return outcome.response;
  }

  async *#stream(
    { outgoing, record }: BegunRequest,
    ...signals: (AbortSignal | undefined)[]
  ): AsyncIterable<Json> {
    const signal = AbortSignal.any(signals.filter((each) => each !== undefined));
    signal.throwIfAborted();
    const outcome = await sending(() => unwatched(() => this.#pool.stream(outgoing, signal)));
    if ('error' in outcome) {
      record?.setOutcome(outcome);
      throw toError(outcome);
    }
    record?.setOutcome({
      isSent: true,
      response: { status: outcome.response.status, headers: {}, text: '' },
    });
    for await (const message of readMessages(outcome.response)) yield parseBody(message);
  }

  #prepare(to: Destination, path: string, request: HttpRequest): OutgoingRequest {
    const { method = 'GET' } = request;
    // Virtual hosts go by this header, which also gives the name for TLS.
    const headers = {
      ...(to.dial !== to.address && { host: to.address }),
      ...this.#headers,
      ...request.headers,
    };
    return { address: to.address, dial: to.dial, path, method, headers, body: request.body ?? '' };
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
