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

/** A short cycle of the known edges. `sorted` is the number of nodes that are certainly not on one. */
export function knownCycle(polygraph: Polygraph, sorted: number): Refutation {
  const { graph } = polygraph;
  const steps = new ConstraintGraph<LabelledEdge>(graph.nodes);
  for (let edge = 0; edge < graph.edges; edge++) {
    const step = polygraph.stepOf(edge);
    if (graph.place[step.from] >= sorted && graph.place[step.to] >= sorted)
      steps.add(step.from, step.to, step);
  }
  const cycle = steps.cycle({ free: (step) => polygraph.isPartial(step) }) ?? [];
  return { cycle: polygraph.dependencies(cycle.map(({ reason }) => reason)) };
}

/** Why no order of versions can have this fork. */
export function forkRefutation({ keys, forbids }: VersionOrderProblem, fork: Fork): Refutation {
  const { key } = fork;
  const { writers } = keys[key];
  if (fork.after.length === 2) {
    const [a, b] = fork.after.map((version) => writers[version]);
    // Both transactions read the same version, so each has an anti-dependency on the other.
    const missed = (from: number, to: number): Dependency => ({ from, to, kind: RW, key });
    if (forbids === 'all') return { cycle: [missed(a, b), missed(b, a)] };
    const lost = (earlier: number, later: number): Case => {
      return {
        earlier,
        later,
        refutation: { cycle: [{ from: earlier, to: later, kind: WW, key }, missed(later, earlier)] },
      };
    };
    return { key, cases: [lost(a, b), lost(b, a)] };
  }
  // One transaction read two versions.
  const reader = writers[fork.after[0]];
  const [a, b] = fork.before.map((version) => (version === INITIAL ? INITIAL : writers[version]));
  const replaced = (writer: number): Refutation => {
    return {
      cycle: [
        { from: reader, to: writer, kind: RW, key },
        { from: writer, to: reader, kind: WR },
      ],
    };
  };
  if (a === INITIAL || b === INITIAL) return replaced(Math.max(a, b));
  return {
    key,
    cases: [
      { earlier: a, later: b, refutation: replaced(b) },
      { earlier: b, later: a, refutation: replaced(a) },
    ],
  };
}

/** Explains why these pairs have no possible order. */
export function explain(polygraph: Polygraph, pairs: readonly Pair[], remainingMs: () => number): Refutation {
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
