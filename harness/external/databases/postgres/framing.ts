/**
 * The framing of PostgreSQL's protocol, version 3. A statement is a simple query, or the Execute of an extended one.
 * Login messages are skipped unread.
 *
 * Responses do not name their requests, and the server ignores some requests: all up to the next Sync after an error,
 * and each Sync during a COPY. So every request waits in a queue until its response comes, or is known not to.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { HIDDEN, hideInSql, hidePasswords, isSecret, namesSecret } from '../../../base/passwords.ts';
import { listSqlValues, toOneLine } from '../../../base/sql.ts';
import { type Framing, type GetEffects, type Reply, TEXT_MAX, addValues } from '../framing.ts';
import { KEPT_BYTES, Messages, readValues } from './messages.ts';
import { PostgresWrites, type Suspects, findSuspects } from './writes.ts';

/** The codes of SSLRequest and GSSENCRequest. The server responds to them with a single byte. */
const ENCRYPTION_REQUESTS = [80_877_103, 80_877_104];
const REFUSED = 'N'.charCodeAt(0);
/** The types of the responses that end a Parse, Bind, Close, Describe or Execute. */
const ENDED_BY: Readonly<Partial<Record<string, string>>> = { P: '1', B: '2', C: '3', D: 'Tn', E: 'CIs' };
/** Query, FunctionCall and Sync end with ReadyForQuery. */
const AWAITS_READY = 'QFS';
const COPY_END = 'c';
/** The outcomes of EmptyQueryResponse, PortalSuspended and FunctionCallResponse. */
const UNTAGGED: Readonly<Partial<Record<string, string>>> = { I: 'ok', s: 'suspended', V: 'FUNCTION' };
const KNOWN_MAX = 2000;
const LONG_SELECT = /^(SELECT \S+) (?:(?! FROM |SELECT ).){100,} (FROM )/i;

interface Sql {
  readonly text: string;
  /** As it was sent, so it may hold secrets. */
  readonly source?: string;
  readonly suspects?: Suspects;
  /** The names of each parameter, if any may be a secret. */
  readonly names?: ReadonlyMap<string, string>;
  /** The secrets among its values. An error may quote them. */
  readonly secrets?: readonly string[];
}

interface Request {
  readonly type: string;
  /** Present if the request is a statement. */
  readonly sql: Sql | undefined;
  outcome?: string;
}

export class PostgresFraming implements Framing {
  isInTransaction = false;
  sources: (string | undefined)[] = [];
  backend: number | undefined;
  readonly #client = new Messages(false);
  readonly #server = new Messages(true);
  readonly #writes: PostgresWrites;
  readonly #prepared = new Map<string, Sql>();
  readonly #portals = new Map<string, Sql>();
  /** The last Parse since the last Sync, and whether an Execute has come since then. */
  #parsed: Sql | undefined;
  #hasExecuted = false;
  #awaitsEncryption = false;
  #isCopying = false;
  /** The requests since the server was last ready, and how many of them have their responses. */
  readonly #requests: Request[] = [];
  #answered = 0;
  /** What the server has said since it was last ready. */
  readonly #outcomes: string[] = [];
  #firstValue = '';

  constructor(getEffects: GetEffects = () => undefined) {
    this.#writes = new PostgresWrites(getEffects);
  }

  sent(bytes: Buffer): string[] {
    const statements: Sql[] = [];
    for (const [given, body] of this.#client.read(bytes)) {
      const type = given === 'f' ? COPY_END : given;
      if (this.#isCopying && (type === 'S' || type === COPY_END)) {
        this.#isCopying = type === 'S';
        continue;
      }
      const sql = this.#readRequest(type, body);
      if (/^[PBCDEQFSc]$/.test(type)) this.#requests.push({ type, sql });
      if (sql !== undefined) statements.push(sql);
    }
    this.sources = statements.map(({ source }) => source);
    return statements.map(({ text }) => text.slice(0, TEXT_MAX));
  }

  received(bytes: Buffer): Reply[] {
    if (this.#awaitsEncryption) {
      if (bytes[0] !== REFUSED) throw new RangeError('the connection is encrypted');
      this.#awaitsEncryption = false;
      return this.received(bytes.subarray(1));
    }
    return [...this.#server.read(bytes)].flatMap(([type, body]) => this.#readResponse(type, body));
  }

  #readRequest(type: string, body: Buffer): Sql | undefined {
    const [first = '', second = ''] = /^[QPBCE]$/.test(type) ? body.toString().split('\0', 2) : [];
    const isCut = body.length === KEPT_BYTES;
    if (type === '') {
      this.#awaitsEncryption = ENCRYPTION_REQUESTS.includes(body.readInt32BE(0));
      this.#client.hasTypes = !this.#awaitsEncryption;
    } else if (type === 'P') this.#prepared.set(first, (this.#parsed = readSql(second, isCut)));
    else if (type === 'C') (first.startsWith('S') ? this.#prepared : this.#portals).delete(first.slice(1));
    else if (type === 'B') this.#portals.set(first, bind(this.#prepared.get(second) ?? byName(second), body));
    else if (type === 'E') {
      this.#hasExecuted = true;
      return this.#portals.get(first) ?? byName(first);
    } else if (AWAITS_READY.includes(type)) {
      const described = this.#hasExecuted ? undefined : this.#parsed;
      this.#hasExecuted = false;
      this.#parsed = undefined;
      if (type === 'Q') return readSql(first, isCut);
      if (type === 'F') return { text: '(function call)' };
      // A driver that only describes a statement waits for the server too.
      return described && { text: `(prepare) ${described.text}` };
    }
    return undefined;
  }

  #readResponse(type: string, body: Buffer): Reply[] {
    while (this.#requests.at(this.#answered)?.type === COPY_END) this.#answered++;
    const request = this.#requests.at(this.#answered);
    if (type === 'Z') return this.#finish(request, body.toString() !== 'I');
    if (type === 'K') this.backend = body.readInt32BE(0);
    if (request === undefined) return [];
    if (type === 'D' && this.#firstValue === '' && body.readInt16BE(0) > 0)
      this.#firstValue = `: ${readValues(body, 0).slice(0, 4).join(', ')}`;
    else if (type === 'G') this.#beginCopy();
    else if (type === 'E') this.#isCopying = false;
    const outcome = type === 'E' ? this.#readError(body) : this.#readTag(type, body);
    if (outcome !== undefined) {
      this.#outcomes.push((request.outcome = outcome));
      this.#firstValue = '';
    }
    if (ENDED_BY[request.type]?.includes(type) === true) this.#answered++;
    return [];
  }

  #beginCopy(): void {
    const next = this.#answered + 1;
    while (this.#requests.at(next)?.type === 'S') this.#requests.splice(next, 1);
    this.#isCopying = this.#requests.at(next)?.type !== COPY_END;
    if (!this.#isCopying) this.#requests.splice(next, 1);
  }

  #readTag(type: string, body: Buffer): string | undefined {
    const tag = type === 'C' ? body.toString().slice(0, -1) : UNTAGGED[type];
    return tag && tag + onlyNumbers(this.#firstValue);
  }

  #readError(body: Buffer): string {
    const secrets = this.#requests.flatMap(({ sql }) => sql?.secrets ?? []);
    const message = hidePasswords(/(?:^|\0)M([^\0]*)/.exec(body.toString())?.[1] ?? '');
    return `error: ${message}`.replaceAll(/"(.*?)"/g, (quoted, value: string) =>
      secrets.some((secret) => value.startsWith(secret.replace(/…$/, ''))) ? `"${HIDDEN}"` : quoted,
    );
  }

  /** @param current the first request that was not answered in full */
  #finish(current: Request | undefined, isInside: boolean): Reply[] {
    this.isInTransaction = isInside;
    // The end of the login belongs to no request.
    if (current === undefined || (current.type !== 'S' && current.outcome === undefined)) return [];
    const end = AWAITS_READY.includes(current.type)
      ? this.#answered
      : this.#requests.findIndex(({ type }, at) => at > this.#answered && type === 'S');
    const batch = this.#requests.splice(0, end + 1);
    const statements = batch.filter(({ sql }) => sql !== undefined);
    // A Parse or a Bind fails on behalf of the next statement, and a Sync on behalf of the last.
    const next = batch.slice(this.#answered).find(({ sql }) => sql !== undefined);
    const blamed = next ?? statements.at(-1);
    if (blamed !== undefined && current.outcome !== undefined) blamed.outcome = current.outcome;
    this.#answered = 0;
    // A portal ends with its transaction.
    if (!isInside && this.#requests.length === 0) this.#portals.clear();
    const suspects = statements.flatMap(({ sql }) => sql?.suspects ?? []);
    const verdict = this.#writes.judge(suspects, this.#outcomes.splice(0), isInside);
    const otherwise = current.outcome === undefined ? 'ok' : 'skipped';
    return statements.map(({ outcome = otherwise }, at) =>
      at === statements.length - 1 ? { outcome, ...verdict } : { outcome, isCommit: false },
    );
  }
}

/** An application sends the same few texts again and again, and reading them is most of the proxy's work. */
const known = new Map<string, Sql>();

function readSql(sql: string, isCut: boolean): Sql {
  if (known.size > KNOWN_MAX) known.clear();
  return getOrInsert(known, `${Number(isCut)}${sql}`, () => parseSql(sql, isCut));
}

function parseSql(sql: string, isCut: boolean): Sql {
  const values = namesSecret(sql) ? listSqlValues(sql) : [];
  const names = new Map<string, string>();
  for (const value of values) names.set(value.text, `${names.get(value.text) ?? ''} ${value.names}`);
  return {
    text: shortenColumns(hidePasswords(hideInSql(toOneLine(sql)))),
    source: isCut ? `${sql}…` : sql,
    suspects: findSuspects(sql, isCut),
    ...(values.length > 0 && { names }),
    secrets: values.flatMap(({ literal = '', names: own }) => (isSecret(own, literal) ? literal : [])),
  };
}

/** An ORM lists every column. The end of such a text would be cut, and with it the table and the condition. */
function shortenColumns(text: string): string {
  return text.length > TEXT_MAX / 2 ? text.replace(LONG_SELECT, '$1 … $2') : text;
}

/** A statement or a portal that was made in SQL, with PREPARE or DECLARE. Any of its values may be a secret. */
function byName(name: string): Sql {
  return {
    text: name,
    source: 'execute',
    suspects: { clauses: ['execute'], functions: [] },
    names: new Map(),
  };
}

/** The columns of a row have no names here, so any text among them could be a secret. */
function onlyNumbers(values: string): string {
  return /^: (?:(?:-?\d{1,5}(?:\.\d+)?|[tf]|null)(?:, |$))+$/.test(values) ? values : '';
}

/** The statement with the values of this Bind message: `SELECT $1 -- 5`. */
function bind(sql: Sql, message: Buffer): Sql {
  const formatsAt = message.indexOf(0, message.indexOf(0) + 1) + 1;
  const values = readValues(message, formatsAt + 2 + 2 * message.readInt16BE(formatsAt));
  const { names } = sql;
  return addValues(sql, values, names && ((at) => names.get(`$${at + 1}`)));
}
