/**
 * Change feeds: from its start on, each subscriber gets every change once, in the order of their positions. A
 * subscription may lag or end at any time, as after a compaction, but it must never continue after a gap. So no rule
 * depends on time, and positions need not be consecutive. Apart from sorting, the check is linear.
 */
import { isJsonObject } from '../../harness/base/json.ts';
import { lowerBound } from '../../harness/base/searching.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { callWords, nodeOf } from '../../harness/history/words.ts';
import { answerOf } from '../common/calls.ts';
import { undecided, verdictOn } from '../common/findings.ts';
import { type WorkloadChecker, workloadChecker } from '../common/known-functions.ts';
import { type Anomaly, explainByKind, isFinal, succeeded } from '../messages/verdict.ts';
import { type Change, Changes, type RecordedEvent, describeChange } from './changes.ts';

/** The result of `poll`: the events of one subscription since its previous poll. */
export interface Polled {
  readonly subscription: number;
  readonly from: number;
  readonly events: readonly RecordedEvent[];
}

/** How many shared subscriptions must each serve only one of their subscribers before that counts as suspicious. */
const SHARED_SUBSCRIPTIONS_MIN = 3;
const NO_GAP = 'A feed that cannot deliver a change must end the subscription.';
const RULES = {
  'position decreased':
    'A write must get a greater position than all writes that were acknowledged before it.',
  'position conflict': 'A change has one position, and a position has one change, on every node.',
  'invented event': 'A feed must deliver only changes that clients made.',
  'repeated event': 'A subscriber must get each change once.',
  'reordered event': 'A subscriber must get changes in the order of their positions.',
  'event before start': 'A subscriber must get no change from before the position that it asked for.',
  'lost event': NO_GAP,
  'lost delete': NO_GAP,
};
type Found = Anomaly<keyof typeof RULES>;

interface Subscriber {
  readonly from: number;
  /** The positions in the order of delivery, and the poll that returned each. */
  readonly positions: number[];
  readonly polls: Call[];
}

const readPoll = (poll: Call): Polled => answerOf(poll) as unknown as Polled;
/** Several subscribers may share one subscription. They are numbered from 0. */
const subscriberOf = ([, , , subscriber = 0]: RecordedEvent): number => subscriber;

function labelCall(call: Call): string {
  if (call.invoke.f !== 'poll') return callWords(call);
  const { from, events } = readPoll(call);
  return `poll from ${from} → positions ${events[0][0]} … ${events[events.length - 1][0]}`;
}

/** A feed that goes back repeats many events. Only the step back is reported. */
function* findDisorder({ from, positions, polls }: Subscriber): Iterable<Found> {
  const seen = new Map<number, Call>();
  for (const [at, position] of positions.entries()) {
    const culprit = polls[at];
    if (at === 0 && position < from) {
      const did = `delivered position ${position} to a subscriber that started at ${from}`;
      yield { kind: 'event before start', value: position, culprit, did, witnesses: [] };
    } else if (at > 0 && position <= positions[at - 1]) {
      const first = seen.get(position);
      yield {
        kind: first ? 'repeated event' : 'reordered event',
        value: position,
        culprit,
        did: `went back from position ${positions[at - 1]} to ${position}${first ? ', and delivered it again' : ''}`,
        witnesses: [first, polls[at - 1]],
        mismatch: { expected: `a position above ${positions[at - 1]}`, got: `${position}` },
      };
    }
    seen.set(position, culprit);
  }
}

/** Finds the changes that a subscriber skipped. `known` has the positions of `changes`, and both are sorted. */
function* findGaps(
  subscriber: Subscriber,
  changes: readonly Change[],
  known: readonly number[],
): Iterable<Found> {
  const { from, positions, polls } = subscriber;
  /** The index in `changes` of the change that the subscriber must get next. */
  let next = lowerBound(known, from);
  let previous: number | undefined;
  // In sorted order, because an event that comes late is not lost.
  for (const at of [...positions.keys()].sort((a, b) => positions[a] - positions[b])) {
    const position = positions[at];
    // The test before the search keeps the usual case linear.
    const rank = known[next] === position ? next : lowerBound(known, position, next);
    if (known[rank] !== position) continue; // The event is repeated, too early, invented or in conflict.
    if (rank > next) {
      const lost = changes[next];
      const lostOnlyDeletes = changes.slice(next, rank).every(({ id }) => id === null);
      const more = rank - next > 1 ? `, and ${plural(rank - next - 1, 'later change')}` : '';
      const after = previous === undefined ? `subscribing from ${from}` : `delivering ${positions[previous]}`;
      yield {
        kind: lostOnlyDeletes ? 'lost delete' : 'lost event',
        value: lost.position,
        culprit: polls[at],
        did: `skipped ${describeChange(lost)} at position ${lost.position}${more}, after ${after}`,
        witnesses: [lost.call, previous === undefined ? undefined : polls[previous]],
        mismatch: { expected: `position ${lost.position}`, got: `${position}` },
      };
    }
    next = rank + 1;
    previous = at;
  }
}

/** The subscribers of a shared subscription may lag. It is suspicious if never more than one of them gets events. */
function findStarvedSubscribers(polls: readonly Call[]): string | undefined {
  const servedSets = [...Map.groupBy(polls, (poll) => readPoll(poll).subscription).values()]
    .filter(([{ invoke }]) => isJsonObject(invoke.value) && Number(invoke.value['subscribers']) > 1)
    .map((sharedPolls) => new Set(sharedPolls.flatMap((poll) => readPoll(poll).events.map(subscriberOf))))
    .filter((served) => served.size > 0);
  if (servedSets.length < SHARED_SUBSCRIPTIONS_MIN || servedSets.some(({ size }) => size > 1))
    return undefined;
  return `On each of ${plural(servedSets.length, 'shared connection')}, only one subscriber got any event`;
}

/**
 * Why the feed delivered too little to pass. A gap shows only when a later event arrives, so silence breaks no rule.
 *
 * @param polls those of `calls` that returned a subscription's events
 */
function findSilence(
  calls: readonly Call[],
  polls: readonly Call[],
  subscribers: ReadonlyMap<string, Subscriber>,
  { acknowledged }: Changes,
): string | undefined {
  const finals = new Map(polls.filter(isFinal).map((poll) => [poll.invoke.key, poll]));
  if (finals.size === 0) return 'No final poll succeeded';
  const failedFinal = calls.findLast(
    (call) => call.invoke.f === 'poll' && isFinal(call) && !finals.has(call.invoke.key),
  );
  if (failedFinal !== undefined)
    return `No final poll of a subscriber on ${nodeOf(failedFinal) ?? 'one node'} succeeded`;
  const newest = acknowledged.reduce((most, { position }) => Math.max(most, position), -Infinity);
  for (const poll of finals.values()) {
    const reached = subscribers.get(`${readPoll(poll).subscription}/0`)?.positions.at(-1) ?? -Infinity;
    if (reached < newest)
      return `A subscriber on ${nodeOf(poll) ?? 'one node'} never got the last write, at position ${newest}`;
  }
  const delivered = new Set([...subscribers.values()].flatMap(({ positions }) => positions));
  const unseen = acknowledged.filter(({ position }) => !delivered.has(position)).length;
  const wereMostDelivered = 2 * unseen < acknowledged.length;
  if (wereMostDelivered) return findStarvedSubscribers(polls);
  return `No subscriber got ${formatCount(unseen)} of ${plural(acknowledged.length, 'acknowledged write')}`;
}

/** By `<subscription>/<subscriber>`. */
function collectSubscribers(polls: readonly Call[]): Map<string, Subscriber> {
  const subscribers = new Map<string, Subscriber>();
  for (const poll of polls) {
    const { subscription, from, events } = readPoll(poll);
    for (const event of events) {
      const [position] = event;
      const id = `${subscription}/${subscriberOf(event)}`;
      const subscriber = subscribers.getOrInsertComputed(id, () => ({ from, positions: [], polls: [] }));
      subscriber.positions.push(position);
      subscriber.polls.push(poll);
    }
  }
  return subscribers;
}

function judge(calls: readonly Call[]): Verdict {
  const changes = new Changes(calls.filter(({ invoke: { f } }) => f === 'upsert' || f === 'remove'));
  const polls = succeeded(calls, 'poll').filter(({ completion }) => completion.value !== null);
  for (const poll of polls) for (const event of readPoll(poll).events) changes.observe(event, poll);
  const subscribers = collectSubscribers(polls);
  const judged = polls.reduce((sum, poll) => sum + readPoll(poll).events.length, 0);
  const certain = changes.listBeforeFirstConflict();
  const known = certain.map(({ position }) => position);
  const found = [...subscribers.values()].flatMap((each) => [
    ...findDisorder(each),
    ...findGaps(each, certain, known),
  ]);
  const counts = {
    subscribers: subscribers.size,
    writes: changes.acknowledged.length,
    compactions: succeeded(calls, 'compact').length,
  };
  const remedy = 'Check that `subscribe` yields the changes, and look at the errors of the writes and polls.';
  const wasTried = (f: string): boolean => calls.some(({ invoke }) => invoke.f === f);
  const untested: string[] = [];
  if (wasTried('compact') && counts.compactions === 0) untested.push('no compaction succeeded');
  if (wasTried('remove') && changes.acknowledged.every(({ id }) => id !== null))
    untested.push('no delete returned a position');
  const what = untested.length > 0 ? `events (${untested.join('; ')})` : 'events';
  const examined = { judged, what, remedy };
  const checked =
    `${plural(judged, 'event')} for ${plural(counts.subscribers, 'subscriber')}, ` +
    `with ${plural(counts.writes, 'write')} and ${plural(counts.compactions, 'compaction')}`;
  const findings = explainByKind([...changes.anomalies, ...found], RULES, labelCall);
  const verdict = verdictOn(checked, findings, counts, examined);
  const silence = verdict.valid === true ? findSilence(calls, polls, subscribers, changes) : undefined;
  if (silence === undefined) return verdict;
  return {
    ...undecided(silence, remedy, verdict.details),
    examined: { ...examined, unread: `${silence}. ${remedy}` },
  };
}

/** Fails if a feed loses, repeats, reorders or invents an event, or if positions go back. `unknown` if it is silent. */
export const feedOrder = workloadChecker({
  name: 'change-feed',
  functions: ['upsert', 'remove', 'compact', 'poll'],
  prefixClosed: true,
  judge,
}) as WorkloadChecker & Named<'change-feed'>;
