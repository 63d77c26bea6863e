/**
 * The share of the clients that works at one node during bursts (burst-load.ts), and what their outcomes
 * say about that node. Each node has an equal share, so a node that hangs takes no client from its successor.
 */
import type { NodeId } from '../../../node/program.ts';

export const ROLES = ['read', 'update'] as const;
export type Role = (typeof ROLES)[number];

/** A node is *failing* at reads, or at updates, after this many failures of that kind in a row. */
const FAILURES_MAX = 3;

export class NodeClients {
  readonly node: NodeId;
  /** The number of clients without an open operation. */
  idle: number;
  /** When the latest operation at the node ended. */
  respondedNs = 0;
  readonly #failuresInARow: Record<Role, number> = { read: 0, update: 0 };

  constructor(node: NodeId, clientCount: number) {
    this.node = node;
    this.idle = clientCount;
  }

  isFailing(role: Role): boolean {
    return this.#failuresInARow[role] >= FAILURES_MAX;
  }

  countSuccess(role: Role): void {
    this.#failuresInARow[role] = 0;
  }

  countFailure(role: Role): void {
    this.#failuresInARow[role]++;
  }
}
