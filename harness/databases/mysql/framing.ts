/**
 * The framing of the protocol of MySQL and MariaDB. A statement is a command that gets a response, other than a login.
 * Of the handshake, it reads the connection's id, the database, and the capabilities, which change later packets.
 *
 * Packets have no types. What one means depends on the command and on the packets before it, so each response is read
 * by a generator that gets one packet at each `yield`.
 */
import { crc32 } from 'node:zlib';
import { HIDDEN, hidePasswords } from '../../base/passwords.ts';
import {
  type Framed,
  type FramedReply,
  type Framing,
  type GetEffects,
  type Outcome,
  toFailure,
} from '../framing.ts';
import type { Part } from '../sql/reader.ts';
import { readCommandTag, toFramed } from '../sql/statement.ts';
import {
  CAPABILITY,
  FULL_BYTES,
  Fields,
  PROTOCOL_VERSION,
  type Packet,
  Packets,
  UNSIGNED,
  USER_OFFSET,
  hasBit,
} from './packets.ts';
import { type Prepared, type Request, Requests, readDatabase } from './requests.ts';
import type { Sql } from './sql.ts';
import { MysqlWrites, countsRows, isProcedural } from './writes.ts';

const HEAD = { ok: 0x00, upload: 0xfb, end: 0xfe, error: 0xff };
const STATUS = { inTransaction: 0x01, moreResults: 0x08, cursor: 0x40 };
/** MariaDB reports the progress of a statement as errors with this code. */
const PROGRESS_REPORT = 0xff_ff;
/** A deadlock, and a row that has changed since the snapshot. Other errors undo only their statement. */
const ROLLBACK_ERRORS = [1213, 1020];
/** Inside a transaction, these do what COMMIT does. */
const IMPLICIT_COMMIT =
  /^(?:unlock tables?|set (?:session |@@(?:session\.)?)?autocommit ?= ?(?:1|on|true)) ?;?$/i;
/** The server commits before it runs one of these, so also if that fails. */
const SCHEMA_CHANGE = /^(?:create|alter|drop|rename|truncate) (?!(?:or replace )?temporary|prepare)/;
const SYNTAX_ERROR = 1064;
const NO_SUCH_TABLE = 1146;
const UNSIGNED_COLUMN = 0x20;
const VALUES_MAX = 4;
/** Columns are not read by name, so any other value could be a secret. */
const SMALL_NUMBER = /^(?:-?\d{1,5}(?:\.\d+)?|null)$/;
const NO_SQL: Part = { verb: '', kind: 'read', functions: [] };

/** A parser of one response. Each `yield` evaluates to the server's next packet. */
type PacketParser<T> = Generator<void, T, Packet>;

interface Result {
  readonly status: number;
  /** The number of rows that were changed or returned. */
  readonly rows: number;
  /** Present for a result set: the beginning of its first row. */
  readonly values?: readonly string[];
}

/** An error packet, which may come at any point of a response. It is thrown into the response's parser. */
class ServerError extends Error {
  readonly code: number;

  constructor(body: Buffer) {
    super(body.toString('utf8', 3).replace(/^#.{5}/, ''));
    this.code = body.readUInt16LE(1);
  }
}

export class MysqlFraming implements Framing {
  backend: number | undefined;
  readonly #client = new Packets();
  readonly #server = new Packets();
  readonly #requests = new Requests();
  readonly #writes: MysqlWrites;
  readonly #waiting: Request[] = [];
  #response: PacketParser<Outcome> | undefined;
  /** Undefined until the server has greeted. */
  #serverCapabilities: number | undefined;
  #hasSentLogin = false;
  /** Whether a list of columns ends with an EOF packet. Otherwise, rows end with the fields of an OK packet. */
  #hasEof = true;
  #isUploading = false;
  #database: string | undefined;
  /** The checksum of the rows in the current response. */
  #checksum = 0;

  constructor(getEffects: GetEffects = () => undefined) {
    this.#writes = new MysqlWrites(getEffects);
  }

  get isInTransaction(): boolean {
    return this.#writes.isInTransaction;
  }

  sent(bytes: Buffer): Framed[] {
    if (this.#serverCapabilities === undefined) throw new RangeError('the server of MySQL speaks first');
    const statements: Framed[] = [];
    for (const packet of this.#client.read(bytes)) {
      if (!this.#hasSentLogin) this.#readLogin(this.#serverCapabilities, packet.body);
      // During LOAD DATA LOCAL, sequence numbers wrap around to 0 and begin no command. An empty packet ends the file.
      else if (this.#isUploading) this.#isUploading = packet.length > 0;
      else if (packet.sequence === 0) {
        const request = this.#requests.read(packet);
        if (request !== undefined) this.#waiting.push(request);
        if (request?.sql !== undefined) statements.push(this.#frame(request.sql));
      }
    }
    return statements;
  }

  received(bytes: Buffer, wantsChecksums = false): FramedReply[] {
    this.#server.hasChecksums = wantsChecksums;
    return [...this.#server.read(bytes)].flatMap((packet) => {
      if (this.#serverCapabilities !== undefined) return this.#receive(packet) ?? [];
      ({ capabilities: this.#serverCapabilities, id: this.backend } = readGreeting(packet));
      return [];
    });
  }

  #frame(sql: Sql): Framed {
    const framed = { ...toFramed(sql), source: sql.source, database: sql.database ?? this.#database };
    if (!this.isInTransaction) return framed;
    // Inside a transaction, BEGIN first commits that transaction.
    if (sql.reading.kind === 'begin') return { ...framed, reading: { kind: 'commit', control: 'begin' } };
    return IMPLICIT_COMMIT.test(sql.text) ? { ...framed, reading: { kind: 'commit' } } : framed;
  }

  #readLogin(offered: number, login: Buffer): void {
    const agreed = offered & login.readUInt32LE();
    const isEncoded = agreed & (CAPABILITY.tls | CAPABILITY.compress | CAPABILITY.zstd);
    if (isEncoded || !(agreed & CAPABILITY.protocol41))
      throw new RangeError('the connection is encrypted or compressed');
    this.#hasSentLogin = true;
    this.#hasEof = (agreed & CAPABILITY.deprecateEof) === 0;
    this.#requests.hasAttributes = (agreed & CAPABILITY.attributes) !== 0;
    if (agreed & CAPABILITY.database) this.#database = readDatabase(new Fields(login, USER_OFFSET));
    this.#waiting.push({ awaits: 'login' });
  }

  #receive(packet: Packet): FramedReply | undefined {
    const request = this.#waiting.at(0);
    const serverError = packet.body[0] === HEAD.error ? new ServerError(packet.body) : undefined;
    // A packet without a request is the error with which the server closes an idle connection.
    if (request === undefined || serverError?.code === PROGRESS_REPORT) return undefined;
    if (this.#response === undefined) {
      this.#response = this.#readResponse(request);
      // Runs the parser up to its first `yield`.
      this.#response.next();
    }
    const step = serverError === undefined ? this.#response.next(packet) : this.#response.throw(serverError);
    if (step.done !== true) return undefined;
    this.#response = undefined;
    this.#waiting.shift();
    const effect = this.#writes.judge();
    if (serverError === undefined) this.#database = (request.sql ?? request).database ?? this.#database;
    const checksum = this.#server.hasChecksums && { checksum: this.#checksum };
    return request.sql && { ...step.value, ...effect, ...checksum };
  }

  *#readResponse({ awaits, sql, prepared, rollsBack }: Request): PacketParser<Outcome> {
    const parts = [...(sql?.parts ?? [])];
    this.#checksum = 0;
    if (rollsBack === true) this.#writes.rollBack();
    try {
      if (awaits === 'results') return yield* this.#readResults(parts, prepared);
      if (awaits === 'rows') {
        const { rows } = yield* this.#readRows(yield, () => []);
        return readCommandTag(`${rows} rows`);
      }
      if (awaits === 'login') yield* skipUntilOk();
      // A response of one packet, whose content does not matter.
      else if (prepared === undefined) yield;
      else yield* this.#readPrepared(prepared);
      return readCommandTag('ok');
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      this.#writes.fail(parts.at(0) ?? NO_SQL, ROLLBACK_ERRORS.includes(error.code));
      if (error.code !== SYNTAX_ERROR && SCHEMA_CHANGE.test(sql?.source ?? '')) this.#writes.commit();
      const message = hideQuotedSecrets(error.message, sql?.secrets ?? []);
      return toFailure(message, error.code === NO_SUCH_TABLE ? message : undefined, `error ${error.code}`);
    }
  }

  /** Reads one result for each statement of a text. It removes finished `parts`, so an error belongs to the first. */
  *#readResults(parts: Part[], prepared: Prepared | undefined): PacketParser<Outcome> {
    for (;;) {
      const result = yield* this.#readResult(prepared);
      const part = parts.at(0) ?? NO_SQL;
      this.#writes.succeed(part, result.rows, (result.status & STATUS.inTransaction) !== 0);
      if (!(result.status & STATUS.moreResults)) return describeResult(part, result);
      // A procedure may return result sets before its own result, which has no values.
      const isFromInsideProcedure = isProcedural(part.verb) && result.values !== undefined;
      if (parts.length > 1 && !isFromInsideProcedure) parts.shift();
    }
  }

  *#readResult(prepared: Prepared | undefined): PacketParser<Result> {
    let { body } = yield;
    if (body[0] === HEAD.upload) {
      this.#isUploading = true;
      ({ body } = yield);
    }
    if (body[0] === HEAD.ok || body[0] === HEAD.end) return this.#readEnd(body);
    const fields = new Fields(body, 0);
    const count = fields.number();
    // Both servers can leave out columns that the client knows, and then say in a further byte whether they do.
    const hasColumns = !fields.hasMore || fields.integer(1) === 1;
    const types = hasColumns ? yield* readColumnTypes(count) : (prepared?.columnTypes ?? []);
    if (prepared !== undefined) prepared.columnTypes = types;
    if (this.#hasEof) {
      const end = this.#readEnd((yield).body);
      if (end.status & STATUS.cursor) return end;
    }
    return yield* this.#readRows(yield, (row) => (prepared ? readBinaryRow(row, types) : readTextRow(row)));
  }

  *#readRows(first: Packet, readValues: (row: Buffer) => string[]): PacketParser<Result> {
    let rows = 0;
    let packet = first;
    // A row whose first value has 16 MiB or more begins with the same byte as the end packet, so the length decides.
    for (; packet.body[0] !== HEAD.end || packet.length >= FULL_BYTES; packet = yield) {
      rows++;
      this.#checksum = crc32(String(packet.checksum), this.#checksum);
    }
    return { ...this.#readEnd(packet.body), rows, values: rows === 0 ? [] : readValues(first.body) };
  }

  /** An OK packet, or an EOF packet. */
  #readEnd(body: Buffer): Result {
    if (body[0] === HEAD.end && this.#hasEof) return { status: body.readUInt16LE(3), rows: 0 };
    const fields = new Fields(body, 1);
    const rows = fields.number();
    // The last insert ID.
    fields.number();
    return { status: fields.integer(2), rows };
  }

  *#readPrepared(prepared: Prepared): PacketParser<void> {
    const { body } = yield;
    this.#requests.register(body.readUInt32LE(1), prepared);
    prepared.parameters = body.readUInt16LE(7);
    // With MySQL's optional metadata, this byte says whether any follows.
    const hasMetadata = body.at(12) !== 0;
    const columns = body.readUInt16LE(5);
    // The parameters are described first, in the format of columns. The real columns then replace their types.
    for (const count of [prepared.parameters, columns]) {
      prepared.columnTypes = hasMetadata ? yield* readColumnTypes(count) : [];
      if (count > 0 && this.#hasEof) yield;
    }
  }
}

/** A server with too many connections greets with an error. */
function readGreeting({ sequence, body }: Packet): { id: number; capabilities: number } {
  if (sequence !== 0 || body[0] !== PROTOCOL_VERSION) throw new RangeError('not a greeting of MySQL');
  const versionEnd = body.indexOf(0, 1);
  return {
    id: body.readUInt32LE(versionEnd + 1),
    capabilities: body.readUInt16LE(versionEnd + 14) | (body.readUInt16LE(versionEnd + 19) << 16),
  };
}

/** A login may exchange any number of packets with its plugin. */
function* skipUntilOk(): PacketParser<void> {
  let packet = yield;
  while (packet.body[0] !== HEAD.ok) packet = yield;
}

/** The definition of a column ends with its type, its flags and three more bytes. */
function* readColumnTypes(count: number): PacketParser<number[]> {
  const types: number[] = [];
  while (types.length < count) {
    const [type, flags] = (yield).body.subarray(-6);
    types.push(type | (flags & UNSIGNED_COLUMN ? UNSIGNED : 0));
  }
  return types;
}

function readTextRow(row: Buffer): string[] {
  const fields = new Fields(row, 0);
  const values: string[] = [];
  while (fields.hasMore && values.length < VALUES_MAX) values.push(fields.text());
  return values;
}

function readBinaryRow(row: Buffer, types: readonly number[]): string[] {
  const fields = new Fields(row, 1);
  // The first two bits are unused.
  const nulls = fields.bytes(Math.ceil((types.length + 2) / 8));
  return types.slice(0, VALUES_MAX).map((type, at) => (hasBit(nulls, at + 2) ? 'null' : fields.value(type)));
}

/** Formats the result like a command tag of PostgreSQL: `UPDATE 1`, `COMMIT`, or `SELECT 1: 5`. */
function describeResult({ verb }: Part, { rows, values }: Result): Outcome {
  if (values === undefined && !countsRows(verb)) return readCommandTag(verb.toUpperCase() || 'ok');
  const isNumeric = values?.every((value) => SMALL_NUMBER.test(value)) === true;
  const command = countsRows(verb) ? verb.toUpperCase() : 'SELECT';
  return readCommandTag(`${command} ${rows}`, isNumeric ? values : []);
}

/** An error may quote a secret, but cut or escaped. So a secret's first characters in the message are enough. */
function hideQuotedSecrets(message: string, secrets: readonly string[]): string {
  const hasSecret = secrets.some((secret) => message.includes(secret.split(/['"\\]/, 1)[0].slice(0, 3)));
  return hidePasswords(hasSecret ? message.replace(/'.*'/s, `'${HIDDEN}'`) : message);
}
