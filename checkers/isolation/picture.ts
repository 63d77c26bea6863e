/**
 * An anomaly for a reader who does not know Adya's names: one line that says what the name means, its cycle as a ring,
 * and its transactions on lanes.
 */
import type { Problem } from '../../harness/history/checker.ts';
import { callMark, type LanesFigure, type RingFigure } from '../../harness/history/figure.ts';
import type { Call, History } from '../../harness/history/operation.ts';
import { equal, asList } from '../../harness/base/json.ts';
import { capitalized } from '../../harness/base/words.ts';
import { nodeOf, showKey } from '../../harness/history/words.ts';
import { callAt } from '../common/blame.ts';
import { isCycle, orderIn, plainName } from './anomalies.ts';
import type { AnomalyExample } from './report.ts';
import { forkOf } from './versions/read-findings.ts';
import { isShort, showAround } from '../common/excerpt.ts';

const LANES_MAX = 6;

/** What each kind of cycle means. Other anomalies are explained by their example, which is one short clause. */
const MEANINGS: Readonly<Partial<Record<string, string>>> = {
  G0: 'transactions overwrote each other in an impossible order',
  G1c: 'a transaction read from another one that must come after it',
  'G-single': 'a transaction missed a write of another one that must come before it',
  'G-nonadjacent': 'transactions saw writes in orders that contradict each other',
  G2: 'several transactions each missed a write of another, so none can be first',
  'fractured-read': 'a transaction saw only some of the writes of another one',
  'causality-violation': 'a transaction saw a write, but missed one that led to it',
  'no-version-order': 'every order of the writes contradicts what some transaction read',
};

const COMMON_NAMES: Readonly<Partial<Record<string, string>>> = {
  G0: 'write cycle',
  G1a: 'aborted read',
  G1b: 'intermediate read',
  G1c: 'circular information flow',
  'G-single': 'read skew',
  'G2-item': 'write skew',
  'G-single-item': 'read skew',
  internal: 'inconsistent transaction',
};

const ORDER_CLAUSES = {
  none: '',
  session: ', given the order within each client',
  'real-time': ', given when they ran',
};

/** Anomalies in which the transactions contradict each other, so that no single one is to blame. */
const MUTUAL_ANOMALIES = ['lost-update', 'incompatible-order', 'cyclic-versions', 'no-version-order'];

/** `levels` names the requested levels that the anomaly breaks. It is empty if the question is about anomalies. */
export function pictureOf(
  name: string,
  example: AnomalyExample,
  history: History,
  levels: string,
): Partial<Problem> {
  const { explanation, transactions, cycle } = example;
  const kind = kindOf(name);
  const meaning = MEANINGS[plainName(name)] ?? explanation;
  const broken = levels === '' ? '' : `; this violates ${levels}`;
  const sentence = `${capitalized(kind)}: ${meaning}${ORDER_CLAUSES[orderIn(name)]}${broken}.`;
  if (transactions.length === 0) return { kind, sentence };
  const calls = transactions.map(({ invoked }) => callAt(invoked, history));
  const isMutual = cycle.length > 0 || MUTUAL_ANOMALIES.includes(name);
  const reads = name === 'incompatible-order' ? forkedReads(calls) : [];
  const lanes: LanesFigure = {
    shape: 'lanes',
    title: `When the ${calls.length > LANES_MAX ? `first ${LANES_MAX} ` : ''}transactions ran`,
    lanes: transactions.slice(0, LANES_MAX).map(({ name: laneName, text, outcome }, place) => {
      const isBlamed = isMutual || place === 0;
      const label = outcome === 'fail' ? `${text} (aborted)` : (reads.at(place) ?? text);
      return { name: laneName, marks: [callMark(calls[place], isBlamed, label)] };
    }),
  };
  const figures = cycle.length === 0 ? [lanes] : [ringOf(example), lanes];
  // A table of operations would cut a long transaction before the step that matters.
  const labels: Record<number, string> = {};
  for (const [place, { invoked, text, outcome }] of transactions.entries()) {
    const isLong = outcome === 'ok' && !isShort(calls[place].completion?.value ?? null);
    if (isLong) labels[invoked] = reads.at(place) ?? text;
  }
  if (!isMutual) return { kind, sentence, figures, labels, culprit: transactions[0].invoked };
  const nodes = [...new Set(calls.flatMap((call) => nodeOf(call) ?? []))];
  return { kind, sentence, figures, labels, nodes };
}

/** The reads in which two transactions disagree, in words. Their other steps would hide the difference. */
function forkedReads(calls: readonly Call[]): string[] {
  const [first, second = []] = calls.map(({ completion }) =>
    asList(completion?.value)
      .map(asList)
      .filter(([f]) => f === 'r'),
  );
  const { key: part } = calls[0].invoke;
  for (const [, key, list] of first) {
    const name = showKey(part === undefined ? key : [part, key]);
    for (const [, , otherList] of second.filter((step) => equal(step[1], key))) {
      const at = forkOf(asList(list), asList(otherList));
      if (at >= 0) return [list, otherList].map((read) => `r ${name} → ${showAround(asList(read), at)}`);
    }
  }
  return [];
}

function kindOf(name: string): string {
  const common = COMMON_NAMES[name] ?? (isCycle(name) ? 'cycle' : undefined);
  return common === undefined ? name.replaceAll('-', ' ') : `${common} (${name})`;
}

/** The comma between two steps in the text of a transaction. Long lists have commas as well. */
const BETWEEN_STEPS = /, (?=(?:r|w|append) |… [\d,]+ more$)/;

function ringOf({ transactions, cycle }: AnomalyExample): RingFigure {
  const steps = new Map(transactions.map(({ name, text }) => [name, text.split(BETWEEN_STEPS)]));
  return {
    shape: 'ring',
    title: 'Each transaction must come before the next, so no order is possible',
    members: cycle.map(({ from, type, why }) => ({
      name: from,
      lines: steps.get(from) ?? [],
      arrow: type,
      reason: why,
    })),
  };
}
