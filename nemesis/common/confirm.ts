/**
 * Confirms faults: probes count the nodes or links that show the fault's effect.
 *
 * A node that another fault has killed, paused or cut off cannot be observed, so it is left out. If no observable node
 * is left, the fault is *masked*: not confirmed, and no evidence against it either.
 */
import { linkName, type Cluster, type Link, type NodeState } from '../../harness/cluster/cluster.ts';
import { effectOf, isSlowed, type Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth, silentLinks } from '../../harness/cluster/probe.ts';
import { settleAll } from '../../harness/base/settle.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NANOS_PER_MS, type Time } from '../../harness/base/time.ts';
import { isInOutage } from './outage.ts';

/**
 * Acts on each node that is in one of these states. The runtime reports the state, so a retry skips the nodes that are
 * done. An error is ignored if the node is down afterwards.
 */
export function toEach(
  nodes: readonly NodeId[],
  states: readonly NodeState[],
  { cluster }: Pick<FaultLedger, 'cluster'>,
  act: (node: NodeId) => Promise<void>,
): Promise<void> {
  return settleAll(
    nodes.map(async (node) => {
      if (!states.includes(await cluster.state(node))) return;
      try {
        await act(node);
      } catch (error) {
        if ((await cluster.state(node)) !== 'down') throw error;
      }
    }),
  );
}

/** Whether a node shows the expected effect. Undefined when it cannot be observed. */
export type Observation = boolean | undefined;

/**
 * Confirmed when at least one node can be observed, and every such node shows the effect.
 *
 * @param unobserved describes the nodes that cannot be observed
 */
export async function confirmEach(
  nodes: readonly NodeId[],
  state: string,
  probe: (node: NodeId) => Promise<Observation>,
  unobserved = 'taken by other faults',
): Promise<Confirmation> {
  const found = (await Promise.all(nodes.map(probe))).filter((sight) => sight !== undefined);
  const count = found.filter(Boolean).length;
  const unable = nodes.length - found.length;
  const others = unable === 0 ? '' : `, ${unable} ${unobserved}`;
  const evidence = `${count} of ${nodes.length} nodes ${state}${others}`;
  if (found.length === 0) return maskedBecause(evidence);
  return { confirmed: count === found.length, evidence };
}

const DOWN_MS = 500;

/** True when the runtime says that the node is down, and the node does not answer. */
export async function isDown(node: NodeId, cluster: Cluster): Promise<boolean> {
  if ((await cluster.state(node)) !== 'down') return false;
  return cluster.record !== undefined || !(await probeHealth(cluster, node, DOWN_MS));
}

/** Confirmed if the simulator's record shows each of these links in the expected state. */
export function confirmByRecord(
  links: readonly Link[],
  state: string,
  shows: (link: Link) => boolean,
): Confirmation {
  if (links.length === 0) return maskedBecause('other faults hold all of its links');
  const count = links.filter(shows).length;
  return {
    confirmed: count === links.length,
    evidence: `the simulator has ${count} of ${links.length} links ${state}`,
  };
}

/**
 * Combines the confirmations of several parts. Confirmed if some part is not masked, and all such parts are confirmed.
 */
export function joint(parts: readonly Confirmation[]): Confirmation {
  const evidence = parts.map((part) => part.evidence).join('; ');
  const open = parts.filter(({ masked }) => masked !== true);
  if (open.length === 0) return maskedBecause(evidence);
  return { confirmed: open.every(({ confirmed }) => confirmed), evidence };
}

export function maskedBecause(evidence: string): Confirmation {
  return { confirmed: false, masked: true, evidence };
}

/**
 * Runs a probe that only a running node can answer. If the probe does not see the effect, the result is undefined when
 * the node is not running, or when it is silent and a fault other than `own` explains that. Otherwise it is false.
 */
export async function observationOf(
  node: NodeId,
  ledger: FaultLedger,
  probe: () => Promise<Observation>,
  own?: Condition,
): Promise<Observation> {
  const sight = await probe();
  if (sight === true) return true;
  if ((await ledger.cluster.state(node)) !== 'running') return undefined;
  const others = ledger.conditions().filter((condition) => condition !== own);
  const isExplained = isSlowed(node, others) || isInOutage(node, ledger);
  return sight === undefined && isExplained ? undefined : false;
}

/**
 * As `confirmEach`, but leaves out nodes that another fault still strikes. A broken disk can crash a node even after
 * the disk was repaired, so such a node is restarted first.
 */
export async function confirmHealed(
  nodes: readonly NodeId[],
  state: string,
  ledger: FaultLedger,
  probe: (node: NodeId) => Promise<boolean>,
): Promise<Confirmation> {
  await ledger.revive(nodes);
  return confirmEach(nodes, state, async (node) => {
    if (!ledger.healthy().includes(node)) return undefined;
    return (await probe(node)) || ((await ledger.revive([node])).length > 0 && (await probe(node)));
  });
}

/** How long a node may take to answer after a restart, or after a pause in which messages have piled up. */
export const RECOVERY_MS = 3000;

export function confirmAnswering(
  nodes: readonly NodeId[],
  ledger: FaultLedger,
  state = 'answering again',
): Promise<Confirmation> {
  const { cluster } = ledger;
  // A node that has just resumed may still die of an earlier disk error, which only a request waits for.
  if (cluster.record !== undefined && !nodes.some((node) => ledger.isShaken(node)))
    return confirmHealed(nodes, 'running', ledger, async (node) => (await cluster.state(node)) === 'running');
  return confirmHealed(nodes, state, ledger, (node) => probeHealth(cluster, node, RECOVERY_MS));
}

/** Whether these conditions may keep the node from reading its files. */
export function mayMissItsFiles(node: NodeId, conditions: readonly Condition[]): boolean {
  return conditions.some((condition) => {
    if (condition.of === 'descriptors') return condition.nodes.includes(node);
    if (condition.of !== 'disks' || !condition.nodes.includes(node)) return false;
    return condition.trouble.failing !== undefined || condition.trouble.full === true;
  });
}

const POLL_MS = 50;

/** Polls until this is true or time is up. A busy node may miss a single probe. */
export async function eventually(time: Time, ms: number, look: () => Promise<boolean>): Promise<boolean> {
  const deadline = time.now() + ms * NANOS_PER_MS;
  for (;;) {
    if (await look()) return true;
    if (time.now() >= deadline) return false;
    await time.sleep(POLL_MS);
  }
}

/** As `eventually`, for probes that can be inconclusive. Returns the last conclusive answer, if there was one. */
export async function eventuallySeen(
  time: Time,
  ms: number,
  look: () => Promise<Observation>,
): Promise<Observation> {
  let last: Observation;
  const isThere = async (): Promise<boolean> => {
    last = (await look()) ?? last;
    return last === true;
  };
  await eventually(time, ms, isThere);
  return last;
}

/** Marks the nodes of one fault in the ledger. Calling either method twice is safe. */
export interface Hold {
  take(): void;
  letGo(): void;
}

/** Marks nodes as having an unreliable disk and, if `struck`, as nodes that may be down. */
export function holdDistrusted(nodes: readonly NodeId[], ledger: FaultLedger, struck: boolean): Hold {
  let held = false;
  return {
    take() {
      held = true;
      for (const node of nodes) {
        ledger.distrust(node);
        if (struck) ledger.strike(node);
      }
    },
    letGo() {
      if (!held) return;
      held = false;
      for (const node of nodes) {
        ledger.trust(node);
        if (struck) ledger.release(node);
      }
    },
  };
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
export function promptLinks(links: readonly Link[], ledger: FaultLedger): Link[] {
  const conditions = ledger.conditions();
  return links.filter(({ from, to }) => !isSlowed(from, conditions) && !isSlowed(to, conditions));
}

/** Whether these conditions may leave the link without a connection, so that it is silent without a cut. */
export function mayBeUnconnected(link: Link, conditions: readonly Condition[]): boolean {
  if (effectOf('links', link, conditions).unresolved === true) return true;
  const short = conditions.filter((condition) => condition.of === 'descriptors');
  return short.some(({ nodes }) => nodes.includes(link.from) || nodes.includes(link.to));
}

/** A shorter delay is too close to the time that a ping may take on a busy machine. */
export const LONG_DELAY_MS = 150;

/** The longest time that a message waits in the queue of a rate-limited link, in milliseconds. */
const QUEUE_MS = 1000;

/** Milliseconds until every message that these conditions delay on the link has arrived. */
export function longestDelayMs(link: Link, conditions: readonly Condition[]): number {
  const { delayMs = 0, jitterMs = 0, reorder, rate } = effectOf('links', link, conditions);
  return delayMs + jitterMs + (reorder?.byMs ?? 0) + (rate === undefined ? 0 : QUEUE_MS);
}

/** How long a link may take to carry messages again. */
const CARRYING_MS = 5000;

/**
 * Confirmed when links carry messages again, each within `roundMs`. Links that another fault cuts or slows are left
 * out.
 */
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
  const slow = new Set(ledger.conditions().flatMap(slowedBy));
  const prompt = openLinks(links, ledger).filter((link) => !slow.has(linkName(link)));
  const silent = await silentLinks(ledger.cluster, prompt, CARRYING_MS, roundMs);
  const carrying = prompt.length - silent.length;
  const evidence = `${carrying} of ${prompt.length} links carry again`;
  // A link tells us nothing if another fault has cut it meanwhile, or slowed its nodes.
  const left = await observableLinks(silent, ledger);
  if (carrying + left.length === 0) return maskedBecause(`${evidence}: other faults hold the rest`);
  return { confirmed: left.length === 0, evidence };
}

/** The links that no other fault hides: open, and between running nodes that answer in time. */
export async function observableLinks(links: readonly Link[], ledger: FaultLedger): Promise<Link[]> {
  const open = promptLinks(openLinks(links, ledger), ledger);
  const nodes = [...new Set(open.flatMap(({ from, to }) => [from, to]))];
  const states = await Promise.all(nodes.map((node) => ledger.cluster.state(node)));
  const able = nodes.filter((node, index) => states[index] === 'running' && !isInOutage(node, ledger));
  return open.filter(({ from, to }) => able.includes(from) && able.includes(to));
}

function slowedBy(condition: Condition): string[] {
  if (condition.of !== 'links') return [];
  const { delayMs, rate } = condition.shape;
  return delayMs === undefined && rate === undefined ? [] : condition.links.map(linkName);
}
