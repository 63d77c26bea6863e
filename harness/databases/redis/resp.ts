/** Cuts one direction of Redis's protocol, RESP 2 and 3, into top-level values, and keeps only their beginnings. */
import { type Hash, createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { showValue } from '../framing.ts';

/** How many strings of a value are kept, and how many bytes of each. */
const KEPT = { strings: 12, bytes: 64 };
const LINE_MAX = 65_536;
/** The number of values that follow each item of an aggregate, by its type. */
const AGGREGATES: Readonly<Partial<Record<string, number>>> = { '*': 1, '~': 1, '>': 1, '%': 2, '|': 2 };
const BLOBS = '$=!';
const SIMPLE = '+-:_,#(';
const ATTRIBUTE = '|';
const PUSH = '>';
const NULL = '_';
const INLINE_WORD = /"((?:\\.|[^"\\])*)"|'([^']*)'|\S+/g;

export interface Value {
  readonly type: string;
  /** The number of items of an aggregate, and -1 for nil. */
  readonly size: number;
  /** Its first strings and numbers, at any depth. */
  readonly strings: string[];
  /** The CRC-32 of all its bytes, if the caller has asked. */
  readonly checksum?: number | undefined;
  /** For `EVAL`: the SHA-1 of its script. */
  readonly digest?: string | undefined;
}

export class Values {
  readonly #isClient: boolean;
  #buffer: Buffer = Buffer.alloc(0);
  #value: Value | undefined;
  /** The number of scalars and aggregates that the current value still lacks. */
  #missingItems = 0;
  /** The same for an attribute, or for a push within a value. Neither counts as an item of what surrounds it. */
  #ignoredItems = 0;
  #bytesToSkip = 0;
  #checksum: number | undefined;
  #script: { readonly hash: Hash; left: number } | undefined;

  constructor(side: 'client' | 'server') {
    this.#isClient = side === 'client';
  }

  read(bytes: Buffer, wantsChecksums = false): Value[] {
    if (wantsChecksums) this.#checksum ??= 0;
    this.#buffer = this.#buffer.length === 0 ? bytes : Buffer.concat([this.#buffer, bytes]);
    const values: Value[] = [];
    do {
      const skipped = Math.min(this.#bytesToSkip, this.#buffer.length);
      this.#hashScript(skipped);
      this.#advance(skipped);
      this.#bytesToSkip -= skipped;
      if (this.#value !== undefined && this.#missingItems + this.#bytesToSkip === 0) {
        values.push({ ...this.#value, checksum: this.#checksum, digest: this.#script?.hash.digest('hex') });
        this.#script = undefined;
        this.#checksum &&= 0;
        this.#value = undefined;
      }
    } while (this.#bytesToSkip === 0 && (this.#isInline ? this.#readInline() : this.#readItem()));
    return values;
  }

  #hashScript(count: number): void {
    if (this.#script === undefined) return;
    const bytes = this.#buffer.subarray(0, Math.min(count, this.#script.left));
    this.#script.hash.update(bytes);
    this.#script.left -= bytes.length;
  }

  #advance(count: number): void {
    if (this.#checksum !== undefined && count > 0)
      this.#checksum = crc32(this.#buffer.subarray(0, count), this.#checksum);
    this.#buffer = this.#buffer.subarray(count);
  }

  get #isInline(): boolean {
    return this.#isClient && this.#value === undefined && this.#buffer.toString('latin1', 0, 1) !== '*';
  }

  /** A command as people type it: words on a line. False if the line has not arrived yet. */
  #readInline(): boolean {
    const end = this.#buffer.indexOf('\n');
    const line = this.#buffer.toString('utf8', 0, end < 0 ? undefined : end);
    if (line.length > LINE_MAX || /[^\P{Cc}\s]/u.test(line)) throw new RangeError('not a value of RESP');
    if (end < 0) return false;
    this.#buffer = this.#buffer.subarray(end + 1);
    const words = [...line.matchAll(INLINE_WORD)].map((word) => word.at(1) ?? word.at(2) ?? word[0]);
    const strings = words.slice(0, KEPT.strings).map((word) => showValue(Buffer.from(word)));
    this.#value = { type: '*', size: words.length, strings };
    return true;
  }

  /** False if the item's header, or the part of its content that is kept, has not arrived yet. */
  #readItem(): boolean {
    const buffer = this.#buffer;
    const lineEnd = buffer.indexOf('\r\n');
    if (lineEnd < 0 && buffer.length <= LINE_MAX) return false;
    const type = buffer.toString('latin1', 0, 1);
    const line = buffer.subarray(1, lineEnd);
    const size = readSize(type, line);
    const isBlob = BLOBS.includes(type);
    const isKnownType = isBlob || SIMPLE.includes(type) || type in AGGREGATES;
    if (lineEnd < 0 || !Number.isInteger(size) || !isKnownType) throw new RangeError('not a value of RESP');
    const start = lineEnd + 2;
    const kept = isBlob ? Math.min(size, KEPT.bytes) : 0;
    if (buffer.length < start + kept) return false;
    this.#advance(start);
    this.#bytesToSkip = isBlob && size >= 0 ? size + 2 : 0;
    this.#addItem(type, size, isBlob ? buffer.subarray(start, start + kept) : line);
    return true;
  }

  #addItem(type: string, size: number, content: Buffer): void {
    const children = Math.max(0, size) * (AGGREGATES[type] ?? 0);
    if (this.#ignoredItems > 0) {
      this.#ignoredItems += children - (type === ATTRIBUTE ? 0 : 1);
      return;
    }
    if (type === ATTRIBUTE || (type === PUSH && this.#value !== undefined)) {
      this.#ignoredItems = children;
      return;
    }
    if (this.#value === undefined) {
      this.#value = { type, size, strings: [] };
      this.#missingItems = 1;
    }
    this.#missingItems += children - 1;
    const { strings } = this.#value;
    const isScript = this.#isClient && strings.length === 1 && strings[0].toUpperCase() === 'EVAL';
    if (isScript) this.#script = { hash: createHash('sha1'), left: Math.max(0, size) };
    if (strings.length >= KEPT.strings) return;
    if (size < 0) strings.push('nil');
    else if (!(type in AGGREGATES)) strings.push(showValue(content));
  }
}

/** The length of a blob or an aggregate, 0 for a simple value, and -1 for nil. */
function readSize(type: string, line: Buffer): number {
  if (type === NULL) return -1;
  return SIMPLE.includes(type) ? 0 : Number(line.toString());
}
