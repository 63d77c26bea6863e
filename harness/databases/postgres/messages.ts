/** Cuts one direction of PostgreSQL's protocol into messages: a type, a length and a body. */
import { crc32 } from 'node:zlib';
import { showValue } from '../framing.ts';

/** Bytes of a message that are read. The rest is only counted. */
const KEPT_BYTES = 4096;
/** The same for a client's message with SQL. An ORM lists every column before it names a table. */
export const SQL_BYTES = 32_768;
/** The server's own limit. A greater length is the beginning of TLS, or of another protocol. */
const STARTUP_BYTES_MAX = 10_000;

export class Messages {
  /** The client's first messages have no type. */
  hasTypes: boolean;
  /** The CRC-32 of all data rows since the caller set this to 0. Undefined turns checksums off. */
  checksum: number | undefined;
  #buffer: Buffer = Buffer.alloc(0);
  /** The beginning of a long message, and how many of its bytes are still to come. */
  #long: { readonly type: string; readonly body: Buffer; left: number } | undefined;

  constructor(hasTypes: boolean) {
    this.hasTypes = hasTypes;
  }

  *read(bytes: Buffer): Generator<readonly [type: string, body: Buffer]> {
    this.#buffer = this.#buffer.length === 0 ? bytes : Buffer.concat([this.#buffer, bytes]);
    for (;;) {
      const message = this.#long ?? this.#begin();
      if (message === undefined) return;
      const skipped = Math.min(message.left, this.#buffer.length);
      if (message.type === 'D') this.#addToChecksum(skipped);
      this.#buffer = this.#buffer.subarray(skipped);
      message.left -= skipped;
      this.#long = message.left > 0 ? message : undefined;
      if (message.left > 0) return;
      yield [message.type, message.body];
    }
  }

  #begin(): { type: string; body: Buffer; left: number } | undefined {
    const buffer = this.#buffer;
    const start = this.hasTypes ? 5 : 4;
    if (buffer.length < start) return undefined;
    const length = buffer.readInt32BE(start - 4) - 4;
    if (length < 0 || (!this.hasTypes && length > STARTUP_BYTES_MAX))
      throw new RangeError('not a message of PostgreSQL');
    const type = buffer.toString('latin1', 0, start - 4);
    const end = start + Math.min(length, type === 'Q' || type === 'P' ? SQL_BYTES : KEPT_BYTES);
    if (buffer.length < end) return undefined;
    if (type === 'D') this.#addToChecksum(end);
    this.#buffer = buffer.subarray(end);
    return { type, body: buffer.subarray(start, end), left: start + length - end };
  }

  #addToChecksum(count: number): void {
    if (this.checksum !== undefined && count > 0)
      this.checksum = crc32(this.#buffer.subarray(0, count), this.checksum);
  }
}

/** By OID: the length of a binary value, and its text. The binary form of a string is its text already. */
const BINARY_TYPES: Readonly<Partial<Record<number, readonly [number, (bytes: Buffer) => unknown]>>> = {
  16: [1, (bool) => bool[0] !== 0],
  20: [8, (int8) => int8.readBigInt64BE()],
  21: [2, (int2) => int2.readInt16BE()],
  23: [4, (int4) => int4.readInt32BE()],
  700: [4, (float4) => shortenFloat4(float4.readFloatBE())],
  701: [8, (float8) => float8.readDoubleBE()],
  2950: [16, (uuid) => uuid.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')],
};

/** 1.1 instead of 1.100000023841858. */
function shortenFloat4(value: number): number {
  const short = Number(value.toPrecision(7));
  return Math.fround(short) === value ? short : value;
}

/** Finds a parameter in the body of a startup message, which has the protocol's version, and then names and values. */
export function findStartupParameter(body: Buffer, name: string): string | undefined {
  const strings = body.toString('utf8', 4).split('\0');
  return strings.find((_, at) => at % 2 === 1 && strings[at - 1] === name);
}

/** Reads a count and that many integers of this size, as far as the body was kept. */
export function readIntegers(body: Buffer, start: number, size: number): number[] {
  const count = start + 2 <= body.length ? body.readUInt16BE(start) : 0;
  const length = Math.min(count, Math.floor((body.length - start - 2) / size));
  return Array.from({ length }, (_, at) => body.readUIntBE(start + 2 + at * size, size));
}

/**
 * Reads a count and that many values with their lengths, as far as the body was kept.
 *
 * @param binaryTypes the OID of each value that is in binary format
 */
export function readValues(body: Buffer, start: number, binaryTypes: readonly number[] = []): string[] {
  const values: string[] = [];
  const count = start + 2 <= body.length ? body.readUInt16BE(start) : 0;
  for (let at = start + 2; values.length < count && at + 4 <= body.length;) {
    const length = body.readInt32BE(at);
    const bytes = body.subarray(at + 4, at + 4 + length);
    const [size, decode] = BINARY_TYPES[binaryTypes[values.length]] ?? [];
    if (length < 0) values.push('null');
    else values.push(bytes.length === size ? String(decode?.(bytes)) : showValue(bytes));
    at += 4 + Math.max(0, length);
  }
  return values;
}
