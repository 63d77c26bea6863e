/**
 * A set that clients read again and again: `add` puts an element into it, and `read` returns all elements. No operation
 * removes one. So an element is certainly there from the return of its add on, or from the return of the first read
 * that shows it. If a read that begins later lacks it, the element is lost or missing if that read is a final one
 * (final-reads.ts). Otherwise it is stale, which is a violation only if the caller sets a limit.
 *
 * A read must not show an element twice, nor one that no client had begun to add, nor one whose add failed.
 *
 * The check takes time in proportion to the elements of all reads. For each element it counts how many reads show it
 * without a gap, from the latest read backwards. The read at the gap is the latest one that lacks the element.
 */
import { assert } from '../common/assert.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { entriesOf } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import {
  answered,
  Element,
  Elements,
  elementsIn,
  returnOf,
  unexpected,
  type Answered,
} from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { blame, labelRead } from '../common/blame.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { FinalReads, finalReads, explainMissedElement } from './final-reads.ts';

/** The functions that add an element. Maelstrom's word is `broadcast`. */
export const ADDS = ['add', 'broadcast'];

export function addsIn(calls: readonly Call[]): readonly Call[] {
  return calls.filter(({ invoke: { f } }) => ADDS.includes(f));
}

export interface SetFullOptions {
  /**
   * How long reads may miss an element after it was added, in nanoseconds. A later read must still show the element.
   * Set 0 for a linearizable set. Default: no limit.
   */
  readonly maxStalenessNs?: number;
}

/** An element that a read lacks, though another call had proved that it is in the set. */
interface Gap {
  readonly proof: Call;
  readonly read: Answered;
  /** Nanoseconds from the proof to the beginning of the read. */
  readonly ns: number;
}

export class Member extends Element {
  firstShown: Answered | undefined;
  /** A read that shows it twice. */
  doubled: Answered | undefined;
  /** The number of the last read that showed the element. */
  #lastRead = -1;
  /** How many reads show it without a gap, from the latest read backwards. */
  #streak = 0;

  /** Records a read that shows the element. Reads are numbered from the latest one backwards. */
  recordRead(read: Answered, number: number): void {
    if (this.#lastRead === number) {
      this.doubled = read;
      return;
    }
    this.#lastRead = number;
    if (!this.appear(read)) return;
    const isShownByAllLaterReads = this.#streak === number;
    if (isShownByAllLaterReads) this.#streak += 1;
    if (returnOf(read) < returnOf(this.firstShown)) this.firstShown = read;
  }

  /** The first call to prove that the element is in the set. */
  get proof(): Call | undefined {
    return returnOf(this.confirmed) < returnOf(this.firstShown) ? this.confirmed : this.firstShown;
  }

  /** The latest read that lacks the element. Undefined if all reads that began after its proof show it. */
  gap(latestFirst: readonly Answered[]): Gap | undefined {
    const { proof } = this;
    const read = latestFirst.at(this.#streak);
    if (proof?.completion === undefined || read === undefined) return undefined;
    if (read.invoke.index < proof.completion.index) return undefined;
    return { proof, read, ns: read.invoke.time - proof.completion.time };
  }
}

function explainOverdue(member: Member, latestFirst: readonly Answered[]): Problem {
  const gap = member.gap(latestFirst);
  assert(gap !== undefined, 'an overdue element must have a read that missed it');
  const missed = explainMissedElement(gap.read, member, gap.proof, 'stale read');
  return {
    ...missed,
    title: `Element ${show(member.value)} was overdue`,
    explanation:
      `${missed.explanation} That was ${gap.ns / NANOS_PER_MS} ms after the element was confirmed. ` +
      `Another read shows it.`,
  };
}

function explainDuplicate({ value, doubled }: Member): Problem {
  assert(doubled !== undefined, 'a duplicated element must come from a read');
  return {
    title: `Element ${show(value)} was duplicated`,
    explanation: `The read at operation ${doubled.invoke.index} shows it more than once. A set has no duplicates.`,
    operations: entriesOf([doubled]),
    labels: labelRead(doubled, `has ${show(value)} more than once`),
    ...blame('duplicated element', doubled, `returned a set that has ${show(value)} more than once`),
  };
}

export function collectMembers(adds: readonly Call[], latestFirst: readonly Answered[]): Elements<Member> {
  const elements = new Elements(Member);
  for (const add of adds) elements.of(add.invoke.value).attempt(add);
  for (const [number, read] of latestFirst.entries()) {
    for (const value of elementsIn(read)) elements.of(value).recordRead(read, number);
  }
  return elements;
}

/** Judges a set by its adds and by these reads, of which some are final. All are in order of invocation. */
export function judgeSet(
  adds: readonly Call[],
  reads: readonly Answered[],
  finals: readonly Answered[],
  { maxStalenessNs = Infinity }: SetFullOptions = {},
): Verdict {
  const latestFirst = reads.toReversed();
  const elements = collectMembers(adds, latestFirst);
  const members = elements.all();
  const finalReadCheck = new FinalReads(elements, finals);
  const absent = new Set(finalReadCheck.absences.map(({ element }) => element));
  const others = members.filter((member) => !absent.has(member));
  const unexpectedMembers = others.filter(({ unexpectedIn }) => unexpectedIn !== undefined);
  const expected = others.filter(({ unexpectedIn }) => unexpectedIn === undefined);
  const found = expected.filter(({ firstShown }) => firstShown !== undefined);
  const unseen = expected.filter(({ firstShown }) => firstShown === undefined);
  const stale = found.filter((member) => member.gap(latestFirst) !== undefined);
  // A clock may be too coarse to tell two entries apart, so a limit of 0 uses their order in the history.
  const overdue = stale.filter(
    (member) => maxStalenessNs === 0 || (member.gap(latestFirst)?.ns ?? 0) > maxStalenessNs,
  );
  const unread = unseen.filter(({ confirmed }) => confirmed !== undefined).length;
  const duplicates = members.filter(({ doubled }) => doubled !== undefined);
  return verdictOn(
    `${plural(members.length, 'element')}, ${plural(reads.length, 'read')}`,
    [
      ...finalReadCheck.findings(),
      finding('unexpected', unexpectedMembers, (member) => unexpected('Element', member)),
      finding('duplicated', duplicates, explainDuplicate),
      finding('overdue', overdue, (member) => explainOverdue(member, latestFirst)),
    ],
    {
      reads: reads.length,
      finalReads: finals.length,
      elements: members.length,
      found: found.length,
      recovered: found.filter(({ confirmed }) => confirmed === undefined).length,
      stale: stale.length,
      unread,
    },
    {
      judged: found.length + absent.size,
      what: 'elements',
      ...(unread > 0 && { leftOut: [{ f: 'add', count: unread, matters: false }] }),
      remedy:
        'An element is checked if a read shows it, or begins after its add succeeded. End the test with a read.',
    },
  );
}

/**
 * Fails if a final read of a set lacks an added element, or if any read has a duplicate or an unexpected element.
 * `unknown` if no read tests an element.
 */
export function setFull(options: SetFullOptions = {}): WorkloadChecker {
  const judge = (calls: readonly Call[]): Verdict => {
    const adds = addsIn(calls);
    const reads = answered(calls, 'read');
    return judgeSet(adds, reads, finalReads(adds, reads), options);
  };
  return perKey({
    name: 'set-full',
    functions: [...ADDS, 'read'],
    judge: (calls) => judgeWithBlankReads(calls, { f: 'read', empty: [] }, judge),
  });
}
