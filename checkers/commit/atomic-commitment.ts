/**
 * Atomic commitment, the problem that two-phase and three-phase commit solve. The five conditions are those of
 * Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems" (1987), chapter 7:
 *
 * - AC1: All processes that reach a decision reach the same one.
 * - AC2: A process cannot reverse its decision after it has reached one.
 * - AC3: The decision can only be to commit if all processes voted yes.
 * - AC4: If there are no failures and all processes voted yes, then the decision is to commit.
 * - AC5: When all failures are repaired, all processes eventually reach a decision.
 *
 * The evidence is in the nodes' own logs (commitment-logs.ts). After the faults, the operation `in-doubt` names
 * participants that know no decision. A blocked transaction is not a violation while a fault lasts.
 */
import type { CheckContext, Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type History } from '../../harness/history/operation.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import { firstProblems, undecided } from '../common/findings.ts';
import { CommitmentGrids, type Blamed } from './commitment-grid.ts';
import { DECIDED, numbersIn, readTransactions, Transaction } from './commitment-logs.ts';
import { lastTimeOf } from '../common/sketch.ts';

interface Violation extends Pick<Problem, 'title' | 'kind' | 'sentence' | 'operations'> {
  readonly rule: string;
  readonly blamed: readonly Blamed[];
}

type Found = Violation & Pick<Problem, 'window'> & { readonly transaction: Transaction };

function explainProblems(found: readonly Found[], history: History, logs: CheckContext['logs']): Problem[] {
  if (found.length === 0) return [];
  const grids = new CommitmentGrids(history, logs);
  return found.map(({ rule, blamed, transaction: { id, events, transitions }, ...words }) => {
    const timeline = events.toSorted((a, b) => a.time - b.time).map(({ node, what }) => `${node} ${what}`);
    return {
      ...grids.draw(id, transitions, blamed),
      ...words,
      explanation: `${rule} In the nodes' logs, in the order of their clocks: ${timeline.join('; ')}.`,
    };
  });
}

const joinNames = (names: readonly string[]): string => names.join(' and ');

function findReversal({ id, decisions }: Transaction): Violation | undefined {
  const reversed = [...decisions].find(([, decided]) => decided.size > 1);
  if (reversed === undefined) return undefined;
  const [node, [first, second]] = reversed;
  return {
    title: `AC2: ${node} reversed its decision on transaction ${id}`,
    rule: 'A node must never change its decision to commit or abort.',
    kind: 'decision reversed',
    sentence: `${node} ${DECIDED[first]} transaction ${id}, and later ${DECIDED[second]} it.`,
    blamed: [
      [node, 'committed'],
      [node, 'aborted'],
    ],
  };
}

function findDisagreement(transaction: Transaction): Violation | undefined {
  const { id } = transaction;
  const committed = transaction.nodesWith('commit');
  const aborted = transaction.nodesWith('abort');
  if (committed.length === 0 || aborted.length === 0) return undefined;
  return {
    title: `AC1: ${joinNames(committed)} committed transaction ${id}, and ${joinNames(aborted)} aborted it`,
    rule: 'All processes must reach the same decision.',
    kind: 'committed and aborted',
    sentence: `${committed[0]} committed transaction ${id}, but ${aborted[0]} aborted it.`,
    blamed: [
      [aborted[0], 'aborted'],
      [committed[0], 'committed'],
    ],
  };
}

function findCommitWithoutVotes(transaction: Transaction): Violation | undefined {
  const { id, votes, coordinator, isCommitted } = transaction;
  const participants = new Set([...Object.keys(coordinator?.votes ?? {}), ...votes.keys()]);
  const unwilling = [...participants].filter((node) => votes.get(node) !== 'yes');
  if (!isCommitted || unwilling.length === 0) return undefined;
  const [committer] = transaction.nodesWith('commit');
  return {
    title: `AC3: transaction ${id} was committed, but ${joinNames(unwilling)} had not voted yes`,
    rule: 'A transaction can only be committed if all participants voted yes.',
    kind: 'committed without all votes',
    sentence: `${committer} committed transaction ${id}, though ${formatList(unwilling)} had not voted yes.`,
    blamed: [
      ...unwilling.map((node): Blamed => [node, votes.has(node) ? 'voted no' : 'no vote']),
      [committer, 'committed'],
    ],
  };
}

function findNeedlessAbort({ id, coordinator }: Transaction): Violation | undefined {
  if (coordinator?.decision !== 'abort' || Object.values(coordinator.votes).some((vote) => vote !== 'yes'))
    return undefined;
  return {
    title: `AC4: transaction ${id} was aborted, though all participants had voted yes`,
    rule: 'The coordinator had all the votes in time, and all were yes.',
    kind: 'aborted without a reason',
    sentence: `${coordinator.node} aborted transaction ${id}, though all participants had voted yes in time.`,
    blamed: [[coordinator.node, 'aborted']],
  };
}

function findForgottenVote(transaction: Transaction): Violation | undefined {
  const { id, forgotten, isCommitted } = transaction;
  if (!isCommitted || forgotten.size === 0) return undefined;
  const [node] = forgotten;
  const [committer] = transaction.nodesWith('commit');
  return {
    title: `AC5: ${joinNames([...forgotten])} forgot its vote on transaction ${id}, which was committed`,
    rule: 'A participant that voted yes must be able to commit, even after a crash.',
    kind: 'vote forgotten',
    sentence: `${node} voted yes on transaction ${id} and forgot that in a restart, but ${committer} committed it.`,
    blamed: [
      [node, 'forgot its vote'],
      [committer, 'committed'],
    ],
  };
}

/** The first condition that the transaction violates. Further violations usually follow from it. */
function findViolation(transaction: Transaction): Found | undefined {
  const violation =
    findReversal(transaction) ??
    findDisagreement(transaction) ??
    findCommitWithoutVotes(transaction) ??
    findNeedlessAbort(transaction) ??
    findForgottenVote(transaction);
  return violation && { ...violation, transaction };
}

/** Participants that still had no decision when clients last asked, long after all faults were healed. */
function findStillInDoubt(history: History, transactions: readonly Transaction[]): Found[] {
  const queries = pairCalls(history).filter(({ invoke }) => invoke.f === 'in-doubt');
  // A successful `in-doubt` means that every transaction was decided. Clients then went on with new transactions.
  if (queries.some(({ completion }) => completion?.type === 'ok')) return [];
  const last = queries.findLast(({ completion }) => completion?.type === 'fail');
  // A failed `in-doubt` has an error that maps each node to its undecided transactions, or to null if it is down.
  const byNode = last?.completion?.error ?? null;
  // A node that is down may be the only one that knows the decision.
  if (last === undefined || !isJsonObject(byNode) || Object.values(byNode).includes(null)) return [];
  return Object.entries(byNode).flatMap(([node, ids]) =>
    numbersIn(ids).map((id): Found => ({
      title: `AC5: ${node} does not know the outcome of transaction ${id}`,
      rule: 'All faults were healed, and all nodes were running.',
      kind: 'transaction stays in doubt',
      sentence: `${node} still did not know the outcome of transaction ${id} when all faults were healed.`,
      blamed: [[node, 'prepared']],
      transaction: transactions.find((transaction) => transaction.id === id) ?? new Transaction(id),
      operations: [last.invoke.index],
      window: [last.invoke.time, lastTimeOf(last)],
    })),
  );
}

function judge(history: History, logs: CheckContext['logs']): Verdict {
  const transactions = readTransactions(logs);
  const decided = transactions.filter(({ decisions }) => decisions.size > 0);
  const problems = [
    ...decided.map(findViolation).filter((found) => found !== undefined),
    ...findStillInDoubt(history, transactions),
  ];
  const committed = decided.filter(({ isCommitted }) => isCommitted).length;
  const counts = `${plural(committed, 'transaction')} committed, ${decided.length - committed} aborted`;
  const queries = history.filter(({ f }) => f === 'in-doubt');
  const isAc5Unknown = queries.length > 0 && queries.every(({ type }) => type !== 'ok');
  if (problems.length === 0 && isAc5Unknown) {
    const why =
      'A node that may know a decision did not respond to the "in-doubt" query after the faults. See its log.';
    return undecided(`AC5 could not be judged (${counts})`, why);
  }
  const others = problems.length > 1 ? `, and ${problems.length - 1} more` : '';
  return requireEvidence({
    valid: problems.length === 0,
    summary:
      problems.length === 0
        ? `${counts}: all processes agree.`
        : `${problems[0].title}${others} (${counts}).`,
    problems: explainProblems(firstProblems(problems), history, logs),
    examined: {
      judged: decided.length,
      what: 'decided transactions',
      remedy: 'Nodes must log "decided" with a transaction and a decision. If they do, run longer.',
    },
    details: { committed, aborted: decided.length - committed, violations: problems.length },
  });
}

/**
 * Fails if a transaction violates atomic commitment (AC1 to AC5), for example if nodes decide differently. `unknown` if
 * no node logged a decision, or one stayed down.
 */
export const atomicCommitment: Checker = {
  name: 'atomic-commitment',
  check: (history, { logs }) => judge(history, logs),
};
