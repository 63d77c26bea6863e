/**
 * HTTP/1.1 as statements: a request is its method, its path and the start of its body. Headers are left out, because
 * they carry the logins. Every request that is not a read counts as a commit, whatever its status.
 */
import { crc32 } from 'node:zlib';
import { hidePasswords } from '../../base/passwords.ts';
import type { Reading, Reply } from '../../history/external/statement.ts';
import { type Framed, type FramedReply, type Framing, TEXT_MAX } from '../framing.ts';

const REQUEST_LINE = /^([A-Z]+) (\S+) HTTP\/1\.\d$/;
const STATUS_LINE = /^HTTP\/1\.\d (\d{3})\b/;
const READS = ['GET', 'HEAD', 'OPTIONS'];
const LINE_MAX = 65_536;

interface Message {
  readonly firstLine: string;
  /** The first bytes of the body. */
  readonly body: Buffer;
  /** Of the whole body. */
  readonly checksum: number;
}

/** Splits one direction of a connection into messages. Throws if the bytes are not HTTP. */
class MessageReader {
  readonly #parser: Generator<Message | undefined, never>;
  #bytes: Buffer = Buffer.alloc(0);
  #checksum = 0;

  /** @param mayHaveBody says whether the message with this first line can have a body; throws if the line is wrong */
  constructor(mayHaveBody: (firstLine: string) => boolean) {
    this.#parser = this.#parse(mayHaveBody);
  }

  read(bytes: Buffer, take: (message: Message) => void): void {
    this.#bytes = Buffer.concat([this.#bytes, bytes]);
    for (let message; (message = this.#parser.next().value) !== undefined;) take(message);
  }

  /** Yields undefined while it waits for bytes. */
  *#parse(mayHaveBody: (firstLine: string) => boolean): Generator<Message | undefined, never> {
    for (;;) {
      const firstLine = yield* this.#readLine(/^[A-Z]/);
      const hasBody = mayHaveBody(firstLine);
      let length = 0;
      let isChunked = false;
      for (let line; (line = yield* this.#readLine()) !== '';) {
        length = Number(/^content-length:\s*(\d+)/i.exec(line)?.[1] ?? length);
        isChunked ||= /^transfer-encoding:.*chunked/i.test(line);
      }
      const parts: Buffer[] = [];
      this.#checksum = 0;
      if (hasBody) yield* isChunked ? this.#readChunks(parts) : this.#readBytes(length, parts);
      yield { firstLine, body: Buffer.concat(parts), checksum: this.#checksum };
    }
  }

  *#readChunks(parts: Buffer[]): Generator<undefined, void> {
    for (let size; (size = parseInt(yield* this.#readLine(/^[\da-f]/i), 16)) > 0; yield* this.#readLine())
      yield* this.#readBytes(size, parts);
    while ((yield* this.#readLine()) !== '');
  }

  *#readBytes(count: number, parts: Buffer[]): Generator<undefined, void> {
    for (let left = count; left > 0;) {
      if (this.#bytes.length === 0) yield;
      const part = this.#bytes.subarray(0, left);
      if (part.length > 0) this.#checksum = crc32(part, this.#checksum);
      const room = TEXT_MAX - parts.reduce((sum, { length }) => sum + length, 0);
      if (room > 0) parts.push(part.subarray(0, room));
      this.#bytes = this.#bytes.subarray(part.length);
      left -= part.length;
    }
  }

  /** @param beginning lets another protocol fail at its first byte, although it may never send a line break */
  *#readLine(beginning = /^/): Generator<undefined, string> {
    for (;;) {
      const isWrong = this.#bytes.length > 0 && !beginning.test(this.#bytes.toString('latin1', 0, 1));
      const end = this.#bytes.indexOf('\r\n');
      if (isWrong || (end < 0 && this.#bytes.length > LINE_MAX)) throw new Error('this is not HTTP');
      if (end >= 0) {
        const line = this.#bytes.toString('latin1', 0, end);
        this.#bytes = this.#bytes.subarray(end + 2);
        return line;
      }
      yield;
    }
  }
}

export class HttpFraming implements Framing {
  readonly isInTransaction = false;
  /** The methods of the requests that have no response yet. */
  readonly #methods: string[] = [];
  readonly #requests = new MessageReader((line) => match(REQUEST_LINE, line).length > 0);
  readonly #responses = new MessageReader((line) => {
    const [status] = match(STATUS_LINE, line);
    if (status === '101') throw new Error('the connection has changed to another protocol');
    return this.#methods[0] !== 'HEAD' && !/^(?:1..|204|304)$/.test(status);
  });

  sent(bytes: Buffer): Framed[] {
    const statements: Framed[] = [];
    this.#requests.read(bytes, ({ firstLine, body }) => {
      const [method, path] = match(REQUEST_LINE, firstLine);
      this.#methods.push(method);
      const shown = hidePasswords(path);
      const text = `${method} ${shown} ${showBody(body)}`.trimEnd().slice(0, TEXT_MAX);
      statements.push({ text, reading: readRequest(method, shown) });
    });
    return statements;
  }

  received(bytes: Buffer): FramedReply[] {
    const replies: FramedReply[] = [];
    this.#responses.read(bytes, ({ firstLine, checksum }) => {
      const [status] = match(STATUS_LINE, firstLine);
      if (status.startsWith('1')) return;
      const isCommit = !READS.includes(this.#methods.shift() ?? 'GET');
      replies.push({ outcome: status, reply: readStatus(status), checksum, isCommit });
    });
    return replies;
  }
}

export function readRequest(method: string, path: string): Reading {
  const table = `${method} ${path.split('?', 1)[0]}`.slice(0, TEXT_MAX);
  return READS.includes(method) ? { kind: 'read' } : { kind: 'write', tables: [['request', table]] };
}

/** A service that refuses a call has not carried it out. After a 5xx, it may have. */
export const readStatus = (status: string): Reply => ({ status: 'ok', isNoOp: status.startsWith('4') });

function match(pattern: RegExp, line: string): string[] {
  const found = pattern.exec(line);
  if (found === null) throw new Error('this is not HTTP');
  return found.slice(1);
}

function showBody(body: Buffer): string {
  const text = body.toString().replaceAll(/\s+/g, ' ');
  return /\p{Cc}|\uFFFD./u.test(text) ? '(binary)' : hidePasswords(text);
}
