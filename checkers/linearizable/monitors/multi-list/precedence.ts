/**
 * Looks for an order of calls that respects real time and a set of dependencies, by topological sorting. Real time
 * alone would give a quadratic number of edges. So each return is a node as well, with edges to the next return and
 * to the calls invoked between the two. This keeps the number of edges linear.
 */
import { assert } from '../../../common/assert.ts';
import { type Calls, NEVER } from '../../calls.ts';

/** Pairs of calls. The first must precede the second. */
export type Precedence = readonly (readonly [before: number, after: number])[];

/** An order of all calls that take part; or a cycle of calls, each of which must precede the next. */
export type Ordering =
  | { readonly cycle: undefined; readonly order: readonly number[] }
  | { readonly cycle: readonly number[] };

/** Sorts the calls that take part, or finds a cycle. */
export function findCycle(
  calls: Calls,
  precedence: Precedence,
  takesPart: (call: number) => boolean,
): Ordering {
  const successors = graphOf(calls, precedence, takesPart);
  const inDegree = new Int32Array(successors.length);
  for (const targets of successors) for (const next of targets) inDegree[next]++;
  const ready = [...successors.keys()].filter((node) => inDegree[node] === 0);
  let done = 0;
  const order: number[] = [];
  for (let node = ready.pop(); node !== undefined; node = ready.pop()) {
    done += 1;
    if (node < calls.length && takesPart(node)) order.push(node);
    for (const next of successors[node]) {
      inDegree[next]--;
      if (inDegree[next] === 0) ready.push(next);
    }
  }
  if (done === successors.length) return { cycle: undefined, order };
  return { cycle: cycleIn(successors, inDegree).filter((node) => node < calls.length) };
}

/** Successors of each node. The nodes are the calls, followed by the returns in order. */
function graphOf(calls: Calls, precedence: Precedence, takesPart: (call: number) => boolean): number[][] {
  const { invoked, returned } = calls.columns;
  const participants = Array.from({ length: calls.length }, (_, call) => call).filter(takesPart);
  const returns = participants
    .filter((call) => returned[call] !== NEVER)
    .sort((a, b) => returned[a] - returned[b]);
  const successors: number[][] = Array.from({ length: calls.length + returns.length }, () => []);
  returns.forEach((call, at) => {
    successors[call].push(calls.length + at);
    if (at > 0) successors[calls.length + at - 1].push(calls.length + at);
  });
  let earlierReturns = 0;
  for (const call of participants) {
    while (earlierReturns < returns.length && returned[returns[earlierReturns]] < invoked[call])
      earlierReturns += 1;
    if (earlierReturns > 0) successors[calls.length + earlierReturns - 1].push(call);
  }
  for (const [first, second] of precedence) successors[first].push(second);
  return successors;
}

/** A cycle among the nodes that the sort did not reach. Each of them has a predecessor among them. */
function cycleIn(successors: readonly (readonly number[])[], inDegree: Int32Array): number[] {
  const predecessor = new Map<number, number>();
  successors.forEach((targets, node) => {
    if (inDegree[node] === 0) return;
    for (const next of targets) if (inDegree[next] > 0) predecessor.set(next, node);
  });
  const path: number[] = [];
  const places = new Map<number, number>();
  let node = predecessor.keys().next().value;
  while (node !== undefined && !places.has(node)) {
    places.set(node, path.length);
    path.push(node);
    node = predecessor.get(node);
  }
  assert(node !== undefined, 'every node that is left has a predecessor that is left');
  return path.slice(places.get(node)).reverse();
}
