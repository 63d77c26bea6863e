/**
 * Reads the SQL of PostgreSQL and MySQL into a `Reading`, in one pass over its tokens. It follows brackets and clauses,
 * and skips what it does not know.
 *
 * PostgreSQL's own parser refuses MySQL's texts and those that were cut, as in stored logs. It also needs a file of
 * WebAssembly, which the agent of a container does not have. So it only checks this reader, in a test.
 */
import type { SqlToken } from '../../base/sql.ts';
import type { Action, Reading, StatementKind, TableUse } from '../../history/external/statement.ts';
import { VALUE_MAX } from '../framing.ts';

/** The most values that are kept for one statement, so that a bulk insert does not fill the log. */
const VALUES_MAX = 40;
const UNKNOWN_TABLE = '';
const WRITE_ACTIONS = byWord<Action>({
  insert: 'insert replace load',
  update: 'update merge',
  delete: 'delete truncate',
});
/** By a statement's verb. Any other, such as CALL or ALTER, may write anything. */
const KINDS = byWord<StatementKind>({
  read: 'select with table values show explain describe desc use copy declare fetch move',
  write: 'insert replace load update merge delete truncate notify',
  begin: 'begin start',
  commit: 'commit end',
  rollback: 'rollback abort',
  other: 'set reset savepoint release lock unlock prepare deallocate discard close listen unlisten',
});
/** These end a list of tables, or of assignments. */
const ENDS_LIST =
  /^(?:where|group|order|having|limit|offset|window|union|intersect|except|returning|for|conflict)$/;
const TABLE_MODIFIER = /^(?:only|lateral|into|tables?|ignore|low_priority|high_priority|delayed|quick)$/;
const BEGINS_QUERY = /^(?:select|with|values)$/;
const NOT_A_FUNCTION =
  /^(?:select|from|join|on|using|where|and|or|not|in|any|exists|as|values|conflict|set)$/;

export interface SqlDialect {
  /** Whether parameters are written as `$1`, and not as `?`. */
  readonly numbersParameters: boolean;
  /** Whether DO runs code that may write, and does not only evaluate an expression. */
  readonly hasCodeBlocks: boolean;
  /** Whether one UPDATE or DELETE can change several tables of a join. */
  readonly writesJoins: boolean;
  /** Whether SELECT … INTO fills a table, and not variables or a file. */
  readonly selectsIntoTables: boolean;
}

/** One of the statements of a text. */
export interface Part {
  /** In lower case. After WITH, that of the main statement. */
  verb: string;
  kind: StatementKind;
  readonly functions: string[];
}

/** A text before its parameters have values. */
export interface ReadSql {
  readonly parts: readonly Part[];
  readonly reading: Reading;
  readonly slots: readonly Slot[];
  readonly parameters: number;
}

/** A literal, or the position of a parameter. */
type Slot = readonly [role: 'picks' | 'sets', column: string, value: string | number];

/** A statement, or what a pair of brackets encloses. */
interface Level {
  /** Empty in an expression, where FROM can be a part of a function, as in `extract(year FROM day)`. */
  verb: string;
  clause: 'other' | 'with' | 'tables' | 'set' | 'values';
  /** The action on the table whose name comes next. Undefined if no table is expected. */
  nextAction?: Action | undefined;
  /** The action on each further table of the current list, after a comma. */
  listAction?: Action;
  /** The index in `Reader.tables` at which the tables of this level and its inner levels begin. */
  readonly firstTable: number;
  /** The names that WITH has defined. Without RECURSIVE, a name counts only after its query, and is pending so long. */
  readonly queryNames: string[];
  pendingQueryName?: string;
  isRecursive?: boolean;
  /** The columns that an INSERT lists. */
  columns?: readonly string[];
  /** MySQL changes several tables at once. These are their names or aliases; an unknown one may mean any table. */
  readonly targets: string[];
  /** Its own tables, each with its name and the word after it, which may be an alias. */
  readonly joined: { readonly use: TableUse; readonly names: readonly (string | undefined)[] }[];
}

/** @param isCut whether the text goes on after its last token */
export function readSql(tokens: readonly SqlToken[], dialect: SqlDialect, isCut: boolean): ReadSql {
  const reader = new Reader(tokens, dialect);
  reader.readParts();
  const { parts, slots, parameters } = reader;
  // The text was cut before the main statement, which may therefore be a write.
  if (isCut && parts.at(-1)?.verb === 'with') parts[parts.length - 1].kind = 'write';
  const kinds = parts.map(({ kind }) => kind);
  const control = kinds.findLast((kind) => kind === 'begin' || kind === 'commit' || kind === 'rollback');
  const kind =
    (['write', 'read'] as const).find((candidate) => kinds.includes(candidate)) ?? control ?? 'other';
  const tables = [...new Map(reader.tables.map((use) => [use.join(' '), use])).values()];
  const calls = [...new Set(parts.flatMap(({ functions }) => functions))];
  const reading: Reading = {
    kind,
    ...(control !== undefined && control !== kind && { control }),
    ...(tables.length > 0 && { tables }),
    ...(calls.length > 0 && { calls }),
    ...((isCut || reader.isOpaque) && { isPartial: true }),
  };
  return { parts, reading, slots: slots.slice(0, VALUES_MAX), parameters };
}

/** Takes the literals from `shown`, which hides secrets. Not the parameters, because hiding may remove one: `pwd=?`. */
export function withShownLiterals(read: ReadSql, shown: ReadSql): ReadSql {
  const isLiteral = ([, , value]: Slot): boolean => typeof value === 'string';
  return {
    ...read,
    slots: [...read.slots.filter((slot) => !isLiteral(slot)), ...shown.slots.filter(isLiteral)],
  };
}

/** Keeps one `Level` for each open bracket. An offset counts from the current token, so `#text(-1)` is the previous. */
class Reader {
  readonly parts: Part[] = [];
  readonly tables: TableUse[] = [];
  readonly slots: Slot[] = [];
  /** Whether a statement may write anything. */
  isOpaque = false;
  readonly #tokens: readonly SqlToken[];
  /** For each token. Empty for a sign, a value, and a word that is certainly a name. */
  readonly #keywords: readonly string[];
  readonly #dialect: SqlDialect;
  /** The position of each parameter among the statement's values. */
  readonly #parameters = new Map<SqlToken, number>();
  #levels: Level[] = [];
  #part: Part = { verb: '', kind: 'other', functions: [] };
  #at = 0;

  constructor(tokens: readonly SqlToken[], dialect: SqlDialect) {
    this.#tokens = tokens;
    this.#keywords = tokens.map(({ text, word = '' }, at) =>
      /^["`]/.test(text) || (at > 0 && /^(?:\.|as)$/i.test(tokens[at - 1].text)) ? '' : word,
    );
    this.#dialect = dialect;
    for (const token of tokens) {
      if (dialect.numbersParameters && /^\$\d/.test(token.text))
        this.#parameters.set(token, Number(token.text.slice(1)) - 1);
      if (!dialect.numbersParameters && token.text === '?')
        this.#parameters.set(token, this.#parameters.size);
    }
  }

  readParts(): void {
    for (; this.#at < this.#tokens.length; this.#at++) if (this.#text(0) !== ';') this.#readPart();
  }

  get parameters(): number {
    return new Set(this.#parameters.values()).size;
  }

  get #level(): Level {
    return this.#levels[this.#levels.length - 1];
  }

  #token(offset: number): SqlToken | undefined {
    return this.#tokens[this.#at + offset];
  }

  #text(offset: number): string {
    return this.#token(offset)?.text ?? '';
  }

  #keyword(offset: number): string {
    return this.#keywords[this.#at + offset] ?? '';
  }

  #readPart(): void {
    const words: string[] = [];
    for (let at = 0; !['', ';'].includes(this.#text(at)); at++) words.push(this.#keyword(at));
    const verb = nameVerb(words.filter(Boolean));
    const kind = verb === 'do' && !this.#dialect.hasCodeBlocks ? 'read' : KINDS.get(verb);
    const part: Part = { verb, kind: kind ?? 'write', functions: [] };
    const end = this.#at + words.length;
    this.#part = part;
    this.parts.push(part);
    this.#levels = [];
    this.#pushLevel();
    this.isOpaque ||= kind === undefined;
    // These have another grammar, or contain a statement that does not run.
    const isSkipped =
      kind === undefined || /^(?:prepare|explain|show|savepoint|release|listen|notify)$/.test(verb);
    for (; this.#at < end && !isSkipped; this.#at++) this.#readToken();
    this.#at = end;
    if (this.#dialect.writesJoins) this.#markTargets(this.#levels[0]);
  }

  /** Marks the changed tables of a join, as in `UPDATE a JOIN b SET b.x = 1` and `DELETE b FROM a JOIN b`. */
  #markTargets({ verb, targets, joined }: Level): void {
    if ((verb !== 'update' && verb !== 'delete') || targets.length === 0) return;
    // If the join is in brackets, an inner level has got its tables, so the targets cannot be matched.
    this.isOpaque ||= joined.length === 0;
    const hasUnknownTarget = targets.some((target) => !joined.some(({ names }) => names.includes(target)));
    for (const { use, names } of joined) {
      const [, ...name] = use;
      const isTarget = hasUnknownTarget || targets.some((target) => names.includes(target));
      this.tables[this.tables.indexOf(use)] = [isTarget ? verb : 'read', ...name];
    }
  }

  #pushLevel(): void {
    this.#levels.push({
      verb: '',
      clause: 'other',
      firstTable: this.tables.length,
      queryNames: [],
      targets: [],
      joined: [],
    });
  }

  #readToken(): void {
    const level = this.#level;
    const text = this.#text(0);
    if (text === '(' || text === '[') this.#openBracket(level);
    else if (text === ')' || text === ']') this.#closeBracket();
    else if (text === ',' && level.clause === 'tables') level.nextAction = level.listAction;
    else if (this.#token(0)?.word !== undefined) this.#readWord(this.#keyword(0));
  }

  #readWord(keyword: string): void {
    const { nextAction } = this.#level;
    if (nextAction !== undefined && !BEGINS_QUERY.test(keyword) && keyword !== 'from') {
      if (!TABLE_MODIFIER.test(keyword)) this.#readTable(nextAction);
      return;
    }
    if (this.#tryWith(keyword) || this.#tryVerb(keyword) || this.#tryClause(keyword)) return;
    this.#readName();
  }

  #closeBracket(): void {
    if (this.#levels.length > 1) this.#levels.pop();
    // If AS follows, the brackets held the columns of `WITH name (columns) AS (…)`, and not yet its query.
    const { queryNames, pendingQueryName } = this.#level;
    if (pendingQueryName !== undefined && this.#keyword(1) !== 'as') queryNames.push(pendingQueryName);
  }

  #openBracket(outer: Level): void {
    this.#pushLevel();
    if (outer.clause === 'values' && /^(?:,|values?)$/i.test(this.#text(-1)))
      for (const [place, item] of this.#listItems(0).entries())
        this.#addValue('picks', outer.columns?.at(place) ?? '', item);
    // Joins in brackets, or a subquery.
    if (outer.nextAction === 'read') this.#expectTables('read');
    outer.nextAction = undefined;
  }

  /** Each `#try…` method reads the current word if it is of its kind, and returns whether it was. */
  #tryWith(keyword: string): boolean {
    const level = this.#level;
    if (keyword !== 'with' || level.clause === 'with') return false;
    // Elsewhere, the word has another meaning, as in `timestamp WITH time zone`.
    if (!this.#mayBeginStatement() && this.#text(-1) !== '(' && level.verb !== 'insert') return false;
    level.isRecursive = this.#keyword(1) === 'recursive';
    this.#beginClause('with');
    return true;
  }

  #tryVerb(keyword: string): boolean {
    const level = this.#level;
    // PostgreSQL reserves only these two verbs. Any other may be the name of a column, so its position decides.
    const isReserved = keyword === 'select' || keyword === 'table';
    if (!isReserved && !this.#mayBeginStatement()) return false;
    const action = WRITE_ACTIONS.get(keyword);
    if (keyword === 'select') this.#beginClause('other');
    else if (keyword === 'table') this.#expectTables('read');
    else if (keyword === 'lock') this.#expectTables('lock');
    else if (keyword === 'copy' && this.#text(1) !== '(')
      this.#expectTables(this.#isCopyFrom() ? 'insert' : 'read');
    // The table of these two comes only after FROM or INTO.
    else if (keyword === 'delete' || keyword === 'load') level.clause = 'other';
    else if (action === undefined) return false;
    else this.#expectTables(action);
    level.verb = keyword;
    if (action !== undefined) this.#part.kind = 'write';
    if (this.#levels.length === 1 && this.#part.verb === 'with') this.#part.verb = keyword;
    return true;
  }

  /** True after the queries of WITH, before the outermost verb, and in `WITH x AS (DELETE …)` or `COPY (DELETE …)`. */
  #mayBeginStatement(): boolean {
    const { clause, verb } = this.#level;
    if (clause === 'with') return this.#text(-1) === ')';
    const isInner = this.#text(-1) === '(' && /^(?:as|materialized|copy)$/i.test(this.#text(-2));
    return verb === '' && (this.#levels.length === 1 || isInner);
  }

  #isCopyFrom(): boolean {
    return this.#tokens.slice(this.#at).find(({ text }) => /^(?:from|to)$/i.test(text))?.word === 'from';
  }

  #tryClause(keyword: string): boolean {
    const level = this.#level;
    const { verb, clause } = level;
    const before = this.#keyword(-1);
    const isLock = /^(?:update|share)$/.test(keyword) && /^(?:for|key|in)$/.test(before) && verb === 'select';
    const beginsFrom = keyword === 'from' && before !== 'distinct' && /^(?:select|update|delete)$/.test(verb);
    const beginsJoin =
      keyword === 'join' ||
      (keyword === 'straight_join' && clause === 'tables') ||
      (keyword === 'using' && level.listAction !== 'read' && /^(?:delete|merge)$/.test(verb));
    const beginsInto = keyword === 'into' && (verb === 'load' || this.#dialect.selectsIntoTables);
    const isMergeAction = before === 'then' && verb === 'merge' && WRITE_ACTIONS.has(keyword);
    // The first case is MySQL's ON DUPLICATE KEY UPDATE.
    const beginsAssignments =
      (keyword === 'update' && this.#keyword(-2) === 'duplicate') ||
      (keyword === 'set' && (WRITE_ACTIONS.has(verb) || before === 'update'));
    const beginsValues =
      /^values?$/.test(keyword) && this.#text(1) === '(' && clause !== 'set' && clause !== 'with';
    const endsList = ENDS_LIST.test(keyword) && (keyword !== 'conflict' || before === 'on');

    if (beginsFrom) this.#expectTables(verb === 'delete' && clause !== 'tables' ? 'delete' : 'read');
    else if (beginsJoin) this.#expectTables('read');
    else if (beginsInto) this.#expectTables('insert');
    else if (isMergeAction) this.#addMergeAction(keyword);
    else if (beginsAssignments) level.clause = 'set';
    else if (isLock) this.#markLocked(level.firstTable);
    else if (beginsValues) this.#beginClause(WRITE_ACTIONS.has(verb) ? 'values' : 'other');
    else if (endsList) level.clause = 'other';
    else return false;
    return true;
  }

  #beginClause(clause: Level['clause']): void {
    Object.assign(this.#level, { clause, nextAction: undefined });
  }

  #expectTables(action: Action): void {
    Object.assign(this.#level, { clause: 'tables', nextAction: action, listAction: action });
  }

  #addMergeAction(keyword: string): void {
    const target = this.tables.findLast(([action]) => action === 'update');
    const [, ...name] = target ?? ['read', ''];
    this.tables.push([WRITE_ACTIONS.get(keyword) as Action, ...name]);
    this.#level.clause = 'other';
  }

  #markLocked(firstTable: number): void {
    for (const [at, [action, ...name]] of this.tables.entries())
      if (at >= firstTable && action === 'read') this.tables[at] = ['lock', ...name];
  }

  #readTable(action: Action): void {
    const level = this.#level;
    let schema: string | undefined;
    // Of `database.schema.table`, the last two parts are kept.
    for (; this.#text(1) === '.' && this.#token(2)?.word !== undefined; this.#at += 2)
      schema = normalizeName(this.#text(0));
    const name = normalizeName(this.#text(0));
    const hasAs = this.#keyword(1) === 'as';
    level.nextAction = undefined;
    const isQueryName =
      schema === undefined && this.#levels.some(({ queryNames }) => queryNames.includes(name.toLowerCase()));
    const isFunction = action === 'read' && this.#text(1) === '(' && level.verb !== 'copy';
    if (isFunction) this.#readName();
    else if (action !== 'read' || !isQueryName) {
      const use: TableUse = schema === undefined ? [action, name] : [action, name, schema];
      this.tables.push(use);
      level.joined.push({ use, names: [name.toLowerCase(), this.#token(hasAs ? 2 : 1)?.word] });
    }
    if (action !== 'insert') return;
    this.#part.kind = 'write';
    level.clause = 'other';
    // The brackets in `INSERT INTO t [AS alias] (…)` hold either the columns or a query.
    const bracket = hasAs ? 3 : 1;
    if (!BEGINS_QUERY.test(this.#keyword(bracket + 1)))
      level.columns = this.#listItems(bracket).map((item) => this.#token(item)?.word ?? '');
  }

  /** Reads a word that is no keyword here: the name of a column, of a function, or of a query after WITH. */
  #readName(): void {
    const level = this.#level;
    const name = this.#token(0)?.word ?? '';
    const definesQuery = level.clause === 'with' && /^(?:with|recursive|,)$/i.test(this.#text(-1));
    const isBetweenDeleteAndFrom = level.verb === 'delete' && level.listAction === undefined;
    if (definesQuery) {
      level.pendingQueryName = name;
      if (level.isRecursive === true) level.queryNames.push(name);
    } else if (isBetweenDeleteAndFrom) {
      if (!TABLE_MODIFIER.test(this.#keyword(0))) level.targets.push(name);
    } else if (this.#text(1) === '(') {
      if (!NOT_A_FUNCTION.test(this.#keyword(0)) && this.#keyword(-1) !== 'as')
        this.#part.functions.push(name);
    } else if (this.#text(1) === '=') {
      if (level.clause === 'set') this.#readAssignment(name);
      else this.#addValue('picks', name, 2);
    } else if (this.#keyword(1) === 'in' && name !== 'not')
      for (const item of this.#listItems(2)) this.#addValue('picks', name, item);
  }

  /** Reads `t.column = value` after SET. It skips a comparison inside a value, as in `CASE WHEN column = 1`. */
  #readAssignment(column: string): void {
    let nameStart = 0;
    while (this.#text(nameStart - 1) === '.') nameStart -= 2;
    if (!/^(?:set|update|,)$/i.test(this.#text(nameStart - 1))) return;
    const table = nameStart === 0 ? undefined : this.#token(-2)?.word;
    this.#level.targets.push(table ?? UNKNOWN_TABLE);
    this.#addValue('sets', column, 2);
  }

  /** The offsets at which the items of a list in brackets begin. Empty if no list opens here. */
  #listItems(open: number): number[] {
    const items: number[] = [];
    for (let at = open, depth = 0; this.#token(at + 1) !== undefined; at++) {
      const text = this.#text(at);
      depth += Number(text === '(' || text === '[') - Number(text === ')' || text === ']');
      if (depth <= 0) break;
      if (at === open || (depth === 1 && text === ',')) items.push(at + 1);
    }
    return items;
  }

  /** Does nothing unless a parameter or a literal stands there by itself. */
  #addValue(role: Slot[0], column: string, offset: number): void {
    const sign = this.#text(offset) === '-' ? '-' : '';
    const token = this.#token(offset + sign.length);
    if (token === undefined || /^[-+*/|.]$/.test(this.#text(offset + sign.length + 1))) return;
    const literal = token.literal?.replaceAll("''", "'");
    const value = /^(?:\d+|true|false)$/i.test(token.text)
      ? sign + token.text.toLowerCase()
      : (this.#parameters.get(token) ?? literal);
    if (value === undefined) return;
    const isLong = typeof value === 'string' && value.length > VALUE_MAX;
    this.slots.push([role, column, isLong ? `${value.slice(0, VALUE_MAX)}…` : value]);
  }
}

function normalizeName(text: string): string {
  return /^["`]/.test(text) ? text.slice(1, -1).replaceAll('""', '"') : text.toLowerCase();
}

/** `with` also stands for the other prefixes of a statement: EXPLAIN ANALYZE, and MariaDB's SET STATEMENT … FOR. */
function nameVerb(words: readonly string[]): string {
  const [first = 'with', second] = words;
  if (first === 'rollback' && words.includes('to')) return 'savepoint';
  if (first === 'xa' && second === 'rollback') return 'rollback';
  // MariaDB's BEGIN NOT ATOMIC runs a block of code.
  if (first === 'begin' && second === 'not') return 'call';
  if ((first === 'set' && second === 'statement') || (first === 'explain' && second === 'analyze'))
    return 'with';
  return first;
}

function byWord<Value extends string>(lists: Partial<Record<Value, string>>): ReadonlyMap<string, Value> {
  const entries = Object.entries(lists) as [Value, string][];
  return new Map(entries.flatMap(([value, words]) => words.split(' ').map((word) => [word, value] as const)));
}
