/**
 * Finds where SQL transactions begin and end among an application's statements. A statement's `continues` says that its
 * connection was already inside a transaction.
 */
import {
  type ObservedStatement,
  type SentStatement,
  hasWritten,
  toConnectionKey,
} from '../observation/statement.ts';

/** Matches a text such as `COMMIT; BEGIN`, of which the parser reports only the last part. */
const END_BEFORE_NEXT_STATEMENT = /\b(?:commit|rollback)\s*;/i;

/** Whether these statements of one request begin an SQL transaction that they do not end. */
export function hasUnendedBegin(sent: readonly SentStatement[]): boolean {
  return groupByConnection(sent.filter(({ dataKind }) => dataKind === 'row')).some(
    (statements) => statements.findLastIndex(beginsTransaction) > statements.findLastIndex(endsTransaction),
  );
}

/**
 * Takes the statements of a connection that is inside a transaction, and returns the statement that has begun that
 * transaction. Returns undefined if none of these statements is to blame for it.
 */
export function findOpener(statements: readonly ObservedStatement[]): ObservedStatement | undefined {
  const lastEndIndex = statements.findLastIndex(endsTransaction);
  const sinceLastEnd = statements.slice(lastEndIndex + 1);
  const explicitBegin = sinceLastEnd.findLast(beginsTransaction);
  // Without autocommit, MySQL begins a transaction with any statement. That is to blame only if there was a write.
  const opener = explicitBegin ?? sinceLastEnd.findLast(({ continues }) => !continues);
  if (opener === undefined) return undefined;
  if (sinceLastEnd.slice(sinceLastEnd.indexOf(opener)).some(hasWritten)) return opener;

  // A request that finds a transaction open, ends it and begins another has left the connection as it was.
  const [first] = statements;
  const wasOpenBefore = first.continues && !beginsTransaction(first);
  const hasEndedEarlierOne = lastEndIndex >= 0 && statements[lastEndIndex].by === opener.by;
  return wasOpenBefore && hasEndedEarlierOne ? undefined : explicitBegin;
}

/** Whether the statement is a BEGIN, and does not itself end an earlier transaction as `COMMIT; BEGIN` does. */
export function beginsTransaction(statement: SentStatement): boolean {
  const { kind, control } = statement.reading;
  // Inside a MySQL transaction, BEGIN commits implicitly, so it has the kind `commit` and the control `begin`.
  const isBegin = kind === 'begin' || (kind === 'commit' && control === 'begin');
  return isBegin && !END_BEFORE_NEXT_STATEMENT.test(statement.text);
}

function endsTransaction({ reading }: SentStatement): boolean {
  const control = reading.control ?? reading.kind;
  return control === 'commit' || control === 'rollback';
}

export function isTransactionBoundary(statement: SentStatement): boolean {
  if (END_BEFORE_NEXT_STATEMENT.test(statement.text)) return true;
  return beginsTransaction(statement) || endsTransaction(statement);
}

export function groupByConnection<Statement extends SentStatement>(
  statements: readonly Statement[],
): Statement[][] {
  return [...Map.groupBy(statements, toConnectionKey).values()];
}
