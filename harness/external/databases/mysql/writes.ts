/**
 * Whether MySQL has committed a change. Each result says how many rows it has changed and whether a transaction is
 * open, but not which kind of statement it belongs to. That comes from the text. Procedures, stored functions and
 * changes of the schema are in doubt.
 */
import type { SqlToken } from '../../../base/sql.ts';
import type { Effects, GetEffects, Reply } from '../framing.ts';

/** The verb of a statement that was cut off. */
const UNSEEN = 'a long statement';
const WRITES = /^(?:insert|update|delete|replace|load)$/;
const READS = /^(?:select|with|table|values|show|explain|describe|desc|use|do|)$/;
const CONTROLS = /^(?:set|begin|start|commit|rollback|savepoint|release|lock|unlock|prepare|deallocate)$/;
/** These end the open transaction, also if the next one begins at once. */
const ENDS = /^(?:commit|rollback|begin|start)$/;
/** These may return any number of result sets before their own result, and may commit before they fail. */
const PROCEDURAL = /^(?:call|execute)$/;
/** Stands in for the server's list of stored functions. */
const BUILT_IN =
  /^(?:select|from|join|on|where|and|or|not|in|any|exists|as|values?|count|sum|min|max|coalesce|now)$/;

/** One of the statements of a text. */
export interface Part {
  /** In lower case. Empty for a command that is not SQL. */
  readonly verb: string;
  readonly functions: readonly string[];
}

export function splitParts(tokens: readonly SqlToken[], isCut: boolean): Part[] {
  const texts: SqlToken[][] = [[]];
  for (const token of tokens)
    if (token.text === ';') texts.push([]);
    else texts[texts.length - 1].push(token);
  const parts = texts.filter((text) => text.length > 0).map(readPart);
  if (!isCut) return parts;
  const { verb = UNSEEN, functions = [] } = parts.pop() ?? {};
  return [...parts, { verb, functions: [...functions, UNSEEN] }, { verb: UNSEEN, functions: [] }];
}

function readPart(tokens: readonly SqlToken[]): Part {
  const functions = tokens.flatMap(({ word }, at) =>
    word !== undefined && tokens.at(at + 1)?.text === '(' && tokens[at - 1]?.word !== 'into' ? word : [],
  );
  const words = tokens.flatMap(({ text, word }) => (word === undefined || text.startsWith('`') ? [] : word));
  const [first = '', second] = words;
  if (first === 'rollback' && words.includes('to')) return { verb: 'savepoint', functions };
  if (first === 'xa' && second === 'rollback') return { verb: 'rollback', functions };
  if (first === 'begin' && second === 'not') return { verb: 'call', functions };
  // `WITH … UPDATE`, and MariaDB's `SET STATEMENT … FOR UPDATE t`, but not a lock or the function REPLACE.
  const hasPrefix = first === 'with' || (first === 'set' && second === 'statement');
  const forAt = first === 'set' ? words.indexOf('for') : -1;
  const isVerb = (word: string, at: number): boolean =>
    WRITES.test(word) && !functions.includes(word) && (words[at - 1] !== 'for' || at - 1 === forAt);
  return { verb: (hasPrefix ? words.find(isVerb) : undefined) ?? first, functions };
}

/** Follows the transactions of one connection. */
export class MysqlWrites {
  isInTransaction = false;
  readonly #getEffects: GetEffects;
  /** Of the open transaction. */
  #hasWritten = false;
  readonly #doubts = new Set<string>();
  /** Of the transactions that the current command has committed. */
  #isCommit = false;
  readonly #committedDoubts = new Set<string>();

  constructor(getEffects: GetEffects) {
    this.#getEffects = getEffects;
  }

  /** @param rows changed or returned */
  succeed({ verb, functions }: Part, rows: number, isInside: boolean): void {
    const wasInside = this.isInTransaction;
    this.isInTransaction = isInside;
    // A transaction that ends during a read was rolled back by an earlier error.
    if (verb === 'rollback' || (wasInside && !isInside && READS.test(verb))) {
      this.#forget();
      return;
    }
    const effects = this.#getEffects();
    for (const name of functions) if (mayWrite(name, effects)) this.#doubts.add(`${name}()`);
    if (WRITES.test(verb)) this.#hasWritten ||= rows > 0;
    else if (!READS.test(verb) && !CONTROLS.test(verb)) this.#doubts.add(verb);
    // A view can hide a function that writes, so even a transaction of reads gets a turn.
    if (verb === 'commit' && wasInside && this.#doubts.size === 0) this.#doubts.add('COMMIT');
    if (isInside && !ENDS.test(verb)) return;
    this.#isCommit ||= this.#hasWritten;
    for (const doubt of this.#doubts) this.#committedDoubts.add(doubt);
    this.#forget();
  }

  /** An error does not say whether a transaction is still open. The next result will. */
  fail({ verb }: Part, isRolledBack: boolean): void {
    if (isProcedural(verb)) this.#committedDoubts.add(verb);
    if (isRolledBack || verb === 'commit') this.rollBack();
  }

  rollBack(): void {
    this.isInTransaction = false;
    this.#forget();
  }

  /** Call after the last result of a command. */
  judge(): Omit<Reply, 'outcome'> {
    const isCommit = this.#isCommit;
    const doubt = [...this.#committedDoubts].sort().join(', ');
    this.#isCommit = false;
    this.#committedDoubts.clear();
    return isCommit || doubt === '' ? { isCommit } : { isCommit, doubt };
  }

  #forget(): void {
    this.#hasWritten = false;
    this.#doubts.clear();
  }
}

export const isProcedural = (verb: string): boolean => PROCEDURAL.test(verb);
/** Whether the number of rows in the statement's result means anything. */
export const countsRows = (verb: string): boolean => WRITES.test(verb);

/** The catalog lists the stored functions. No other function changes a table. */
function mayWrite(name: string, effects: Effects | undefined): boolean {
  return name === UNSEEN || (effects === undefined ? !BUILT_IN.test(name) : effects.has(name));
}
