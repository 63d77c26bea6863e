/**
 * Finds a write that reached a database twice, because its first reply was lost. Some drivers resend unanswered
 * commands when they have reconnected, and a correct library above them then fails. Only a trace can tell that from a
 * retry by the application (external/origins).
 */
import { findReading, findReply } from '../../../databases/statements/decode.ts';
import type { Problem } from '../../../history/checker.ts';
import { wasBroken } from '../../../history/external/statement.ts';
import { type History, callsAt } from '../../../history/operation.ts';
import { keyText } from '../../../history/words.ts';
import { type AttributedStatement, measureMentions } from './attribute.ts';

const TEXT_MAX = 80;

export interface Resend {
  readonly first: AttributedStatement;
  readonly second: AttributedStatement;
  readonly sender: 'driver' | 'application' | 'unknown';
}

/** @param statements in order of time */
export function findResends(statements: readonly AttributedStatement[]): Resend[] {
  const arrived = statements.filter((one) => mayWrite(one) && findReply(one).status !== 'unsent');
  const resends: Resend[] = [];
  for (const alike of Map.groupBy(arrived, ({ from, to, operation, text }) =>
    [from, to, operation, text].join(),
  ).values())
    for (let at = 1; at < alike.length; at++) {
      const [first, second] = [alike[at - 1], alike[at]];
      if (first.connection === second.connection) continue;
      const isLost = wasBroken(first) || findReply(first).status === 'missing';
      // Only a trace gives lines, and it shows that the first call had ended.
      const sender = first.line && second.line ? 'application' : 'unknown';
      if (second.copyOf !== undefined && (isLost || second.copyOf === first.connection))
        resends.push({ first, second, sender: 'driver' });
      else if (isLost && first.operation !== undefined) resends.push({ first, second, sender });
    }
  return resends.sort((a, b) => a.second.time - b.second.time);
}

/** What a lost transaction has written is rolled back. */
function mayWrite(statement: AttributedStatement): boolean {
  return !statement.continues && findReading(statement).kind === 'write';
}

/** Tells of a resend by one of the problem's operations, or else of the latest one on its keys or with its values. */
export function describeResends(
  problem: Problem,
  statements: readonly AttributedStatement[],
  history: History,
): string | undefined {
  const { operations = [], culprit, key, window, clues = [] } = problem;
  const calls = callsAt(culprit === undefined ? operations : [...operations, culprit], history);
  const keys = [key, ...calls.map(({ invoke }) => invoke.key)].flatMap((one) =>
    one === undefined ? [] : keyText(one),
  );
  const end = Math.max(window?.[1] ?? 0, ...calls.map(({ completion }) => completion?.time ?? Infinity));
  const isOwn = ({ first }: Resend): boolean => calls.some(({ invoke }) => invoke.index === first.operation);
  const isNear = ({ first: { operation, text } }: Resend): boolean => {
    const own = callsAt(operation === undefined ? [] : [operation], history).at(0)?.invoke.key;
    return (own !== undefined && keys.includes(keyText(own))) || measureMentions(clues, text) > 0;
  };
  const earlier = findResends(statements).filter(({ second }) => second.time <= end);
  const found = earlier.findLast(isOwn) ?? earlier.findLast(isNear);
  return found && describeResend(found);
}

function describeResend({ first: { text, from, to }, sender }: Resend): string {
  const short =
    text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX / 2)} … ${text.slice(-TEXT_MAX / 2)}` : text;
  const twice = `sent ${short} twice: the first reply was lost, and both copies reached ${to}.`;
  return {
    driver:
      `The driver on ${from} ${twice} The application made only one call, so the cause may be the driver's ` +
      'setting for resending, such as autoResendUnfulfilledCommands in ioredis.',
    application:
      `The application on ${from} ${twice} It called the driver again, ` +
      'so the retry is in its code or in a library.',
    unknown: `${from} ${twice} There is no trace that tells whether the driver or the application repeated it.`,
  }[sender];
}
