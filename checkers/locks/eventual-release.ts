/**
 * Eventual release: a lock is not lost for ever when its holder dies. Once all faults are over, a client that keeps
 * trying gets the lock, within the remaining lease of the dead holder plus some time for the acquire.
 *
 * For each lock or election, the check examines the attempts after the last entry of the nemesis: acquires of any
 * process, with pauses of at most a second. If such attempts continue for longer than the bound and none succeeds,
 * the lock is lost. A live holder that renews for ever would look the same, so the check suits only workloads whose
 * holders let go.
 *
 * Attempts to read and attempts to write are examined separately: readers that keep getting the lock prove nothing
 * about writers.
 */
import { isNemesisAction } from '../../harness/history/external/background.ts';
import { withRoundedMs } from '../../harness/history/words.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { canonical, isJsonObject } from '../../harness/base/json.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { callMark, type Lane, nameProcessLane } from '../../harness/history/figure.ts';
import type { Named } from '../../harness/history/tag.ts';
import { plural, spanWords } from '../../harness/base/words.ts';
import { byKey, entriesOf, nameOf } from '../common/calls.ts';
import { ASKS, asksForLock, isGrant, LOCK_FUNCTIONS } from './holds.ts';
import { firstAndLast } from '../common/sketch.ts';
import { withExamined, type Vocabulary } from '../common/vocabulary.ts';
import { overWords } from '../common/blame.ts';

const VOCABULARY: Vocabulary = {
  what: 'locks requested after the faults',
  needed: [ASKS],
  others: LOCK_FUNCTIONS,
};
/** A longer pause between attempts means that clients have stopped trying. */
const PAUSE_NS = 1000 * NANOS_PER_MS;

/** Consecutive attempts without success. A success or a long pause ends the streak. */
interface Streak {
  readonly calls: Call[];
  readonly from: number;
  to: number;
}

interface Attempts {
  readonly longest: Streak;
  readonly granted: number;
}

const durationOf = ({ from, to }: Streak): number => to - from;

/** The acquires of each lock, separately for reading and writing. */
function acquiresOf(calls: readonly Call[]): Call[][] {
  const asked = calls.filter(({ invoke }) => asksForLock(invoke));
  const mode = ({ invoke: { value } }: Call): unknown => (isJsonObject(value) ? value['mode'] : undefined);
  return byKey(asked).flatMap((lockCalls) => [...Map.groupBy(lockCalls, mode).values()]);
}

/** @param end the time of the last entry, until which an unanswered acquire has waited */
function summarizeAttempts(acquires: readonly Call[], end: number): Attempts {
  const streaks: Streak[] = [];
  let streak: Streak | undefined;
  let granted = 0;
  for (const call of acquires) {
    const { time } = call.invoke;
    if (streak === undefined || time > streak.to + PAUSE_NS) {
      streak = { calls: [], from: time, to: time };
      streaks.push(streak);
    }
    streak.calls.push(call);
    streak.to = Math.max(streak.to, call.completion?.time ?? end);
    if (call.completion?.type !== 'ok') continue;
    granted++;
    streak = undefined;
  }
  return { longest: streaks.reduce((a, b) => (durationOf(b) > durationOf(a) ? b : a)), granted };
}

function callsAfterFaults(history: History): Call[] {
  const over = history.findLastIndex(isNemesisAction);
  return pairCalls(history).filter(({ invoke }) => invoke.index > over);
}

const seconds = (nanos: number): string => `${(nanos / NANOS_PER_MS / 1000).toFixed(2)} s`;

const lockOf = ({ invoke: { key = null } }: Call): string => canonical(key);

/** Draws the wait below the last grant before it. The real holder may be a client that never got its response. */
function lanesOf({ calls, from, to }: Streak, grants: readonly Call[]): Lane[] {
  const waiting: Lane = {
    name: 'clients',
    marks: [
      { from, to, label: `${plural(calls.length, 'attempt')} in ${spanWords(to - from)}`, look: 'wrong' },
    ],
  };
  const [first] = calls;
  const lock = lockOf(first);
  const last = grants.findLast((grant) => grant.invoke.index < first.invoke.index && lockOf(grant) === lock);
  if (last === undefined) return [waiting];
  return [
    { name: nameProcessLane(last.invoke.process), marks: [callMark(last, false, 'last known grant')] },
    waiting,
  ];
}

function explainLostLock(streak: Streak, grants: readonly Call[], withinMs: number): Problem {
  const { calls, from, to } = streak;
  const lock = nameOf('lock', calls[0].invoke);
  const limit = spanWords(withinMs * NANOS_PER_MS);
  const last = calls.at(-1);
  const outcome =
    last?.completion?.type === 'ok'
      ? 'and the last one was granted'
      : `without success: ${withRoundedMs(JSON.stringify(last?.completion?.error ?? 'no response'))}`;
  return {
    title: `No client got ${lock} for ${seconds(to - from)}`,
    explanation:
      `From ${seconds(from)} on, clients made ${plural(calls.length, 'attempt')} to acquire ${lock} ` +
      `within ${seconds(to - from)}, ${outcome}. ` +
      `A crashed holder must lose the lock within ${seconds(withinMs * NANOS_PER_MS)}.`,
    operations: entriesOf(firstAndLast(calls)),
    window: [from, to],
    kind: 'lock not released in time',
    sentence:
      `No client got the lock for ${overWords(spanWords(to - from), limit)}, though no fault was active. ` +
      `A crashed holder must lose it within ${limit}.`,
    figures: [{ shape: 'lanes', title: 'Waiting for the lock', lanes: lanesOf(streak, grants) }],
  };
}

function check(history: History, withinMs: number): Verdict {
  const end = history.at(-1)?.time ?? 0;
  const locks = acquiresOf(callsAfterFaults(history)).map((calls) => summarizeAttempts(calls, end));
  const waits = locks.map(({ longest }) => longest);
  const tooLong = waits.filter((wait) => durationOf(wait) > withinMs * NANOS_PER_MS);
  const grants = pairCalls(history).filter((call) => asksForLock(call.invoke) && isGrant(call));
  const problems = tooLong.map((streak) => explainLostLock(streak, grants, withinMs));
  const neverGranted = locks.filter(({ granted }) => granted === 0).length;
  const longestNs = Math.max(0, ...waits.map(durationOf));
  const allowed = seconds(withinMs * NANOS_PER_MS);
  const longest = `${seconds(longestNs)} of ${allowed}`;
  const summary = `${locks.length} locks requested after the faults: the longest wait was ${longest}.`;
  const details = { locks: locks.length, longestMs: longestNs / NANOS_PER_MS };
  const valid = problems.length === 0;
  if (!valid || neverGranted === 0)
    return withExamined(VOCABULARY, history, locks.length, { valid, summary, problems, details });
  const explanation = `${neverGranted} locks were not granted, but clients did not try long enough for a verdict.`;
  return { valid: 'unknown', summary, problems: [{ title: 'Not tried long enough', explanation }], details };
}

/**
 * Fails if clients kept asking for a lock after the faults, but did not get it within `withinMs`. It does not apply if
 * no client tried after the faults.
 *
 * @param withinMs the longest lease, plus the time that an acquire may take
 */
export function eventualRelease(withinMs: number): Checker & Named<'eventual-release'> {
  return {
    name: 'eventual-release',
    needsNoFinal: true,
    applies: (history) => callsAfterFaults(history).some(({ invoke }) => asksForLock(invoke)),
    check: (history) => check(history, withinMs),
  };
}
