/**
 * The verdict on holds that overlap, for locks, leases and elections. holds.ts finds them. Their times are all by the
 * clock of the history, so an overlap is certain, and it lasted at least as long as it is drawn.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { canonical } from '../../harness/base/json.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { LanesFigure } from '../../harness/history/figure.ts';
import type { Call, History } from '../../harness/history/operation.ts';
import { spanWords } from '../../harness/base/words.ts';
import { resourcesOf, type Effect } from './effects.ts';
import { entriesOf, nameOf } from '../common/calls.ts';
import { ASKS, LOCK_FUNCTIONS, RELEASES, type Hold, type HoldFindings, type Overlap } from './holds.ts';
import { holderLane, writeMark } from './lock-figures.ts';
import { examinedBy, type Vocabulary } from '../common/vocabulary.ts';
import { explainFirst } from '../common/findings.ts';

/** Facts from the rest of the history that help to describe an overlap. */
interface OverlapContext {
  /** The acknowledged writes, by `holderOf`. */
  readonly writes: ReadonlyMap<string, readonly Effect[]>;
  readonly elections: ReadonlySet<string>;
  /** The time of the last entry. Nothing is known about holds after it. */
  readonly end: number;
}

const holderOf = ({ invoke: { key = null, process } }: Call): string => canonical([key, process]);

function contextOf(history: History): OverlapContext {
  const writes = resourcesOf(history).flatMap(({ acknowledged }) => acknowledged);
  return {
    writes: Map.groupBy(writes, ({ call }) => holderOf(call)),
    elections: new Set(history.filter(({ f }) => f === 'campaign').map(({ key = null }) => canonical(key))),
    end: history.at(-1)?.time ?? 0,
  };
}

/** Both holders, and the last write that each began during its hold. */
function lanesOf(overlap: Overlap, verb: string, { writes }: OverlapContext): LanesFigure['lanes'] {
  const marks = overlap.flatMap(({ call, from, to }) => {
    const write = writes.get(holderOf(call))?.findLast((one) => one.call.invoke.time < to);
    return write === undefined || write.call.invoke.time < from ? [] : [writeMark(write)];
  });
  const holders = [holderLane(overlap[0], verb), holderLane(overlap[1], verb, 'wrong')];
  return marks.length === 0 ? holders : [...holders, { name: 'resource', marks }];
}

const ms = (nanos: number): string => `${(nanos / NANOS_PER_MS).toFixed(3)} ms`;

/** Names the holders and the times of their holds. */
function overlapProblem(what: string, overlap: Overlap, context: OverlapContext): Problem {
  const [first, second] = overlap;
  const known = (time: number): number => (time === Infinity ? context.end : time);
  const lock = nameOf(what, second.call.invoke);
  const told = ({ call, from, to, shared }: Hold): string =>
    `process ${call.invoke.process} held it${shared ? ' as a reader' : ''} from ${ms(from)}, ` +
    `when its ${call.invoke.f} returned, to at least ${ms(known(to))}`;
  const [from, to] = [second.from, known(Math.min(first.to, second.to))];
  const length = spanWords(to - from);
  const [one, other] = overlap.map(({ call }) => call.invoke.process);
  const { kind, got, had, verb } = context.elections.has(canonical(second.call.invoke.key ?? null))
    ? { kind: 'two leaders at once', got: 'the lead', had: 'led', verb: 'leads' }
    : { kind: `two holders of a ${what}`, got: `the ${what}`, had: 'held it', verb: 'holds' };
  return {
    title: `Processes ${one} and ${other} held ${lock} at once`,
    explanation: `For ${ms(to - from)}, two processes held ${lock}: ${told(first)}; ${told(second)}.`,
    operations: entriesOf([first.call, second.call]),
    window: [from, to],
    kind,
    sentence:
      `Process ${other} was granted ${got} while process ${one} still ${had}. ` +
      `Both ${had} for at least ${length}.`,
    culprit: second.call.invoke.index,
    figures: [
      {
        shape: 'lanes',
        title: `Who had ${got}`,
        lanes: lanesOf(overlap, verb, context),
        overlap: { from, to, label: `both ${had} for ${length}` },
      },
    ],
  };
}

/**
 * False if two processes must have held the lock at once. `unknown` if no process was granted it. `what` is the
 * word for it: `lock` or `lease`.
 */
export function overlapVerdict(what: string, history: History, { grants, overlaps }: HoldFindings): Verdict {
  const valid = overlaps.length === 0;
  const context = contextOf(valid ? [] : history);
  const outcome = valid
    ? 'no two processes held one at once'
    : `${overlaps.length} began while another process held it`;
  const words: Vocabulary = { what: 'grants', needed: [ASKS], excusing: RELEASES, others: LOCK_FUNCTIONS };
  return examinedBy(words, history, grants, {
    valid,
    summary: `${grants} ${what}s granted or renewed: ${outcome}.`,
    problems: explainFirst(overlaps, (overlap) => overlapProblem(what, overlap, context)),
    details: { grants, overlaps: overlaps.length },
  });
}
