/**
 * Watches Raft nodes from inside and checks the properties of figure 3.2 that can be observed: one leader per
 * term, log matching, and state machine safety. It also checks that no node logs a broken invariant.
 */
import type { NodeId, NodeProgram } from '../../../../harness/node/program.ts';
import type { Entry } from '../../../../targets/raft/log.ts';
import { raftProgram, StoreNode } from '../../../../targets/raft/node.ts';
import type { Command, Outcome } from '../../../../targets/lib/replicated-log/state-machine.ts';
import type { Fabric } from '../../../support/targets/fabric.ts';

/** The parts of a node that the observer sees. */
interface Watched {
  readonly id: NodeId;
  termOf(index: number): number | undefined;
  entries(): { readonly base: number; readonly list: readonly Entry[] };
}

/** Collects safety violations of a cluster. */
export class Observer {
  readonly problems: string[] = [];
  /** The given class as a program, with the observer attached. */
  readonly program: NodeProgram;
  readonly #applied = new Map<number, string>();
  readonly #nodes = new Map<NodeId, Watched>();

  constructor(Node: typeof StoreNode = StoreNode) {
    const watch = (node: Watched): unknown => this.#nodes.set(node.id, node);
    const applied = (node: Watched, index: number, command: Command | null): void => {
      const what = JSON.stringify({ term: node.termOf(index), command });
      const before = this.#applied.get(index) ?? what;
      this.#applied.set(index, before);
      if (before !== what) this.problems.push(`${node.id} applied ${what} at ${index}, another ${before}`);
    };
    class WatchedNode extends Node implements Watched {
      get id(): NodeId {
        return this.context.id;
      }
      override start(): void {
        watch(this);
        super.start();
      }
      termOf(index: number): number | undefined {
        return this.log.termAt(index);
      }
      entries(): { base: number; list: readonly Entry[] } {
        return { base: this.log.baseIndex, list: this.log.slice(this.log.baseIndex + 1) };
      }
      protected override applyCommand(index: number, command: Command | null): Outcome {
        applied(this, index, command);
        return super.applyCommand(index, command);
      }
    }
    this.program = raftProgram(WatchedNode);
  }

  /** Number of commands that any node has applied. */
  get appliedCount(): number {
    return this.#applied.size;
  }

  /** A node's log, as index, term and command. */
  logOf(id: NodeId): readonly Entry[] {
    return this.#nodes.get(id)?.entries().list ?? [];
  }

  /** Checks the logs of all live nodes, and the log lines of all nodes so far. Returns all violations. */
  check(fabric: Fabric): readonly string[] {
    const live = [...this.#nodes.values()].filter(({ id }) => fabric.isUp(id));
    for (const one of live) for (const other of live) this.#compare(one, other);
    const leaders = new Map<unknown, NodeId>();
    for (const { node, event, fields, level } of fabric.lines) {
      if (level === 'error') this.problems.push(`${node}: ${event}`);
      if (event !== 'became-leader') continue;
      const before = leaders.get(fields.term);
      if (before !== undefined)
        this.problems.push(`${before} and ${node} led term ${JSON.stringify(fields.term)}`);
      leaders.set(fields.term, node);
    }
    return this.problems;
  }

  /** Log matching: if two logs have the same term at an index, they are equal up to that index. */
  #compare(one: Watched, other: Watched): void {
    const [a, b] = [one.entries(), other.entries()];
    const first = Math.max(a.base, b.base) + 1;
    const last = Math.min(a.base + a.list.length, b.base + b.list.length);
    let matching = false;
    for (let index = last; index >= first; index--) {
      const [x, y] = [a.list[index - a.base - 1], b.list[index - b.base - 1]];
      matching ||= x?.term === y?.term;
      if (matching && JSON.stringify(x) !== JSON.stringify(y)) {
        this.problems.push(`logs of ${one.id} and ${other.id} agree later but differ at ${index}`);
        return;
      }
    }
  }
}
