/** Helpers for faults that attack one leader after another. */
import type { Link } from '../../harness/cluster/cluster.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import type { Leader } from '../../harness/cluster/ledger.ts';
import type { BackgroundLoop } from './background-loop.ts';
import { maskedBecause } from './confirm.ts';

/** How often to poll during an election, so as not to miss its end, and how long to wait for it. */
const ELECTION = { pollMs: 3, limitMs: 3000 };
const FIRST_LEADER_MS = 15_000;
/** Long enough to see a new leader before its first entry arrives, short enough for elections to succeed. */
export const ELECTION_DELAY = { delayMs: 20, jitterMs: 30 };

/** Waits for a leader of a later epoch than this one; undefined when there is none in time. */
export function awaitLeader(
  after: number,
  ledger: FaultLedger,
  loop: BackgroundLoop,
): Promise<Leader | undefined> {
  return loop.poll(ELECTION.limitMs, ELECTION.pollMs, async () => {
    const leader = await ledger.findLeader();
    return leader !== undefined && leader.epoch > after && leader;
  });
}

export async function confirmFirstAttack(
  loop: BackgroundLoop,
  seen: () => Confirmation | undefined,
): Promise<Confirmation> {
  await loop.waitUntil(FIRST_LEADER_MS, () => seen() !== undefined);
  return loop.failure ?? seen() ?? maskedBecause(`nobody led within ${FIRST_LEADER_MS} ms`);
}

/** The cuts that a strategy makes one after another. Each list of links is cut and healed as a whole. */
export class Cuts {
  readonly #ledger: FaultLedger;
  readonly #made = new Set<readonly Link[]>();

  constructor(ledger: FaultLedger) {
    this.#ledger = ledger;
  }

  async make(links: readonly Link[]): Promise<void> {
    // Recorded first, because a cut that fails half-way must be healed as well.
    this.#made.add(links);
    await this.#ledger.cut(links);
  }

  /** Heals the cut that was made with this list object. */
  async heal(links: readonly Link[]): Promise<void> {
    await this.#ledger.uncut(links);
    this.#made.delete(links);
  }

  async healAll(): Promise<void> {
    for (const links of this.#made) await this.heal(links);
  }
}
