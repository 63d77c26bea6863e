/** The usual fix for each kind of race. It must not advise what the statements or the schema show to be there. */
import { type Row, expires } from '../observation/state.ts';
import { type ObservedStatement, isLocking, isWrite, writes } from '../observation/statement.ts';
import { hasMask } from '../observation/words.ts';
import type { Cause } from './cause.ts';
import type { Evidence } from './evidence.ts';

const REMEDIES = {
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
} satisfies Record<Cause['kind'], (table: string) => string>;

export const HANDLE_CONFLICT =
  'Handle the conflict: retry after a deadlock or a serialization failure, and respond to a duplicate with a 4xx.';
export const ONE_TRANSACTION =
  'Write everything in one transaction. Make a call to another service safe to repeat, or use an outbox.';

/** @param decidedBy see `JudgedAnomaly` */
export function suggestRemedy(
  cause: Cause,
  decidedBy: ObservedStatement | undefined,
  { trial }: Evidence,
): string {
  const { kind, row, checked } = cause;
  const writers = trial.sent.filter((statement) => writes(statement, row));
  const remedy = writers.at(0)?.traits.remedy;
  if (remedy !== undefined) return remedy;
  if (checked !== undefined)
    return (
      `Let a write to \`${checked.table}\` make the check, such as a conditional UPDATE, an INSERT with a unique key ` +
      `or SET NX. Change \`${row.table}\` only if that write took effect.`
    );
  if (row.kind === 'key') return suggestForKey(cause);
  const usual = REMEDIES[kind](`\`${row.table}\``);
  if (kind === 'orphaned row') return suggestForOrphan(cause);
  if (kind === 'duplicate row') return describeUniqueKey(row) ?? usual;
  if (decidedBy === undefined || row.kind === 'call') return usual;
  if (isWrite(decidedBy))
    return (
      'A subquery does not see what another request has yet to commit. Lock a row that both requests need ' +
      '(SELECT … FOR UPDATE) in an earlier statement of the same transaction, or use SERIALIZABLE.'
    );
  const isUnlockedEarly =
    isLocking(decidedBy) && !writers.some(({ transaction }) => transaction === decidedBy.transaction);
  return isUnlockedEarly
    ? `The read's lock ends before \`${row.table}\` is written. Send both statements in one transaction.`
    : usual;
}

function suggestForKey({ kind, row }: Cause): string {
  if (kind === 'inconsistent data' && expires(row))
    return `If \`${row.table}\` is a cache, it is stale. Put a version into its key, or fill it under a lock.`;
  return (
    `Check and change \`${row.table}\` in one step: with one command whose reply decides (INCR, SET NX, GETDEL), ` +
    'with one script, or under a lock.'
  );
}

/** The table may have other foreign keys, so this names the column. */
function suggestForOrphan({ kind, row, reference = '' }: Cause): string {
  const column = `\`${row.table}.${reference}\``;
  if (row.constraints?.parents[reference] === undefined) return REMEDIES[kind](column);
  return `The foreign key of ${column} was not enforced. See whether the application switches such checks off.`;
}

/** Undefined if the table has none, apart from keys whose values are generated. */
function describeUniqueKey({ table, constraints, roles, cells, after }: Row): string | undefined {
  const isGenerated = (column: string): boolean =>
    roles?.[column] === 'generated' || hasMask(cells.get(column) ?? '');
  const keys = constraints?.uniqueKeys.filter((key) => !key.every(isGenerated)) ?? [];
  if (keys.length === 0) return undefined;
  const listed = keys.map((key) => `(${key.join(', ')})`).join(' and ');
  const unset = keys.flat().find((column) => after?.[column] === null);
  const why = unset === undefined ? 'these rows' : `equal rows in which \`${unset}\` is NULL`;
  return (
    `\`${table}\` is already unique on ${listed}, but that allows ${why}. Cover the values that must not repeat, ` +
    'or check and insert under one lock (a row lock on the parent, or an advisory lock).'
  );
}
