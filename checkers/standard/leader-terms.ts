/**
 * Judges the terms that a server's `leads` function has returned (harness/history/terms.ts): a term has one leader, and
 * a new leader has a higher term than those before it. `election-safety` does that for node programs, from their logs.
 *
 * A conflict that a correct system may have is only a note, unless a claim names this checker.
 */
import { NANOS_PER_MS, formatDuration } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import type { Mark } from '../../harness/history/figure.ts';
import {
  LEADER_TERMS,
  type TermConflict,
  type TermEntry,
  findExcuse,
  findTermConflict,
  isTermEntry,
} from '../../harness/history/terms.ts';

const ADVICE = {
  groups:
    'Several nodes have led from the start. If each leads a shard, let `leads` return its shards. Otherwise',
  restart: 'A node may have lost its state. If terms and votes should survive that,',
};

const describeLeader = ({ node, value, time }: TermEntry): string =>
  `${node} led term ${value.term} at ${formatDuration(time / NANOS_PER_MS)}`;

const countTerms = (entries: readonly TermEntry[]): number =>
  new Set(entries.map(({ value }) => `${value.group} ${value.term}`)).size;

function markLeader({ time, value }: TermEntry): Mark {
  return { from: value.seenNs, to: time, label: `leads term ${value.term}`, look: 'wrong' };
}

function explain({ earlier, later }: TermConflict): Problem & { kind: string; sentence: string } {
  const { term, write } = later.value;
  const isSameTerm = term === earlier.value.term;
  const nodes = [...new Set([earlier.node, later.node])];
  const lanes = nodes.map((name) => ({
    name,
    node: name,
    marks: [earlier, later].filter(({ node }) => node === name).map(markLeader),
  }));
  return {
    title: isSameTerm ? `Two leaders in term ${term}` : `Term ${term} after term ${earlier.value.term}`,
    kind: isSameTerm ? 'two leaders in one term' : 'term went back',
    sentence: `${describeLeader(earlier)}, and then ${describeLeader(later)}.`,
    explanation:
      `\`leads\` returned ${earlier.value.term} for ${earlier.node}. After that, ${later.node} acknowledged a write, ` +
      `and \`leads\` returned ${term} for it before and after the write. Each election must have a higher term than ` +
      'those before it. If the numbers of your system do not guarantee that, let `leads` return true instead.',
    operations: write === undefined ? [] : [write.index],
    window: [Math.min(earlier.value.seenNs, later.value.seenNs), later.time],
    nodes,
    figures: [{ shape: 'lanes', title: 'What `leads` returned', lanes }],
  };
}

/** Fails if a term had two leaders, or if terms went back. It applies once a leader with a term has served a write. */
export const leaderTerms: Checker = {
  name: LEADER_TERMS,
  prefixClosed: true,
  needsNoFinal: true,
  applies: (history) => history.some((entry) => isTermEntry(entry) && entry.value.write !== undefined),
  check(history, { hasClaim = false }) {
    const events = history.filter(({ process }) => process === 'nemesis');
    const entries = events.filter(isTermEntry);
    const problems = new Map<string, Problem & { sentence: string }>();
    const notes: string[] = [];
    for (const conflict of entries.flatMap((entry) => findTermConflict(entry, entries) ?? [])) {
      const problem = explain(conflict);
      const excuse = hasClaim ? undefined : findExcuse(conflict, events);
      if (excuse === undefined) problems.getOrInsert(problem.title, problem);
      else if (notes.length === 0) {
        notes.push(
          `The terms from \`leads\` contradict each other: ${problem.sentence} ${ADVICE[excuse]} add a claim ` +
            `with the checker "${LEADER_TERMS}", which makes this a failure.`,
        );
      }
    }
    const terms = countTerms(entries);
    const judged = countTerms(entries.filter(({ value }) => value.write !== undefined));
    const outcome = notes.length > 0 ? 'only conflicts that the target allows' : 'no conflict';
    return {
      valid: problems.size === 0,
      summary:
        problems.values().next().value?.sentence ?? `${plural(terms, 'term')} with a leader: ${outcome}.`,
      problems: [...problems.values()],
      examined: { judged, what: 'terms with a write' },
      ...(notes.length > 0 && { notes }),
    };
  },
};
