/**
 * Size limits for requests, and helpers that keep messages below the network's 16 MiB. Sending a larger message crashes
 * a node, so whatever a node gathers into one message is limited by bytes, not by count.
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

/** Up to this size, a cheap upper bound stands in for the exact size. */
const SMALL_BYTES = 4096;

const KEY_FIELDS: ReadonlySet<string> = new Set(['key', 'id', 'owner', 'holder', 'name', 'path']);

/** Whether the value has at most this many bytes as JSON. It encodes only values that are near the limit. */
export function fits(value: Json, bytesMax = VALUE_BYTES_MAX): boolean {
  return textBytesAtMost(value) <= bytesMax || textBytes(value) <= bytesMax;
}

/** A large entry of a log is measured once, however many replicas it goes to. Entries never change. */
const sizeCache = new WeakMap<object, number>();

/** The size of an entry as JSON. For a small entry it is an upper bound. */
export function bytesOf(entry: Json): number {
  const bound = textBytesAtMost(entry);
  if (bound <= SMALL_BYTES) return bound;
  if (typeof entry !== 'object' || entry === null) return textBytes(entry);
  return sizeCache.getOrInsertComputed(entry, () => textBytes(entry));
}

export function isLarge(entry: Json): boolean {
  return bytesOf(entry) > SMALL_BYTES;
}

/** The first items that fit into one piece, and their size. At least one does, so that a transfer always advances. */
export function firstPiece<T>(
  all: Iterable<T>,
  sizeOf: (item: T) => number,
  bytesMax = PIECE_BYTES_MAX,
): { items: T[]; bytes: number } {
  const piece = { items: [] as T[], bytes: 0 };
  for (const item of all) {
    const bytes = piece.bytes + sizeOf(item);
    if (bytes > bytesMax && piece.items.length > 0) break;
    piece.items.push(item);
    piece.bytes = bytes;
  }
  return piece;
}

export function inPieces<T>(
  all: readonly T[],
  sizeOf: (item: T) => number,
  bytesMax = PIECE_BYTES_MAX,
  countMax = Infinity,
): T[][] {
  const pieces: T[][] = [];
  for (let start = 0; start < all.length;) {
    const { items } = firstPiece(all.slice(start, start + countMax), sizeOf, bytesMax);
    pieces.push(items);
    start += items.length;
  }
  return pieces;
}

/** The first items of a list that fit into one answer. */
export function pageOf<T extends Json>(all: readonly T[]): readonly T[] {
  return textBytesAtMost(all) <= PIECE_BYTES_MAX ? all : firstPiece(all, (item) => textBytes(item) + 1).items;
}

type Handlers = Readonly<Record<string, RequestHandler>>;

/** Wraps handlers so that they reject a request that is too large or too deep, or has a number like 1e999. */
export function withinLimits(handlers: Handlers, fieldBytesMax = VALUE_BYTES_MAX): Handlers {
  const guarded = Object.entries(handlers).map(([name, handler]): [string, RequestHandler] => [
    name,
    (body) => handler(checkLimits(body, fieldBytesMax)),
  ]);
  return Object.fromEntries(guarded);
}

function checkLimits(body: JsonObject, fieldBytesMax: number): JsonObject {
  for (const field in body) {
    // Depth comes first, because measuring is recursive.
    const flaw = nonJsonPart(body[field]);
    if (flaw !== undefined) throw malformed(field, `must not contain ${flaw}`);
    const bytesMax = KEY_FIELDS.has(field) ? KEY_BYTES_MAX : fieldBytesMax;
    if (!fits(body[field], bytesMax)) throw malformed(field, `must have at most ${bytesMax} bytes as JSON`);
  }
  if (!fits(body, 2 * fieldBytesMax)) throw malformed('body', `must have at most ${2 * fieldBytesMax} bytes`);
  return body;
}
