/**
 * Tells an application's idle traffic from its real work, without knowing any queue library. A poll that gets another
 * kind of reply than in the idle application has found a job. For example, `SELECT … FOR UPDATE SKIP LOCKED` is idle
 * traffic when it returns no row, and a claim when it returns one.
 */
import { withoutIds } from '../../databases/framing.ts';
import {
  type ClassifiedStatement,
  type Poll,
  type SentStatement,
  foundNothing,
  hasFailed,
  isBlocking,
  touchesData,
} from '../observation/statement.ts';
import type { ProfileData } from './data.ts';
import { listPolledTableNames, sharesQueue } from './polls.ts';

export class IdleTraffic {
  readonly #idleReplies: ProfileData['idleReplies'];
  readonly #pollsByQueue: ProfileData['polls'];

  constructor(data: ProfileData) {
    this.#idleReplies = data.idleReplies;
    this.#pollsByQueue = data.polls;
  }

  get polls(): Poll[] {
    return [...this.#pollsByQueue.values()];
  }

  /**
   * Learns from the statements that the idle application has sent, given in the order of their arrival.
   *
   * @param watchedMs how long the application was watched. It serves as the interval of a poll that came only once.
   */
  learn(statements: readonly SentStatement[], watchedMs: number): void {
    for (const statement of statements)
      this.#idleReplies
        .getOrInsertComputed(toPollKey(statement), () => new Set())
        .add(toReplyKind(statement));
    for (const [queueKey, repetitions] of Map.groupBy(statements.filter(touchesData), toQueueKey)) {
      const repetitionsBySender = Map.groupBy(repetitions, ({ from }) => from);
      const gapsMs = [...repetitionsBySender.values()].flatMap(listGapsMs);
      const poll = this.#pollsByQueue.getOrInsertComputed(queueKey, () => createPoll(repetitions[0]));
      poll.intervalMs = gapsMs.length === 0 ? watchedMs : gapsMs.reduce((a, b) => Math.max(a, b));
      poll.isEmpty = repetitions.every(foundNothing);
      poll.repeats = repetitions.length > 1;
      // A statement that came only once, and found rows, may be a cleanup that does not come again for a long time.
      poll.isRare = gapsMs.length === 0 && !poll.isEmpty;
      for (const sender of repetitionsBySender.keys()) poll.senders.add(sender);
    }
  }

  /**
   * Returns the poll that the statement repeats, if any, and adds the statement's sender to that poll. A blocking
   * command always counts as a poll, even if the idle application has not sent it.
   */
  registerPoll(statement: SentStatement): Poll | undefined {
    if (!this.#mayBePoll(statement)) return undefined;
    const queueKey = toQueueKey(statement);
    const poll = isBlocking(statement)
      ? this.#pollsByQueue.getOrInsertComputed(queueKey, () => createPoll(statement))
      : (this.#pollsByQueue.get(queueKey) ?? this.#findSimilarPoll(statement));
    poll?.senders.add(statement.from);
    return poll;
  }

  /** Returns the statement's role. A claim also shows which blocking commands are signals, and this records that. */
  classify(statement: SentStatement): ClassifiedStatement['role'] {
    if (statement.traits.isKeepAlive === true) return 'idle';
    if (!this.#mayBePoll(statement)) return 'work';
    // Until its reply shows otherwise, a poll is assumed to find nothing.
    const lacksReply = statement.isOpen || ['missing', 'unsent'].includes(statement.reply.status);
    if (lacksReply || this.#hasIdleReply(statement)) return 'idle';
    const hasFoundJob = touchesData(statement) && !hasFailed(statement) && !foundNothing(statement);
    if (!hasFoundJob) return 'work';

    const poll = this.registerPoll(statement);
    // If a poll that does not block takes the jobs, the blocking commands of its queue only wake the worker.
    if (poll !== undefined && !poll.isBlocking)
      for (const signal of this.listBlockingPolls(poll)) signal.isSignal = true;
    return poll?.isSignal === true ? 'idle' : 'claim';
  }

  listBlockingPolls(poll: Poll): Poll[] {
    return this.polls.filter((candidate) => candidate.isBlocking && sharesQueue(candidate, poll));
  }

  /** Whether the statement is a blocking command, or the idle application has sent it too, apart from its values. */
  #mayBePoll(statement: SentStatement): boolean {
    return isBlocking(statement) || this.#findIdleReplies(statement) !== undefined;
  }

  #hasIdleReply(statement: SentStatement): boolean {
    if (isBlocking(statement)) return foundNothing(statement);
    return this.#findIdleReplies(statement)?.has(toReplyKind(statement)) === true;
  }

  /** Finds a poll that differs from the statement only in its values, as a poll with a changing cursor does. */
  #findSimilarPoll(statement: SentStatement): Poll | undefined {
    // If a poll always has the same values, other values mean another queue. An empty reply from that other queue must
    // not be taken as proof that this poll's queue is empty.
    const candidates = foundNothing(statement) ? this.polls.filter(({ repeats }) => !repeats) : this.polls;
    return candidates.find(({ pollName }) => pollName === statement.pollName);
  }

  #findIdleReplies(statement: SentStatement): ReadonlySet<string> | undefined {
    // Most applications have no idle traffic. The first test saves them the hashing of a long key for each statement.
    return this.#idleReplies.size === 0 ? undefined : this.#idleReplies.get(toPollKey(statement));
  }
}

/** Returns a poll with default values, which `learn` replaces if the idle application sends the poll. */
function createPoll(statement: SentStatement): Poll {
  const { service, footprint, traits, pollName } = statement;
  const defaults = { senders: new Set<string>(), intervalMs: 0, isEmpty: true };
  return { service, footprint, traits, pollName, isBlocking: isBlocking(statement), ...defaults };
}

function listGapsMs(statements: readonly SentStatement[]): number[] {
  return statements.slice(1).map(({ atMs }, previousIndex) => atMs - statements[previousIndex].atMs);
}

/** Returns a key that is equal for statements which differ only in their values. */
function toPollKey({ service, pollName }: SentStatement): string {
  return `${service} ${pollName}`;
}

/**
 * Like `toPollKey`, but it includes the statement's keys or words, because the name of the queue is among them. They
 * are sorted, because some workers list their queues in a random order.
 */
function toQueueKey(statement: SentStatement): string {
  const words =
    statement.dataKind === 'key' ? listPolledTableNames(statement) : withoutIds(statement.text).split(' ');
  return `${toPollKey(statement)} ${words.toSorted().join(' ')}`;
}

/** Only the status counts, and whether there are rows. A poll's data, such as the latest id, changes with requests. */
function toReplyKind({ reply }: SentStatement): string {
  return `${reply.status} ${reply.rows === 0}`;
}
