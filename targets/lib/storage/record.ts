/**
 * The format of records in a node's files. It tells a torn write from a damaged file. A torn write at the end
 * was never acknowledged and can be dropped. A damaged record may hold a vote, a promise or a chosen entry,
 * and a node that continued without it could break its promises (Alagappan et al., "Protocol-Aware Recovery
 * for Consensus-Based Storage", FAST 2018).
 *
 * A record is a header of three little-endian 32-bit words (length of the payload, CRC-32 of the payload,
 * CRC-32 of the first two words) and the payload, which is JSON in UTF-8. The header needs its own checksum:
 * without it, a damaged length looks like a record that the end of the file cuts off.
 */
import type { Json } from '../../../harness/base/json.ts';
import { crc32 } from './checksum.ts';

const HEADER_BYTES = 12;
const SECTOR_BYTES = 512;
/** Maximum length in UTF-8 of one UTF-16 code unit. */
const UTF8_BYTES_MAX = 3;
/** Usually enough for the records that gather during one fsync. */
const INITIAL_BUFFER_BYTES = 4096;
/** A buffer that has grown beyond this size is dropped after use. */
const KEPT_BUFFER_BYTES_MAX = 2 ** 20;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A file with damage that a crash cannot cause. The node must not start from it. */
export class CorruptFileError extends Error {
  override readonly name = 'CorruptFileError';

  constructor(file: string, what: string) {
    super(
      `file "${file}": ${what}. A crash does not do this, so the disk is damaged; ` +
        'starting from it could forget a vote, a promise or a committed entry. Restore the file, or replace the node',
    );
  }
}

export function unknownRecord(file: string, record: Json): CorruptFileError {
  return new CorruptFileError(file, `unknown record ${JSON.stringify(record).slice(0, 80)}`);
}

/** Encodes values one after another into one reused buffer, because allocating a buffer costs more than filling it. */
export class RecordWriter {
  #buffer = new Uint8Array(INITIAL_BUFFER_BYTES);
  #view = new DataView(this.#buffer.buffer);
  #length = 0;

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  add(value: Json): this {
    const text = JSON.stringify(value);
    const header = this.#length;
    const start = header + HEADER_BYTES;
    this.#reserve(start + UTF8_BYTES_MAX * text.length);
    const { written } = encoder.encodeInto(text, this.#buffer.subarray(start));
    this.#length = start + written;
    this.#view.setUint32(header, written, true);
    this.#view.setUint32(header + 4, crc32(this.#buffer.subarray(start, this.#length)), true);
    this.#view.setUint32(header + 8, crc32(this.#buffer.subarray(header, header + 8)), true);
    return this;
  }

  clear(): void {
    this.#length = 0;
    if (this.#buffer.length > KEPT_BUFFER_BYTES_MAX) this.#moveTo(new Uint8Array(INITIAL_BUFFER_BYTES));
  }

  #reserve(length: number): void {
    if (length > this.#buffer.length) this.#moveTo(new Uint8Array(Math.max(length, 2 * this.#buffer.length)));
  }

  #moveTo(buffer: Uint8Array<ArrayBuffer>): void {
    buffer.set(this.bytes);
    this.#buffer = buffer;
    this.#view = new DataView(buffer.buffer);
  }
}

export function encodeRecord(value: Json): Uint8Array {
  return new RecordWriter().add(value).bytes;
}

export interface DecodedRecords {
  readonly records: readonly Json[];
  readonly tornBytes: number;
}

/**
 * Decodes a file of records. The file may end with an incomplete record, or with zeros from the start of a record or
 * sector on (the file grew before its data arrived). Any other damage throws a CorruptFileError.
 */
export function decodeRecords(file: string, content: Uint8Array): DecodedRecords {
  const bytes = withoutEmptySectors(content);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const records: Json[] = [];
  let offset = 0;
  while (bytes.length - offset >= HEADER_BYTES) {
    if (view.getUint32(offset + 8, true) !== crc32(bytes.subarray(offset, offset + 8))) {
      if (bytes.subarray(offset).every((byte) => byte === 0)) break;
      throw new CorruptFileError(file, `the header of the record at byte ${offset} fails its checksum`);
    }
    const start = offset + HEADER_BYTES;
    const end = start + view.getUint32(offset, true);
    if (end > bytes.length) break;
    const payload = bytes.subarray(start, end);
    if (view.getUint32(offset + 4, true) !== crc32(payload)) {
      throw new CorruptFileError(file, `the record at byte ${offset} fails its checksum`);
    }
    records.push(JSON.parse(decoder.decode(payload)) as Json);
    offset = end;
  }
  return { records, tornBytes: content.length - offset };
}

/** Drops trailing sectors that hold only zeros. That cuts no complete record, because JSON never ends with a zero. */
function withoutEmptySectors(bytes: Uint8Array): Uint8Array {
  const filled = bytes.findLastIndex((byte) => byte !== 0) + 1;
  return bytes.subarray(0, Math.ceil(filled / SECTOR_BYTES) * SECTOR_BYTES);
}
