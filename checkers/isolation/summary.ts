/** The verdict in one or two sentences. */
import type { Validity } from '../../harness/history/checker.ts';
import type { Level } from './levels.ts';
import type { Anomaly, Violation } from './report.ts';

interface Outcome {
  readonly valid: Validity;
  readonly why: string | null;
  readonly strongest: readonly Level[];
  readonly violated: readonly Violation[];
  readonly anomalies: readonly (Anomaly & { readonly isForbidden: boolean })[];
  /** Whether all levels were decided. */
  readonly isComplete: boolean;
}

/** `asked` has the requested levels. It is empty if the question was about anomalies. */
export function summaryOf(asked: readonly Level[], outcome: Outcome): string {
  const { valid, why, anomalies } = outcome;
  if (valid === 'unknown') {
    const question = asked.length === 0 ? '' : ` The check was for ${listed(asked)}.`;
    return (
      `Isolation is unknown: ${why ?? ''}.${question}` +
      describeOtherLevels({ ...outcome, strongest: [], isComplete: false })
    );
  }
  if (asked.length === 0) {
    const found = anomalies.filter(({ isForbidden }) => isForbidden).map(({ name }) => name);
    return valid ? 'The history has none of these anomalies.' : `The history has ${listed(found)}.`;
  }
  const answer = valid ? `satisfies ${listed(asked)}` : `does not satisfy ${listed(asked, 'or')}`;
  const named = [...outcome.strongest, ...outcome.violated.map(({ level }) => level)];
  const hasNothingToAdd = !outcome.isComplete && named.every((level) => asked.includes(level));
  return `The history ${answer}.${hasNothingToAdd ? '' : describeOtherLevels(outcome)}`;
}

function describeOtherLevels({ strongest, violated, isComplete }: Outcome): string {
  const failing = violated.map(({ level }) => level);
  if (!isComplete) {
    const known = strongest.length === 0 ? '' : ` Known to hold: ${listed(strongest)}.`;
    return failing.length === 0 ? known : `${known} Known not to hold: ${listed(failing)}.`;
  }
  if (failing.length === 0) return '';
  if (strongest.length === 0) return ' No isolation level holds.';
  const holds = strongest.length === 1 ? 'level that holds is' : 'levels that hold are';
  const fails = failing.length === 1 ? 'one that does not is' : 'ones that do not are';
  return ` The strongest ${holds} ${listed(strongest)}; the weakest ${fails} ${listed(failing)}.`;
}

function listed(names: readonly string[], word = 'and'): string {
  return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} ${word} ${names.at(-1) ?? ''}`;
}
