/**
 * The *routine* is what an application sends while it has nothing to do, such as heartbeats and the polls of empty
 * queues. A poll that gets another reply than in the routine has found a job, and is called a *claim*.
 */
import { getOrInsert } from '../../base/collections.ts';
import { PROTOCOLS } from '../../external/databases/protocols.ts';
import { foundNothing, isBlocking, namePoll, withoutIds } from '../../external/statements/polls.ts';
import { ANY } from '../footprint.ts';
import type { Placed } from '../observation.ts';
import type { Poll, Role, Sent } from '../statements/statement.ts';

/** Checks of a connection, and statements that are only prepared. */
const EMPTY_SQL = /^(?:select \?)? ?;?$/;

export class Routine {
  /** By service and name. */
  readonly #outcomes = new Map<string, Set<string>>();
  readonly #polls = new Map<string, Poll>();

  get polls(): Poll[] {
    return [...this.#polls.values()];
  }

  /** @param watchedMs stands for the interval of a statement that has come only once */
  learn(statements: readonly Sent[], watchedMs: number): void {
    for (const one of statements)
      getOrInsert(this.#outcomes, identify(one), () => new Set()).add(summarize(one.outcome));
    for (const [key, own] of Map.groupBy(statements.filter(touchesData), identifyQueue)) {
      const senders = Map.groupBy(own, ({ from }) => from);
      const gaps = [...senders.values()].flatMap((each) =>
        each.slice(1).map(({ atMs }, at) => atMs - each[at].atMs),
      );
      const poll = getOrInsert(this.#polls, key, () => toPoll(own[0]));
      poll.intervalMs = gaps.length === 0 ? watchedMs : gaps.reduce((a, b) => Math.max(a, b));
      poll.isEmpty = own.every(({ outcome }) => foundNothing(outcome));
      poll.repeats = own.length > 1;
      poll.isRare = gaps.length === 0 && !poll.isEmpty;
      for (const sender of senders.keys()) poll.senders.add(sender);
    }
  }

  findPoll(statement: Sent): Poll | undefined {
    const isKnown = this.#outcomes.size > 0 && this.#outcomes.has(identify(statement));
    if (!isKnown && !isBlocking(statement)) return undefined;
    const key = identifyQueue(statement);
    if (isBlocking(statement)) getOrInsert(this.#polls, key, () => toPoll(statement));
    const name = namePoll(statement.wire, statement);
    // The poll of another queue must not show this one as empty. But the text of some polls never repeats.
    const isEmpty = !statement.isOpen && foundNothing(statement.outcome);
    const poll =
      this.#polls.get(key) ?? this.polls.find((one) => one.name === name && !(isEmpty && one.repeats));
    poll?.senders.add(statement.from);
    return poll;
  }

  findRole(statement: Sent): Role {
    const { wire, template, outcome, isOpen, footprint } = statement;
    if (
      PROTOCOLS[wire].isSql
        ? EMPTY_SQL.test(template)
        : /^(?:PING|INFO|HELLO|CLIENT|AUTH|SELECT)/.test(template)
    )
      return 'routine';
    const outcomes = this.#outcomes.size === 0 ? undefined : this.#outcomes.get(identify(statement));
    if (outcomes === undefined && !isBlocking(statement)) return 'work';
    const hasNoReply = isOpen || outcome === 'no reply' || outcome === 'never arrived';
    const isUsual = isBlocking(statement) ? foundNothing(outcome) : outcomes?.has(summarize(outcome));
    if (hasNoReply || isUsual === true) return 'routine';
    if (footprint.hasFailed || foundNothing(outcome) || !touchesData(statement)) return 'work';
    const poll = this.findPoll(statement);
    if (poll?.isBlocking === false)
      for (const other of this.polls) if (other.isBlocking && sharesQueue(other, poll)) other.isSignal = true;
    return poll?.isSignal === true ? 'routine' : 'claim';
  }
}

/** Where a poll takes its jobs from. It may join further tables. */
export function listPolled({ footprint: { reads, writes } }: Placed): readonly string[] {
  // That is also the pattern of all keys without a word.
  return (writes.length > 0 ? writes : reads.slice(0, 1)).filter((table) => table !== ANY);
}

/** The schema of the poll's tables, or what the keys of its script begin with: `pgboss.`, `bull:mail:`. */
export function findPrefix(poll: Poll): string | undefined {
  const names = listPolled(poll);
  const isScript = poll.name.startsWith('EVALSHA') && names.length > 1;
  const prefix = (isScript ? /^.*:/ : /^[^:]*\./).exec(names.at(0) ?? '')?.[0];
  return names.every((name) => name.startsWith(prefix ?? '')) ? prefix : undefined;
}

/** Whether they are the same poll, or a blocking command and a script of one queue. */
export function sharesQueue(one: Poll, other: Poll): boolean {
  if (one.isBlocking === other.isBlocking || one.service !== other.service) return one === other;
  const [command, script] = one.isBlocking ? [one, other] : [other, one];
  const prefix = findPrefix(script);
  return prefix !== undefined && listPolled(command).some((key) => key.startsWith(prefix));
}

/** Whether the statement may give the poll something to find. */
export function feeds({ service, footprint }: Placed, poll: Placed): boolean {
  const written = footprint.writes.length > 0 ? footprint.writes : footprint.mayWrite;
  const polled = listPolled(poll);
  const isOpaque = polled.length === 0 && poll.footprint.mayRead.includes(ANY);
  if (service !== poll.service || footprint.hasMissed || footprint.hasFailed) return false;
  return written.some((table) => table === ANY || isOpaque || polled.includes(table));
}

function toPoll(statement: Sent): Poll {
  const { service, footprint, wire } = statement;
  const name = namePoll(wire, statement);
  return {
    service,
    footprint,
    name,
    isBlocking: isBlocking(statement),
    senders: new Set(),
    intervalMs: 0,
    isEmpty: true,
  };
}

export function touchesData({ footprint: { kind } }: Placed): boolean {
  return kind === 'read' || kind === 'write';
}

function identify(statement: Sent): string {
  return `${statement.service} ${namePoll(statement.wire, statement)}`;
}

/** The name of a queue is among the values. Some workers list their queues in a random order. */
function identifyQueue(statement: Sent): string {
  const { wire, text } = statement;
  const words = wire === 'redis' ? listPolled(statement) : withoutIds(text).split(' ');
  return `${identify(statement)} ${words.toSorted().join(' ')}`;
}

/** Tells only none from some, because what a poll reads, such as the latest id, changes with any request. */
function summarize(outcome: string): string {
  return outcome.split(':', 1)[0].replaceAll(/[1-9]\d*/g, 'n');
}
