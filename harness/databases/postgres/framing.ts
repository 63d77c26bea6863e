/**
 * The framing of PostgreSQL's protocol, version 3. A statement is a simple query, or the Execute of an extended one.
 * Of a login, only the name of the database is read.
 *
 * Responses do not name their requests, and the server ignores some requests: all up to the next Sync after an error,
 * and each Sync during a COPY. So every request waits in a queue until its response comes, or is known not to.
 */
import { HIDDEN, hidePasswords } from '../../base/passwords.ts';
import {
  type Framed,
  type FramedReply,
  type Framing,
  type GetEffects,
  type Outcome,
  toFailure,
  withoutReply,
} from '../framing.ts';
import { addValues, label, readCommandTag, toFramed } from '../sql/statement.ts';
import { Messages, findStartupParameter, readIntegers, readValues } from './messages.ts';
import { type Sql, readMessage } from './sql.ts';
import { PostgresWrites } from './writes.ts';

/** The codes of SSLRequest and GSSENCRequest. The server responds to them with a single byte. */
const ENCRYPTION_REQUESTS = [80_877_103, 80_877_104];
const REFUSED = 'N'.charCodeAt(0);
// prettier-ignore
const CLIENT = {
  startup: '', query: 'Q', parse: 'P', bind: 'B', describe: 'D', execute: 'E', close: 'C', sync: 'S', functionCall: 'F',
  copyDone: 'c', copyFail: 'f',
};
// prettier-ignore
const SERVER = {
  ready: 'Z', backendKey: 'K', dataRow: 'D', parameterTypes: 't', copyIn: 'G', error: 'E', commandComplete: 'C',
};
const FIRST_ROW_VALUES_MAX = 4;
/** For each request, the types of the responses that complete it. */
const FINAL_RESPONSES: Readonly<Partial<Record<string, string>>> = {
  [CLIENT.parse]: '1', // ParseComplete
  [CLIENT.bind]: '2', // BindComplete
  [CLIENT.close]: '3', // CloseComplete
  [CLIENT.describe]: 'Tn', // RowDescription, NoData
  [CLIENT.execute]: 'CIs', // CommandComplete, EmptyQueryResponse, PortalSuspended
};
const AWAITS_READY = [CLIENT.query, CLIENT.functionCall, CLIENT.sync];
/** The requests that get a response, and CopyDone, which shows where a COPY ends. */
const QUEUED = [...Object.keys(FINAL_RESPONSES), ...AWAITS_READY, CLIENT.copyDone];
/** The outcomes of EmptyQueryResponse, PortalSuspended and FunctionCallResponse. */
const UNTAGGED: Readonly<Partial<Record<string, string>>> = { I: 'ok', s: 'suspended', V: 'FUNCTION' };

interface Request {
  readonly type: string;
  /** Present if the request is a statement. */
  readonly sql: Sql | undefined;
  /** For the Describe of a prepared statement: its parameter types, which the response completes. */
  readonly described: number[] | undefined;
  outcome?: Outcome;
  checksum?: number | undefined;
}

export class PostgresFraming implements Framing {
  isInTransaction = false;
  backend: number | undefined;
  readonly #client = new Messages(false);
  readonly #server = new Messages(true);
  readonly #writes: PostgresWrites;
  readonly #prepared = new Map<string, Sql>();
  /**
   * The OIDs of each statement's parameters, by `S` and its name, as in Describe and Close. Some drivers name the types
   * in Parse, and others ask the server.
   */
  readonly #types = new Map<string, number[]>();
  readonly #portals = new Map<string, Sql>();
  /** The last Parse since the last Sync, and whether an Execute has come since then. */
  #parsed: Sql | undefined;
  #hasExecuted = false;
  #database: string | undefined;
  #awaitsEncryption = false;
  #isCopying = false;
  /** The requests since the server was last ready, and how many of them have their responses. */
  readonly #requests: Request[] = [];
  #answered = 0;
  /** What the server has said since it was last ready. */
  readonly #outcomes: string[] = [];
  #firstRow: string[] | undefined;

  constructor(getEffects: GetEffects = () => undefined) {
    this.#writes = new PostgresWrites(getEffects);
  }

  sent(bytes: Buffer): Framed[] {
    const statements: Sql[] = [];
    for (const [given, body] of this.#client.read(bytes)) {
      const type = given === CLIENT.copyFail ? CLIENT.copyDone : given;
      if (this.#isCopying && (type === CLIENT.sync || type === CLIENT.copyDone)) {
        if (type === CLIENT.copyDone) this.#isCopying = false;
        continue;
      }
      const sql = this.#readRequest(type, body);
      const described = type === CLIENT.describe ? this.#types.get(body.toString().slice(0, -1)) : undefined;
      if (QUEUED.includes(type)) this.#requests.push({ type, sql, described });
      if (sql !== undefined) statements.push(sql);
    }
    return statements.map((sql) => ({ ...toFramed(sql), source: sql.source, database: this.#database }));
  }

  received(bytes: Buffer, wantsChecksums = false): FramedReply[] {
    if (wantsChecksums) this.#server.checksum ??= 0;
    if (this.#awaitsEncryption) {
      if (bytes[0] !== REFUSED) throw new RangeError('the connection is encrypted');
      this.#awaitsEncryption = false;
      return this.received(bytes.subarray(1));
    }
    return [...this.#server.read(bytes)].flatMap(([type, body]) => this.#readResponse(type, body));
  }

  #readRequest(type: string, body: Buffer): Sql | undefined {
    // Parse, Bind, Close and Execute begin with the name of a statement or a portal. Bind then names its statement.
    const [first = '', second = ''] = /^[PBCE]$/.test(type) ? body.toString().split('\0', 2) : [];
    if (type === CLIENT.startup) {
      this.#awaitsEncryption = ENCRYPTION_REQUESTS.includes(body.readInt32BE(0));
      this.#client.hasTypes = !this.#awaitsEncryption;
      this.#database = findStartupParameter(body, 'database') ?? findStartupParameter(body, 'user');
    } else if (type === CLIENT.parse) {
      this.#parsed = readMessage(body, 1);
      this.#prepared.set(first, this.#parsed);
      this.#types.set(`S${first}`, readIntegers(body, skipTwoStrings(body), 4));
    } else if (type === CLIENT.close) {
      (first.startsWith('S') ? this.#prepared : this.#portals).delete(first.slice(1));
      this.#types.delete(first);
    } else if (type === CLIENT.bind) {
      const sql = this.#prepared.get(second) ?? createUnknownSql(second);
      this.#portals.set(first, bind(sql, body, this.#types.get(`S${second}`)));
    } else if (type === CLIENT.execute) {
      this.#hasExecuted = true;
      return this.#portals.get(first) ?? createUnknownSql(first);
    } else if (AWAITS_READY.includes(type)) {
      const onlyParsed = this.#hasExecuted ? undefined : this.#parsed;
      this.#hasExecuted = false;
      this.#parsed = undefined;
      if (type === CLIENT.query) return readMessage(body, 0);
      if (type === CLIENT.functionCall) return label('(function call)');
      // A driver that only describes a statement waits for the server too.
      return onlyParsed && label(`(prepare) ${onlyParsed.text}`);
    }
    return undefined;
  }

  #readResponse(type: string, body: Buffer): FramedReply[] {
    while (this.#requests.at(this.#answered)?.type === CLIENT.copyDone) this.#answered++;
    const request = this.#requests.at(this.#answered);
    if (type === SERVER.ready) return this.#finish(request, body.toString() !== 'I');
    if (type === SERVER.backendKey) this.backend = body.readInt32BE(0);
    if (request === undefined) return [];
    if (type === SERVER.dataRow && body.readInt16BE(0) > 0)
      this.#firstRow ??= readValues(body, 0).slice(0, FIRST_ROW_VALUES_MAX);
    else if (type === SERVER.parameterTypes)
      request.described?.splice(0, Infinity, ...readIntegers(body, 0, 4));
    else if (type === SERVER.copyIn) this.#beginCopy();
    else if (type === SERVER.error) this.#isCopying = false;
    const outcome = type === SERVER.error ? this.#readError(body) : this.#readTag(type, body);
    if (outcome !== undefined) {
      request.outcome = outcome;
      this.#outcomes.push(outcome.outcome);
      this.#firstRow = undefined;
      request.checksum = this.#server.checksum;
      // A simple query may have several results, which share one checksum.
      if (request.type !== CLIENT.query) this.#server.checksum &&= 0;
    }
    if (FINAL_RESPONSES[request.type]?.includes(type) === true) this.#answered++;
    return [];
  }

  /** The server ignores each Sync during a COPY, so this removes those that the client has already sent. */
  #beginCopy(): void {
    const next = this.#answered + 1;
    while (this.#requests.at(next)?.type === CLIENT.sync) this.#requests.splice(next, 1);
    this.#isCopying = this.#requests.at(next)?.type !== CLIENT.copyDone;
    if (!this.#isCopying) this.#requests.splice(next, 1);
  }

  #readTag(type: string, body: Buffer): Outcome | undefined {
    const tag = type === SERVER.commandComplete ? body.toString().slice(0, -1) : UNTAGGED[type];
    return tag === undefined ? undefined : readCommandTag(tag, this.#firstRow);
  }

  #readError(body: Buffer): Outcome {
    const secrets = this.#requests.flatMap(({ sql }) => sql?.secrets ?? []);
    const message = hidePasswords(/(?:^|\0)M([^\0]*)/.exec(body.toString())?.[1] ?? '');
    const isSecret = (value: string): boolean =>
      secrets.some((secret) => value.startsWith(secret.replace(/…$/, '')));
    const shown = message.replaceAll(/"(.*?)"/g, (quoted, value: string) =>
      isSecret(value) ? `"${HIDDEN}"` : quoted,
    );
    // After an error, each further statement of the transaction gets 25P02.
    const sqlState = /(?:^|\0)C(?!25P02)(\w{5})\0/.exec(body.toString())?.[1];
    const missingTable = /^relation .* does not exist/.exec(shown)?.[0];
    return toFailure(shown, missingTable, sqlState && `SQLSTATE ${sqlState}`);
  }

  /**
   * Handles ReadyForQuery, which ends a batch of requests. Returns a reply for each statement of the batch. Only the
   * last reply can commit, because the batch commits at its end.
   *
   * @param current the first request without a complete response. If it has an outcome, it is a query or has failed.
   */
  #finish(current: Request | undefined, isInTransaction: boolean): FramedReply[] {
    this.isInTransaction = isInTransaction;
    this.#server.checksum &&= 0;
    // The end of the login belongs to no request.
    if (current === undefined || (current.type !== CLIENT.sync && current.outcome === undefined)) return [];
    // After an error, the server skips all requests up to the next Sync, so these belong to the batch too.
    const end = AWAITS_READY.includes(current.type)
      ? this.#answered
      : this.#requests.findIndex(({ type }, at) => at > this.#answered && type === CLIENT.sync);
    const batch = this.#requests.splice(0, end + 1);
    const statements = batch.filter(({ sql }) => sql !== undefined);
    // A Parse or a Bind fails on behalf of the next statement, and a Sync on behalf of the last.
    const next = batch.slice(this.#answered).find(({ sql }) => sql !== undefined);
    const blamed = next ?? statements.at(-1);
    if (blamed !== undefined && current.outcome !== undefined) blamed.outcome = current.outcome;
    this.#answered = 0;
    // A portal ends with its transaction.
    if (!isInTransaction && this.#requests.length === 0) this.#portals.clear();
    const texts = statements.flatMap(({ sql }) => sql ?? []);
    const effect = this.#writes.judge(texts, this.#outcomes.splice(0), isInTransaction);
    const defaultOutcome = current.outcome === undefined ? readCommandTag('ok') : withoutReply('skipped');
    return statements.map(({ outcome = defaultOutcome, checksum }, at) => ({
      ...outcome,
      checksum,
      ...(at === statements.length - 1 ? effect : { isCommit: false }),
    }));
  }
}

/** A statement or a portal that was made in SQL, with PREPARE or DECLARE. Any of its values may be a secret. */
function createUnknownSql(name: string): Sql {
  return {
    ...label(name),
    reading: { kind: 'write', isPartial: true },
    source: 'execute',
    names: new Map(),
  };
}

/** The position after the two strings that begin a Parse or a Bind, or the end of a body that was cut before. */
function skipTwoStrings(body: Buffer): number {
  return body.indexOf(0, body.indexOf(0) + 1) + 1 || body.length;
}

/** The statement with the values of this Bind message: `SELECT $1 -- 5`. */
function bind(sql: Sql, message: Buffer, types: readonly number[] = []): Sql {
  const formatsAt = skipTwoStrings(message);
  const formats = readIntegers(message, formatsAt, 2);
  // A single format applies to all values.
  const binaryTypes = types.map((oid, at) => (formats[formats.length === 1 ? 0 : at] === 1 ? oid : 0));
  const values = readValues(message, formatsAt + 2 + 2 * formats.length, binaryTypes);
  const { names } = sql;
  return addValues(sql, values, names && ((at) => names.get(`$${at + 1}`)));
}
