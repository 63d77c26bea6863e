/** Injects one kind of fault, confirms it and heals it, as the nemesis of a test does. */
import type { Confirmation, FaultFamily, FaultLedger } from '../../../harness/cluster/fault.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { confirmWithRetry, healWithRetry } from '../../../harness/run/faults/retries.ts';
import { DEADLINE_MS } from '../../support/until.ts';

/** The result of one kind. */
export interface Trial {
  readonly description: string;
  readonly held: Confirmation;
  readonly healed: Confirmation;
}

/**
 * Waits until the fault has a leader to aim at. An earlier look is not enough: a leader that the last fault has deposed
 * still claims its role until it hears of the new term.
 */
async function aimed(family: FaultFamily, kind: string, ledger: FaultLedger) {
  const planned = family.plan(kind, ledger.cluster.nodes, createRandom(`${family.name}:${kind}`));
  const deadline = performance.now() + DEADLINE_MS;
  for (;;) {
    const fault = await family.aim(planned, ledger);
    if (typeof fault !== 'string') return fault;
    if (fault !== 'no node says that it leads' || performance.now() > deadline)
      throw new Error(`not aimed: ${fault}`);
    await ledger.cluster.time.sleep(100);
  }
}

export async function tryOut(family: FaultFamily, kind: string, ledger: FaultLedger): Promise<Trial> {
  const fault = await aimed(family, kind, ledger);
  try {
    await fault.inject();
    const held = await confirmWithRetry(fault, () => true);
    return { description: fault.description, held, healed: await healWithRetry(fault) };
  } catch (error) {
    await fault.heal().catch(() => undefined);
    throw error;
  }
}
