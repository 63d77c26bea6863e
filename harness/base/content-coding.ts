/**
 * Decodes HTTP bodies by their `Content-Encoding`. A request without `Accept-Encoding` allows every coding (RFC 9110,
 * 12.5.3), so a server may compress unasked. A few kilobytes can decode to gigabytes, so the size has a limit.
 */
import type { Transform } from 'node:stream';
import type { ZlibOptions } from 'node:zlib';
import { messageOf } from './errors.ts';
import { LIMITS } from './limits.ts';

/** As a request or response has the header. */
export type ContentEncoding = string | number | readonly string[] | null | undefined;

const CODING = /^(?:x-gzip|gzip|deflate|br)$/;

/** Only a compressed body needs zlib, which takes milliseconds to load. */
const loadZlib = (): typeof import('node:zlib') => process.getBuiltinModule('node:zlib');

/** The codings in the order in which they are undone. Like `fetch`, it has none if one of them is not known. */
function listCodings(header: ContentEncoding): string[] {
  if (header === undefined || header === null) return [];
  const codings = String(header)
    .toLowerCase()
    .split(',')
    .map((name) => name.trim());
  return codings.every((name) => CODING.test(name)) ? codings.reverse() : [];
}

function decode(bytes: Buffer, coding: string, options: ZlibOptions): Buffer {
  const zlib = loadZlib();
  if (coding === 'br') return zlib.brotliDecompressSync(bytes, options);
  // Some servers send `deflate` without the header of zlib, whose first byte ends in 8.
  const isRaw = coding === 'deflate' && bytes[0] % 16 !== 8;
  return isRaw ? zlib.inflateRawSync(bytes, options) : zlib.unzipSync(bytes, options);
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

/** Decodes as much as the first bytes of a body allow. Throws if they are damaged, or give more than `bytesMax`. */
export function decodeStart(bytes: Buffer, header: ContentEncoding, bytesMax: number): Buffer {
  return listCodings(header).reduce((body, coding) => {
    const { BROTLI_OPERATION_FLUSH, Z_SYNC_FLUSH } = loadZlib().constants;
    const finishFlush = coding === 'br' ? BROTLI_OPERATION_FLUSH : Z_SYNC_FLUSH;
    return decode(body, coding, { finishFlush, maxOutputLength: bytesMax });
  }, bytes);
}

/** The streams through which a body without an end must pass, in order. */
export function createDecoders(header: ContentEncoding): Transform[] {
  return listCodings(header).map((coding) =>
    coding === 'br' ? loadZlib().createBrotliDecompress() : loadZlib().createUnzip(),
  );
}
