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
interface Doubt {
  readonly node: string;
  readonly ms: number;
  readonly until: number;
}

interface Transaction {
  readonly id: number;
  participants: number;
  yesVotes: number;
  readonly doubts: Doubt[];
  /** Whether a participant in doubt made the decision itself. Wall clocks may be too wrong to show that. */
  wasDecidedByParticipant?: true;
  /** When the coordinator came back, if it died before it had decided. */
  orphanedUntil?: number;
}

interface Block extends Doubt {
  /** The number of the transaction. */
  readonly value: number;
  readonly limitMs: number;
}

function transactionsIn(logs: CheckContext['logs']): Transaction[] {
  const transactions = new Map<number, Transaction>();
  for (const [node, log] of Object.entries(logs)) {
    const running = new Set<Transaction>();
    for (const { event, time, transaction: id, vote, participants, inDoubtMs, why } of log) {
      if (event === 'started') {
        for (const orphan of running) orphan.orphanedUntil = time;
        running.clear();
      }
      if (typeof id !== 'number') continue;
      const transaction = transactions.getOrInsert(id, { id, participants: 0, yesVotes: 0, doubts: [] });
      if (event === 'began') running.add(transaction);
      if (event === 'decided') running.delete(transaction);
      if (event === 'voted' && vote === 'yes' && Array.isArray(participants)) {
        transaction.participants = participants.length;
        transaction.yesVotes++;
      }
      if (typeof inDoubtMs !== 'number') continue;
      transaction.doubts.push({ node, ms: inDoubtMs, until: time });
      if (typeof why === 'string') transaction.wasDecidedByParticipant = true;
    }
  }
  return [...transactions.values()];
}

/** The first participant that took too long. Later ones usually waited for the same reason. */
function findBlocked({ id, yesVotes, doubts }: Transaction, roundMs: number): Block[] {
  // A participant that voted yes and logged no time in doubt has crashed.
  const crashed = Math.max(0, yesVotes - doubts.length);
  for (const [decidedSooner, doubt] of doubts.toSorted((a, b) => a.ms - b.ms).entries()) {
    const limitMs = roundMs * (1 + crashed + decidedSooner);
    if (doubt.ms > limitMs) return [{ ...doubt, value: id, limitMs }];
  }
  return [];
}

/** Whether the participants decided where two-phase commit blocks: all had voted yes, and the coordinator was dead. */
function wasDecidedAlone({
  participants,
  yesVotes,
  doubts,
  wasDecidedByParticipant,
  orphanedUntil,
}: Transaction): boolean {
  const isOrphan = orphanedUntil !== undefined && yesVotes === participants;
  return isOrphan && wasDecidedByParticipant === true && doubts.every(({ until }) => until < orphanedUntil);
}

function drawMark(transaction: number, node: string, wrong: Mark): Figure {
  const lanes = [{ name: node, node, marks: [{ ...wrong, look: 'wrong' } as const] }];
  return { shape: 'lanes', title: `Transaction ${transaction} at ${node}`, lanes };
}

function explain({ node, ms, until, value, limitMs }: Block): Problem {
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

function uncertainCommits(logs: CheckContext['logs']): Finding {
  const logged = listLogged(logs, 'committed-while-uncertain');
  const found = logged.map(({ node, entry }) => ({
    node,
    time: entry.time,
    value: Number(entry['transaction']),
  }));
  return finding('committed too early', found, ({ node, time, value }) => {
    const sentence = `Transaction ${value} was committed before ${node} knew that all participants had voted yes.`;
    return {
      title: `Transaction ${value} was committed too early`,
      kind: 'commit while uncertain',
      sentence,
      explanation: `If the other nodes had crashed, ${node} would have had to block or to abort.`,
      nodes: [node],
      figures: [
        drawMark(value, node, { from: { logged: time }, label: 'is still uncertain, and receives "commit"' }),
      ],
    };
  });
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
      const judged = transactions.reduce((sum, { doubts }) => sum + doubts.length, 0);
      const decidedAlone = transactions.filter(wasDecidedAlone).length;
      const blocks = transactions.flatMap((transaction) =>
        findBlocked(transaction, roundMs(transaction.participants)),
      );
      const alone = `${plural(decidedAlone, 'transaction')} decided without the coordinator`;
      const findings = [finding('blocked', blocks, explain), uncertainCommits(logs)];
      const remedy = 'Participants must log "decided" with "inDoubtMs". If they do, run longer.';
      const examined = { judged, what: 'votes to commit', remedy };
      return requireEvidence(
        verdictOn(`${plural(judged, 'yes vote')}, ${alone}`, findings, { decidedAlone }, examined),
      );
    },
  };
}
