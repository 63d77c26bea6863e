/**
 * Confirms faults: probes count the nodes or links that show a fault's effect. A node that another fault has killed,
 * paused or cut off cannot be observed, so it is left out. If no node is left, the fault is masked.
 */
import type { Cluster, NodeState } from '../../harness/cluster/cluster.ts';
import { isSlowed, type Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth } from '../../harness/cluster/probe.ts';
import { settleAll } from '../../harness/base/settle.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { type Time, NANOS_PER_MS } from '../../harness/base/time.ts';
import { isInOutage } from './outage.ts';

/**
 * Acts on each node that is in one of these states. The runtime reports the state, so a retry skips the nodes that are
 * done. An error is ignored if the node is down afterwards.
 */
export function actOnEach(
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

/** Confirmed if all nodes that can be observed show the effect. The evidence reads "2 of 3 nodes <state>". */
export async function confirmEach(
  nodes: readonly NodeId[],
  state: string,
  probe: (node: NodeId) => Promise<Observation>,
  unobserved = 'taken by other faults',
): Promise<Confirmation> {
  const found = (await Promise.all(nodes.map(probe))).filter((observation) => observation !== undefined);
  const count = found.filter(Boolean).length;
  const unobservedCount = nodes.length - found.length;
  const others = unobservedCount === 0 ? '' : `, ${unobservedCount} ${unobserved}`;
  const evidence = `${count} of ${nodes.length} nodes ${state}${others}`;
  if (found.length === 0) return maskedBecause(evidence);
  return { confirmed: count === found.length, evidence };
}

const DOWN_MS = 500;

export async function isDown(node: NodeId, cluster: Cluster): Promise<boolean> {
  if ((await cluster.state(node)) !== 'down') return false;
  return cluster.record !== undefined || !(await probeHealth(cluster, node, DOWN_MS));
}

/** Confirmed if some part is not masked, and all such parts are confirmed. */
export function combineConfirmations(parts: readonly Confirmation[]): Confirmation {
  const evidence = parts.map((part) => part.evidence).join('; ');
  const open = parts.filter(({ masked }) => masked !== true);
  if (open.length === 0) return maskedBecause(evidence);
  return { confirmed: open.every(({ confirmed }) => confirmed), evidence };
}

export function maskedBecause(evidence: string): Confirmation {
  return { confirmed: false, masked: true, evidence };
}

/** For faults that need an occasion, such as a request. Without one, the fault is masked. */
export function confirmedIf(hasOccurred: boolean, evidence: string): Confirmation {
  return hasOccurred ? { confirmed: true, evidence } : maskedBecause(evidence);
}

export function addEvidence(confirmation: Confirmation, more: string): Confirmation {
  return { ...confirmation, evidence: `${confirmation.evidence}; ${more}` };
}

export function otherConditions(ownCondition: Condition | undefined, ledger: FaultLedger): Condition[] {
  return ledger.conditions().filter((condition) => condition !== ownCondition);
}

/**
 * Runs a probe that needs a running node. If the probe misses the effect, the result is false. It is undefined instead
 * if the node is not running, or is silent because of a fault other than `ownCondition`.
 */
export async function observeNode(
  node: NodeId,
  ledger: FaultLedger,
  probe: () => Promise<Observation>,
  ownCondition?: Condition,
): Promise<Observation> {
  const observation = await probe();
  if (observation === true) return true;
  if ((await ledger.cluster.state(node)) !== 'running') return undefined;
  const isExplained = isSlowed(node, otherConditions(ownCondition, ledger)) || isInOutage(node, ledger);
  return observation === undefined && isExplained ? undefined : false;
}

/**
 * Like `confirmEach`, but leaves out nodes that are still under another fault. A broken disk can crash a node even
 * after the disk was repaired, so such a node is restarted first.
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
    if (await probe(node)) return true;
    const hasCrashedMeanwhile = (await ledger.revive([node])).length > 0;
    return hasCrashedMeanwhile && (await probe(node));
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
  // A node that has just resumed may still die of an earlier disk error. Only a request would wait for that.
  const isStateEnough = cluster.record !== undefined && !nodes.some((node) => ledger.isShaken(node));
  if (isStateEnough)
    return confirmHealed(nodes, 'running', ledger, async (node) => (await cluster.state(node)) === 'running');
  return confirmHealed(nodes, state, ledger, (node) => probeHealth(cluster, node, RECOVERY_MS));
}

export function mayFailToReadFiles(node: NodeId, conditions: readonly Condition[]): boolean {
  return conditions.some((condition) => {
    if (condition.of === 'descriptors') return condition.nodes.includes(node);
    if (condition.of !== 'disks' || !condition.nodes.includes(node)) return false;
    return condition.trouble.failing !== undefined || condition.trouble.full === true;
  });
}

const POLL_MS = 50;

/** Polls until this is true or time is up. A busy node may miss a single probe. */
export async function eventually(time: Time, ms: number, probe: () => Promise<boolean>): Promise<boolean> {
  const deadline = time.now() + ms * NANOS_PER_MS;
  for (;;) {
    if (await probe()) return true;
    if (time.now() >= deadline) return false;
    await time.sleep(POLL_MS);
  }
}

/** As `eventually`, for probes that can be inconclusive. Returns the last conclusive answer, if there was one. */
export async function eventuallySeen(
  time: Time,
  ms: number,
  probe: () => Promise<Observation>,
): Promise<Observation> {
  let last: Observation;
  await eventually(time, ms, async () => {
    last = (await probe()) ?? last;
    return last === true;
  });
  return last;
}

/** A mark on the nodes of one fault in the ledger. Clearing it twice is safe. */
export interface DistrustMark {
  set(): void;
  clear(): void;
}

/** Marks nodes as having an unreliable disk and, with `mayBeDown`, as unhealthy. */
export function createDistrustMark(
  nodes: readonly NodeId[],
  ledger: FaultLedger,
  { mayBeDown = false } = {},
): DistrustMark {
  let isSet = false;
  return {
    set() {
      isSet = true;
      for (const node of nodes) {
        ledger.distrust(node);
        if (mayBeDown) ledger.strike(node);
      }
    },
    clear() {
      if (!isSet) return;
      isSet = false;
      for (const node of nodes) {
        ledger.trust(node);
        if (mayBeDown) ledger.release(node);
      }
    },
  };
}
