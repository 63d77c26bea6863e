/**
 * Guesses the type of a message from its bytes, such as an HTTP request line or the `type` field of JSON. Traces count,
 * filter and publish these types, so a type contains no values from the message.
 */
import { tryParseJson } from '../../base/attempt.ts';
import { type Json, isJsonObject } from '../../base/json.ts';

const HEAD_BYTES = 2000;
const REQUEST_LINE = /^([A-Z]+ \/[!-~]*?)(?:\?\S*)? HTTP\/1/;
const STATUS_LINE = /^HTTP\/1\.\d (101|[2-5]\d\d)/;
/** The maximum size of a length, a checksum or a tag in front of JSON. */
const PREFIX_BYTES = 16;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]/g;
const TYPE_FIELD = /^_*(?:(?:msg|message)_?)?(?:type|method|op|cmd|command|action|kind|event|rpc)$/i;
/** Text with digits is more likely a key or an id than a name. */
const NAME = /^[a-z_][a-z_ ./:-]{0,39}\d?$/i;
const ID_FIELD = /^(?:id|.*_id|.*Id|jsonrpc)$/;
const TYPE_NUMBER_MAX = 255;

/** A path segment with a digit, unless it is a version such as `v2`. */
const ID_SEGMENT = /\/(?!v\d(?:\/|$))[^/]*\d[^/]*/g;

/** These values of a WebSocket frame's length field say that the real length follows in this many bytes. */
const EXTENDED_LENGTH_BYTES: Partial<Record<number, number>> = { 126: 2, 127: 8 };
/** The first bytes of WebSocket frames. */
const DATA_FRAMES = [0x81, 0x82];
const CONTROL_FRAMES: Partial<Record<number, string>> = { 0x88: 'close', 0x89: 'ping', 0x8a: 'pong' };

/** `POST /orders`, if the bytes begin a request. */
export function readRequestLine(bytes: Buffer): string | undefined {
  return REQUEST_LINE.exec(bytes.toString('latin1', 0, HEAD_BYTES))?.[1];
}

export function readStatus(bytes: Buffer): string | undefined {
  return STATUS_LINE.exec(bytes.toString('latin1', 0, HEAD_BYTES))?.[1];
}

/** The type of the first message in a write or a datagram, or else `data`. */
export function nameMessage(bytes: Buffer): string {
  const request = readRequestLine(bytes);
  if (request !== undefined) return request.replace(ID_SEGMENT, '/*');
  const status = readStatus(bytes);
  if (status !== undefined) return `HTTP ${status}`;
  return nameFrame(bytes) ?? nameValue(findJson(bytes)) ?? 'data';
}

/** Reads a WebSocket frame (RFC 6455, section 5.2). */
function nameFrame(bytes: Buffer): string | undefined {
  const control = CONTROL_FRAMES[bytes[0]];
  if (control === undefined && !DATA_FRAMES.includes(bytes[0])) return undefined;
  const isMasked = bytes[1] >= 0x80;
  const length = bytes[1] & 0x7f;
  const start = 2 + (EXTENDED_LENGTH_BYTES[length] ?? 0) + (isMasked ? 4 : 0);
  if (control !== undefined) return bytes.length === start + length ? control : undefined;
  const payload = Buffer.from(bytes.subarray(start));
  if (isMasked) for (let at = 0; at < payload.length; at++) payload[at] ^= bytes[start - 4 + (at % 4)];
  return nameValue(findJson(payload));
}

/** The first object or array, whatever follows it. A byte of the prefix may look like a bracket. */
function findJson(bytes: Buffer): Json | undefined {
  for (const { index } of bytes.toString('latin1', 0, PREFIX_BYTES + 1).matchAll(/\{\s*"|\[\s*["{\d]/g)) {
    const text = bytes.toString('utf8', index);
    let depth = 0;
    for (const { 0: token, index: at } of text.matchAll(JSON_TOKEN)) {
      if (token.length === 1) depth += '[{'.includes(token) ? 1 : -1;
      if (depth > 0) continue;
      const value = tryParseJson(text.slice(0, at + 1));
      if (value !== undefined) return value;
      break;
    }
  }
  return undefined;
}

function nameValue(value: Json | undefined): string | undefined {
  const first = Array.isArray(value) ? (value as Json[]).at(0) : value;
  if (typeof first === 'string') return NAME.test(first) ? first : undefined;
  if (!isJsonObject(first)) return undefined;
  const key = Object.keys(first).find((field) => !ID_FIELD.test(field));
  // An envelope, such as { raft: { type: 'vote' } }, is named after its content.
  const type = readType(first) ?? Object.values(first).map(readType).find(Boolean);
  return type ?? (key !== undefined && NAME.test(key) ? key : undefined);
}

function readType(value: Json | undefined): string | undefined {
  for (const [field, type] of isJsonObject(value) ? Object.entries(value) : []) {
    if (!TYPE_FIELD.test(field)) continue;
    if (typeof type === 'string' && NAME.test(type)) return type;
    if (Number.isInteger(type) && Math.abs(Number(type)) <= TYPE_NUMBER_MAX)
      return `${field} ${Number(type)}`;
  }
  return undefined;
}
