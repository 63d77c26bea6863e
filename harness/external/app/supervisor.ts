/**
 * Restarts nodes that exit on their own, as systemd or Kubernetes would. It covers the roles that are `supervised`,
 * from their first start on: an instance that loses a race for the migrations may win the next one.
 *
 * It also covers any instance from a restart until it listens. Many programs exit if their database is away at that
 * moment, and every deployment tries again.
 *
 * In a run that keeps going, it also restarts an instance whose crash has failed the run, so that other bugs can show.
 */
import { sleep } from '../../base/time.ts';
import type { NodeId } from '../../node/program.ts';
import type { Deployment } from '../deployment.ts';

const POLL_MS = 250;
/** The longest wait before another try of a start. */
const BACK_OFF_MS_MAX = 4000;
/** A program that keeps exiting at its start does so within this time. */
const OUTLIVED_MS = 15_000;

export class Supervisor {
  readonly #supervised: readonly NodeId[];
  readonly #starting = new Set<NodeId>();
  /** The nodes that have crashed in a run that keeps going. They are restarted, but not excused. */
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

  /** Whether an exit of the node is no failure. */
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

  /** Whether the node was restarted during its start, and has run for a while since. Its exit then explains nothing. */
  hasOutlivedExit(node: NodeId): boolean {
    return performance.now() > (this.#retries.get(node)?.dueMs ?? Infinity) + OUTLIVED_MS;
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
    const look = async (node: NodeId): Promise<void> => {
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
      await Promise.allSettled([...covered].map(look));
      await sleep(POLL_MS, stopped);
    }
  }
}
