/**
 * Checks that a self-renewing lock or election has one holder at a time. Such a holder does not know its lease. So it
 * reports regularly that it still holds the lock, and certainly held it between two reports. Two times are excluded:
 *
 * - A pause, and `noticeMs` after it. No lock can keep a paused holder from losing its lease.
 * - Unless the check is strict, the time in which a holder may be cut off from its database. Most libraries wait for
 *   the database to tell them of the loss. That time ends when the instance gets any lock again, because a driver may
 *   take longer than the fault to reconnect.
 *
 * After such a time, the holder must learn of its loss even if the lock is free again. Otherwise another instance has
 * worked in the middle of its critical section.
 */
import { addTo } from '../../harness/base/collections.ts';
import { plural, spanWords } from '../../harness/base/words.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { HOLDING, type Holding, backgroundEntries } from '../../harness/history/external/background.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import type { Lane } from '../../harness/history/figure.ts';
import type { History } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { findLostLocks } from './lost-locks.ts';

/** No lease runs out this soon after its grant, whatever the faults are. */
const FRESH_MS = 500;

export interface HolderRules {
  /** How long a holder may take after a pause to learn that it has lost the lock. */
  readonly noticeMs: number;
  /** Whether a holder that is cut off must give up before its lease ends. */
  readonly strict: boolean;
}

type Report = ReturnType<typeof backgroundEntries<Holding>>[number];

/** A time in which an instance certainly held a lock, in milliseconds since the epoch. */
interface Hold {
  readonly key: string;
  readonly node: string;
  readonly from: number;
  readonly to: number;
  /** When the instance got the lock. That is before `from` if a pause or a fault has interrupted the hold. */
  readonly grantedMs: number;
  readonly isResumed: boolean;
}

/** Groups the reports of each uninterrupted hold, and leaves out those of holders that may be cut off. */
function groupReports(history: History, { noticeMs, strict }: HolderRules): Report[][] {
  const groups = new Map<string, Report[]>();
  /** By instance and hold: the first report, and how many reports have been left out. */
  const holds = new Map<string, { readonly first: Holding; excluded: number }>();
  /** By instance and fault: when the instance first got a lock after that fault, which shows that it reconnected. */
  const reconnectedMs = new Map<string, number>();
  for (const report of backgroundEntries<Holding>(history, HOLDING)) {
    const { node, value } = report;
    // `cutOff` is 'active' while a fault may cut the instance off, and otherwise identifies the last such fault.
    const { hold, atMs, resumedMs, cutOff, isLost } = value;
    if (isLost === true) continue;
    const state = holds.getOrInsertComputed(`${node} ${hold}`, () => ({ first: value, excluded: 0 }));
    const fault = `${node} ${cutOff}`;
    const isNewGrant = state.first === value;
    if (isNewGrant) reconnectedMs.getOrInsert(fault, atMs);
    const wasGrantedAfterFault = state.first.cutOff === cutOff;
    const hadTimeToNotice = atMs >= (reconnectedMs.get(fault) ?? Infinity) + noticeMs;
    const isConnected = cutOff !== 'active' && (wasGrantedAfterFault || hadTimeToNotice);
    const isFresh = atMs - state.first.atMs <= FRESH_MS;
    // A pause changes `resumedMs`, and a report that is left out changes `excluded`. Either starts a new group.
    if (strict || isConnected || isFresh)
      addTo(groups, `${node} ${hold} ${resumedMs} ${state.excluded}`, report);
    else state.excluded++;
  }
  return [...groups.values()];
}

function listHolds(history: History, rules: HolderRules): Hold[] {
  const grants = new Map<string, number>();
  return groupReports(history, rules)
    .map((reports): Hold => {
      const [{ node = '', value }] = reports;
      const { key, hold, atMs, resumedMs } = value;
      const grantedMs = grants.getOrInsert(`${node} ${hold}`, atMs);
      const from = Math.max(atMs, resumedMs + rules.noticeMs);
      const to = reports[reports.length - 1].value.atMs;
      return { key, node, grantedMs, from, to, isResumed: from > atMs };
    })
    .filter(({ from, to }) => from <= to)
    .sort((a, b) => a.from - b.from);
}

interface Conflict {
  /** The key of the lock. */
  readonly value: string;
  readonly first: Hold;
  readonly second: Hold;
}

function toLane({ key, node, from, to }: Hold): Lane {
  return {
    name: node,
    node,
    marks: [{ from: { logged: from }, to: { logged: to }, label: `holds ${key}`, look: 'state' }],
  };
}

function explainOvertaking({ value: key, first, second }: Conflict): Problem {
  const lanes = [{ ...second, from: second.grantedMs }, first].map(toLane);
  return {
    title: `${second.node} was not told that it had lost ${key}`,
    kind: 'holder not told of its loss',
    key,
    sentence: `${first.node} got ${key} in the middle of ${second.node}'s work, and ${second.node} went on afterwards.`,
    explanation:
      `${second.node} had been paused or cut off, and its signal had not aborted noticeMs later. ` +
      'Its library may renew a lock that has expired, without checking that it still is the holder.',
    nodes: [second.node, first.node],
    figures: [{ shape: 'lanes', title: `The holders of ${key}`, lanes }],
  };
}

function explainOverlap({ first, second }: Conflict): Problem {
  const { key, from } = second;
  const to = Math.min(first.to, second.to);
  const span = spanWords((to - from) * NANOS_PER_MS);
  // The pause is to blame only if the other instance already had the lock when the time to notice it ran out.
  const { isResumed } = second;
  const lanes = [first, second].map(toLane);
  const overlap = { from: { logged: from }, to: { logged: to }, label: `both hold it for ${span}` };
  return {
    title: `Two holders of ${key}`,
    kind: isResumed ? 'two holders after a pause' : 'two holders',
    key,
    sentence: `${first.node} and ${second.node} both held ${key} for ${span}.`,
    explanation: isResumed
      ? `${second.node} had been paused, and went on for longer than noticeMs. ` +
        'Pass work() a signal that aborts when the lock is lost.'
      : 'Both were running, and neither had been told that the lock was lost.',
    nodes: [first.node, second.node],
    figures: [{ shape: 'lanes', title: `The holders of ${key}`, lanes, overlap }],
  };
}

function check(history: History, rules: HolderRules): Verdict {
  const holds = listHolds(history, rules);
  const overlaps: Conflict[] = [];
  const overtaken: Conflict[] = [];
  /** For each lock, the hold so far that ends last. */
  const latest = new Map<string, Hold>();
  let handovers = 0;
  for (const hold of holds) {
    const before = latest.get(hold.key);
    if (before !== undefined && before.node !== hold.node) {
      handovers++;
      const conflict = { value: hold.key, first: before, second: hold };
      // `hold` continues an older grant, and the whole of `before` lies in its interruption.
      const enclosesBefore = hold.grantedMs < before.grantedMs && before.to < hold.from;
      if (Math.min(before.to, hold.to) > hold.from) overlaps.push(conflict);
      else if (enclosesBefore) overtaken.push(conflict);
    }
    if (before === undefined || hold.to > before.to) latest.set(hold.key, hold);
  }
  const examined = {
    judged: handovers,
    what: 'handovers',
    remedy:
      'A lock must pass from one instance to another: use two instances or more, and await work() while holding it.',
  };
  const findings = [
    finding('overlapping', overlaps, explainOverlap),
    finding('overtaken', overtaken, explainOvertaking),
    ...findLostLocks(history),
  ];
  return verdictOn(plural(handovers, 'handover'), findings, { holds: holds.length }, examined);
}

/** Fails if two instances held a lock at once, or if locks were lost without a fault. */
export function oneHolder(rules: HolderRules): Checker & Named<'one-holder'> {
  return { name: 'one-holder', prefixClosed: true, check: (history) => check(history, rules) };
}
