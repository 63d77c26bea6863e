/**
 * Tells an application's *idle traffic* from its real work. Idle traffic is the statements that the application sends
 * while no request runs: heartbeats, cleanups, and above all the *polls* with which workers look for jobs.
 * execution/idle-watch.ts collects that traffic for `learn`, and execution/traffic.ts asks about each later statement.
 *
 * No queue library is known here. A poll that gets another kind of reply than in the idle application has found a job,
 * and is then called a *claim*. For example, `SELECT … FOR UPDATE SKIP LOCKED` is idle traffic when it returns no row,
 * and a claim when it returns a row. A *blocking* poll, such as `BRPOP`, waits at the server until there is a job.
 */
import { getOrInsert } from '../../base/collections.ts';
import { ANY } from '../../databases/footprint.ts';
import { withoutIds } from '../../databases/framing.ts';
import {
  type ClassifiedStatement,
  type Poll,
  type SentStatement,
  type TableUser,
  foundNothing,
  hasFailed,
  isBlocking,
  tookEffect,
  touchesData,
} from '../observation/statement.ts';
import type { ProfileData } from './data.ts';

/** `bull:mail:` in the Redis key `bull:mail:wait`. */
const KEY_PREFIX = /^.*:/;
/** `pgboss.` in the table `pgboss.job`. */
const SCHEMA_PREFIX = /^[^:]*\./;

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
      getOrInsert(this.#idleReplies, toPollKey(statement), () => new Set()).add(toReplyKind(statement));
    for (const [queueKey, repetitions] of Map.groupBy(statements.filter(touchesData), toQueueKey)) {
      const repetitionsBySender = Map.groupBy(repetitions, ({ from }) => from);
      const gapsMs = [...repetitionsBySender.values()].flatMap(listGapsMs);
      const poll = getOrInsert(this.#pollsByQueue, queueKey, () => createPoll(repetitions[0]));
      poll.intervalMs = gapsMs.length === 0 ? watchedMs : gapsMs.reduce((a, b) => Math.max(a, b));
      poll.isEmpty = repetitions.every(foundNothing);
      poll.repeats = repetitions.length > 1;
      poll.isRare = gapsMs.length === 0 && !poll.isEmpty;
      for (const sender of repetitionsBySender.keys()) poll.senders.add(sender);
    }
  }

  /**
   * Returns the poll that the statement repeats, if any, and adds the statement's sender to that poll. A blocking
   * command always counts as a poll, even if the idle application has not sent it.
   */
  findPoll(statement: SentStatement): Poll | undefined {
    if (isBlocking(statement))
      getOrInsert(this.#pollsByQueue, toQueueKey(statement), () => createPoll(statement));
    else if (this.#findIdleReplies(statement) === undefined) return undefined;
    const poll = this.#pollsByQueue.get(toQueueKey(statement)) ?? this.#findSimilarPoll(statement);
    poll?.senders.add(statement.from);
    return poll;
  }

  /** Classifies the statement. On a claim, this also marks the blocking commands of the same queue as `isSignal`. */
  findRole(statement: SentStatement): ClassifiedStatement['role'] {
    if (statement.traits.isKeepAlive === true) return 'idle';
    const idleReplies = this.#findIdleReplies(statement);
    if (idleReplies === undefined && !isBlocking(statement)) return 'work';

    const lacksReply = statement.isOpen || ['missing', 'unsent'].includes(statement.reply.status);
    if (lacksReply) return 'idle';
    const hasIdleReply = isBlocking(statement)
      ? foundNothing(statement)
      : idleReplies?.has(toReplyKind(statement));
    if (hasIdleReply) return 'idle';
    const hasFoundJob = touchesData(statement) && !hasFailed(statement) && !foundNothing(statement);
    if (!hasFoundJob) return 'work';

    const poll = this.findPoll(statement);
    // If a script takes the jobs, the blocking commands of its queue only wake the worker.
    if (poll?.isBlocking === false) for (const signal of this.listBlockingPolls(poll)) signal.isSignal = true;
    return poll?.isSignal === true ? 'idle' : 'claim';
  }

  /** Returns the blocking commands with which workers wait for the poll's queue. */
  listBlockingPolls(poll: Poll): Poll[] {
    return this.polls.filter((candidate) => candidate.isBlocking && sharesQueue(candidate, poll));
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

/** Returns the tables that a poll takes jobs from: those it writes, or else the first it reads, without joins. */
export function listPolledTableNames({ footprint: { reads, writes } }: TableUser): readonly string[] {
  const tables = writes.length > 0 ? writes : reads.slice(0, 1);
  // A Redis key without any plain word has the pattern `*`, which would be mistaken for "every table".
  return tables.filter((table) => table !== ANY);
}

/**
 * Returns what the names of all the poll's tables begin with: an SQL schema such as `pgboss.`, or the prefix of a
 * script's keys such as `bull:mail:`. Returns undefined if there is no such prefix.
 */
export function findQueuePrefix(poll: Poll): string | undefined {
  const tables = listPolledTableNames(poll);
  const isScriptWithSeveralKeys = poll.traits.verb === 'script' && tables.length > 1;
  const pattern = isScriptWithSeveralKeys ? KEY_PREFIX : SCHEMA_PREFIX;
  const prefix = pattern.exec(tables.at(0) ?? '')?.[0];
  if (prefix === undefined) return undefined;
  return tables.every((table) => table.startsWith(prefix)) ? prefix : undefined;
}

/** Whether the two polls are the same, or are the blocking command and the script of one queue, as in BullMQ. */
export function sharesQueue(poll: Poll | undefined, otherPoll: Poll): boolean {
  if (poll?.service !== otherPoll.service) return false;
  if (poll.isBlocking === otherPoll.isBlocking) return poll === otherPoll;
  const blockingCommand = poll.isBlocking ? poll : otherPoll;
  const script = poll.isBlocking ? otherPoll : poll;
  const prefix = findQueuePrefix(script);
  return prefix !== undefined && listPolledTableNames(blockingCommand).some((key) => key.startsWith(prefix));
}

/** Whether the statement may have written a job that the poll can find. */
export function mayCreateJobFor(statement: SentStatement, poll: TableUser): boolean {
  if (statement.service !== poll.service || !tookEffect(statement)) return false;
  const { writes, mayWrite } = statement.footprint;
  const writtenTables = writes.length > 0 ? writes : mayWrite;
  const polledTables = listPolledTableNames(poll);
  const mayPollAnyTable = polledTables.length === 0 && poll.footprint.mayRead.includes(ANY);
  if (mayPollAnyTable) return writtenTables.length > 0;
  return writtenTables.some((table) => table === ANY || polledTables.includes(table));
}

/** Returns a poll with default values, which `learn` replaces if the idle application sends the poll. */
function createPoll(statement: SentStatement): Poll {
  const { service, footprint, traits, pollName } = statement;
  const defaults = { senders: new Set<string>(), intervalMs: 0, isEmpty: true };
  return { service, footprint, traits, pollName, isBlocking: isBlocking(statement), ...defaults };
}

/** Returns the times between consecutive statements. */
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
