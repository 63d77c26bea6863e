/**
 * Sends requests to a node's client port, for every runtime whose nodes are real processes.
 *
 * Checkers rely on the difference between `refused` and `lost`. A request counts as refused only if the node says so,
 * or if the connection was never established, so that no byte was sent. Every other failure counts as lost. An example
 * is a reset of a kept-alive connection: the node may have read the request before.
 */
import type { Agent, ClientRequest } from 'node:http';
import { tryParseJson } from '../base/attempt.ts';
import { decodeBody } from '../base/content-coding.ts';
import { messageOf } from '../base/errors.ts';
import { isJsonObject, type JsonObject } from '../base/json.ts';
import { startTimer } from '../base/time.ts';
import type { HttpResponse } from './access.ts';
import type { Reply } from './cluster.ts';
import { unreachable } from './node-group.ts';

// `getBuiltinModule` keeps the start of each command fast: importing node:http also loads `fetch`.
const http = process.getBuiltinModule('node:http');

/** Keeps connections to the nodes of one cluster alive. `agent.destroy()` breaks them all, even those in use. */
export function createCallAgent(): Agent {
  return new http.Agent({ keepAlive: true, maxFreeSockets: 1024, scheduling: 'lifo' });
}

const sharedAgent = createCallAgent();

/**
 * `POST <endpoint>/<path>` with a JSON body, bounded by `timeoutMs`. Rejects only if the body is not JSON.
 *
 * @param endpoint the node's client port: `http://127.0.0.1:41001`
 * @param agent the cluster's own connections; by default all clusters share theirs
 */
export async function callNode(
  endpoint: string,
  path: string,
  body: JsonObject,
  timeoutMs: number,
  agent: Agent = sharedAgent,
): Promise<Reply> {
  const headers = { 'content-type': 'application/json' };
  // A body that is not JSON must fail before a connection is open.
  const text = JSON.stringify(body);
  const outgoing = http.request(`${endpoint}/${encodeURI(path)}`, { method: 'POST', agent, headers });
  const outcome = await exchange(outgoing, text, timeoutMs);
  if ('response' in outcome) return replyOf(outcome.response.status, outcome.response.text);
  const { isSent, error } = outcome;
  return isSent ? { kind: 'lost', error } : unreachable(error);
}

export type ExchangeOutcome =
  | { readonly isSent: true; readonly response: HttpResponse }
  | { readonly isSent: boolean; readonly error: string };

/** Sends the request and reads the whole response, within `timeoutMs`. Never rejects. */
export function exchange(
  outgoing: ClientRequest,
  body: string | Uint8Array,
  timeoutMs: number,
): Promise<ExchangeOutcome> {
  return new Promise((resolve) => {
    let isSent = false;
    const finish = (outcome: ExchangeOutcome): void => {
      stopTimer();
      resolve(outcome);
    };
    const fail = (error: unknown): void => finish({ isSent, error: messageOf(error) });
    const stopTimer = startTimer(timeoutMs, () => {
      fail(`no answer within ${timeoutMs} ms`);
      outgoing.destroy();
    });
    onceConnected(outgoing, () => (isSent = true));
    outgoing.on('error', fail);
    outgoing.on('response', (response) => {
      const { statusCode: status = 0, headers } = response;
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', fail);
      response.on('end', () => {
        try {
          const text = decodeBody(Buffer.concat(chunks), headers['content-encoding']).toString();
          finish({ isSent: true, response: { status, headers, text } });
        } catch (error) {
          fail(error);
        }
      });
    });
    outgoing.end(body);
  });
}

/** Calls `run` when the request has a connection. No byte of it is sent before. */
export function onceConnected(outgoing: ClientRequest, run: () => void): void {
  outgoing.on('socket', (socket) => {
    if (socket.connecting) socket.once('connect', run);
    else run();
  });
}

/** Converts an HTTP response, as harness/node/client-port.ts writes it, into a reply. */
function replyOf(status: number, text: string): Reply {
  const body = tryParseJson(text);
  if (body === undefined) {
    return { kind: 'lost', error: `status ${status} with a body that is not JSON: ${text.slice(0, 200)}` };
  }
  if (status === 200) return { kind: 'answer', body };
  const fields = isJsonObject(body) ? body : {};
  const error = typeof fields['error'] === 'string' ? fields['error'] : `status ${status}`;
  const mistake = typeof fields['mistake'] === 'string' ? { mistake: fields['mistake'] } : {};
  if (fields['refused'] !== true) return { kind: 'lost', error, ...mistake };
  const details = isJsonObject(fields['details']) ? fields['details'] : {};
  return { kind: 'refused', error, details, ...mistake };
}
