/**
 * The limits on what clients send to the targets, and the means to keep messages below the network's 16 MiB. A node
 * dies of a message that is too large, so whatever it gathers into one message is limited by bytes, not by count.
 */
import { textBytes, textBytesAtMost, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { RequestHandler } from '../../harness/node/program.ts';
import { malformed } from './requests.ts';
import { nonJsonPart } from './user-values.ts';

const MIB = 2 ** 20;

/** The largest value, as JSON in UTF-8. It also limits a value that grows, such as a list. */
export const VALUE_BYTES_MAX = 2 * MIB;
/** The largest key, name or id. Nodes keep and log many of these. */
export const KEY_BYTES_MAX = 1024;
/** The most that a node gathers into one message or answer. One more value still fits the network. */
export const PIECE_BYTES_MAX = 4 * MIB;

/** The fields of requests that hold a key, name or id. */
const KEY_FIELDS: ReadonlySet<string> = new Set(['key', 'id', 'owner', 'holder', 'name', 'path']);

/** Whether the value has at most this many bytes as JSON. It encodes only values that are near the limit. */
export function fits(value: Json, bytesMax = VALUE_BYTES_MAX): boolean {
  return textBytesAtMost(value) <= bytesMax || textBytes(value) <= bytesMax;
}

/** How many of the first items fit into one piece. At least one does, so that a transfer always advances. */
export function countFitting(items: readonly Json[], bytesMax = PIECE_BYTES_MAX): number {
  if (textBytesAtMost(items) <= bytesMax) return items.length;
  let bytes = 0;
  const first = items.findIndex((item) => (bytes += textBytes(item) + 1) > bytesMax);
  return first === -1 ? items.length : Math.max(1, first);
}

type Handlers = Readonly<Record<string, RequestHandler>>;

/** The same handlers, which first refuse a request that is too large or too deep, or has a number like 1e999. */
export function withinLimits(handlers: Handlers, fieldBytesMax = VALUE_BYTES_MAX): Handlers {
  const guarded = Object.entries(handlers).map(([name, handler]): [string, RequestHandler] => [
    name,
    (body) => handler(limited(body, fieldBytesMax)),
  ]);
  return Object.fromEntries(guarded);
}

function limited(body: JsonObject, fieldBytesMax: number): JsonObject {
  for (const field in body) {
    // Depth comes first, because measuring is recursive.
    const flaw = nonJsonPart(body[field]);
    if (flaw !== undefined) throw malformed(field, `must not hold ${flaw}`);
    const bytesMax = KEY_FIELDS.has(field) ? KEY_BYTES_MAX : fieldBytesMax;
    if (!fits(body[field], bytesMax)) throw malformed(field, `must have at most ${bytesMax} bytes as JSON`);
  }
  if (!fits(body, 2 * fieldBytesMax)) throw malformed('body', `must have at most ${2 * fieldBytesMax} bytes`);
  return body;
}
