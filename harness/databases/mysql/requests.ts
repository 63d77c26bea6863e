/** The commands that a client of MySQL sends: their text, their values, and the response that they await. */
import { addValues, label } from '../sql/statement.ts';
import { Fields, KEPT_BYTES, type Packet, hasBit } from './packets.ts';
import { type Sql, readCut, readWhole } from './sql.ts';

// prettier-ignore
export const COMMAND = {
  quit: 0x01, use: 0x02, query: 0x03, fieldList: 0x04, statistics: 0x09, ping: 0x0e, changeUser: 0x11, dump: 0x12,
  prepare: 0x16, execute: 0x17, longData: 0x18, close: 0x19, fetch: 0x1c, dumpGtid: 0x1e, reset: 0x1f, bulk: 0xfa,
};
/** MariaDB's name for the statement that was prepared last. A client may use it before the server has responded. */
const LAST_PREPARED = 0xff_ff_ff_ff;
const HAS_PARAMETER_COUNT = 0x08;
const BULK_HAS_TYPES = 0x80;
/** What stands in place of a value in a bulk, by its indicator. */
const BULK_INDICATORS: Readonly<Partial<Record<number, string>>> = { 1: 'null', 2: 'default', 3: 'ignore' };

export interface Prepared {
  readonly sql: Sql;
  parameters: number;
  /** A client sends the types of the parameters only when they change, and so may MariaDB with those of the columns. */
  parameterTypes: number[];
  columnTypes: number[];
  /** The parameters whose values have come in commands of their own. */
  readonly sentAhead: Set<number>;
}

export interface Request {
  /** `rows` come without columns before them. `line` is one packet of text. */
  readonly awaits: 'login' | 'results' | 'prepared' | 'rows' | 'line';
  /** Absent for a login, which is never recorded. */
  readonly sql?: Sql;
  /** Present in the binary protocol. */
  readonly prepared?: Prepared;
  readonly rollsBack?: boolean;
  /** The database that a login chooses. */
  readonly database?: string | undefined;
}

export class Requests {
  /** Whether MySQL's query attributes are in use. They change the layout of commands, also where there are none. */
  hasAttributes = false;
  readonly #prepared = new Map<number, Prepared>();

  /** Undefined for a command that gets no response. */
  read({ body, length }: Packet): Request | undefined {
    const fields = new Fields(body, 1);
    const readSql = length > KEPT_BYTES ? readCut : readWhole;
    switch (body[0]) {
      case COMMAND.query:
        if (this.hasAttributes) skipAttributes(fields);
        return { awaits: 'results', sql: readSql(fields.bytes().toString()) };
      case COMMAND.prepare:
        return this.#prepare(readSql(fields.bytes().toString()));
      case COMMAND.execute:
      case COMMAND.bulk:
        return this.#execute(fields, body[0] === COMMAND.bulk);
      case COMMAND.longData:
        this.#prepared.get(fields.integer(4))?.sentAhead.add(fields.integer(2));
        return undefined;
      case COMMAND.close:
        this.#prepared.delete(fields.integer(4));
        return undefined;
      case COMMAND.use: {
        const database = fields.bytes().toString();
        return { awaits: 'results', sql: { ...readSql(`USE ${database}`), database } };
      }
      case COMMAND.changeUser:
        return { awaits: 'login', rollsBack: true, database: readDatabase(fields) };
      default:
        return readPlainCommand(body[0]);
    }
  }

  register(id: number, prepared: Prepared): void {
    this.#prepared.set(id, prepared);
  }

  #prepare(sql: Sql): Request {
    const { parameters } = sql;
    const prepared = { sql, parameters, parameterTypes: [], columnTypes: [], sentAhead: new Set<number>() };
    this.#prepared.set(LAST_PREPARED, prepared);
    return {
      awaits: 'prepared',
      sql: { ...label(`(prepare) ${sql.text}`), secrets: sql.secrets, parts: [], parameters },
      prepared,
    };
  }

  #execute(fields: Fields, isBulk: boolean): Request {
    const prepared = this.#prepared.get(fields.integer(4));
    if (prepared === undefined)
      return { awaits: 'results', sql: createPseudoSql('unknown prepared statement') };
    const values = isBulk ? readBulk(fields, prepared) : readParameters(fields, prepared, this.hasAttributes);
    prepared.sentAhead.clear();
    return { awaits: 'results', sql: bind(prepared, values), prepared };
  }
}

/** In a login, the database follows the user and the proof of the password. */
export function readDatabase(fields: Fields): string | undefined {
  fields.name();
  fields.string();
  return fields.name();
}

function readPlainCommand(command: number): Request | undefined {
  switch (command) {
    case COMMAND.quit:
      return undefined;
    case COMMAND.reset:
      return { awaits: 'results', sql: createPseudoSql('reset connection'), rollsBack: true };
    case COMMAND.ping:
      return { awaits: 'results', sql: createPseudoSql('ping') };
    case COMMAND.fetch:
      return { awaits: 'rows', sql: createPseudoSql('fetch') };
    case COMMAND.fieldList:
      return { awaits: 'rows', sql: createPseudoSql('list columns') };
    case COMMAND.statistics:
      return { awaits: 'line', sql: createPseudoSql('statistics') };
    case COMMAND.dump:
    case COMMAND.dumpGtid:
      throw new RangeError('the connection is that of a replica');
    default:
      return { awaits: 'results', sql: createPseudoSql(`command ${command}`) };
  }
}

/** The record of a command that has no SQL, such as `(ping)`. */
function createPseudoSql(name: string): Sql {
  return { ...label(`(${name})`), parts: [], parameters: 0 };
}

function skipAttributes(fields: Fields): void {
  const count = fields.number();
  // The number of sets, which is always 1.
  fields.number();
  readValues(fields, count, { parameterTypes: [], sentAhead: new Set() }, true);
}

function readParameters(fields: Fields, prepared: Prepared, hasAttributes: boolean): string[] {
  const flags = fields.integer(1);
  // The number of iterations, which is always 1.
  fields.bytes(4);
  const hasCount = hasAttributes && (prepared.parameters > 0 || (flags & HAS_PARAMETER_COUNT) !== 0);
  const count = hasCount ? fields.number() : prepared.parameters;
  return readValues(fields, count, prepared, hasAttributes).slice(0, prepared.parameters);
}

/** Reads as far as the body was kept. */
function readValues(
  fields: Fields,
  count: number,
  statement: Pick<Prepared, 'parameterTypes' | 'sentAhead'>,
  hasNames: boolean,
): string[] {
  if (count === 0) return [];
  const nulls = fields.bytes(Math.ceil(count / 8));
  if (fields.integer(1) === 1) statement.parameterTypes = readTypes(fields, count, hasNames);
  return statement.parameterTypes.flatMap((type, at) => {
    if (statement.sentAhead.has(at)) return '(long data)';
    if (hasBit(nulls, at)) return 'null';
    return fields.hasMore ? fields.value(type) : [];
  });
}

function readTypes(fields: Fields, count: number, hasNames: boolean): number[] {
  const types: number[] = [];
  while (types.length < count && fields.hasMore) {
    types.push(fields.integer(2));
    if (hasNames) fields.string();
  }
  return types;
}

/** The values of all rows in one list. */
function readBulk(fields: Fields, prepared: Prepared): string[] {
  if (fields.integer(2) & BULK_HAS_TYPES)
    prepared.parameterTypes = readTypes(fields, prepared.parameters, false);
  const types = prepared.parameterTypes;
  const values: string[] = [];
  while (types.length > 0 && fields.hasMore)
    values.push(BULK_INDICATORS[fields.integer(1)] ?? fields.value(types[values.length % types.length]));
  return values;
}

/** The statement with its values: `SELECT ? -- 5`. */
function bind({ sql, parameters }: Prepared, values: readonly string[]): Sql {
  const { names } = sql;
  return addValues(sql, values, names && ((at) => names.at(at % parameters)));
}
