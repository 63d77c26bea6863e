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
 * The evidence is in the nodes' own logs. A participant logs `voted`, each process logs `decided`, and the coordinator
 * adds the votes that it received. A participant that restarts logs `recovered` with what it still knows. After the
 * faults, the operation `in-doubt` names participants that know no decision. A blocked transaction is not a
 * violation while a fault lasts.
 */
import type { Checker, LogEntry, Problem, Verdict } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type History } from '../../harness/history/operation.ts';
import { isJsonObject, asList, type Json, type JsonObject } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import { firstProblems, undecided } from '../common/findings.ts';
import { CommitmentGrids, type Blamed, type Transition } from './commitment-grid.ts';
import { lastTimeOf } from '../common/sketch.ts';

type Decision = 'commit' | 'abort';

const DECIDED = { commit: 'committed', abort: 'aborted' } as const;

interface Event {
  readonly node: string;
  /** Milliseconds since the epoch, by the node's own clock. */
  readonly time: number;
  readonly what: string;
}

class Transaction {
  readonly id: number;
  readonly votes = new Map<string, string>();
  readonly decisions = new Map<string, Set<Decision>>();
  /** The votes that the coordinator had when it decided. */
  counted: { readonly node: string; readonly decision: Decision; readonly votes: JsonObject } | undefined;
  /** Participants that voted yes, restarted, and then did not know the transaction. */
  readonly forgotten = new Set<string>();
  readonly events: Event[] = [];
  readonly transitions: Transition[] = [];

  constructor(id: number) {
    this.id = id;
  }

  decide(node: string, decision: Decision, when: Pick<Transition, 'time' | 'isRecovered'>): void {
    this.transitions.push({ node, state: DECIDED[decision], ...when });
    this.decisions.getOrInsertComputed(node, () => new Set()).add(decision);
  }

  nodesWith(decision: Decision): string[] {
    return [...this.decisions].filter(([, decided]) => decided.has(decision)).map(([node]) => node);
  }

  get isCommitted(): boolean {
    return this.nodesWith('commit').length > 0;
  }
}

class Transactions {
  readonly #all = new Map<number, Transaction>();

  constructor(logs: Readonly<Record<string, readonly LogEntry[]>>) {
    for (const [node, log] of Object.entries(logs)) this.#readLog(node, log);
  }

  get all(): readonly Transaction[] {
    return [...this.#all.values()];
  }

  #at(id: number): Transaction {
    return this.#all.getOrInsertComputed(id, () => new Transaction(id));
  }

  #readLog(node: string, log: readonly LogEntry[]): void {
    /** The transactions on which this node has voted yes, and that it has not yet decided. */
    const open = new Set<number>();
    for (const entry of log) {
      const { event, time, transaction: id } = entry;
      if (event === 'recovered') this.#readRecovery(node, entry, open);
      if (typeof id !== 'number' || event === 'began') continue;
      const transaction = this.#at(id);
      if (event === 'voted') {
        const vote = entry['vote'] === 'yes' ? 'yes' : 'no';
        transaction.votes.set(node, vote);
        transaction.events.push({ node, time, what: `voted ${vote}` });
        transaction.transitions.push({ node, time, state: vote === 'yes' ? 'prepared' : 'voted no' });
        if (vote === 'yes') open.add(id);
      }
      const decision = decisionIn(entry);
      if (decision === undefined) continue;
      transaction.decide(node, decision, { time });
      const why = typeof entry['why'] === 'string' ? ` (${entry['why']})` : '';
      transaction.events.push({ node, time, what: `decided to ${decision}${why}` });
      if (isJsonObject(entry['votes'])) transaction.counted = { node, decision, votes: entry['votes'] };
      open.delete(id);
    }
  }

  #readRecovery(node: string, entry: LogEntry, open: Set<number>): void {
    const { time } = entry;
    const when = { time, isRecovered: true };
    const inDoubt = new Set(numbersIn(entry['inDoubt']));
    // The node can have crashed between writing its vote and logging it.
    for (const id of inDoubt) {
      this.#at(id).votes.set(node, 'yes');
      this.#at(id).transitions.push({ node, state: 'prepared', ...when });
    }
    for (const id of numbersIn(entry['committed'])) this.#at(id).decide(node, 'commit', when);
    for (const id of numbersIn(entry['aborted'])) this.#at(id).decide(node, 'abort', when);
    // A restarted node must know each transaction on which it voted yes, either as in doubt or as decided.
    for (const id of open) {
      const transaction = this.#at(id);
      transaction.events.push({ node, time, what: 'restarted' });
      if (inDoubt.has(id)) continue;
      if (!transaction.decisions.has(node)) {
        transaction.forgotten.add(node);
        transaction.transitions.push({ node, time, state: 'forgot its vote' });
        transaction.events.push({ node, time, what: 'did not know of its vote' });
      }
      open.delete(id);
    }
  }
}

function numbersIn(value: Json | undefined): number[] {
  return asList(value).filter((item) => typeof item === 'number');
}

function decisionIn({ event, decision }: LogEntry): Decision | undefined {
  return event === 'decided' && (decision === 'commit' || decision === 'abort') ? decision : undefined;
}

interface Violation extends Pick<Problem, 'title' | 'kind' | 'sentence' | 'operations'> {
  readonly rule: string;
  readonly blamed: readonly Blamed[];
}

type Found = Violation & Pick<Problem, 'window'> & { readonly transaction: Transaction };

function explain({ rule, blamed, transaction, ...words }: Found, grids: CommitmentGrids): Problem {
  const timeline = transaction.events
    .toSorted((a, b) => a.time - b.time)
    .map(({ node, what }) => `${node} ${what}`);
  return {
    ...grids.draw(transaction.id, transaction.transitions, blamed),
    ...words,
    explanation: `${rule} In the nodes' logs, in the order of their clocks: ${timeline.join('; ')}.`,
  };
}

const and = (names: readonly string[]): string => names.join(' and ');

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
    title: `AC1: ${and(committed)} committed transaction ${id}, and ${and(aborted)} aborted it`,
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
  const { id, votes, counted, isCommitted } = transaction;
  const participants = new Set([...Object.keys(counted?.votes ?? {}), ...votes.keys()]);
  const unwilling = [...participants].filter((node) => votes.get(node) !== 'yes');
  if (!isCommitted || unwilling.length === 0) return undefined;
  const [committer] = transaction.nodesWith('commit');
  return {
    title: `AC3: transaction ${id} was committed, but ${and(unwilling)} had not voted yes`,
    rule: 'A transaction can only be committed if all participants voted yes.',
    kind: 'committed without all votes',
    sentence: `${committer} committed transaction ${id}, though ${formatList(unwilling)} had not voted yes.`,
    blamed: [
      ...unwilling.map((node): Blamed => [node, votes.has(node) ? 'voted no' : 'no vote']),
      [committer, 'committed'],
    ],
  };
}

function findNeedlessAbort({ id, counted }: Transaction): Violation | undefined {
  if (counted?.decision !== 'abort' || Object.values(counted.votes).some((vote) => vote !== 'yes'))
    return undefined;
  return {
    title: `AC4: transaction ${id} was aborted, though all participants had voted yes`,
    rule: 'The coordinator had all the votes in time, and all were yes.',
    kind: 'aborted without a reason',
    sentence: `${counted.node} aborted transaction ${id}, though all participants had voted yes in time.`,
    blamed: [[counted.node, 'aborted']],
  };
}

function findForgottenVote(transaction: Transaction): Violation | undefined {
  const { id, forgotten, isCommitted } = transaction;
  if (!isCommitted || forgotten.size === 0) return undefined;
  const [node] = forgotten;
  const [committer] = transaction.nodesWith('commit');
  return {
    title: `AC5: ${and([...forgotten])} forgot its vote on transaction ${id}, which was committed`,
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
  const rules = [
    findReversal,
    findDisagreement,
    findCommitWithoutVotes,
    findNeedlessAbort,
    findForgottenVote,
  ];
  for (const find of rules) {
    const violation = find(transaction);
    if (violation !== undefined) return { ...violation, transaction };
  }
  return undefined;
}

/** Participants that still had no decision when clients last asked, long after all faults were healed. */
function findStillInDoubt(history: History, transactions: readonly Transaction[]): Found[] {
  const answers = pairCalls(history).filter(({ invoke }) => invoke.f === 'in-doubt');
  // A successful `in-doubt` means that every transaction was decided. Clients then went on with new transactions.
  if (answers.some(({ completion }) => completion?.type === 'ok')) return [];
  const last = answers.findLast(({ completion }) => completion?.type === 'fail');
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

function judge(history: History, logs: Readonly<Record<string, readonly LogEntry[]>>): Verdict {
  const { all } = new Transactions(logs);
  const transactions = all.filter(({ decisions }) => decisions.size > 0);
  const problems = [
    ...transactions.map(findViolation).filter((found) => found !== undefined),
    ...findStillInDoubt(history, all),
  ];
  const committed = transactions.filter(({ isCommitted }) => isCommitted).length;
  const counts = `${plural(committed, 'transaction')} committed, ${transactions.length - committed} aborted`;
  let grids: CommitmentGrids | undefined;
  const others = problems.length > 1 ? `, and ${problems.length - 1} more` : '';
  const questions = history.filter(({ f }) => f === 'in-doubt');
  if (problems.length === 0 && questions.length > 0 && questions.every(({ type }) => type !== 'ok')) {
    const why =
      'A node that may know a decision did not respond to the "in-doubt" query after the faults. See its log.';
    return undecided(`AC5 could not be judged (${counts})`, why);
  }
  return requireEvidence({
    valid: problems.length === 0,
    summary:
      problems.length === 0
        ? `${counts}: all processes agree.`
        : `${problems[0].title}${others} (${counts}).`,
    problems: firstProblems(problems).map((found) =>
      explain(found, (grids ??= new CommitmentGrids(history, logs))),
    ),
    examined: {
      judged: transactions.length,
      what: 'decided transactions',
      remedy: 'Nodes must log "decided" with a transaction and a decision. If they do, run longer.',
    },
    details: { committed, aborted: transactions.length - committed, violations: problems.length },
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
