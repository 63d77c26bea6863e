/**
 * Decides whether a reply of MySQL acknowledges a committed write. Each result has its number of changed rows and says
 * whether a transaction is open. The kind of statement comes from the text. Procedures, stored functions and DDL may
 * write without a count of rows, so they give a `doubt` (../README.md).
 */
import type { Effect, Effects, GetEffects } from '../framing.ts';
import type { Part } from '../sql/reader.ts';
import { UNSEEN } from './sql.ts';

/** The server counts the rows that these change. */
const COUNTED = /^(?:insert|update|delete|replace|load)$/;
/** These may return any number of result sets before their own result, and may commit before they fail. */
const PROCEDURAL = /^(?:call|execute)$/;
/** Until the catalog has been read, only these functions are known not to write. */
const BUILT_IN = /^(?:count|sum|min|max|coalesce|now)$/;

/** Follows the transactions of one connection. */
export class MysqlWrites {
  isInTransaction = false;
  readonly #getEffects: GetEffects;
  /** These two fields describe the open transaction. */
  #hasWritten = false;
  readonly #doubts = new Set<string>();
  /** These two fields describe the transactions that the current command has committed. */
  #isCommit = false;
  readonly #committedDoubts = new Set<string>();

  constructor(getEffects: GetEffects) {
    this.#getEffects = getEffects;
  }

  /** Takes the result of one statement. `isInside` says whether a transaction is open afterwards. */
  succeed({ verb, kind, functions }: Part, rows: number, isInside: boolean): void {
    const wasInside = this.isInTransaction;
    this.isInTransaction = isInside;
    // A transaction that ends during a read was rolled back by an earlier error.
    if (kind === 'rollback' || (wasInside && !isInside && kind === 'read')) {
      this.#clearTransaction();
      return;
    }
    const effects = this.#getEffects();
    for (const name of functions) if (mayWrite(name, effects)) this.#doubts.add(`${name}()`);
    if (countsRows(verb)) this.#hasWritten ||= rows > 0;
    else if (kind === 'write') this.#doubts.add(verb);
    // A view can hide a function that writes, so even the commit of a transaction of reads is in doubt.
    if (kind === 'commit' && wasInside && this.#doubts.size === 0) this.#doubts.add('COMMIT');
    // These end the open transaction, also if the next one begins at once.
    if (!isInside || kind === 'commit' || kind === 'begin') this.commit(isInside);
  }

  commit(beginsNext = false): void {
    this.isInTransaction = beginsNext;
    this.#isCommit ||= this.#hasWritten;
    for (const doubt of this.#doubts) this.#committedDoubts.add(doubt);
    this.#clearTransaction();
  }

  /** An error does not say whether a transaction is still open. The next result will. */
  fail({ verb }: Part, isRolledBack: boolean): void {
    if (isProcedural(verb)) this.#committedDoubts.add(verb);
    if (isRolledBack || verb === 'commit') this.rollBack();
  }

  rollBack(): void {
    this.isInTransaction = false;
    this.#clearTransaction();
  }

  /** Call after the last result of a command. */
  judge(): Effect {
    const isCommit = this.#isCommit;
    const doubt = [...this.#committedDoubts].sort().join(', ');
    this.#isCommit = false;
    this.#committedDoubts.clear();
    return isCommit || doubt === '' ? { isCommit } : { isCommit, doubt };
  }

  #clearTransaction(): void {
    this.#hasWritten = false;
    this.#doubts.clear();
  }
}

export const isProcedural = (verb: string): boolean => PROCEDURAL.test(verb);
/** Whether the number of rows in the statement's result means anything. */
export const countsRows = (verb: string): boolean => COUNTED.test(verb);

/** The catalog lists the stored functions. No other function changes a table. */
function mayWrite(name: string, effects: Effects | undefined): boolean {
  return name === UNSEEN || (effects === undefined ? !BUILT_IN.test(name) : effects.has(name));
}
