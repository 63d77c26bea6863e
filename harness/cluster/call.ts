/**
 * Sends requests to a node's client port, for every runtime whose nodes are real processes.
 *
 * Checkers rely on the difference between `refused` and `lost`. A request counts as refused only if the node says so,
 * or if the connection was never established, so that no byte was sent. Every other failure counts as lost. An example
 * is a reset of a kept-alive connection: the node may have read the request before.
 */
import { tryParseJson } from '../base/attempt.ts';
import { isJsonObject, type JsonObject } from '../base/json.ts';
import type { Reply } from './cluster.ts';
import { HttpPool } from './http-pool.ts';
import { unreachable } from './node-group.ts';

const HEADERS = { 'content-type': 'application/json' };
const sharedPool = new HttpPool();

/**
 * `POST <endpoint>/<path>` with a JSON body, bounded by `timeoutMs`. Rejects only if the body is not JSON.
 *
 * @param endpoint the node's client port: `http://127.0.0.1:41001`
 * @param pool the cluster's own connections; by default all clusters share theirs
 */
export async function callNode(
  endpoint: string,
  path: string,
  body: JsonObject,
  timeoutMs: number,
  pool = sharedPool,
): Promise<Reply> {
  const { host: address, pathname } = new URL(`${endpoint}/${encodeURI(path)}`);
  const outcome = await pool.exchange(
    { address, dial: address, path: pathname, method: 'POST', headers: HEADERS, body: JSON.stringify(body) },
    timeoutMs,
  );
  if ('response' in outcome) return parseReply(outcome.response.status, outcome.response.text);
  const { isSent, error } = outcome;
  return isSent ? { kind: 'lost', error } : unreachable(error);
}

function parseReply(status: number, text: string): Reply {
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
