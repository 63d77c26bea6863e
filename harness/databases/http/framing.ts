/**
 * HTTP/1.1 as statements: a request is its method, its path and the start of its body. Headers are left out, because
 * they carry the logins. Every request that is not a read counts as a commit, whatever its status.
 */
import { crc32 } from 'node:zlib';
import { HTTPParser, type OnHeadersCompleteParser } from 'http-parser-js';
import { decodeIfText } from '../../base/binary.ts';
import { decodeStart } from '../../base/content-coding.ts';
import { hidePasswords } from '../../base/passwords.ts';
import type { Reading, Reply } from '../../history/external/statement.ts';
import { type Framed, type FramedReply, type Framing, TEXT_MAX } from '../framing.ts';

const READ_METHODS = ['GET', 'HEAD', 'OPTIONS'];
/** What tells the parser that a message ends with its headers. */
const SKIP_BODY = 1;
const NOT_HTTP = 'this is not HTTP';

/** The parser counts all bytes of a piece against its limit for headers, which is 80 KiB. */
const PIECE_BYTES = 16 * 1024;

type Head = Parameters<OnHeadersCompleteParser>[0];
type Parser = InstanceType<typeof HTTPParser>;

HTTPParser.methods.push('QUERY');

export class HttpFraming implements Framing {
  readonly isInTransaction = false;
  /** The methods of the requests that have no response yet. */
  readonly #methods: string[] = [];
  readonly #requests = new HTTPParser(HTTPParser.REQUEST);
  readonly #responses = new HTTPParser(HTTPParser.RESPONSE);
  readonly #statements: Framed[] = [];
  readonly #replies: FramedReply[] = [];
  #hasBegun = false;

  constructor() {
    this.#followRequests();
    this.#followResponses();
  }

  sent(bytes: Buffer): Framed[] {
    // The parser waits for a line break, which another protocol may never send.
    this.#hasBegun ||= /[A-Z]/.test(bytes.toString('latin1', 0, 1));
    if (!this.#hasBegun) throw new Error(NOT_HTTP);
    parse(this.#requests, bytes);
    return this.#statements.splice(0);
  }

  received(bytes: Buffer): FramedReply[] {
    parse(this.#responses, bytes);
    return this.#replies.splice(0);
  }

  #followRequests(): void {
    let head: Head;
    let bodyStart: Buffer;
    this.#requests[HTTPParser.kOnHeadersComplete] = (given) => {
      head = given;
      noteChunks(this.#requests, head);
      bodyStart = Buffer.alloc(0);
    };
    this.#requests[HTTPParser.kOnBody] = (chunk) => {
      bodyStart = Buffer.concat([bodyStart, chunk.subarray(0, TEXT_MAX - bodyStart.length)]);
    };
    this.#requests[HTTPParser.kOnMessageComplete] = () => {
      const method = HTTPParser.methods[head.method];
      this.#methods.push(method);
      const path = hidePasswords(head.url);
      const body = showBody(decodeStart(bodyStart, findHeader(head, /^content-encoding$/i)));
      const text = `${method} ${path} ${body}`.trimEnd().slice(0, TEXT_MAX);
      this.#statements.push({ text, reading: readRequest(method, path) });
    };
  }

  #followResponses(): void {
    let status = '';
    let checksum = 0;
    const addReply = (): void => {
      if (status.startsWith('1')) return;
      const isCommit = !READ_METHODS.includes(this.#methods.shift() ?? 'GET');
      this.#replies.push({ outcome: status, reply: readStatus(status), checksum, isCommit });
    };
    this.#responses[HTTPParser.kOnHeadersComplete] = (head) => {
      status = String(head.statusCode);
      checksum = 0;
      noteChunks(this.#responses, head);
      if (status === '101') throw new Error('the connection has changed to another protocol');
      if (this.#methods[0] === 'HEAD' || /^(?:1..|204|304)$/.test(status)) return SKIP_BODY;
      // A body without a length lasts until the connection closes. The reply is reported now, while the proxy can still
      // drop it.
      if (findHeader(head, /^(?:content-length|transfer-encoding)$/i) === undefined) addReply();
      return undefined;
    };
    this.#responses[HTTPParser.kOnBody] = (chunk) => (checksum = crc32(chunk, checksum));
    this.#responses[HTTPParser.kOnMessageComplete] = addReply;
  }
}

export function readRequest(method: string, path: string): Reading {
  const table = `${method} ${path.split('?', 1)[0]}`.slice(0, TEXT_MAX);
  return READ_METHODS.includes(method) ? { kind: 'read' } : { kind: 'write', tables: [['request', table]] };
}

/** A service that refuses a call has not carried it out. After a 5xx, it may have. */
export const readStatus = (status: string): Reply => ({ status: 'ok', isNoOp: status.startsWith('4') });

function parse(parser: Parser, bytes: Buffer): void {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES)
    if (parser.execute(bytes.subarray(at, at + PIECE_BYTES)) instanceof Error) throw new Error(NOT_HTTP);
}

/** The parser misses `gzip, chunked`, and the chunks of a request that offers an upgrade, as Java's client does. */
function noteChunks(parser: Parser, head: Head): void {
  const isChunked = /chunked/i.test(findHeader(head, /^transfer-encoding$/i) ?? '');
  Object.assign(parser, { isChunked });
}

/** The parser's headers alternate between names and values. */
function findHeader({ headers }: Head, name: RegExp): string | undefined {
  return headers.find((_, at) => at % 2 === 1 && name.test(headers[at - 1]));
}

function showBody(body: Buffer): string {
  const text = decodeIfText(body.subarray(0, TEXT_MAX), true);
  return text === undefined ? '(binary)' : hidePasswords(text.replaceAll(/\s+/g, ' '));
}
