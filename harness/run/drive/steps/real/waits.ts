/**
 * The waits of a run in steps on real nodes (loop.ts): for all nodes to be ready, for the system to serve, and for a
 * failover. `Pace` (faults/pace.ts) decides from the history when the last two are over, and calls such a wait a
 * *hold*. Every wait ends early when the loop has to end.
 */
import type { Hold } from '../../../../store/results.ts';
import { ALL_READY_LIMIT_MS, FAILOVER_LIMIT_MS } from '../../../faults/pace.ts';
import type { LiveRun } from '../../live-run.ts';

export class Waits {
  /** False if the latest wait for all nodes has timed out. */
  wereNodesReady = true;
  readonly #run: LiveRun;
  readonly #ended: AbortSignal;
  readonly #onNodesBack: () => void;

  /**
   * @param ended aborts when the loop has to end
   * @param onNodesBack called after each wait for all nodes, whatever its outcome
   */
  constructor(run: LiveRun, ended: AbortSignal, onNodesBack: () => void) {
    this.#run = run;
    this.#ended = ended;
    this.#onNodesBack = onNodesBack;
  }

  /** Waits until all nodes are ready, or until the limit for that. */
  async awaitNodes(): Promise<void> {
    const limit = AbortSignal.any([this.#ended, AbortSignal.timeout(ALL_READY_LIMIT_MS)]);
    // An error means that the runtime has failed. It is ignored here, because the next fault's probes report it.
    const problem = await this.#run.cluster.awaitReady?.(limit).catch(() => undefined);
    this.wereNodesReady = problem === undefined;
    this.#onNodesBack();
  }

  /** Waits until each frequent kind of operation has succeeded. Returns false if the recovery limit comes first. */
  async awaitService(): Promise<boolean> {
    const { failovers, request } = this.#run;
    const limitMs = request.plan.recoveryLimitMs ?? FAILOVER_LIMIT_MS;
    let outcome: Hold | undefined;
    // A hold without victims waits only for the successes.
    failovers.pace.beginHold({ limitMs }, [], (hold) => (outcome = hold));
    await this.awaitHoldEnd();
    return outcome?.isReached === true && !this.#ended.aborted;
  }

  /** Waits until the current hold has ended. The injection of an attack's fault begins a hold for its failover. */
  async awaitHoldEnd(): Promise<void> {
    const { pace } = this.#run.failovers;
    const stop = (): void => pace.stop();
    if (this.#ended.aborted) stop();
    this.#ended.addEventListener('abort', stop);
    await pace.awaitEnd();
    this.#ended.removeEventListener('abort', stop);
  }
}
