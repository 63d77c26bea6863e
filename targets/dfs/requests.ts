/** The requests of clients, which every node serves. They are JSON, so file contents are `base64` or `text`. */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import type { RequestHandler } from '../../harness/node/program.ts';
import { malformed, textOf } from '../lib/requests.ts';
import { withinLimits } from '../lib/sizes.ts';
import type { Files } from './files.ts';
import type { Moves } from './messages.ts';
import { MIB } from './settings.ts';

/** The most bytes of a file in one request or answer. It limits the memory that a request takes. */
export const PIECE_BYTES = 2 * MIB;
/** A piece in Base64 fits into a field of this size. */
const FIELD_BYTES_MAX = 3 * MIB;

export function requestsFor(files: Files): Readonly<Record<string, RequestHandler>> {
  const done = (): null => null;
  const handlers: Record<string, RequestHandler> = {
    list: async (body) => (await files.list(textOf(body, 'path'))).map((file) => ({ ...file })),
    read: (body) => read(files, { offset: 0, length: PIECE_BYTES, as: 'text', ...body }),
    write: async (body) => ({ chunks: await files.create(textOf(body, 'path'), bytesOf(body)) }),
    append: (body) => files.append(textOf(body, 'path'), bytesOf(body)),
    rename: (body) => files.rename(parseMoves(body)).then(done),
    remove: (body) => files.remove(textOf(body, 'path')).then(done),
    'begin-upload': async (body) => ({ upload: await files.beginUpload(textOf(body, 'path')) }),
    upload: async (body) => ({
      chunks: await files.upload(numberOf(body, 'upload'), numberOf(body, 'offset'), bytesOf(body)),
    }),
    'finish-upload': (body) => files.finishUpload(numberOf(body, 'upload'), textOf(body, 'path')).then(done),
  };
  return withinLimits(handlers, FIELD_BYTES_MAX);
}

export function encode(bytes: Uint8Array, encoding: 'base64' | 'utf8'): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding);
}

async function read(files: Files, body: JsonObject): Promise<Json> {
  const range = { offset: numberOf(body, 'offset'), length: numberOf(body, 'length') };
  if (range.length > PIECE_BYTES) throw malformed('length', `must be at most ${PIECE_BYTES}`);
  if (body.as !== 'text' && body.as !== 'base64') throw malformed('as', 'must be "text" or "base64"');
  const { file, bytes } = await files.readIdentified(textOf(body, 'path'), range);
  return { [body.as]: encode(bytes, body.as === 'text' ? 'utf8' : 'base64'), file };
}

function numberOf(body: JsonObject, field: string): number {
  const value = body[field];
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw malformed(field, 'must be a non-negative integer');
}

function bytesOf(body: JsonObject): Uint8Array {
  const bytes = decodeContent(body);
  if (bytes.length <= PIECE_BYTES) return bytes;
  const field = 'text' in body ? 'text' : 'base64';
  throw malformed(field, `must hold at most ${PIECE_BYTES} bytes; send a larger file with begin-upload`);
}

function decodeContent(body: JsonObject): Uint8Array {
  const hasText = 'text' in body;
  if (hasText === 'base64' in body) throw malformed('text', 'or "base64" must be given, but not both');
  if (hasText) return Buffer.from(textOf(body, 'text'));
  const base64 = textOf(body, 'base64');
  const bytes = Buffer.from(base64, 'base64');
  // Node's decoder silently skips invalid characters, so the length is checked.
  if (base64.length % 4 === 0 && bytes.length === Buffer.byteLength(base64, 'base64')) return bytes;
  throw malformed('base64', 'must be Base64, with padding and without line breaks');
}

function parseMoves({ moves }: JsonObject): Moves {
  const isMove = (move: unknown): move is [string, string] =>
    Array.isArray(move) && move.length === 2 && move.every((path) => typeof path === 'string');
  if (Array.isArray(moves) && moves.every(isMove)) return moves;
  throw malformed('moves', 'must be a list of pairs, such as [["/old", "/new"]]');
}
