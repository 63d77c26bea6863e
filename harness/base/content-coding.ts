/**
 * Decodes HTTP bodies by their `Content-Encoding`. A request without `Accept-Encoding` allows every coding (RFC 9110,
 * 12.5.3), so a server may compress unasked. A few kilobytes can decode to gigabytes, so the size has a limit.
 */
import type { Transform } from 'node:stream';
import type { ZlibOptions } from 'node:zlib';
import { attempt } from './attempt.ts';
import { messageOf } from './errors.ts';
import { LIMITS } from './limits.ts';

export type ContentEncoding = string | number | readonly string[] | null | undefined;

const ZLIB = { decode: 'unzipSync', stream: 'createUnzip', flush: 'Z_SYNC_FLUSH' } as const;
/** The names in `node:zlib`, which takes milliseconds to load. With `flush`, the input may be cut off. */
const CODINGS = {
  gzip: ZLIB,
  'x-gzip': ZLIB,
  deflate: ZLIB,
  br: { decode: 'brotliDecompressSync', stream: 'createBrotliDecompress', flush: 'BROTLI_OPERATION_FLUSH' },
  zstd: { decode: 'zstdDecompressSync', stream: 'createZstdDecompress', flush: 'ZSTD_e_flush' },
} as const;
type Coding = keyof typeof CODINGS;

/** The start of a body decodes to a thousand times its size at most, unless it is one repeated text. */
const START_BYTES_MAX = 2 ** 22;

const loadZlib = (): typeof import('node:zlib') => process.getBuiltinModule('node:zlib');

/** The codings in the order in which they are undone. Like `fetch`, it has none if one of them is not known. */
function listCodings(header: ContentEncoding): Coding[] {
  if (header === undefined || header === null) return [];
  const names = String(header)
    .toLowerCase()
    .split(',')
    .map((name) => name.trim());
  return names.every((name): name is Coding => Object.hasOwn(CODINGS, name)) ? names.reverse() : [];
}

function decode(
  bytes: Buffer,
  coding: Coding,
  options: Pick<ZlibOptions, 'maxOutputLength' | 'finishFlush'>,
): Buffer {
  // Some servers send `deflate` without the header of zlib, whose first byte ends in 8.
  const isRaw = coding === 'deflate' && bytes[0] % 16 !== 8;
  return loadZlib()[isRaw ? 'inflateRawSync' : CODINGS[coding].decode](bytes, options);
}

/** Returns the same bytes if they have no coding. Throws if they are damaged, or decode to more than the limit. */
export function decodeBody(bytes: Buffer, header: ContentEncoding): Buffer {
  const { most: maxOutputLength, words } = LIMITS.decodedBody;
  // The response to HEAD has the header, but no body.
  const codings = bytes.length === 0 ? [] : listCodings(header);
  try {
    return codings.reduce((body, coding) => decode(body, coding, { maxOutputLength }), bytes);
  } catch (error) {
    const why = error instanceof RangeError ? `expected at most ${words}` : messageOf(error);
    throw new Error(`cannot decode a body with Content-Encoding ${String(header)}: ${why}`, { cause: error });
  }
}

/** Decodes the first bytes of a body, for evidence. Returns the same bytes if they give nothing. */
export function decodeStart(bytes: Buffer, header: ContentEncoding): Buffer {
  const decodeCut = (body: Buffer, coding: Coding): Buffer => {
    const finishFlush = loadZlib().constants[CODINGS[coding].flush];
    return decode(body, coding, { finishFlush, maxOutputLength: START_BYTES_MAX });
  };
  const decoded = attempt(() => listCodings(header).reduce(decodeCut, bytes));
  return decoded === undefined || decoded.length === 0 ? bytes : decoded;
}

/** The streams through which a body without an end must pass, in order. */
export function createDecoders(header: ContentEncoding): Transform[] {
  return listCodings(header).map((coding) => loadZlib()[CODINGS[coding].stream]());
}
