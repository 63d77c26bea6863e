/**
 * Chooses the *background work* for a problem's table of statements, such as a queue worker's, which belongs to no
 * operation. Its transactions are shown if they mention the problem's values, and so are writes to HTTP services. An
 * HTTP write comes with its earlier copies, because a retry is often the bug.
 */
import { findReading } from '../../../databases/statements/decode.ts';
import type { Problem } from '../../../history/checker.ts';
import { type ViolatedInvariant, roleOf } from '../../../history/external/background.ts';
import { type Call, type History, isClient } from '../../../history/operation.ts';
import { LATE_WORK_NS, type AttributedStatement, CLOCK_SLACK_NS, groupTransactions } from './attribute.ts';
import { listCallInputs, listCallResults, measureMentions } from './mentions.ts';

// These limits keep a table readable.
const BACKGROUND_TRANSACTIONS_MAX = 8;
const HTTP_COPIES_MAX = 8;

/** A finished run of an application, with all that its instances have sent to databases and services. */
export interface RunStatements {
  readonly history: History;
  readonly statements: readonly AttributedStatement[];
  readonly violated: readonly ViolatedInvariant[];
}

function isHttpWrite(statement: AttributedStatement): boolean {
  const [action] = findReading(statement).tables?.at(0) ?? [];
  return action === 'request';
}

export function isSentBy(calls: readonly Call[], { operation }: AttributedStatement): boolean {
  return calls.some(({ invoke }) => invoke.index === operation);
}

/**
 * Returns the period in which background work may have caused the problem. A problem's `window` is the start and
 * the end of the time in which the violation arose. The period begins with the window or with the first call. It ends
 * with the window, or else a while after the last call, since background work may outlast a call.
 */
function findRelevantPeriod({ window }: Problem, calls: readonly Call[]): { fromNs: number; toNs: number } {
  const callStartsNs = calls.map(({ invoke }) => invoke.time);
  const callEndsNs = calls.map(({ invoke, completion = invoke }) => completion.time + LATE_WORK_NS);
  // With neither a window nor calls, the period is empty.
  const startNs = window === undefined ? Math.min(...callStartsNs) : Math.min(window[0], ...callStartsNs);
  const endNs = window === undefined ? Math.max(...callEndsNs) : window[1];
  return { fromNs: startNs - CLOCK_SLACK_NS, toNs: endNs + CLOCK_SLACK_NS };
}

/**
 * Returns the background transactions and HTTP writes that mention the problem's clues (values such as the id of a
 * wrong row), or else the values of the calls. Earlier copies of those HTTP writes are included.
 */
export function chooseBackgroundStatements(
  problem: Problem,
  calls: readonly Call[],
  { history, statements }: RunStatements,
): AttributedStatement[] {
  const { fromNs, toNs } = findRelevantPeriod(problem, calls);
  const rolesWithClients = new Set(
    history.flatMap((entry) => (isClient(entry) && entry.node !== undefined ? roleOf(entry.node) : [])),
  );
  // Without a trace, a statement is known to be background work only if its instance's role serves no clients.
  const isBackground = ({ isGuess, from, operation }: AttributedStatement): boolean =>
    isGuess ? !rolesWithClients.has(roleOf(from)) : operation === undefined;
  const candidates = statements.filter(
    (statement) => statement.time <= toNs && (isHttpWrite(statement) || isBackground(statement)),
  );

  const transactions = groupTransactions(candidates.filter(({ time }) => time >= fromNs));
  const listMentioning = (values: readonly string[]): AttributedStatement[][] =>
    transactions.filter(
      (transaction) => measureMentions(values, transaction.map(({ text }) => text).join('\n')) > 0,
    );
  const withClues = listMentioning(problem.clues ?? []);
  const callValues = calls.flatMap((call) => [...listCallInputs(call), ...listCallResults(call)]);
  const related = withClues.length > 0 ? withClues : listMentioning(callValues);
  const chosen = related.slice(-BACKGROUND_TRANSACTIONS_MAX).flat();

  const requestKey = ({ to, text }: AttributedStatement): string => `${to} ${text}`;
  const chosenRequests = new Set(chosen.filter(isHttpWrite).map(requestKey));
  const copies = candidates.filter((statement) => chosenRequests.has(requestKey(statement)));
  return [...chosen, ...copies.slice(-HTTP_COPIES_MAX)];
}
