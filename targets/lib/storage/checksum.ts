/**
 * CRC-32 (IEEE 802.3, reflected, polynomial 0xEDB88320), table-driven. Node programs cannot import
 * `node:zlib`, and a standard checksum keeps the files readable for other tools.
 *
 * Every byte of the file system passes through here, so one step takes eight bytes ("slicing by 8").
 */
import { canonical, type Json } from '../../../harness/base/json.ts';

/** At `256 * n + byte`: the remainder of that byte with n zero bytes after it. */
const TABLE = Int32Array.from({ length: 8 * 256 }, (_, index) => {
  let remainder = index & 0xff;
  for (let bits = 8 + 8 * (index >> 8); bits > 0; bits--) {
    remainder = remainder & 1 ? (remainder >>> 1) ^ 0xedb88320 : remainder >>> 1;
  }
  return remainder;
});

/** @param before the checksum of the bytes that precede these */
export function crc32(bytes: Uint8Array, before = 0): number {
  let crc = ~before;
  let at = 0;
  for (; at + 8 <= bytes.length; at += 8) {
    crc =
      TABLE[0x700 + ((crc ^ bytes[at]) & 0xff)] ^
      TABLE[0x600 + (((crc >>> 8) ^ bytes[at + 1]) & 0xff)] ^
      TABLE[0x500 + (((crc >>> 16) ^ bytes[at + 2]) & 0xff)] ^
      TABLE[0x400 + ((crc >>> 24) ^ bytes[at + 3])] ^
      TABLE[0x300 + bytes[at + 4]] ^
      TABLE[0x200 + bytes[at + 5]] ^
      TABLE[0x100 + bytes[at + 6]] ^
      TABLE[bytes[at + 7]];
  }
  for (; at < bytes.length; at++) crc = TABLE[(crc ^ bytes[at]) & 0xff] ^ (crc >>> 8);
  return ~crc >>> 0;
}

const encoder = new TextEncoder();
/** A reused buffer for short texts, because allocating one would cost more than the checksum. */
const scratch = new Uint8Array(1024);

export function crc32OfValue(value: Json): number {
  const text = canonical(value);
  const { read, written } = encoder.encodeInto(text, scratch);
  return crc32(read === text.length ? scratch.subarray(0, written) : encoder.encode(text));
}
