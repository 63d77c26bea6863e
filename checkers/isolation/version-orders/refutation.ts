/**
 * Explains why the versions have no possible order. Most reasons are found before the search: a cycle of what is known,
 * or two transactions that replaced the same version. Otherwise the search names pairs of runs that exclude each other,
 * and `prover.ts` builds a proof from these. Other pairs of the same transactions may give a shorter one.
 */
import { ConstraintGraph } from '../../common/constraint-graph.ts';
import {
  RW,
  WR,
  WW,
  type Case,
  type Dependency,
  type Refutation,
  type VersionOrderProblem,
} from './problem.ts';
import type { Polygraph, LabelledEdge } from './polygraph.ts';
import { Prover } from './prover.ts';
import { INITIAL, type Fork } from './runs.ts';
import type { Pair } from './search.ts';

/** Largest number of pairs among which a shorter proof is looked for. */
const PAIRS_MAX = 1000;

/** A short cycle of the known edges, which must have one. The first `sorted` nodes in the order are not on a cycle. */
export function findKnownCycle(polygraph: Polygraph, sorted: number): Refutation {
  const { graph } = polygraph;
  const steps = new ConstraintGraph<LabelledEdge>(graph.nodes);
  for (let edge = 0; edge < graph.edges; edge++) {
    const step = polygraph.edgeAt(edge);
    if (graph.place[step.from] >= sorted && graph.place[step.to] >= sorted)
      steps.add(step.from, step.to, step);
  }
  const cycle = steps.cycle({ free: (step) => polygraph.reachesNoTransaction(step) }) ?? [];
  return { cycle: polygraph.dependencies(cycle.map(({ reason }) => reason)) };
}

export function refuteFork({ keys, forbids }: VersionOrderProblem, fork: Fork): Refutation {
  const { key } = fork;
  const { writers } = keys[key];
  const missed = (reader: number, writer: number): Dependency => ({
    from: reader,
    to: writer,
    kind: RW,
    key,
  });
  if (fork.kind === 'two-successors') {
    const [a, b] = fork.successors.map((version) => writers[version]);
    if (forbids === 'all') return { cycle: [missed(a, b), missed(b, a)] };
    // Snapshot isolation allows two anti-dependencies in a row, so each case needs its ww edge.
    return splitCases(key, a, b, (earlier, later) => ({
      cycle: [{ from: earlier, to: later, kind: WW, key }, missed(later, earlier)],
    }));
  }
  // The reader saw the later of two versions. But it also read the earlier one, and so missed the later one.
  const reader = writers[fork.version];
  const seenAndMissed = (writer: number): Refutation => ({
    cycle: [missed(reader, writer), { from: writer, to: reader, kind: WR }],
  });
  const [first, second] = fork.predecessors;
  if (first === INITIAL) return seenAndMissed(writers[second]);
  if (second === INITIAL) return seenAndMissed(writers[first]);
  return splitCases(key, writers[first], writers[second], (_, later) => seenAndMissed(later));
}

/** Refutes both orders in which the transactions `a` and `b` may have written the key. */
function splitCases(
  key: number,
  a: number,
  b: number,
  refute: (earlier: number, later: number) => Refutation,
): Refutation {
  const caseOf = (earlier: number, later: number): Case => ({
    earlier,
    later,
    refutation: refute(earlier, later),
  });
  return { key, cases: [caseOf(a, b), caseOf(b, a)] };
}

/** Explains why these pairs have no possible order. Without a proof, it only names their writers. */
export function refutePairs(
  polygraph: Polygraph,
  pairs: readonly Pair[],
  remainingMs: () => number,
): Refutation {
  let best = new Prover(polygraph, pairs, remainingMs).prove();
  while (best !== undefined) {
    const nearby = polygraph.pairsNear(transactionsIn(best.refutation)).slice(0, PAIRS_MAX);
    const next = new Prover(polygraph, nearby, remainingMs).prove();
    if (next === undefined || next.edges >= best.edges) return best.refutation;
    best = next;
  }
  const writers = pairs.flatMap(([run, other]) => Object.values(polygraph.writersBetween(run, other)));
  return { among: [...new Set(writers)].sort((a, b) => a - b) };
}

function transactionsIn(refutation: Refutation): ReadonlySet<number> {
  if ('among' in refutation) return new Set(refutation.among);
  if ('cycle' in refutation) return new Set(refutation.cycle.map(({ from }) => from));
  return new Set(refutation.cases.flatMap((branch) => [...transactionsIn(branch.refutation)]));
}
