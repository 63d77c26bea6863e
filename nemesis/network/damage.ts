/**
 * Confirms that messages arrive damaged. Receivers detect every damaged frame, count it, and break the connection
 * (harness/node/network/connections.ts). A break loses everything in transit, so pings are sent a few at a time.
 */
import type { Cluster, Link } from '../../harness/cluster/cluster.ts';
import { effectOf } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeConnections, probeLinks, ANSWER_MS } from '../../harness/cluster/probe.ts';
import { confirmCarrying, eventually, maskedBecause, openLinks } from '../common/confirm.ts';

/** How long to wait for damage. That is time for hundreds of pings on a link, so some are sure to be damaged. */
const SHOWN_MS = 8000;
const PINGS = 5;
/** Rounds of pings that must all arrive undamaged after the fault. */
const ROUNDS = 10;
/**
 * A link that carried this many rounds must show damage. At the lowest rate of damage, it shows none once in 1,000
 * cases.
 */
const CONCLUSIVE_ROUNDS = 30;
/** Milliseconds between two rounds, enough to reconnect. */
const SPACED_MS = 60;

/** How many damaged frames the receiver of each link has counted; undefined where it does not answer. */
function damageOn(links: readonly Link[], cluster: Cluster): Promise<(number | undefined)[]> {
  return Promise.all(
    links.map(async ({ from, to }) => (await probeConnections(cluster, to, ANSWER_MS))?.[from]?.in.damaged),
  );
}

/** Confirmed when damage shows on every link that other faults leave open. */
export async function confirmDamaged(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const { cluster } = ledger;
  const open = openLinks(links, ledger);
  if (open.length === 0) return maskedBecause('other faults hold all of its links');
  const before = await damageOn(open, cluster);
  const carried = open.map(() => 0);
  let damaged = open.map(() => false);
  await eventually(cluster.time, SHOWN_MS, async () => {
    const probes = await probeLinks(cluster, open, SPACED_MS, PINGS);
    for (const [index, probe] of probes.entries()) if (probe === 'heard') carried[index]++;
    const now = await damageOn(open, cluster);
    damaged = now.map((count = 0, index) => count > (before[index] ?? Infinity));
    return damaged.every(Boolean);
  });
  // If other faults block nearly all messages on a link, a lack of damage there proves nothing.
  const told = damaged.filter((is, index) => is || carried[index] >= CONCLUSIVE_ROUNDS);
  const seen = damaged.filter(Boolean).length;
  const evidence = `damage arrived on ${seen} of ${open.length} links`;
  if (told.length === 0) return maskedBecause(`${evidence}: other faults hold them`);
  return { confirmed: seen === told.length, evidence };
}

/** Confirmed when no more damage shows on links that no other fault damages. */
export async function confirmUndamaged(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const { cluster } = ledger;
  const conditions = ledger.conditions();
  const whole = openLinks(links, ledger).filter(
    (link) => effectOf('links', link, conditions).corrupt === undefined,
  );
  if (whole.length === 0) return maskedBecause('other faults hold all of its links');
  const carrying = await confirmCarrying(whole, ledger);
  const before = await damageOn(whole, cluster);
  for (let round = 0; round < ROUNDS; round++) {
    await probeLinks(cluster, whole, 0, PINGS);
    await cluster.time.sleep(SPACED_MS);
  }
  const now = await damageOn(whole, cluster);
  const damaged = now.filter((count = 0, index) => count > (before[index] ?? Infinity)).length;
  const evidence = `${carrying.evidence}, damage arrived on ${damaged} of ${whole.length}`;
  return { ...carrying, confirmed: carrying.confirmed && damaged === 0, evidence };
}
