/**
 * Ends a run in which the barrier (../barrier.ts) has refused a connection. Such a run has no verdict: the application
 * has lacked a database, so its errors are no bugs, and its successes were not tested.
 */
import { once } from 'node:events';
import type { Barrier } from '../barrier.ts';
import { splitApplication } from '../roles.ts';
import type { ClusterParts } from './parts.ts';

export class ClusterBarrier {
  /** Undefined unless the cluster is an application outside the simulator, and has begun to start. */
  raised: Barrier | undefined;
  readonly #parts: ClusterParts;
  readonly #refusal = new AbortController();
  /** Its reason is the UsageError of the first refusal. */
  readonly refused = this.#refusal.signal;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
  }

  /** Raises the barrier, and then calls `start`. Rejects at the first refusal, because drivers retry for minutes. */
  async raise(start: () => Promise<void>): Promise<void> {
    const { spec, deployment, access, stopped } = this.#parts;
    const isWanted = deployment.simulation === undefined && splitApplication(spec.roles) !== undefined;
    if (!isWanted || spec.protocol.barrier === undefined) return start();
    this.raised = await spec.protocol.barrier({
      state: access.state,
      isLocal: deployment.runtime === 'process',
      listAddresses: () => access.listAddresses(),
      onRefusal: (error) => this.#refusal.abort(error),
    });
    if (stopped.aborted) this.raised?.close();
    stopped.throwIfAborted();
    await Promise.race([once(this.refused, 'abort'), start()]).finally(() => this.check());
  }

  /** Rejects if any connection has been refused until now. */
  async check(): Promise<void> {
    if (this.raised === undefined) return;
    this.raised.check();
    await this.#parts.deployment.reportRefusals?.();
    this.refused.throwIfAborted();
  }
}
