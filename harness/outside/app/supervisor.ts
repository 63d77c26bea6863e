/**
 * Restarts nodes that exit on their own, as systemd or Kubernetes would. It covers the roles that are `supervised`.
 *
 * It also covers any instance from a restart until it listens. Many programs exit if their database is away at that
 * moment, and every deployment tries again.
 */
import { sleep } from '../../base/time.ts';
import type { NodeId } from '../../node/program.ts';
import type { Deployment } from '../deployment.ts';

const POLL_MS = 250;

export class Supervisor {
  readonly #supervised: readonly NodeId[];
  readonly #starting = new Set<NodeId>();
  readonly #onCrash: (node: NodeId) => void;

  /** @param onCrash called before a node that had started is restarted */
  constructor(supervised: readonly NodeId[], onCrash: (node: NodeId) => void) {
    this.#supervised = supervised;
    this.#onCrash = onCrash;
  }

  /** Whether the node is restarted when it exits. */
  covers(node: NodeId): boolean {
    return this.#supervised.includes(node) || this.#starting.has(node);
  }

  /** Covers the node until `release`, or until it listens. */
  cover(node: NodeId): void {
    this.#starting.add(node);
  }

  release(node: NodeId): void {
    this.#starting.delete(node);
  }

  /** Watches until the signal aborts. Never rejects: a node that stays down shows when the run ends. */
  async watch(
    deployment: Deployment,
    isKilled: (node: NodeId) => boolean,
    stopped: AbortSignal,
  ): Promise<void> {
    const look = async (node: NodeId): Promise<void> => {
      if ((await deployment.state(node)) !== 'down') {
        if (this.#starting.has(node) && (await deployment.isListening(node))) this.release(node);
        return;
      }
      if (isKilled(node) || stopped.aborted) return;
      if (!this.#starting.has(node)) this.#onCrash(node);
      await deployment.restart(node);
    };
    while (!stopped.aborted) {
      await Promise.allSettled([...new Set([...this.#supervised, ...this.#starting])].map(look));
      await sleep(POLL_MS, stopped);
    }
  }
}
