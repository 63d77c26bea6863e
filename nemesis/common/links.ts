/** Finds the links on which a fault can be observed despite other faults, and confirms faults on them. */
import { linkName, type Link } from '../../harness/cluster/cluster.ts';
import { effectOf, isSlowed, type Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { silentLinks } from '../../harness/cluster/probe.ts';
import { maskedBecause } from './confirm.ts';
import { isInOutage } from './outage.ts';

export const LINKS_HIDDEN = 'other faults hold all of its links';

export function confirmByRecord(
  links: readonly Link[],
  state: string,
  shows: (link: Link) => boolean,
): Confirmation {
  if (links.length === 0) return maskedBecause(LINKS_HIDDEN);
  const count = links.filter(shows).length;
  const evidence = `the simulator has ${count} of ${links.length} links ${state}`;
  return { confirmed: count === links.length, evidence };
}

export function liveLinks(links: readonly Link[], ledger: FaultLedger): Link[] {
  const alive = new Set(ledger.healthy());
  return links.filter(({ from, to }) => alive.has(from) && alive.has(to));
}

/** The live links that no fault cuts or keeps unconnected. */
export function openLinks(links: readonly Link[], ledger: FaultLedger): Link[] {
  const cut = new Set(ledger.cutLinks().map(linkName));
  const conditions = ledger.conditions();
  return liveLinks(links, ledger).filter(
    (link) => !cut.has(linkName(link)) && !mayBeUnconnected(link, conditions),
  );
}

/** The links whose two ends can both answer in time. */
export function responsiveLinks(links: readonly Link[], ledger: FaultLedger): Link[] {
  const conditions = ledger.conditions();
  return links.filter(({ from, to }) => !isSlowed(from, conditions) && !isSlowed(to, conditions));
}

/** Whether these conditions may leave the link without a connection, so that it is silent without a cut. */
export function mayBeUnconnected(link: Link, conditions: readonly Condition[]): boolean {
  if (effectOf('links', link, conditions).unresolved === true) return true;
  const shortages = conditions.filter((condition) => condition.of === 'descriptors');
  return shortages.some(({ nodes }) => nodes.includes(link.from) || nodes.includes(link.to));
}

/** A shorter delay is too close to the time that a ping may take on a busy machine. */
export const LONG_DELAY_MS = 150;

/** The longest time that a message waits in the queue of a rate-limited link, in milliseconds. */
const QUEUE_MS = 1000;

export function longestDelayMs(link: Link, conditions: readonly Condition[]): number {
  const { delayMs = 0, jitterMs = 0, reorder, rate } = effectOf('links', link, conditions);
  return delayMs + jitterMs + (reorder?.byMs ?? 0) + (rate === undefined ? 0 : QUEUE_MS);
}

const LINK_RECOVERY_MS = 5000;

/** Confirmed when links carry messages again, each within `roundMs`. Skips links that another fault cuts or slows. */
export async function confirmCarrying(
  links: readonly Link[],
  ledger: FaultLedger,
  roundMs?: number,
): Promise<Confirmation> {
  const { record } = ledger.cluster;
  if (record !== undefined) {
    const stillCut = new Set(ledger.cutLinks().map(linkName));
    const conditions = ledger.conditions();
    return confirmByRecord(links, 'free of this fault', (link) => {
      const { isCut, delayMs, isUnresolved } = record.readLink(link);
      const expected = effectOf('links', link, conditions);
      return (
        isCut === stillCut.has(linkName(link)) &&
        delayMs === (expected.delayMs ?? 0) &&
        isUnresolved === (expected.unresolved === true)
      );
    });
  }
  const slow = new Set(ledger.conditions().flatMap(listSlowedLinks));
  const undelayed = openLinks(links, ledger).filter((link) => !slow.has(linkName(link)));
  const silent = await silentLinks(ledger.cluster, undelayed, LINK_RECOVERY_MS, roundMs);
  const carrying = undelayed.length - silent.length;
  const evidence = `${carrying} of ${undelayed.length} links carry again`;
  // A link tells us nothing if another fault has cut it meanwhile, or slowed its nodes.
  const failing = await observableLinks(silent, ledger);
  if (carrying + failing.length === 0) return maskedBecause(`${evidence}: other faults hold the rest`);
  return { confirmed: failing.length === 0, evidence };
}

/** The links that no other fault hides: open, and between running nodes that answer in time. */
export async function observableLinks(links: readonly Link[], ledger: FaultLedger): Promise<Link[]> {
  const open = responsiveLinks(openLinks(links, ledger), ledger);
  const nodes = [...new Set(open.flatMap(({ from, to }) => [from, to]))];
  const states = await Promise.all(nodes.map((node) => ledger.cluster.state(node)));
  const running = nodes.filter((node, index) => states[index] === 'running' && !isInOutage(node, ledger));
  return open.filter(({ from, to }) => running.includes(from) && running.includes(to));
}

function listSlowedLinks(condition: Condition): string[] {
  if (condition.of !== 'links') return [];
  const { delayMs, rate } = condition.shape;
  return delayMs === undefined && rate === undefined ? [] : condition.links.map(linkName);
}
