/**
 * What a statement reads and writes, as far as its saved text tells: tables, and the values that it gives to columns or
 * compares them with. All services look like tables. A key of Redis is one, and so is a mock, to which a POST inserts.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { type SqlToken, tokenizeSql } from '../../../base/sql.ts';
import { SCRIPTS, guessEffect } from '../../../external/databases/redis/commands.ts';
import type { InvariantReads } from '../../../history/external/background.ts';
import { type Statement, isHttpWrite } from '../../../history/external/statement.ts';

type Sent = Omit<Statement, 'operation'>;

/** Values by the name of their column. Those of an unknown column are under the empty name. */
export type Columns = ReadonlyMap<string, readonly string[]>;

export interface Footprint {
  readonly table: string;
  /** `lock` is a read that keeps others from writing the row. */
  readonly kind: 'read' | 'lock' | 'insert' | 'update' | 'delete';
  /** What picks its rows: the equalities of its condition, or all that it inserts. */
  readonly picks: Columns;
  /** The columns that an update sets without regard to their old values. */
  readonly sets: Columns;
}

const NONE: Columns = new Map();
const LOCKS = /\bFOR (?:NO KEY |KEY )?(?:UPDATE|SHARE)\b|\bLOCK IN SHARE MODE\b/i;
/** After these, UPDATE is a lock or a part of an INSERT. */
const BEFORE_OTHER_UPDATE = /^(?:for|key|do)$/;
const REDIS_KINDS = [
  [/^(?:[LR]PUSHX?|[SXZ]ADD)$/, 'insert'],
  [/DEL|UNLINK|REM|POP/, 'delete'],
] as const;

/** Only those of the tables that the invariant has read. */
export function listFootprints(statement: Sent, { wire, tables }: InvariantReads[string]): Footprint[] {
  const isRead = (table: string): boolean => tables === undefined || tables.includes(table);
  if (wire === 'postgres' || wire === 'mysql') return readSql(statement).filter(({ table }) => isRead(table));
  if (wire === 'redis') return readCommand(statement).filter(({ table }) => isRead(table));
  const table = statement.text.split(/[ ?]/, 2).join(' ');
  return wire === 'bytes' || isHttpWrite(statement)
    ? [{ table, kind: 'insert', picks: NONE, sets: NONE }]
    : [];
}

function readCommand({ text }: Sent): Footprint[] {
  const [name, ...words] = text.split(' ');
  const effect = guessEffect(name);
  if (effect === undefined) return [];
  const kind =
    effect === 'read' ? effect : (REDIS_KINDS.find(([names]) => names.test(name))?.[1] ?? 'update');
  const isHash = name.startsWith('H') && words.length > 1;
  const picks = new Map(isHash ? [['field', [words[1]]]] : kind === 'update' ? [] : [['', words.slice(1)]]);
  const sets = /^H?SET$/.test(name) ? new Map([['', words.slice(isHash ? 2 : 1)]]) : NONE;
  const hasManyKeys = SCRIPTS.test(name) || /^(?:M[GS]ET|DEL|UNLINK|RENAME)|MOVE|POPL|STORE/.test(name);
  return words.slice(0, hasManyKeys ? undefined : 1).map((table) => ({ table, kind, picks, sets }));
}

function readSql({ text, outcome }: Sent): Footprint[] {
  if (text.startsWith('(prepare)')) return [];
  const [sql, list = ''] = text.split(/ -- (.*)/s);
  const parameters = list.split(', ');
  let marks = 0;
  const tokens = tokenizeSql(sql.replaceAll('`', '"').replaceAll(/\?(?=[\s,)]|$)/g, () => `$${++marks}`));
  const picks = new Map<string, string[]>();
  const sets = new Map<string, string[]>();
  const add = (columns: typeof picks, column: string, at: number): void => {
    const value = readValue(tokens, at, parameters);
    if (value !== undefined) getOrInsert(columns, column, () => []).push(value);
  };
  const found: Pick<Footprint, 'table' | 'kind'>[] = [];
  let isSetting = false;
  let inserted: string[] = [];
  for (const [at, { word }] of tokens.entries()) {
    const [before, next] = [tokens[at - 1]?.word ?? '', tokens.at(at + 1)];
    if (word === undefined) continue;
    const kind = findKind(word, before, LOCKS.test(sql));
    if (kind !== undefined) {
      let name = next?.word === 'only' ? at + 2 : at + 1;
      while (tokens.at(name + 1)?.text === '.') name += 2;
      found.push({ table: tokens.at(name)?.word ?? '', kind });
      if (kind === 'insert') inserted = listItems(tokens, name + 1).map((item) => tokens[item].word ?? '');
    } else if (word === 'set' || word === 'where') isSetting = word === 'set';
    else if (word === 'values')
      for (const [place, item] of listItems(tokens, at + 1).entries())
        add(picks, inserted[place] ?? '', item);
    else if (next?.text === '=') add(isSetting ? sets : picks, word, at + 2);
    else if (next?.word === 'in') for (const item of listItems(tokens, at + 2)) add(picks, word, item);
  }
  // What RETURNING gave, such as a new id.
  const returned = /^INSERT \d+ \d+: (.*)/.exec(outcome)?.[1];
  if (returned !== undefined) getOrInsert(picks, '', () => []).push(...returned.split(', '));
  return found.map((one) => ({ ...one, picks, sets }));
}

/** What the statement does to the table whose name follows this word. */
function findKind(word: string, before: string, locks: boolean): Footprint['kind'] | undefined {
  if (word === 'into') return 'insert';
  if (word === 'update') return BEFORE_OTHER_UPDATE.test(before) ? undefined : word;
  if (word === 'truncate' || (word === 'from' && before === 'delete')) return 'delete';
  if (word === 'from' || word === 'join') return locks ? 'lock' : 'read';
  return undefined;
}

/** Where the items of the list in brackets begin. Empty if no list opens here. */
function listItems(tokens: readonly SqlToken[], open: number): number[] {
  const items: number[] = [];
  for (let at = open, depth = 0; at < tokens.length - 1; at++) {
    const { text } = tokens[at];
    depth += Number(text === '(') - Number(text === ')');
    if (depth <= 0) break;
    if (at === open || (depth === 1 && text === ',')) items.push(at + 1);
  }
  return items;
}

/** Undefined unless a parameter or a literal stands here by itself. */
function readValue(
  tokens: readonly SqlToken[],
  at: number,
  parameters: readonly string[],
): string | undefined {
  const sign = tokens.at(at)?.text === '-' ? '-' : '';
  const [token, next] = [tokens.at(at + sign.length), tokens.at(at + sign.length + 1)];
  if (token === undefined || /^[-+*/|.]$/.test(next?.text ?? '')) return undefined;
  if (/^\$\d+$/.test(token.text)) return parameters[Number(token.text.slice(1)) - 1] || undefined;
  return /^(?:\d+|true|false)$/i.test(token.text) ? sign + token.text.toLowerCase() : token.literal;
}

/** Whether both may mean the same row: they do not give different values to one column. */
export function mayOverlap(a: Footprint, b: Footprint): boolean {
  const agrees = ([column, values]: [string, readonly string[]]): boolean => {
    const hasNoNames = b.picks.size === 1 && a.picks.size === 1;
    const others = b.picks.get(column) ?? (hasNoNames ? b.picks.get('') : undefined) ?? [];
    return others.length === 0 || values.length === 0 || values.some((value) => others.includes(value));
  };
  return a.table === b.table && [...a.picks].every(agrees);
}
