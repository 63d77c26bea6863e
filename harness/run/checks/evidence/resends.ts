/**
 * Finds *resends*: writes that reached a database twice, because the reply to the first copy was lost. The cause may
 * lie outside the application's code: ioredis, for example, sends unanswered commands again after it has reconnected.
 * Only a trace of the instance (external/origins) can tell that from a retry by the application.
 */
import { findReading, findReply } from '../../../databases/statements/decode.ts';
import type { Problem } from '../../../history/checker.ts';
import { wasBroken } from '../../../history/external/statement.ts';
import { type History, callsAt } from '../../../history/operation.ts';
import { keyText } from '../../../history/words.ts';
import type { AttributedStatement } from './attribute.ts';
import { measureMentions } from './mentions.ts';
import { shortenStatement } from './table.ts';

/** A statement is quoted inside a sentence, so it is cut to about one line. */
const QUOTE_LENGTH_MAX = 80;

export interface Resend {
  readonly first: AttributedStatement;
  readonly second: AttributedStatement;
  readonly sender: 'driver' | 'application' | 'unknown';
}

/** Returns the resends in the order of their second copies. The statements must be in order of time. */
export function findResends(statements: readonly AttributedStatement[]): Resend[] {
  const arrivedWrites = statements.filter(
    (statement) => isStandaloneWrite(statement) && findReply(statement).status !== 'unsent',
  );
  const groups = Map.groupBy(arrivedWrites, ({ from, to, operation, text }) =>
    [from, to, operation, text].join(),
  );
  const resends: Resend[] = [];
  for (const copies of groups.values())
    for (let index = 1; index < copies.length; index++) {
      const first = copies[index - 1];
      const second = copies[index];
      const sender = findResender(first, second);
      if (sender !== undefined) resends.push({ first, second, sender });
    }
  return resends.sort((a, b) => a.second.time - b.second.time);
}

/** A write inside a transaction cannot count twice, because a lost connection rolls the transaction back. */
function isStandaloneWrite(statement: AttributedStatement): boolean {
  return !statement.continues && findReading(statement).kind === 'write';
}

/**
 * Given two equal writes, returns who has sent the first one again. Undefined if the second write is not a resend.
 *
 * In a traced instance, a statement has `copyOf` if the driver has sent it before for the same call of the application.
 * The value is the connection of that earlier copy.
 */
function findResender(first: AttributedStatement, second: AttributedStatement): Resend['sender'] | undefined {
  // A resend follows a reconnection.
  if (first.connection === second.connection) return undefined;
  if (second.copyOf === first.connection) return 'driver';
  // Without that proof, equal writes count as a resend only if the sender had a reason to repeat the first.
  const isReplyLost = wasBroken(first) || findReply(first).status === 'missing';
  if (!isReplyLost) return undefined;
  if (second.copyOf !== undefined) return 'driver';
  // Equal writes in background work may belong to different jobs.
  if (first.operation === undefined) return undefined;
  // Only traced statements have a `line`. If both were traced and the driver made no copy, there were two calls.
  return first.line && second.line ? 'application' : 'unknown';
}

/**
 * Describes the resend that most likely has caused the problem, or returns undefined if there is none. That is the
 * latest resend by one of the problem's operations, or else the latest resend on the problem's keys or with its values.
 */
export function describeResends(
  problem: Problem,
  statements: readonly AttributedStatement[],
  history: History,
): string | undefined {
  const { operations = [], culprit, key, window, clues = [] } = problem;
  const calls = callsAt(culprit === undefined ? operations : [...operations, culprit], history);
  const problemKeys = [key, ...calls.map(({ invoke }) => invoke.key)]
    .filter((problemKey) => problemKey !== undefined)
    .map((problemKey) => keyText(problemKey));
  // A resend can only have caused the problem if it came before the problem's window and all of its calls had ended.
  const [, windowEndNs = 0] = window ?? [];
  const endNs = Math.max(windowEndNs, ...calls.map(({ completion }) => completion?.time ?? Infinity));

  const isByProblemCall = ({ first }: Resend): boolean =>
    calls.some(({ invoke }) => invoke.index === first.operation);
  const isOnSameData = ({ first: { operation, text } }: Resend): boolean => {
    const resentKey = operation === undefined ? undefined : callsAt([operation], history).at(0)?.invoke.key;
    const hasSameKey = resentKey !== undefined && problemKeys.includes(keyText(resentKey));
    return hasSameKey || measureMentions(clues, text) > 0;
  };
  const earlierResends = findResends(statements).filter(({ second }) => second.time <= endNs);
  const resend = earlierResends.findLast(isByProblemCall) ?? earlierResends.findLast(isOnSameData);
  return resend && formatResend(resend);
}

function formatResend({ first: { text, from, to }, sender }: Resend): string {
  const quote = shortenStatement(text, QUOTE_LENGTH_MAX);
  const sentTwice = `sent ${quote} twice: the first reply was lost, and both copies reached ${to}.`;
  switch (sender) {
    case 'driver':
      return (
        `The driver on ${from} ${sentTwice} The application made only one call, so the cause may be the driver's ` +
        'setting for resending, such as autoResendUnfulfilledCommands in ioredis.'
      );
    case 'application':
      return (
        `The application on ${from} ${sentTwice} It called the driver again, ` +
        'so the retry is in its code or in a library.'
      );
    case 'unknown':
      return `${from} ${sentTwice} There is no trace that tells whether the driver or the application repeated it.`;
  }
}
