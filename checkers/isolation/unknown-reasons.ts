/** Reasons for the verdict `unknown` on a history that has none of the requested anomalies. */
import { formatCount } from '../../harness/base/words.ts';
import type { Examined } from '../../harness/history/checker.ts';
import { isCycle } from './anomalies.ts';
import { isOrder, kindOf, ONWARD, type Graph } from './graph/graph.ts';
import { weakerThan } from './levels.ts';
import type { Question } from './question.ts';
import type { ObjectKind } from './recorder.ts';
import type { Anomaly, Violation } from './report.ts';
import { ABORTED, NEVER, READ, READ_OWN, type Transactions } from './versions/transactions.ts';

const NOTHING_TO_JUDGE = 'so there is nothing to check';

/** Whether this result of `findUnknownReason` means that the history shows too little. */
export const lacksEvidence = (why: string | null): boolean => why?.endsWith(NOTHING_TO_JUDGE) === true;

interface CheckedHistory {
  readonly transactions: Transactions;
  readonly kind: ObjectKind;
  readonly examined: Examined;
  readonly graph: Graph;
  readonly question: Question;
  readonly anomalies: readonly Anomaly[];
  readonly violated: readonly Violation[];
  /** Whether the history passes even if some reads do not tell which write they saw. */
  readonly isProved: boolean;
}

/** Only a committed transaction has reads with answers, and only these can show an anomaly. */
export function examinedIn({ length, firstStep, endStep, steps }: Transactions): Examined {
  const kinds = steps.f.values;
  let judged = 0;
  for (let transaction = 0; transaction < length; transaction++) {
    const end = endStep.at(transaction);
    let step = firstStep.at(transaction);
    while (step < end && kinds[step] !== READ && kinds[step] !== READ_OWN) step++;
    if (step < end) judged++;
  }
  const remedy = 'Make sure that some committed transactions read values that other transactions wrote.';
  return { judged, what: 'transactions with reads', remedy };
}

/** Why the verdict is `unknown`, as a clause. Null if there is no such reason. */
export function findUnknownReason(history: CheckedHistory): string | null {
  const [firstAmbiguity, ...others] = history.transactions.ambiguities;
  if (history.transactions.ambiguities.length > 0 && !history.isProved) {
    const more = others.length === 0 ? '' : `, and ${formatCount(others.length)} more cases`;
    const remedy =
      history.kind === 'closed-predicate'
        ? 'change each key only once after `init`, to a new value'
        : 'write each value to its key only once';
    return `${firstAmbiguity}, so it is unknown which write each read saw${more}; ${remedy}`;
  }
  // No level allows such a read, but a question about certain anomalies may leave it out.
  if (history.question.needsDependencies && history.anomalies.some(({ name }) => name === 'garbage-read'))
    return 'a read returned a value that no transaction wrote, so its dependencies are unknown';
  const missing = findMissingEvidence(history);
  if (missing !== undefined) return `${missing}, ${NOTHING_TO_JUDGE}`;
  return hidesCycle(history)
    ? 'every possible write order creates a dependency cycle, but the type of anomaly depends on the order'
    : null;
}

function findMissingEvidence({
  transactions: { returned, ambiguities },
  examined,
  graph,
  question,
  anomalies,
}: CheckedHistory): string | undefined {
  if (!returned.values.some((end) => end !== NEVER && end !== ABORTED)) return 'no transaction committed';
  if (examined.judged === 0) return 'no transaction read anything';
  // The intermediate read of a list is a cycle without any edge in the graph. Ambiguous reads have none either.
  const areRelated =
    ambiguities.length > 0 || hasDependency(graph) || anomalies.some(({ name }) => isCycle(name));
  return question.needsDependencies && !areRelated ? 'no transaction depends on another one' : undefined;
}

/** Process order and real time alone tell us nothing about what transactions did. */
export function hasDependency({ edges }: Graph): boolean {
  return edges.some((edge) => !isOrder(kindOf(edge)) && kindOf(edge) !== ONWARD);
}

/** Whether the history may hide a requested kind of cycle, because every order of some writes closes a cycle. */
function hidesCycle({ question, anomalies, violated }: CheckedHistory): boolean {
  const names = new Set(anomalies.map(({ name }) => name));
  const levels = question.anomalyLevels.flatMap(weakerThan);
  return violated.some(({ level, anomaly }) => levels.includes(level) && !names.has(anomaly));
}
