/**
 * One-shot watches: a client reads a node and is notified of the first change after the state that it read. A
 * `watch` returns `{ seen, event }`, the state that it read and the one it was notified of. Each is `{ version,
 * zxid }`: the number of changes to the node, and the position of the change among all changes. Both may be null if
 * the node did not exist yet. A `set` returns the `{ version, zxid }` of its own change. So changes are known from
 * the clients that made them and from those that saw them. For each node (the operations' key):
 *
 * - Each known change has one zxid, and versions increase with zxids.
 * - An event is the *first* change after the state that was seen: it is later, its version is the next one, and no
 *   known change lies between.
 * - The state that was seen is not older than any change that was known when the watch began.
 * - No more changes were seen than clients can have made.
 * - A client that watches is notified. A watch that gives up (`fail` with 'no-event') was lost if, while nothing
 *   was broken, another client's change began and ended when the watch was certainly set.
 *
 * Only the last rule needs time limits, because no response tells when a watch has been set. The limits are the time
 * from the start of a watch until it is set, and the time from a change until the notification. They do not hold
 * while anything is broken, so only watches that began after the cluster had recovered count.
 */
import { firstIndexWhere, lowerBound } from '../../harness/base/searching.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { isNemesisAction } from '../../harness/history/external/background.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { spanWords } from '../../harness/base/words.ts';
import { subjectOf } from '../../harness/history/words.ts';
import { answerOf, byKey, entriesOf, hasUnknownOutcome, nameOf, trackGreatest } from '../common/calls.ts';
import { firstAndLast, sketchCalls, type Labelled, type Sketch, judgeSketches } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, hasNumbers, type Vocabulary } from '../common/vocabulary.ts';

const VOCABULARY: Vocabulary = {
  what: 'watch notifications',
  needed: [['watch'], ['set']],
  results: {
    set: (result) => hasNumbers(result, 'version', 'zxid'),
    watch: (result) => isJsonObject(result) && isJsonObject(result['seen']) && isJsonObject(result['event']),
  },
};
/** The version of a node that does not exist: one before its first. */
const NO_NODE = -1;

/** The time limits that a system guarantees for its watches, in milliseconds. */
export interface WatchBounds {
  /** The longest time that setting a watch, or notifying a client, may take while no fault is active. */
  readonly toldWithinMs: number;
  /** The longest time that the system may take to recover after the last fault. */
  readonly recoveredWithinMs: number;
}

/** A state of a node, identified by the change that led to it. */
interface Change {
  readonly version: number;
  readonly zxid: number;
  /** The operation that shows the change. */
  readonly call: Call;
}

interface Notification {
  readonly call: Call;
  readonly seen: Change;
  readonly event: Change;
}

interface NodeHistory {
  readonly calls: readonly Call[];
  /** Changes that were acknowledged to the clients that made them. */
  readonly acknowledged: readonly Change[];
  readonly notifications: readonly Notification[];
  /** All known changes, by zxid. A change appears once for each operation that shows it. */
  readonly known: readonly Change[];
}

function changeIn(value: Json | undefined, call: Call): Change | undefined {
  if (!isJsonObject(value)) return undefined;
  const version = value['version'] ?? NO_NODE;
  const zxid = value['zxid'] ?? 0;
  return typeof version === 'number' && typeof zxid === 'number' ? { version, zxid, call } : undefined;
}

function nodeHistoryOf(calls: readonly Call[]): NodeHistory {
  const done = calls.filter(({ completion }) => completion?.type === 'ok');
  const acknowledged = done
    .filter(({ invoke: { f } }) => f === 'set')
    .flatMap((call) => changeIn(call.completion?.value, call) ?? []);
  const notifications = done
    .filter(({ invoke: { f } }) => f === 'watch')
    .flatMap((call): Notification[] => {
      const seen = changeIn(answerOf(call)['seen'], call);
      const event = changeIn(answerOf(call)['event'], call);
      return seen === undefined || event === undefined ? [] : [{ call, seen, event }];
    });
  const known = [...acknowledged, ...notifications.flatMap(({ seen, event }) => [seen, event])];
  return { calls, acknowledged, notifications, known: known.sort((a, b) => a.zxid - b.zxid) };
}

const describeChange = ({ version, zxid }: Pick<Change, 'version' | 'zxid'>): string =>
  version <= NO_NODE ? 'no node' : `version ${version} (zxid ${zxid})`;
const versionOf = ({ version }: Change): string => (version <= NO_NODE ? 'no node' : `version ${version}`);
const labelled = (change: Change, describe = versionOf): Labelled => [
  change.call,
  `${change.call.invoke.f} → ${describe(change)}`,
];

/** Consecutive changes that have equal zxids and different versions, or whose versions do not increase. */
function findContradictions({ known }: NodeHistory): Sketch[] {
  return known.slice(1).flatMap((later, position) => {
    const earlier = known[position];
    const isSameChange = earlier.zxid === later.zxid;
    const isConsistent = isSameChange ? earlier.version === later.version : earlier.version < later.version;
    if (isConsistent) return [];
    const node = nameOf('node', later.call.invoke);
    return {
      title: `The changes of ${node} contradict each other`,
      explanation:
        `Clients saw ${describeChange(earlier)} and ${describeChange(later)} of ${node}. ` +
        'Each change has one zxid, and versions increase with zxids.',
      operations: entriesOf([...new Set([earlier.call, later.call])]),
      kind: 'contradicting versions',
      sentence: `Clients saw ${describeChange(earlier)} and ${describeChange(later)}, which fit no order of changes.`,
      ...sketchCalls('The two changes', labelled(later, describeChange), [labelled(earlier, describeChange)]),
    };
  });
}

/** Events that are not the first change after the state that was seen. */
function findWrongEvents({ notifications, known }: NodeHistory): Sketch[] {
  return notifications.flatMap(({ call, seen, event }) => {
    const first = known.at(firstIndexWhere(0, known.length, (at) => known[at].zxid > seen.zxid));
    const isLater = event.zxid > seen.zxid;
    if (isLater && event.version === seen.version + 1 && first?.zxid === event.zxid) return [];
    const { process } = call.invoke;
    const node = nameOf('node', call.invoke);
    const skipped = first !== undefined && first.zxid < event.zxid ? [first] : [];
    const what = isLater ? 'missed the first change' : 'reported a change that its client had already seen';
    return {
      title: `A watch of ${node} ${what}`,
      explanation:
        `Process ${process} watched ${node}, found ${describeChange(seen)}, ` +
        `and was notified of ${describeChange(event)}.` +
        skipped.map((change) => ` But ${describeChange(change)} came in between.`).join(''),
      operations: entriesOf([...new Set([...skipped.map((change) => change.call), call])]),
      kind: isLater ? 'watch skipped a change' : 'watch repeated a change',
      sentence:
        `${subjectOf(call)} read ${versionOf(seen)} and was notified of ${versionOf(event)}, ` +
        'which was not the next change.',
      ...sketchCalls(
        'The notification that the watch received',
        [call, `watch ${versionOf(seen)} → ${versionOf(event)}`],
        skipped.map((change) => labelled(change)),
      ),
    };
  });
}

/** Watches that read an older state than one that was already known when they began. */
function findStaleReads({ notifications, known }: NodeHistory): Sketch[] {
  const latestBefore = trackGreatest(known, ({ zxid }) => zxid);
  return notifications.flatMap(({ call, seen }) => {
    const { invoke } = call;
    const latest = latestBefore(invoke.index);
    if (latest === undefined || latest.zxid <= seen.zxid) return [];
    const node = nameOf('node', invoke);
    return {
      title: `A watch of ${node} read an outdated state`,
      explanation:
        `Process ${latest.call.invoke.process} already knew ${describeChange(latest)} of ${node} when process ` +
        `${invoke.process} began to watch it and read ${describeChange(seen)}.`,
      operations: entriesOf([latest.call, call]),
      kind: 'stale watch',
      sentence:
        `${subjectOf(call)} read ${versionOf(seen)}, though process ${latest.call.invoke.process} had seen ` +
        `${versionOf(latest)} ${earlierWords(latest.call, call)}.`,
      mismatch: { expected: `${versionOf(latest)} or later`, got: versionOf(seen) },
      ...sketchCalls('What the watch read', labelled(seen), [labelled(latest)]),
    };
  });
}

/** Finds a violation if watches saw more unacknowledged changes than there are `set`s with an unknown outcome. */
function findInventedChanges({ calls, acknowledged, notifications }: NodeHistory): Sketch[] {
  const acknowledgedZxids = new Set(acknowledged.map(({ zxid }) => zxid));
  const observed = new Map(
    notifications.flatMap(({ seen, event }) => [seen, event]).map((change) => [change.zxid, change]),
  );
  // A node may have been created by an operation other than `set`.
  const unacknowledged = [...observed.values()].filter(
    ({ zxid, version }) => version > 0 && !acknowledgedZxids.has(zxid),
  );
  const unknownSets = calls.filter((call) => call.invoke.f === 'set' && hasUnknownOutcome(call));
  if (unacknowledged.length <= unknownSets.length) return [];
  const [first] = unacknowledged;
  const node = nameOf('node', first.call.invoke);
  return [
    {
      title: `Clients saw more changes of ${node} than they made`,
      explanation:
        `Clients saw ${unacknowledged.length} changes of ${node} that were not acknowledged to any client, such as ` +
        `${describeChange(first)}. But only ${unknownSets.length} changes have an unknown outcome.`,
      operations: entriesOf([
        ...firstAndLast([...new Set(unacknowledged.map(({ call }) => call))]),
        ...firstAndLast(unknownSets),
      ]),
      kind: 'change that no client made',
      sentence: `Watches saw more changes than clients could have made. No "set" returned ${versionOf(first)}.`,
      ...sketchCalls(
        'A change that was not acknowledged',
        labelled(first),
        firstAndLast(unknownSets).map((call) => [call, 'set → ?']),
      ),
    },
  ];
}

/** Watches that gave up although another client's change began and ended while they were certainly set. */
function findLostWatches(
  { calls, acknowledged }: NodeHistory,
  recoveredNs: number,
  toldWithinNs: number,
): Sketch[] {
  const changes = acknowledged.toSorted((a, b) => a.call.invoke.time - b.call.invoke.time);
  /** For each i, the change that ends first among `changes[i]` and all that begin later. */
  const firstToEnd = [...changes];
  for (let at = changes.length - 2; at >= 0; at--)
    if (endOf(firstToEnd[at + 1]) < endOf(changes[at])) firstToEnd[at] = firstToEnd[at + 1];
  const begun = changes.map(({ call }) => call.invoke.time);
  return calls.flatMap((call) => {
    const { invoke, completion } = call;
    if (!gaveUp(call) || invoke.time < recoveredNs || completion === undefined) return [];
    // The change must begin after the watch was certainly set, and end early enough for a notification.
    const change = firstToEnd.at(lowerBound(begun, invoke.time + toldWithinNs));
    const wasDue = change !== undefined && endOf(change) + toldWithinNs <= completion.time;
    return wasDue ? [explainLostWatch(call, change)] : [];
  });
}

const endOf = ({ call }: Change): number => call.completion?.time ?? Infinity;

function gaveUp({ invoke, completion }: Call): boolean {
  return invoke.f === 'watch' && completion?.type === 'fail' && completion.error === 'no-event';
}

const ms = (nanos: number): string => `${(nanos / NANOS_PER_MS).toFixed(0)} ms`;

function explainLostWatch(watch: Call, change: Change): Sketch {
  const { invoke, completion } = watch;
  const node = nameOf('node', invoke);
  const until = completion?.time ?? Infinity;
  const begun = ms(change.call.invoke.time - invoke.time);
  return {
    title: `A watch of ${node} missed a change`,
    explanation:
      `Process ${invoke.process} began to watch ${node} while no fault was active. ${begun} later, process ` +
      `${change.call.invoke.process} began to make ${describeChange(change)}, and succeeded. The watch gave up ` +
      `${ms(until - endOf(change))} after that, without a notification.`,
    operations: entriesOf([watch, change.call]),
    window: [invoke.time, until],
    kind: 'lost watch',
    sentence:
      `${subjectOf(watch)} was never notified of ${versionOf(change)}, ` +
      `which was set ${spanWords(until - endOf(change))} before the watch gave up.`,
    mismatch: { expected: 'a notification', got: 'none' },
    ...sketchCalls(
      'The watch, and the change that it missed',
      [watch, 'watch → no event'],
      [labelled(change)],
    ),
  };
}

/** The time at which the cluster had recovered from the last fault, in nanoseconds since the start of the test. */
function recoveredAt(history: History, { recoveredWithinMs }: WatchBounds): number {
  const last = history.findLast(isNemesisAction);
  return last === undefined ? 0 : last.time + recoveredWithinMs * NANOS_PER_MS;
}

function check(history: History, bounds: WatchBounds): Verdict {
  const nodes = byKey(pairCalls(history)).map(nodeHistoryOf);
  const notified = nodes.reduce((sum, node) => sum + node.notifications.length, 0);
  const abandoned = nodes.reduce((sum, { calls }) => sum + calls.filter(gaveUp).length, 0);
  const from = recoveredAt(history, bounds);
  const problems = nodes.flatMap((node) => [
    ...findContradictions(node),
    ...findWrongEvents(node),
    ...findStaleReads(node),
    ...findInventedChanges(node),
    ...findLostWatches(node, from, bounds.toldWithinMs * NANOS_PER_MS),
  ]);
  const details = { told: notified, gaveUp: abandoned, problems: problems.length };
  const checked = `${notified} watches were notified of a change`;
  const verdict = judgeSketches(problems, checked, 'each reported the first change after its read');
  return withExamined(VOCABULARY, history, notified, { ...verdict, details });
}

/**
 * Fails if a watching client missed a change, or was not notified of the first change. `unknown` if no client was ever
 * notified.
 */
export function watches(bounds: WatchBounds): Checker {
  return { name: 'watches', check: (history) => check(history, bounds) };
}
