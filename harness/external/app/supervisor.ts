/**
 * Restarts nodes that exit on their own, as systemd or Kubernetes would. It *covers* three groups of nodes.
 *
 * The nodes of `supervised` roles are covered for the whole run. An instance is covered from a restart until it
 * listens, because many programs exit if their database is down at that moment. With `--keep-going`, an instance that
 * has crashed is covered from then on, so that the run can find other bugs.
 */
import { sleep } from '../../base/time.ts';
import type { NodeId } from '../../node/program.ts';
import type { Deployment } from '../deployment.ts';

const POLL_MS = 250;
const BACK_OFF_MS_MAX = 4000;
/** A program that keeps exiting at its start does so within this time. */
const STARTUP_CRASH_MS_MAX = 15_000;

export class Supervisor {
  readonly #supervised: readonly NodeId[];
  readonly #starting = new Set<NodeId>();
  /** The nodes that have crashed under `--keep-going`. They are restarted, but their exits still count as failures. */
  readonly #crashed = new Set<NodeId>();
  /** For each node whose start has failed: how often, and when it may try again, by `performance.now`. */
  readonly #retries = new Map<NodeId, { readonly count: number; readonly dueMs: number }>();
  readonly #onCrash: (node: NodeId) => void;

  /** @param onCrash called before a node is restarted, unless it was coming back from a kill */
  constructor(supervised: readonly NodeId[], onCrash: (node: NodeId) => void) {
    this.#supervised = supervised;
    this.#onCrash = onCrash;
  }

  /** Whether the node is restarted when it exits. */
  covers(node: NodeId): boolean {
    return this.excuses(node) || this.#crashed.has(node);
  }

  /** Whether the node may exit without failing the run. */
  excuses(node: NodeId): boolean {
    return this.#supervised.includes(node) || this.#starting.has(node);
  }

  /** Covers a node that has crashed, for the rest of the run. */
  adopt(node: NodeId): void {
    this.#crashed.add(node);
    this.release(node);
  }

  isAdopted(node: NodeId): boolean {
    return this.#crashed.has(node);
  }

  /** Covers the node until `release`, or until it listens. */
  cover(node: NodeId): void {
    this.#starting.add(node);
  }

  release(node: NodeId): void {
    this.#starting.delete(node);
    this.#retries.delete(node);
  }

  /** Whether the node has run for so long since its last retry that the earlier exit cannot be why it is not ready. */
  hasOutlivedExit(node: NodeId): boolean {
    const retry = this.#retries.get(node);
    return retry !== undefined && performance.now() > retry.dueMs + STARTUP_CRASH_MS_MAX;
  }

  /** Restarts a node that has exited during its start, unless it has to back off for longer. */
  async retryStart(node: NodeId, deployment: Deployment): Promise<void> {
    const { count = 0, dueMs = 0 } = this.#retries.get(node) ?? {};
    if (performance.now() < dueMs) return;
    const waitMs = Math.min(BACK_OFF_MS_MAX, 2 * POLL_MS * 2 ** count);
    this.#retries.set(node, { count: count + 1, dueMs: performance.now() + waitMs });
    this.#onCrash(node);
    await deployment.restart(node);
  }

  /** Watches until the signal aborts. Never rejects: a node that stays down shows when the run ends. */
  async watch(
    deployment: Deployment,
    readiness: Pick<Deployment, 'isListening'>,
    isKilled: (node: NodeId) => boolean,
    stopped: AbortSignal,
  ): Promise<void> {
    const restartIfDown = async (node: NodeId): Promise<void> => {
      if ((await deployment.state(node)) !== 'down') {
        if (this.#starting.has(node) && (await readiness.isListening(node))) this.release(node);
        return;
      }
      if (isKilled(node) || stopped.aborted) return;
      if (this.#crashed.has(node)) {
        // Its database may be away now, so it gets the same allowance as after a kill.
        this.cover(node);
        return this.retryStart(node, deployment);
      }
      if (!this.#starting.has(node)) this.#onCrash(node);
      await deployment.restart(node);
    };
    while (!stopped.aborted) {
      const covered = new Set([...this.#supervised, ...this.#starting, ...this.#crashed]);
      await Promise.allSettled([...covered].map(restartIfDown));
      await sleep(POLL_MS, stopped);
    }
  }
}
