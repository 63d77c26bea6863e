/**
 * Decides whether a reply of PostgreSQL acknowledges a committed write. The command tags prove that for plain writes.
 * But `WITH … INSERT` and a call of a function get the tag of a read, and the tags of CALL and DO count no rows.
 * Such statements give a `doubt` (../README.md).
 */
import type { Effect, GetEffects } from '../framing.ts';
import type { SqlStatement } from '../sql/statement.ts';

const WRITES = /^(?:INSERT \d+|UPDATE|DELETE|MERGE) [1-9]/;
/** Outcomes after which only the statement's text can tell of a write. Those in lower case are the framing's own. */
const KNOWN_TAGS = [
  /^(?:SELECT|INSERT|UPDATE|DELETE|MERGE|FETCH|MOVE|DECLARE|CLOSE|EXPLAIN|SHOW|(?:RE)?SET|(?:UN)?LISTEN|[a-z])/,
  /^(?:LOCK|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|RELEASE|PREPARE$|DEALLOCATE|DISCARD)/,
];
const COUNTS_ROWS = /^(?:INSERT|UPDATE|DELETE|MERGE) \d/;
/** Enough to tell `CALL charge` from `CALL refund`. */
const FIRST_WORDS = /^\W*\w+(?:\W+\w+)?/;

/** Follows the transactions of one connection. */
export class PostgresWrites {
  readonly #getEffects: GetEffects;
  /** These two fields describe the open transaction. */
  #hasWritten = false;
  readonly #doubts = new Set<string>();

  constructor(getEffects: GetEffects) {
    this.#getEffects = getEffects;
  }

  /** Call whenever the server is ready again, with all that it has run since it last was. */
  judge(statements: readonly SqlStatement[], outcomes: readonly string[], isInside: boolean): Effect {
    for (const doubt of this.#listDoubts(statements, outcomes)) this.#doubts.add(doubt);
    this.#hasWritten ||= outcomes.some((tag) => WRITES.test(tag));
    const hasCommit = outcomes.some((tag) => tag.startsWith('COMMIT'));
    if (isInside && !hasCommit) return { isCommit: false };

    const wasRolledBack = /^(?:error|ROLLBACK)/.test(outcomes.at(-1) ?? '');
    const isCommit = !isInside && !wasRolledBack && this.#hasWritten;
    const mayHaveCommitted = !wasRolledBack || hasCommit || statements.some(runsServerCode);
    const doubt = [...(this.#hasWritten ? ['a write'] : []), ...this.#doubts].sort().join(', ');
    this.#doubts.clear();
    // What follows a COMMIT in the same text belongs to the next transaction.
    this.#hasWritten =
      isInside && outcomes.slice(outcomes.lastIndexOf('COMMIT') + 1).some((tag) => WRITES.test(tag));
    if (isCommit || !mayHaveCommitted) return { isCommit };
    // A view or a trigger can hide a write, so even the commit of a transaction of reads is in doubt.
    return { isCommit, doubt: doubt || (hasCommit ? 'COMMIT' : undefined) };
  }

  /** Names everything in these statements that may have written without a tag that shows it. */
  #listDoubts(statements: readonly SqlStatement[], outcomes: readonly string[]): string[] {
    const effects = this.#getEffects();
    const changes = statements
      .flatMap(({ reading }) => reading.tables ?? [])
      .filter(([action]) => action !== 'read' && action !== 'lock');
    // More tables change than the tags count, as with `WITH … INSERT` or `SELECT … INTO`.
    const uncounted = changes.length > outcomes.filter((tag) => COUNTS_ROWS.test(tag)).length ? changes : [];
    const calls = statements.flatMap(({ reading }) => reading.calls ?? []);
    const unknownTags = outcomes.filter((tag) => !KNOWN_TAGS.some((pattern) => pattern.test(tag)));
    return [
      ...statements.filter(runsServerCode).map(({ text }) => FIRST_WORDS.exec(text)?.[0] ?? 'execute'),
      ...uncounted.map(([action, table]) => `${action} ${table}`),
      ...calls.filter((name) => effects?.get(name) !== 'read'),
      ...unknownTags.map((tag) => tag.split(' ', 1)[0]),
    ];
  }
}

/** Code on the server can write anything. It can also commit on its own, and then fail. */
const runsServerCode = ({ reading }: SqlStatement): boolean => reading.isPartial === true;
