/**
 * Chooses the remedy of a race: the sentence that tells the user how to fix the bug. It looks at the statements and the
 * schema, so that it does not advise a lock or a constraint that the application already has.
 */
import { type Row, isExpiringKey } from '../observation/state.ts';
import { type ObservedStatement, isLocking, isWrite, writes } from '../observation/statement.ts';
import { hasMask } from '../observation/words.ts';
import type { Cause, CauseKind } from './cause.ts';
import type { Evidence } from './evidence.ts';

/** The usual fix for each kind of race. Each function gets the name of the table in backticks. */
const DEFAULT_REMEDIES = {
  'orphaned row': (table) =>
    `Give ${table} a foreign key to its parent, or lock the parent (SELECT … FOR SHARE) while writing the row.`,
  'used twice': (table) =>
    `Use up the row of ${table} first, with a conditional UPDATE or DELETE, and go on only if that changed a row.`,
  'stale check': (table) =>
    `Repeat the check in a conditional update of ${table} (UPDATE … WHERE), or lock the row (SELECT … FOR UPDATE).`,
  'lost update': (table) =>
    `Lock the row of ${table} when reading it (SELECT … FOR UPDATE), or change only what must change, in one ` +
    'statement that also makes any check (SET n = n - 1 WHERE n > 0).',
  'limit exceeded': (table) =>
    `Check the limit and write ${table} under one lock (a row lock on the parent, or an advisory lock), or in one ` +
    'conditional update, or use SERIALIZABLE.',
  'phantom row': (table) =>
    `A DELETE misses later rows of ${table}. Lock their parent row in both requests, or use SERIALIZABLE.`,
  'duplicate row': (table) =>
    `Add a unique constraint to ${table}, and handle the conflict (INSERT … ON CONFLICT).`,
  'write skew': (table) =>
    `Use SERIALIZABLE, or lock all rows of ${table} that the decision depends on (SELECT … FOR UPDATE).`,
  'repeated call': (table) =>
    `Send an idempotency key with ${table}, or reserve the work with a lock or a conditional update before the call.`,
  'inconsistent data': (table) =>
    `Read and write ${table} in one transaction, and lock the rows that it depends on, or use SERIALIZABLE.`,
} satisfies Record<CauseKind, (table: string) => string>;

export const HANDLE_CONFLICT =
  'Handle the conflict: retry after a deadlock or a serialization failure, and respond to a duplicate with a 4xx.';
/** The remedy for a request that can leave a part of its writes. */
export const USE_ONE_TRANSACTION =
  'Write everything in one transaction. Make a call to another service safe to repeat, or use an outbox.';

/** @param decidedBy the statement that has read the outdated data, or undefined if none was found */
export function suggestRemedy(
  cause: Cause,
  decidedBy: ObservedStatement | undefined,
  { trial }: Evidence,
): string {
  const { kind, row, staleTable, referenceColumn } = cause;
  const writers = trial.sent.filter((statement) => writes(statement, row));
  // The module of a database may attach its own advice to a statement.
  const databaseRemedy = writers.at(0)?.traits.remedy;
  if (databaseRemedy !== undefined) return databaseRemedy;
  if (staleTable !== undefined)
    return (
      `Let a write to \`${staleTable.table}\` make the check, such as a conditional UPDATE, an INSERT with a unique ` +
      `key or SET NX. Change \`${row.table}\` only if that write took effect.`
    );
  if (row.kind === 'key') return suggestForRedisKey(cause);
  // Only an orphaned row has a reference column.
  if (referenceColumn !== undefined) return suggestForOrphan(row, referenceColumn);
  const defaultRemedy = DEFAULT_REMEDIES[kind](`\`${row.table}\``);
  if (kind === 'duplicate row') return explainInsufficientUniqueKeys(row) ?? defaultRemedy;
  if (decidedBy === undefined || row.kind === 'call') return defaultRemedy;
  return suggestForStaleStatement(decidedBy, writers, row) ?? defaultRemedy;
}

/**
 * Returns a remedy if the outdated data was read in a way that looks safe: inside the write itself, or under a lock.
 *
 * @param writers the statements that write the table of the wrong row
 */
function suggestForStaleStatement(
  decidedBy: ObservedStatement,
  writers: readonly ObservedStatement[],
  { table }: Row,
): string | undefined {
  if (isWrite(decidedBy))
    return (
      'A subquery does not see what another request has yet to commit. Lock a row that both requests need ' +
      '(SELECT … FOR UPDATE) in an earlier statement of the same transaction, or use SERIALIZABLE.'
    );
  const writesInSameTransaction = writers.some(({ transaction }) => transaction === decidedBy.transaction);
  if (!isLocking(decidedBy) || writesInSameTransaction) return undefined;
  return `The read's lock ends before \`${table}\` is written. Send both statements in one transaction.`;
}

function suggestForRedisKey({ kind, row }: Cause): string {
  if (kind === 'inconsistent data' && isExpiringKey(row))
    return `If \`${row.table}\` is a cache, it is stale. Put a version into its key, or fill it under a lock.`;
  return (
    `Check and change \`${row.table}\` in one step: with one command whose reply decides (INCR, SET NX, GETDEL), ` +
    'with one script, or under a lock.'
  );
}

/** The advice names the column, because the table may already have foreign keys on other columns. */
function suggestForOrphan(row: Row, referenceColumn: string): string {
  const column = `\`${row.table}.${referenceColumn}\``;
  const hasForeignKey = row.constraints?.parents[referenceColumn] !== undefined;
  if (!hasForeignKey) return DEFAULT_REMEDIES['orphaned row'](column);
  return `The foreign key of ${column} was not enforced. See whether the application switches such checks off.`;
}

/**
 * Explains why the table's unique keys have allowed the duplicate. Returns undefined if the table has no unique key,
 * apart from keys of generated values such as `id`, which never collide.
 */
function explainInsufficientUniqueKeys({ table, constraints, roles, cells, after }: Row): string | undefined {
  const isGenerated = (column: string): boolean =>
    roles?.[column] === 'generated' || hasMask(cells.get(column) ?? '');
  const keys = constraints?.uniqueKeys.filter((key) => !key.every(isGenerated)) ?? [];
  if (keys.length === 0) return undefined;
  const keyList = keys.map((key) => `(${key.join(', ')})`).join(' and ');
  // A unique constraint does not consider two NULLs equal.
  const nullColumn = keys.flat().find((column) => after?.[column] === null);
  const allowed = nullColumn === undefined ? 'these rows' : `equal rows in which \`${nullColumn}\` is NULL`;
  return (
    `\`${table}\` is already unique on ${keyList}, but that allows ${allowed}. Cover the values that must not ` +
    'repeat, or check and insert under one lock (a row lock on the parent, or an advisory lock).'
  );
}
