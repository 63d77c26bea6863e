/**
 * The statements that an application sends while no request runs: heartbeats, and above all the *polls* of empty
 * queues. A poll that gets another kind of reply than in the idle application has found a job, and is a *claim*.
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

const identify = ({ service, pollName }: SentStatement): string => `${service} ${pollName}`;
/** Tells only none from some, because what a poll reads, such as the latest id, changes with any request. */
const summarizeReply = ({ reply }: SentStatement): string => `${reply.status} ${reply.rows === 0}`;

export class IdleTraffic {
  readonly #replies: ProfileData['idleReplies'];
  readonly #polls: ProfileData['polls'];

  constructor(data: ProfileData) {
    this.#replies = data.idleReplies;
    this.#polls = data.polls;
  }

  get polls(): Poll[] {
    return [...this.#polls.values()];
  }

  /** @param watchedMs stands for the interval of a statement that has come only once */
  learn(statements: readonly SentStatement[], watchedMs: number): void {
    for (const statement of statements)
      getOrInsert(this.#replies, identify(statement), () => new Set()).add(summarizeReply(statement));
    for (const [queue, repetitions] of Map.groupBy(statements.filter(touchesData), identifyQueue)) {
      const senders = Map.groupBy(repetitions, ({ from }) => from);
      const gaps = [...senders.values()].flatMap((sent) =>
        sent.slice(1).map(({ atMs }, at) => atMs - sent[at].atMs),
      );
      const poll = getOrInsert(this.#polls, queue, () => toPoll(repetitions[0]));
      poll.intervalMs = gaps.length === 0 ? watchedMs : gaps.reduce((a, b) => Math.max(a, b));
      poll.isEmpty = repetitions.every(foundNothing);
      poll.repeats = repetitions.length > 1;
      poll.isRare = gaps.length === 0 && !poll.isEmpty;
      for (const sender of senders.keys()) poll.senders.add(sender);
    }
  }

  /** Also learns who sends the poll. */
  findPoll(statement: SentStatement): Poll | undefined {
    if (isBlocking(statement)) getOrInsert(this.#polls, identifyQueue(statement), () => toPoll(statement));
    else if (this.#findIdleReplies(statement) === undefined) return undefined;
    // The poll of another queue must not show this queue as empty. But the text of some polls never repeats.
    const candidates = foundNothing(statement) ? this.polls.filter(({ repeats }) => !repeats) : this.polls;
    const poll =
      this.#polls.get(identifyQueue(statement)) ??
      candidates.find(({ pollName }) => pollName === statement.pollName);
    poll?.senders.add(statement.from);
    return poll;
  }

  /** Also learns which blocking commands are only signals. */
  findRole(statement: SentStatement): ClassifiedStatement['role'] {
    if (statement.traits.isKeepAlive === true) return 'idle';
    const idleReplies = this.#findIdleReplies(statement);
    if (idleReplies === undefined && !isBlocking(statement)) return 'work';
    if (statement.isOpen || ['missing', 'unsent'].includes(statement.reply.status)) return 'idle';
    if (isBlocking(statement) ? foundNothing(statement) : idleReplies?.has(summarizeReply(statement)))
      return 'idle';
    if (hasFailed(statement) || foundNothing(statement) || !touchesData(statement)) return 'work';
    const poll = this.findPoll(statement);
    if (poll?.isBlocking === false) for (const signal of this.listBlockingPolls(poll)) signal.isSignal = true;
    return poll?.isSignal === true ? 'idle' : 'claim';
  }

  /** The blocking commands that wake the workers of the poll's queue. */
  listBlockingPolls(poll: Poll): Poll[] {
    return this.polls.filter((other) => other.isBlocking && sharesQueue(other, poll));
  }

  /** Most applications have no idle traffic, and a template is long to hash. */
  #findIdleReplies(statement: SentStatement): ReadonlySet<string> | undefined {
    return this.#replies.size === 0 ? undefined : this.#replies.get(identify(statement));
  }
}

/** Where a poll takes its jobs from. It may join further tables. */
export function listPolled({ footprint: { reads, writes } }: TableUser): readonly string[] {
  // That is also the pattern of all keys without a word.
  return (writes.length > 0 ? writes : reads.slice(0, 1)).filter((table) => table !== ANY);
}

/** The schema of the poll's tables, or what the keys of its script begin with: `pgboss.`, `bull:mail:`. */
export function findPrefix(poll: Poll): string | undefined {
  const names = listPolled(poll);
  const isScript = poll.traits.verb === 'script' && names.length > 1;
  const prefix = (isScript ? /^.*:/ : /^[^:]*\./).exec(names.at(0) ?? '')?.[0];
  return names.every((name) => name.startsWith(prefix ?? '')) ? prefix : undefined;
}

/** Whether they are the same poll, or a blocking command and a script of one queue. */
export function sharesQueue(poll: Poll | undefined, other: Poll): boolean {
  if (poll?.service !== other.service) return false;
  if (poll.isBlocking === other.isBlocking) return poll === other;
  const [command, script] = poll.isBlocking ? [poll, other] : [other, poll];
  const prefix = findPrefix(script);
  return prefix !== undefined && listPolled(command).some((key) => key.startsWith(prefix));
}

/** Whether the statement may give the poll something to find. */
export function feeds(statement: SentStatement, poll: TableUser): boolean {
  if (statement.service !== poll.service || !tookEffect(statement)) return false;
  const { writes, mayWrite } = statement.footprint;
  const written = writes.length > 0 ? writes : mayWrite;
  const polled = listPolled(poll);
  const isOpaque = polled.length === 0 && poll.footprint.mayRead.includes(ANY);
  return isOpaque ? written.length > 0 : written.some((table) => [ANY, ...polled].includes(table));
}

function toPoll(statement: SentStatement): Poll {
  const { service, footprint, traits, pollName } = statement;
  const unknown = { senders: new Set<string>(), intervalMs: 0, isEmpty: true };
  return { service, footprint, traits, pollName, isBlocking: isBlocking(statement), ...unknown };
}

/** The name of a queue is among the values. Some workers list their queues in a random order. */
function identifyQueue(statement: SentStatement): string {
  const words = statement.dataKind === 'key' ? listPolled(statement) : withoutIds(statement.text).split(' ');
  return `${identify(statement)} ${words.toSorted().join(' ')}`;
}
