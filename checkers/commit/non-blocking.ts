/**
 * A commit protocol is non-blocking if participants that stay up reach a decision without waiting for a crashed process
 * (Skeen, "Nonblocking Commit Protocols", SIGMOD 1981). With time-outs, that is a bound on how long they are in doubt.
 *
 * One round of a termination protocol decides, unless its leader crashes. Each participant can spoil one round in that
 * way, even after it has decided. So a participant may take one round, and one more for each other participant that
 * crashed in doubt or decided sooner.
 *
 * Such a protocol also lets no process commit while one that stayed up is uncertain, because that one would abort if
 * the others crashed. A participant that sees this logs `committed-while-uncertain`.
 *
 * The evidence is in the logs. The coordinator logs `began` and `decided`. A participant logs `voted` with the
 * `participants`, and `decided` with `inDoubtMs` by its monotonic clock, unless it crashed in between. It adds `why`
 * if it made the decision itself. A participant that never decides is left to the checker `atomic-commitment`.
 */
import { formatDuration } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import type { CheckContext, Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import type { Figure, Mark } from '../../harness/history/figure.ts';
import { finding, verdictOn, type Finding } from '../common/findings.ts';
import { overWords } from '../common/blame.ts';
import { listLogged } from '../common/logs.ts';

/** The time that a participant was in doubt, and the time of its decision by its wall clock. */
interface Wait {
  readonly node: string;
  readonly ms: number;
  readonly until: number;
}

interface Transaction {
  readonly id: number;
  participants: number;
  yesVotes: number;
  readonly waits: Wait[];
  /** Whether a participant in doubt made the decision itself. Wall clocks may be too wrong to show that. */
  wasDecidedByParticipant?: true;
  /** When the coordinator came back, if it died before it had decided. */
  coordinatorBackAt?: number;
}

interface LongWait extends Wait {
  /** The number of the transaction. */
  readonly value: number;
  readonly limitMs: number;
}

function transactionsIn(logs: CheckContext['logs']): Transaction[] {
  const transactions = new Map<number, Transaction>();
  for (const [node, log] of Object.entries(logs)) {
    /** The transactions that this node coordinates and has not decided. `started` means that it has restarted. */
    const running = new Set<Transaction>();
    for (const { event, time, transaction: id, vote, participants, inDoubtMs, why } of log) {
      if (event === 'started') {
        for (const orphan of running) orphan.coordinatorBackAt = time;
        running.clear();
      }
      if (typeof id !== 'number') continue;
      const transaction = transactions.getOrInsert(id, { id, participants: 0, yesVotes: 0, waits: [] });
      if (event === 'began') running.add(transaction);
      if (event === 'decided') running.delete(transaction);
      if (event === 'voted' && vote === 'yes' && Array.isArray(participants)) {
        transaction.participants = participants.length;
        transaction.yesVotes++;
      }
      if (typeof inDoubtMs !== 'number') continue;
      transaction.waits.push({ node, ms: inDoubtMs, until: time });
      if (typeof why === 'string') transaction.wasDecidedByParticipant = true;
    }
  }
  return [...transactions.values()];
}

/** The first participant that took too long. Later ones usually waited for the same reason. */
function findBlocked({ id, yesVotes, waits }: Transaction, roundMs: number): LongWait[] {
  // A participant that voted yes and logged no time in doubt has crashed.
  const crashed = Math.max(0, yesVotes - waits.length);
  for (const [decidedSooner, wait] of waits.toSorted((a, b) => a.ms - b.ms).entries()) {
    const limitMs = roundMs * (1 + crashed + decidedSooner);
    if (wait.ms > limitMs) return [{ ...wait, value: id, limitMs }];
  }
  return [];
}

/** Whether the participants decided where two-phase commit blocks: all had voted yes, and the coordinator was dead. */
function wasDecidedAlone(transaction: Transaction): boolean {
  const { participants, yesVotes, waits, wasDecidedByParticipant, coordinatorBackAt } = transaction;
  if (coordinatorBackAt === undefined || yesVotes !== participants) return false;
  return wasDecidedByParticipant === true && waits.every(({ until }) => until < coordinatorBackAt);
}

function drawMark(transaction: number, node: string, wrong: Mark): Figure {
  const lanes = [{ name: node, node, marks: [{ ...wrong, look: 'wrong' } as const] }];
  return { shape: 'lanes', title: `Transaction ${transaction} at ${node}`, lanes };
}

function explain({ node, ms, until, value, limitMs }: LongWait): Problem {
  const limit = formatDuration(limitMs);
  const waited = overWords(formatDuration(ms), limit);
  const bar = { from: { logged: until - ms }, to: { logged: until }, label: 'in doubt' };
  return {
    title: `${node} was blocked on transaction ${value}`,
    kind: 'participant blocked',
    sentence: `${node} waited for the outcome of transaction ${value} for ${waited}, though it did not crash.`,
    explanation:
      `${node} voted yes on transaction ${value}, and held its locks for ${waited} before it knew the outcome. ` +
      `Participants that stay up must decide within ${limit}, with or without their coordinator.`,
    mismatch: { expected: `a decision within ${limit}`, got: `a decision after ${waited}` },
    nodes: [node],
    figures: [drawMark(value, node, bar)],
  };
}

function findEarlyCommits(logs: CheckContext['logs']): Finding {
  const found = listLogged(logs, 'committed-while-uncertain').map(({ node, entry }) => ({
    node,
    time: entry.time,
    value: Number(entry['transaction']),
  }));
  return finding('committed too early', found, ({ node, time, value }) => ({
    title: `Transaction ${value} was committed too early`,
    kind: 'commit while uncertain',
    sentence: `Transaction ${value} was committed before ${node} knew that all participants had voted yes.`,
    explanation: `If the other nodes had crashed, ${node} would have had to block or to abort.`,
    nodes: [node],
    figures: [
      drawMark(value, node, { from: { logged: time }, label: 'is still uncertain, and receives "commit"' }),
    ],
  }));
}

/**
 * Fails if a participant that stayed up was in doubt for too long, or uncertain at the commit. `details.decidedAlone`
 * counts the transactions that put the protocol to the test.
 *
 * @param roundMs gives the longest time that one round of the termination protocol takes, by number of participants
 */
export function nonBlocking(roundMs: (participants: number) => number): Checker {
  return {
    name: 'non-blocking',
    check(_history, { logs }) {
      const transactions = transactionsIn(logs);
      const judged = transactions.reduce((sum, { waits }) => sum + waits.length, 0);
      const decidedAlone = transactions.filter(wasDecidedAlone).length;
      const longWaits = transactions.flatMap((transaction) =>
        findBlocked(transaction, roundMs(transaction.participants)),
      );
      const alone = `${plural(decidedAlone, 'transaction')} decided without the coordinator`;
      const findings = [finding('blocked', longWaits, explain), findEarlyCommits(logs)];
      const remedy = 'Participants must log "decided" with "inDoubtMs". If they do, run longer.';
      const examined = { judged, what: 'votes to commit', remedy };
      return requireEvidence(
        verdictOn(`${plural(judged, 'yes vote')}, ${alone}`, findings, { decidedAlone }, examined),
      );
    },
  };
}
