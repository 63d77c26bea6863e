/**
 * The final reads of a set. Earlier reads may be stale, but each final read must show every element that was certainly
 * in the set before it began. An element that no final read shows is lost. One that only some show is missing on the
 * nodes of the others: the data still exists, and the bug lies in replication.
 */
import { NANOS_PER_SECOND } from '../../harness/base/time.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { caller, type Call } from '../../harness/history/operation.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import { nodeOf, show } from '../../harness/history/words.ts';
import type { Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { blame, earlierWords, labelledCalls, labelRead } from '../common/blame.ts';
import { elementsIn, returnOf, type Answered, type Element, type Elements } from '../common/elements.ts';
import { finding, type Finding } from '../common/findings.ts';

/** A pause of this length separates two phases of a test. */
const PAUSE_NS = NANOS_PER_SECOND;

/**
 * The final reads of a history that does not mark them, in order of invocation. The read that began last is final, as
 * in Jepsen. So is each node's last read, if it began after the last addition and belongs to the same phase.
 *
 * If the history names no nodes, a process's last read is usually not final: its node may have caught up afterwards.
 * But if the test paused after its additions, the nodes had time to catch up. Then each process stands for a node.
 */
export function finalReads(adds: readonly Call[], reads: readonly Answered[]): readonly Answered[] {
  const last = reads.at(-1);
  if (last === undefined) return [];
  const lastAddEntry = adds
    .map(({ invoke, completion }) => (completion?.type === 'ok' ? completion : invoke))
    .reduce(
      (latest, entry) => (entry.index > latest.index ? entry : latest),
      adds.at(0)?.invoke ?? last.invoke,
    );
  const hasSettled = last.invoke.time - lastAddEntry.time >= PAUSE_NS;
  // Reads without a node or a process to tell them apart all count as those of one reader.
  const readerOf = (read: Answered): unknown =>
    nodeOf(read) ?? (hasSettled ? caller(read.invoke) : undefined);
  const lastBegun = new Map(reads.map((read) => [readerOf(read), read.invoke.index]));
  const isFinal = (read: Answered): boolean => {
    const followsAdds = read.invoke.index > lastAddEntry.index;
    const isInLastPhase = last.invoke.time - read.completion.time < PAUSE_NS;
    // No read of the same reader began after this one had returned.
    const isReadersLast = read.completion.index > (lastBegun.get(readerOf(read)) ?? Infinity);
    return followsAdds && isInLastPhase && isReadersLast;
  };
  return reads.filter((read) => read === last || isFinal(read));
}

/** An element, with the first call to prove that it is in the set. */
type Proved = Element & { readonly proof: Call | undefined };

/** An element that final reads lack, though they began after it was proved to be in the set. */
export interface Absence {
  readonly value: Json;
  readonly element: Element;
  readonly proof: Call;
  /** The last final read that lacks it. */
  readonly read: Answered;
  /** Number of the final reads that show it. */
  readonly showing: number;
}

export class FinalReads {
  readonly absences: readonly Absence[];
  readonly #reads: readonly Answered[];
  readonly #shown: readonly ReadonlySet<Element>[];

  constructor(elements: Elements<Proved>, reads: readonly Answered[]) {
    this.#reads = reads;
    this.#shown = reads.map((read) => new Set(elementsIn(read).map((value) => elements.of(value))));
    this.absences = elements.all().flatMap((element) => {
      const { value, proof, unexpectedIn } = element;
      const read = this.#lacking(element, proof).at(-1);
      if (proof === undefined || read === undefined || unexpectedIn !== undefined) return [];
      const showing = this.#shown.filter((shown) => shown.has(element)).length;
      return { value, element, proof, read, showing };
    });
  }

  findings(): readonly Finding[] {
    const { lost = [], missing = [] } = Object.groupBy(this.absences, ({ showing }) =>
      showing === 0 ? 'lost' : 'missing',
    );
    const explain = (absence: Absence): Problem => this.#explain(absence);
    return [finding('lost', lost, explain), finding('missing', missing, explain)];
  }

  #lacking(element: Element, proof: Call | undefined): readonly Answered[] {
    return this.#reads.filter(
      ({ invoke }, place) => returnOf(proof) < invoke.index && !this.#shown[place].has(element),
    );
  }

  #explain({ element, proof, read, showing }: Absence): Problem {
    const name = `Element ${show(element.value)}`;
    if (showing === 0) {
      const lost = explainMissedElement(read, element, proof, 'lost element');
      return {
        ...lost,
        title: `${name} was lost`,
        explanation: `${lost.explanation} No final read shows it.`,
      };
    }
    const missed = explainMissedElement(read, element, proof, 'missing element');
    const lacking = this.#lacking(element, proof);
    const nodes = [...new Set(lacking.flatMap((lackingRead) => nodeOf(lackingRead) ?? []))].sort();
    const where = nodes.length > 0 ? `on ${formatList(nodes)}` : `in ${plural(lacking.length, 'final read')}`;
    const others = `${showing} of ${this.#reads.length} final reads ${showing === 1 ? 'shows' : 'show'} it`;
    return {
      ...missed,
      title: `${name} is missing ${where}`,
      explanation: `${missed.explanation} The element is not lost: ${others}.`,
      ...(nodes.length > 0 && { nodes }),
    };
  }
}

/** Explains a read that lacks an element, though it began after the proof. */
export function explainMissedElement(
  read: Answered,
  element: Element,
  proof: Call,
  kind: string,
): Omit<Problem, 'title'> {
  const value = show(element.value);
  const { f, index } = proof.invoke;
  const wasAdded = proof === element.confirmed;
  const known = wasAdded ? 'added' : 'read';
  const label = wasAdded ? `${f} ${value}` : `read with ${value}`;
  return {
    explanation:
      `The ${f} at operation ${index} proved that the element was in the set. ` +
      `The read at operation ${read.invoke.index} began later and did not return it.`,
    operations: entriesOf([proof, read]),
    missed: (element.confirmed ?? proof).invoke.index,
    ...blame(kind, read, `missed element ${value}, which had been ${known} ${earlierWords(proof, read)}`),
    mismatch: { expected: `a set with ${value}`, got: 'a set without it' },
    labels: {
      ...(!wasAdded && labelRead(proof, `has ${value}`)),
      ...labelRead(read, `lacks ${value}`),
    },
    figures: [labelledCalls(`Element ${value}`, [proof, label], [read, `read without ${value}`])],
  };
}
