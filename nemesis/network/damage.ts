/**
 * Confirms that messages arrive damaged. Receivers detect every damaged frame, count it, and break the connection
 * (harness/node/network/connections.ts). A break loses everything in transit, so pings are sent a few at a time.
 */
import type { Cluster, Link } from '../../harness/cluster/cluster.ts';
import { effectOf } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeConnections, probeLinks, ANSWER_MS } from '../../harness/cluster/probe.ts';
import { eventually, maskedBecause } from '../common/confirm.ts';
import { confirmCarrying, openLinks, LINKS_HIDDEN } from '../common/links.ts';

/** How long to wait for damage. That is time for hundreds of pings on a link, so some are sure to be damaged. */
const CONFIRM_MS = 8000;
const PINGS = 5;
/** Rounds of pings that must all arrive undamaged after the fault. */
const ROUNDS = 10;
/** A link that carried this many rounds must show damage. At the lowest rate, 1 in 1,000 shows none by chance. */
const CONCLUSIVE_ROUNDS = 30;
const ROUND_GAP_MS = 60;

/** How many damaged frames the receiver of each link has counted; undefined where it does not answer. */
function countDamagedFrames(links: readonly Link[], cluster: Cluster): Promise<(number | undefined)[]> {
  return Promise.all(
    links.map(async ({ from, to }) => (await probeConnections(cluster, to, ANSWER_MS))?.[from]?.in.damaged),
  );
}

/** Confirmed when damage shows on every link that other faults leave open. */
export async function confirmDamaged(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const { cluster } = ledger;
  const open = openLinks(links, ledger);
  if (open.length === 0) return maskedBecause(LINKS_HIDDEN);
  const before = await countDamagedFrames(open, cluster);
  const roundsCarried = open.map(() => 0);
  let damaged = open.map(() => false);
  await eventually(cluster.time, CONFIRM_MS, async () => {
    const probes = await probeLinks(cluster, open, ROUND_GAP_MS, PINGS);
    for (const [index, probe] of probes.entries()) if (probe === 'heard') roundsCarried[index]++;
    const now = await countDamagedFrames(open, cluster);
    damaged = now.map((count = 0, index) => count > (before[index] ?? Infinity));
    return damaged.every(Boolean);
  });
  // If other faults block nearly all messages on a link, a lack of damage there proves nothing.
  const conclusive = damaged.filter(
    (isDamaged, index) => isDamaged || roundsCarried[index] >= CONCLUSIVE_ROUNDS,
  );
  const seen = damaged.filter(Boolean).length;
  const evidence = `damage arrived on ${seen} of ${open.length} links`;
  if (conclusive.length === 0) return maskedBecause(`${evidence}: other faults hold them`);
  return { confirmed: seen === conclusive.length, evidence };
}

/** Confirmed when no more damage shows on links that no other fault damages. */
export async function confirmUndamaged(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const { cluster } = ledger;
  const conditions = ledger.conditions();
  const undamaged = openLinks(links, ledger).filter(
    (link) => effectOf('links', link, conditions).corrupt === undefined,
  );
  if (undamaged.length === 0) return maskedBecause(LINKS_HIDDEN);
  const carrying = await confirmCarrying(undamaged, ledger);
  const before = await countDamagedFrames(undamaged, cluster);
  for (let round = 0; round < ROUNDS; round++) {
    await probeLinks(cluster, undamaged, 0, PINGS);
    await cluster.time.sleep(ROUND_GAP_MS);
  }
  const now = await countDamagedFrames(undamaged, cluster);
  const damaged = now.filter((count = 0, index) => count > (before[index] ?? Infinity)).length;
  const evidence = `${carrying.evidence}, damage arrived on ${damaged} of ${undamaged.length}`;
  return { ...carrying, confirmed: carrying.confirmed && damaged === 0, evidence };
}
