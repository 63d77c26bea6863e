/**
 * Reads one HTTP/1 response (RFC 9112) from the bytes of a connection, for direct.ts. It reports what Node's
 * client would, without the streams and the calls into C++ that make that client slow.
 */
import { decodeBody } from '../../base/content-coding.ts';
import type { HttpResponse } from '../../cluster/access.ts';

const STATUS_LINE = /^HTTP\/1\.([01]) (\d{3})(?: |$)/;
const HEADER_LINE = /^([\w!#$%&'*+.^`|~-]+):[ \t]*(.*?)[ \t]*$/;
const CHUNK_SIZE = /^[\da-f]+(?:;|$)/i;
/** Node.js does not reuse a connection that the server will close within a second. */
const SHORT_KEEP_ALIVE = /^timeout=[01]\b/;

/** Of these headers, Node.js keeps the first value. It joins the values of most others. */
// prettier-ignore
const SINGLE_HEADERS: ReadonlySet<string> = new Set([
  'age', 'content-type', 'etag', 'expires', 'last-modified', 'location', 'retry-after', 'server',
]);

const createParseError = (reason: string): Error => new Error(`Parse Error: ${reason}`);

export class ResponseReader {
  /** Whether the connection can carry another request after this response. */
  keepsAlive = false;
  readonly #isToHead: boolean;
  #expected: 'status' | 'header' | 'body' | 'size' | 'chunk' | 'chunk-end' | 'trailer' | 'nothing' = 'status';
  /** The start of a line whose end has not arrived. */
  #line = '';
  /** The missing bytes of the body or the chunk. Infinity if the body ends with the connection. */
  #missingBytes = 0;
  #status = 0;
  #headers: Record<string, string | string[] | undefined> = {};
  #isVersionOneZero = false;
  readonly #body: Buffer[] = [];

  constructor(method: string) {
    this.#isToHead = method === 'HEAD';
  }

  get hasHeaders(): boolean {
    return this.#expected !== 'status' && this.#expected !== 'header';
  }

  /** Returns the response once it is complete. Throws if the bytes are not HTTP, or the body cannot be decoded. */
  read(bytes: Buffer): HttpResponse | undefined {
    const text = bytes.toString('latin1');
    let at = 0;
    while (at < text.length && this.#expected !== 'nothing') {
      if (this.#expected === 'body' || this.#expected === 'chunk') {
        const count = Math.min(this.#missingBytes, text.length - at);
        this.#body.push(bytes.subarray(at, (at += count)));
        this.#missingBytes -= count;
        if (this.#missingBytes === 0) this.#expected = this.#expected === 'body' ? 'nothing' : 'chunk-end';
        continue;
      }
      const end = text.indexOf('\n', at) + 1;
      this.#line += text.slice(at, (at = end || text.length));
      if (end > 0) this.#endLine();
    }
    // A later request must not take surplus bytes for its response.
    if (at < text.length) this.keepsAlive = false;
    return this.#expected === 'nothing' ? this.#toResponse() : undefined;
  }

  /** Call at the server's FIN. Returns the response if its body ends that way. */
  end(): HttpResponse | undefined {
    return this.#missingBytes === Infinity ? this.#toResponse() : undefined;
  }

  #endLine(): void {
    if (!this.#line.endsWith('\r\n')) throw createParseError('Missing expected CR');
    const line = this.#line.slice(0, -2);
    this.#line = '';
    if (this.#expected === 'status') this.#readStatus(line);
    else if (this.#expected === 'size') this.#readSize(line);
    else if (this.#expected === 'chunk-end') {
      if (line !== '') throw createParseError('Expected LF after chunk data');
      this.#expected = 'size';
    } else if (this.#expected === 'trailer') {
      if (line === '') this.#expected = 'nothing';
    } else if (line === '') this.#beginBody();
    else this.#readHeader(line);
  }

  #readStatus(line: string): void {
    if (line === '') return;
    const match = STATUS_LINE.exec(line);
    if (match === null) throw createParseError('Expected HTTP/');
    this.#isVersionOneZero = match[1] === '0';
    this.#status = Number(match[2]);
    this.#headers = {};
    this.#expected = 'header';
  }

  #readHeader(line: string): void {
    const match = HEADER_LINE.exec(line);
    if (match === null) throw createParseError('Invalid header token');
    const name = match[1].toLowerCase();
    const value = match[2];
    const earlier = Object.hasOwn(this.#headers, name) ? this.#headers[name] : undefined;
    if (name === 'set-cookie') this.#headers[name] = [earlier ?? [], value].flat();
    else if (earlier === undefined) this.#headers[name] = value;
    else if (!SINGLE_HEADERS.has(name)) this.#headers[name] = `${String(earlier)}, ${value}`;
  }

  #beginBody(): void {
    const status = this.#status;
    // "100 Continue" and "103 Early Hints" come before the response.
    if (status >= 100 && status < 200) {
      this.#expected = 'status';
      return;
    }
    const headers = this.#headers as Record<string, string | undefined>;
    const { connection = '', 'content-length': length, 'transfer-encoding': encoding } = headers;
    if (length !== undefined && (encoding !== undefined || !/^\d+$/.test(length)))
      throw createParseError('Invalid Content-Length');
    if (this.#isToHead || status === 204 || status === 304) this.#expected = 'nothing';
    else if (/chunked$/i.test(encoding ?? '')) this.#expected = 'size';
    else {
      this.#missingBytes = Number(length ?? Infinity);
      this.#expected = this.#missingBytes === 0 ? 'nothing' : 'body';
    }
    const staysOpen = this.#isVersionOneZero ? /keep-alive/i.test(connection) : !/close/i.test(connection);
    this.keepsAlive =
      staysOpen && this.#missingBytes < Infinity && !SHORT_KEEP_ALIVE.test(headers['keep-alive'] ?? '');
  }

  #readSize(line: string): void {
    if (!CHUNK_SIZE.test(line)) throw createParseError('Invalid character in chunk size');
    this.#missingBytes = Number.parseInt(line, 16);
    this.#expected = this.#missingBytes === 0 ? 'trailer' : 'chunk';
  }

  #toResponse(): HttpResponse {
    const body = this.#body.length === 1 ? this.#body[0] : Buffer.concat(this.#body);
    const text = decodeBody(body, this.#headers['content-encoding']).toString();
    return { status: this.#status, headers: this.#headers, text };
  }
}
