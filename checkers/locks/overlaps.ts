/**
 * The verdict on holds that overlap, for locks, leases and elections. holds.ts finds them. Their times are all by the
 * clock of the history, so an overlap is certain, and it lasted at least as long as it is drawn.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { canonical, equal } from '../../harness/base/json.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import { callMark, processLanes, type LanesFigure } from '../../harness/history/figure.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { spanWords } from '../../harness/base/words.ts';
import { listResources, type Effect } from './effects.ts';
import { answerOf, entriesOf, nameOf } from '../common/calls.ts';
import {
  ASKS,
  endOfLease,
  isGrant,
  LOCK_FUNCTIONS,
  RELEASES,
  type Hold,
  type HoldFindings,
  type Overlap,
} from './holds.ts';
import { holderLane, mergeLanes, writeMark } from './lock-figures.ts';
import { withExamined, type Vocabulary } from '../common/vocabulary.ts';
import { explainFirst } from '../common/findings.ts';
import { lastTimeOf } from '../common/sketch.ts';

/** A release that did not fail. It is late if its process had no lease any more. */
type Release = Call & { readonly isLate: boolean };

interface OverlapContext {
  /** The acknowledged writes, by `holderOf`. */
  readonly writes: ReadonlyMap<string, readonly Effect[]>;
  readonly releases: readonly Release[];
  readonly elections: ReadonlySet<string>;
  /** The time of the last entry. Nothing is known about holds after it. */
  readonly end: number;
}

const holderOf = ({ invoke: { key = null, process } }: Call): string => canonical([key, process]);

function releasesIn(history: History): Release[] {
  const leaseEnds = new Map<string, number>();
  return pairCalls(history).flatMap((call) => {
    if (isGrant(call)) leaseEnds.set(holderOf(call), endOfLease(call));
    if (!RELEASES.includes(call.invoke.f) || call.completion?.type === 'fail') return [];
    const leaseEnd = leaseEnds.get(holderOf(call));
    return { ...call, isLate: leaseEnd === undefined || call.invoke.time > leaseEnd };
  });
}

function contextOf(history: History): OverlapContext {
  const writes = listResources(history).flatMap(({ acknowledged }) => acknowledged);
  return {
    writes: Map.groupBy(writes, ({ call }) => holderOf(call)),
    releases: releasesIn(history),
    elections: new Set(history.filter(({ f }) => f === 'campaign').map(({ key = null }) => canonical(key))),
    end: history.at(-1)?.time ?? 0,
  };
}

/** The last release by a process without the lock that can have taken effect between the two grants. */
function findStrayRelease([first, second]: Overlap, { releases }: OverlapContext): Call | undefined {
  const { key = null, process } = first.call.invoke;
  return releases.findLast((release) => {
    const { invoke, isLate } = release;
    // During an exclusive hold, no other process has the lock. During a shared one, other readers may release theirs.
    const isStray = isLate || (!first.shared && invoke.time >= first.from);
    const isBetween = lastTimeOf(release) > first.call.invoke.time && invoke.time < second.from;
    return isStray && isBetween && invoke.process !== process && equal(invoke.key ?? null, key);
  });
}

/** Both holders, a stray release, and the last write that each holder began during its hold. */
function lanesOf(
  overlap: Overlap,
  verb: string,
  stray: Call | undefined,
  { writes }: OverlapContext,
): LanesFigure['lanes'] {
  const marks = overlap.flatMap(({ call, from, to }) => {
    const { token } = answerOf(call);
    const holderWrites = writes.get(holderOf(call)) ?? [];
    const write = holderWrites.findLast(
      (effect) => effect.call.invoke.time < to && (effect.token === null || effect.token === token),
    );
    return write === undefined || write.call.invoke.time < from ? [] : [writeMark(write)];
  });
  const released = processLanes(stray === undefined ? [] : [stray], (call) =>
    callMark(call, false, `${call.invoke.f} by a non-holder`),
  );
  // The first request is drawn because a slow one reveals a client that counts its lease from the response.
  const asked = processLanes([overlap[0].call], (call) => callMark(call, false, call.invoke.f));
  const holders = mergeLanes([
    ...asked,
    holderLane(overlap[0], verb),
    ...released,
    holderLane(overlap[1], verb, 'wrong'),
  ]);
  return marks.length === 0 ? holders : [...holders, { name: 'resource', marks }];
}

const ms = (nanos: number): string => `${(nanos / NANOS_PER_MS).toFixed(3)} ms`;

function overlapProblem(what: string, overlap: Overlap, context: OverlapContext): Problem {
  const [first, second] = overlap;
  const clampToEnd = (time: number): number => (time === Infinity ? context.end : time);
  const lock = nameOf(what, second.call.invoke);
  const describeHold = ({ call, from, to, shared }: Hold): string =>
    `process ${call.invoke.process} held it${shared ? ' as a reader' : ''} from ${ms(from)}, ` +
    `when its ${call.invoke.f} returned, to at least ${ms(clampToEnd(to))}`;
  const { from } = second;
  const to = clampToEnd(Math.min(first.to, second.to));
  const length = spanWords(to - from);
  const [firstProcess, secondProcess] = overlap.map(({ call }) => call.invoke.process);
  const { kind, got, had, verb } = context.elections.has(canonical(second.call.invoke.key ?? null))
    ? { kind: 'two leaders at once', got: 'the lead', had: 'led', verb: 'leads' }
    : { kind: `two holders of a ${what}`, got: `the ${what}`, had: 'held it', verb: 'holds' };
  const stray = findStrayRelease(overlap, context);
  const hint =
    stray === undefined
      ? ''
      : `Process ${stray.invoke.process} sent a ${stray.invoke.f} without having ${got}, and was not rejected. `;
  return {
    title: `Processes ${firstProcess} and ${secondProcess} held ${lock} at once`,
    explanation: `${hint}For ${ms(to - from)}, two processes held ${lock}: ${overlap.map(describeHold).join('; ')}.`,
    operations: entriesOf([first.call, stray ?? [], second.call].flat()),
    // The second grant completes the violation, however long the overlap lasts.
    window: [first.from, second.from],
    kind,
    sentence:
      `Process ${secondProcess} was granted ${got} while process ${firstProcess} still ${had}. ` +
      `Both ${had} for at least ${length}.`,
    culprit: second.call.invoke.index,
    figures: [
      {
        shape: 'lanes',
        title: `Who had ${got}`,
        lanes: lanesOf(overlap, verb, stray, context),
        overlap: { from, to, label: `both ${had} for ${length}` },
      },
    ],
  };
}

/** False if two processes must have held the lock at once, `unknown` if none got it. `what` is `lock` or `lease`. */
export function overlapVerdict(what: string, history: History, { grants, overlaps }: HoldFindings): Verdict {
  const valid = overlaps.length === 0;
  // Only problems need the context, so a pass does not pay for it.
  const context = contextOf(valid ? [] : history);
  const outcome = valid
    ? 'none was held by two processes at once'
    : `${overlaps.length} began while another process held it`;
  const words: Vocabulary = {
    what: `${what} grants`,
    needed: [ASKS],
    excusing: RELEASES,
    others: LOCK_FUNCTIONS,
  };
  return withExamined(words, history, grants, {
    valid,
    summary: `${grants} ${what}s granted or renewed: ${outcome}.`,
    problems: explainFirst(overlaps, (overlap) => overlapProblem(what, overlap, context)),
    details: { grants, overlaps: overlaps.length },
  });
}
