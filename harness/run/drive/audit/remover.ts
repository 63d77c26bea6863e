/**
 * Takes a minority of the nodes away for the recovery audit (necessity.ts), and brings it back. One minority can
 * replace another without a moment in which the cluster is complete. The history gets no entries for these faults,
 * because checkers expect the final reads after the nemesis's last entry.
 */
import { formatDuration } from '../../../base/time.ts';
import { formatList } from '../../../base/words.ts';
import type { FaultFamily } from '../../../cluster/fault.ts';
import { PROGRESS_START, PROGRESS_STOP } from '../../../history/progress.ts';
import type { NodeId } from '../../../node/program.ts';
import { planRemoval } from '../../phases/removal.ts';
import type { LiveRun } from '../live-run.ts';
import { heal } from '../phases.ts';

export class Remover {
  readonly #run: LiveRun;
  readonly #family: FaultFamily;
  /** The nemesis's id for the active removal. Undefined while no nodes are removed. */
  #activeFaultId: number | undefined;

  /** @param family the fault type that takes the nodes away */
  constructor(run: LiveRun, family: FaultFamily) {
    this.#run = run;
    this.#family = family;
  }

  /** Removes these nodes, and brings the previous minority back. Returns whether a probe has confirmed the removal. */
  async remove(away: readonly NodeId[]): Promise<boolean> {
    const run = this.#run;
    if (run.clientsStopped.aborted) return false;
    const alone = run.ledger.members().filter((node) => !away.includes(node));
    run.request.observer.phase(`checking that old keys are served without ${formatList(away)}`, 'routine');
    // Two removals overlap, except for kills: some systems lose their data if a majority is dead at once.
    if (this.#family.name === 'kill') await this.#healRemoval();
    const id = run.nemesis.add(planRemoval(this.#family.name, away, alone));
    await run.nemesis.perform(PROGRESS_START, id);
    await this.#healRemoval();
    this.#activeFaultId = id;
    return run.nemesis.isConfirmed(id);
  }

  /** Restores the cluster, waits, and removes the nodes again. Returns whether that removal is confirmed. */
  async removeAgainAfter(waitMs: number, away: readonly NodeId[]): Promise<boolean> {
    const run = this.#run;
    await this.restore();
    if (!run.isHealthy) return false;
    run.request.observer.phase(
      `giving the whole cluster ${formatDuration(waitMs)} to restore its redundancy`,
    );
    await run.time.sleep(waitMs, run.clientsStopped);
    return this.remove(away);
  }

  /** Brings the removed nodes back, and checks that the cluster is healthy. */
  async restore(): Promise<void> {
    if (this.#activeFaultId === undefined) return;
    await this.#healRemoval();
    await heal(this.#run);
  }

  async #healRemoval(): Promise<void> {
    if (this.#activeFaultId !== undefined)
      await this.#run.nemesis.perform(PROGRESS_STOP, this.#activeFaultId);
    this.#activeFaultId = undefined;
  }
}
