/**
 * Finds out whether versions whose order is unknown have an order in which no cycle has exactly one anti-dependency.
 * This is what consistent view and parallel snapshot isolation ask for. Put differently: a transaction depends on what
 * it read, on the versions that it replaced, and on all that these depend on; and it must not read a version older than
 * one on which it depends.
 *
 * So if T reads a key from A and depends on B, which wrote the same key, then B came before A. The search draws all
 * such conclusions, then tries an order of two versions, and goes back where that leads to a contradiction. It keeps a
 * table of which transaction depends on which, so it is for small problems. Others stay undecided.
 */
import { sum } from '../../../harness/base/collections.ts';
import type { Validity } from '../../../harness/history/checker.ts';
import { RW, type VersionOrderProblem } from './problem.ts';

/** Largest number of pairs of versions to put in order, each of which needs a copy of the table. */
const PAIRS_MAX = 4096;
/** Largest number of bytes for all copies. */
const BYTES_MAX = 2 ** 28;

/** Whether the versions have an order in which no cycle has exactly one anti-dependency. */
export function allowsNoSingleMiss(problem: VersionOrderProblem, remainingMs: () => number): Validity {
  const pairs = sum(problem.keys.map(({ writers }) => (writers.length * (writers.length - 1)) / 2));
  if (pairs > PAIRS_MAX || pairs * Closure.bytesFor(problem.nodes) > BYTES_MAX) return 'unknown';
  const table = new Closure(problem.nodes);
  const { from, to, kind } = problem;
  for (let edge = 0; edge < from.length; edge++) if (kind[edge] !== RW) table.add(from[edge], to[edge]);
  return searchOrder(problem, table, remainingMs);
}

/** Whether the table can be extended to an order of all versions. Changes the table. */
function searchOrder(problem: VersionOrderProblem, table: Closure, remainingMs: () => number): Validity {
  addConclusions(problem, table);
  if (table.hasCycle() || hasMissedVersion(problem, table)) return false;
  const open = findOpenPair(problem, table);
  if (open === undefined) return true;
  if (remainingMs() < 0) return 'unknown';
  const [first, second] = open;
  const tried = table.copy();
  tried.add(first, second);
  const valid = searchOrder(problem, tried, remainingMs);
  if (valid !== false) return valid;
  table.add(second, first);
  return searchOrder(problem, table, remainingMs);
}

/** The transitive closure of the dependencies, with one bit for each pair of nodes. */
class Closure {
  readonly #nodes: number;
  readonly #words: number;
  /** For each node, the nodes that depend on it. */
  readonly #rows: Uint32Array;

  constructor(nodes: number, rows?: Uint32Array) {
    this.#nodes = nodes;
    this.#words = Math.ceil(nodes / 32);
    this.#rows = rows ?? new Uint32Array(nodes * this.#words);
  }

  static bytesFor(nodes: number): number {
    return nodes * Math.ceil(nodes / 32) * 4;
  }

  copy(): Closure {
    return new Closure(this.#nodes, this.#rows.slice());
  }

  /** Whether the later node depends on the earlier one. */
  has(earlier: number, later: number): boolean {
    return ((this.#rows[earlier * this.#words + (later >>> 5)] >>> (later & 31)) & 1) === 1;
  }

  add(earlier: number, later: number): void {
    if (this.has(earlier, later)) return;
    for (let node = 0; node < this.#nodes; node++) {
      if (node === earlier || this.has(node, earlier)) this.#addDependents(node, later);
    }
  }

  /** Makes `later`, and all that depends on it, depend on the node. */
  #addDependents(node: number, later: number): void {
    const to = node * this.#words;
    const from = later * this.#words;
    for (let word = 0; word < this.#words; word++) this.#rows[to + word] |= this.#rows[from + word];
    this.#rows[to + (later >>> 5)] |= 1 << (later & 31);
  }

  hasCycle(): boolean {
    for (let node = 0; node < this.#nodes; node++) if (this.has(node, node)) return true;
    return false;
  }
}

function addConclusions(problem: VersionOrderProblem, table: Closure): void {
  let isNew = true;
  while (isNew) {
    isNew = false;
    for (const [earlier, later] of listConclusions(problem, table)) {
      if (table.has(earlier, later)) continue;
      table.add(earlier, later);
      isNew = true;
    }
  }
}

/** A reader that depends on another writer of the key read a version that came after that writer's. */
function* listConclusions(
  problem: VersionOrderProblem,
  table: Closure,
): Generator<readonly [number, number], void> {
  for (const { writers, readers } of problem.keys) {
    for (const [place, writer] of writers.entries()) {
      for (const reader of readers[place]) {
        for (const other of writers) {
          if (other !== writer && other !== reader && table.has(other, reader)) yield [other, writer];
        }
      }
    }
  }
}

/** Whether a reader depends on a version that certainly came after the one that it read. */
function hasMissedVersion(problem: VersionOrderProblem, table: Closure): boolean {
  const { from, to, kind, keys } = problem;
  for (const [edge, reader] of from.entries())
    if (kind[edge] === RW && table.has(to[edge], reader)) return true;
  return keys.some(({ writers, initial }) =>
    initial.some((reader) => writers.some((writer) => writer !== reader && table.has(writer, reader))),
  );
}

/** Two writers of a key whose order is open, in their likely order. */
function findOpenPair(problem: VersionOrderProblem, table: Closure): readonly [number, number] | undefined {
  const { keys, likely } = problem;
  for (const { writers } of keys) {
    const sorted = writers.toSorted((a, b) => likely[a] - likely[b]);
    for (let place = 1; place < sorted.length; place++) {
      for (let earlier = place - 1; earlier >= 0; earlier--) {
        const pair = [sorted[earlier], sorted[place]] as const;
        if (!table.has(...pair) && !table.has(pair[1], pair[0])) return pair;
      }
    }
  }
  return undefined;
}
