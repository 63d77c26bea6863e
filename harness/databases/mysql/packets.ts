/** Cuts one direction of MySQL's protocol into packets, and reads their fields. */
import { crc32 } from 'node:zlib';
import { showValue } from '../framing.ts';

/** The first byte of a server's greeting. */
export const PROTOCOL_VERSION = 10;
// prettier-ignore
export const CAPABILITY = {
  database: 1 << 3, compress: 1 << 5, protocol41: 1 << 9, tls: 1 << 11, plugins: 1 << 19, deprecateEof: 1 << 24,
  zstd: 1 << 26, attributes: 1 << 27,
};
/** Bytes of a packet that are read. The rest is only counted. */
export const KEPT_BYTES = 32_768;
/** A packet of this length goes on in the next one. */
export const FULL_BYTES = 0xff_ff_ff;
export const HEADER_BYTES = 4;
/** Where the user's name begins in a client's first login. A request for TLS ends here. */
export const USER_OFFSET = 32;
const NULL = 0xfb;
/** The number of bytes that follow each prefix of a length-encoded integer. */
const NUMBER_BYTES: Readonly<Partial<Record<number, number>>> = { 0xfc: 2, 0xfd: 3, 0xfe: 8 };

/** The bit of a type that marks an integer as unsigned. */
export const UNSIGNED = 0x80_00;
const TYPE = { float: 4, double: 5, null: 6, time: 11 };
/** TINY, SHORT, LONG, LONGLONG, INT24 and YEAR. */
const INTEGER_BYTES: Readonly<Partial<Record<number, number>>> = { 1: 1, 2: 2, 3: 4, 8: 8, 9: 4, 13: 2 };
/** TIMESTAMP, DATE and DATETIME. */
const DATES = [7, 10, 12];

export interface Packet {
  /** 0 begins a command. */
  readonly sequence: number;
  /** At most `KEPT_BYTES`. */
  readonly body: Buffer;
  /** The length of the whole body, including the packets that continue it. */
  readonly length: number;
  /** The CRC-32 of the whole body, or 0 without `hasChecksums`. */
  readonly checksum: number;
}

export class Packets {
  hasChecksums = false;
  #buffer: Buffer = Buffer.alloc(0);
  /** The packet whose header has been read, but whose last byte has not. */
  #unfinished: { sequence: number; body: Buffer; length: number; checksum: number } | undefined;
  #bytesToNextHeader = 0;
  #isContinued = false;

  *read(bytes: Buffer): Generator<Packet> {
    this.#buffer = this.#buffer.length === 0 ? bytes : Buffer.concat([this.#buffer, bytes]);
    for (;;) {
      const skipped = Math.min(this.#bytesToNextHeader, this.#buffer.length);
      const packet = this.#unfinished;
      if (packet !== undefined && this.hasChecksums && skipped > 0)
        packet.checksum = crc32(this.#buffer.subarray(0, skipped), packet.checksum);
      this.#buffer = this.#buffer.subarray(skipped);
      this.#bytesToNextHeader -= skipped;
      if (this.#bytesToNextHeader > 0) return;
      if (packet !== undefined && !this.#isContinued) {
        this.#unfinished = undefined;
        yield packet;
      }
      if (!this.#readHeader()) return;
    }
  }

  #readHeader(): boolean {
    const buffer = this.#buffer;
    if (buffer.length < HEADER_BYTES) return false;
    const length = buffer.readUIntLE(0, 3);
    const end = HEADER_BYTES + (this.#isContinued ? 0 : Math.min(length, KEPT_BYTES));
    if (buffer.length < end) return false;
    const body = buffer.subarray(HEADER_BYTES, end);
    this.#unfinished ??= { sequence: buffer[3], body, length: 0, checksum: 0 };
    this.#unfinished.length += length;
    this.#buffer = buffer.subarray(HEADER_BYTES);
    this.#bytesToNextHeader = length;
    this.#isContinued = length === FULL_BYTES;
    return true;
  }
}

/** Reads a body from left to right. Beyond the bytes that were kept, it reads zeros and empty strings. */
export class Fields {
  readonly #body: Buffer;
  #at: number;

  constructor(body: Buffer, start: number) {
    this.#body = body;
    this.#at = start;
  }

  get hasMore(): boolean {
    return this.#at < this.#body.length;
  }

  bytes(count = this.#body.length): Buffer {
    const start = this.#at;
    this.#at += count;
    return this.#body.subarray(start, this.#at);
  }

  integer(count: number): number {
    return this.bytes(count).reduceRight((sum, byte) => sum * 256 + byte, 0);
  }

  /** A number of variable length. */
  number(): number {
    const first = this.integer(1);
    const more = NUMBER_BYTES[first];
    return more === undefined ? first : this.integer(more);
  }

  string(): Buffer {
    return this.bytes(this.number());
  }

  /** A name that ends with a zero byte. Undefined if it is empty. */
  name(): string | undefined {
    const [name] = this.#body.toString('latin1', this.#at).split('\0', 1);
    return this.bytes(name.length + 1).toString('utf8', 0, name.length) || undefined;
  }

  /** A value of the text protocol. */
  text(): string {
    if (this.#body[this.#at] !== NULL) return showValue(this.string());
    this.#at++;
    return 'null';
  }

  /** A value of the binary protocol. */
  value(type: number): string {
    const code = type & 0xff;
    const count = INTEGER_BYTES[code];
    if (count !== undefined) {
      const bits = pad(this.bytes(count), 8).readBigUInt64LE();
      return String(type & UNSIGNED ? bits : BigInt.asIntN(8 * count, bits));
    }
    if (code === TYPE.null) return 'null';
    if (code === TYPE.float) return String(Number(pad(this.bytes(4), 4).readFloatLE().toPrecision(7)));
    if (code === TYPE.double) return String(pad(this.bytes(8), 8).readDoubleLE());
    if (code === TYPE.time) return showTime(pad(this.string(), 8));
    return DATES.includes(code) ? showDate(pad(this.string(), 7)) : showValue(this.string());
  }
}

export function hasBit(bitmap: Buffer, at: number): boolean {
  return (bitmap[at >> 3] & (1 << (at & 7))) !== 0;
}

const pad = (bytes: Buffer, length: number): Buffer => Buffer.concat([bytes], length);
const join = (parts: readonly number[], separator: string): string =>
  parts.map((part) => String(part).padStart(2, '0')).join(separator);

function showDate(date: Buffer): string {
  return `${join([date.readUInt16LE(), date[2], date[3]], '-')} ${join([...date.subarray(4)], ':')}`;
}

function showTime(time: Buffer): string {
  return (time[0] === 0 ? '' : '-') + join([24 * time.readUInt32LE(1) + time[5], time[6], time[7]], ':');
}
