/**
 * Adapts an application that takes a `Request` and returns a `Response`, as Hono's does, to the rest of the preload
 * script, which works with `node:http`.
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { BodyCollector, isEventStream } from '../../record/exchange.ts';
import { NOT_RESENDABLE, type ObservedExchange, decodeResponse } from './observed-exchange.ts';

// Saved at load time, because the tests may fake their timers.
const { clearTimeout, setTimeout } = globalThis;

export type Respond = (request: Request) => Promise<Response>;

/**
 * Reads both bodies. The response stays readable for the test, but the request does not, so pass a clone of it.
 *
 * @param bodyTimeoutMs how long to wait for the end of a body, which may be an endless stream
 */
export async function readExchange(
  request: Request,
  pendingResponse: Promise<Response>,
  bodyTimeoutMs: number,
): Promise<ObservedExchange> {
  // An error is recorded as the status 500. The test still gets the error itself.
  const response = await pendingResponse.catch(() => new Response(null, { status: 500 }));
  if (response.bodyUsed || isEventStream(response.headers.get('content-type'))) return NOT_RESENDABLE;
  const messages = [request, response.clone()];
  const [requestBody, responseBody] = await Promise.all(
    messages.map((message) => readBody(message, bodyTimeoutMs)),
  );
  if (requestBody === undefined || responseBody === undefined) return NOT_RESENDABLE;
  if (requestBody.isTooLarge) return NOT_RESENDABLE;
  return {
    requestBody: requestBody.bytes,
    response: decodeResponse(response.status, toNodeHeaders(response), responseBody.bytes),
  };
}

/** Returns undefined if the stream fails or does not end in time. It may be waiting for the test, which waits too. */
async function readBody({ body }: Request | Response, timeoutMs: number): Promise<BodyCollector | undefined> {
  const chunks = new BodyCollector();
  if (body === null) return chunks;
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), timeoutMs);
  const reader = body.getReader();
  stop.signal.addEventListener('abort', () => void reader.cancel().catch(() => undefined));
  try {
    while (!chunks.isTooLarge) {
      const { done, value } = await reader.read();
      if (done) break;
      chunks.add(value);
    }
    const hasTimedOut = stop.signal.aborted;
    return hasTimedOut ? undefined : chunks;
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
}

/** A copy arrives through a `node:http` server (copies.ts), so it is translated to a `Request`, and the result back. */
export async function serveCopy(
  origin: string,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  respond: Respond,
): Promise<void> {
  const { method = 'GET', url = '/' } = incoming;
  const headers = incoming.headers as Record<string, string>;
  const body = await buffer(incoming);
  const response = await respond(
    new Request(origin + url, { method, headers, body: body.length > 0 ? body : null }),
  );
  const bytes = Buffer.from(await response.arrayBuffer());
  outgoing.writeHead(response.status, toNodeHeaders(response)).end(bytes);
}

/** `Object.fromEntries` alone would keep only the last of several cookies. */
function toNodeHeaders({ headers }: Response): OutgoingHttpHeaders {
  const cookies = headers.getSetCookie();
  const nodeHeaders: OutgoingHttpHeaders = Object.fromEntries(headers);
  if (cookies.length > 0) nodeHeaders['set-cookie'] = cookies;
  return nodeHeaders;
}
