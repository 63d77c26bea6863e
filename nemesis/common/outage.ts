/** Keeps a node down until the last fault that took it down has ended, because faults that kill nodes can overlap. */
import type { NodeState } from '../../harness/cluster/cluster.ts';
import type { FaultLedger } from '../../harness/cluster/fault.ts';
import { oneAtATime, settleAll } from '../../harness/base/settle.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { perRun } from './family.ts';

/** Includes paused nodes, because one survivor of a kill can hide that the others have lost data. */
export const ALIVE: readonly NodeState[] = ['running', 'paused'];

/** The nodes that one fault holds down. */
export interface Outage {
  /** Holds these nodes down from now on, and calls `act` for each node that is in one of these states. */
  begin(
    nodes: readonly NodeId[],
    states: readonly NodeState[],
    act: (node: NodeId) => Promise<void>,
  ): Promise<void>;
  /** Releases those of the nodes that it holds, and restarts each one that no other fault holds down. */
  end(nodes: readonly NodeId[], restart?: (node: NodeId) => Promise<void>): Promise<void>;
}

interface NodeOutages {
  readonly holders: Set<Outage>;
  /** How often faults have acted on this node while it was alive. */
  takedowns: number;
  /** Runs the kills and restarts of this node one after another. */
  readonly inTurn: (work: () => Promise<void>) => Promise<void>;
  /** Present while a fault starts this node in the background. */
  starting?: Promise<unknown>;
}

const entriesByNode = perRun(() => new Map<NodeId, NodeOutages>());

function getEntry(node: NodeId, ledger: FaultLedger): NodeOutages {
  const create = (): NodeOutages => ({ holders: new Set(), takedowns: 0, inTurn: oneAtATime() });
  return entriesByNode(ledger).getOrInsertComputed(node, create);
}

function isHeldByOthers({ holders }: NodeOutages, besides: Outage): boolean {
  return [...holders].some((holder) => holder !== besides);
}

export function isInOutage(node: NodeId, ledger: FaultLedger): boolean {
  return getEntry(node, ledger).holders.size > 0;
}

/** If this number grows, another fault may have caused the node's death. */
export function countTakedowns(node: NodeId, ledger: FaultLedger): number {
  return getEntry(node, ledger).takedowns;
}

export function noteStarting(nodes: readonly NodeId[], started: Promise<unknown>, ledger: FaultLedger): void {
  for (const node of nodes) {
    const entry = getEntry(node, ledger);
    const starting = Promise.allSettled([started]).then(() => {
      if (entry.starting === starting) delete entry.starting;
    });
    entry.starting = starting;
  }
}

/** The background starts of these nodes that are under way. A node that is paused before it is up fails to start. */
export function listPendingStarts(nodes: readonly NodeId[], ledger: FaultLedger): Promise<unknown>[] {
  return nodes.flatMap((node) => getEntry(node, ledger).starting ?? []);
}

export function startIfDown(node: NodeId, ledger: FaultLedger): Promise<void> {
  return actInTurn(node, ['down'], ledger, () => ledger.restart(node));
}

export function killIfAlive(node: NodeId, ledger: FaultLedger): Promise<void> {
  return actInTurn(node, ALIVE, ledger, () => ledger.cluster.kill(node));
}

/** Acts on a node in one of these states, after the kills and restarts that other faults have begun. */
async function actInTurn(
  node: NodeId,
  states: readonly NodeState[],
  ledger: FaultLedger,
  act: () => Promise<void>,
): Promise<void> {
  if (!states.includes(await ledger.cluster.state(node))) return;
  await getEntry(node, ledger).inTurn(async () => {
    // Another fault may have done the same meanwhile.
    if (states.includes(await ledger.cluster.state(node))) await act();
  });
}

export function createOutage(ledger: FaultLedger): Outage {
  const { cluster } = ledger;
  const outage: Outage = {
    begin(nodes, states, act) {
      const entries = nodes.map((node) => ({ node, entry: getEntry(node, ledger) }));
      for (const { node, entry } of entries) {
        if (!entry.holders.has(outage)) ledger.strike(node);
        entry.holders.add(outage);
        ledger.noteUpheaval();
      }
      return settleAll(
        entries.map(({ node, entry }) =>
          entry.inTurn(async () => {
            if (!states.includes(await cluster.state(node))) return;
            entry.takedowns++;
            await act(node);
          }),
        ),
      );
    },
    end(nodes, restart = (node) => ledger.restart(node)) {
      const entries = nodes.map((node) => ({ node, entry: getEntry(node, ledger) }));
      return settleAll(
        entries.map(({ node, entry }) =>
          entry.inTurn(async () => {
            if (!entry.holders.has(outage)) return;
            const isDown = (await cluster.state(node)) === 'down';
            // The holder is removed only after the restart, so that a failed restart is tried again.
            if (isDown && !isHeldByOthers(entry, outage)) await restart(node);
            entry.holders.delete(outage);
            ledger.release(node);
            ledger.noteUpheaval();
          }),
        ),
      );
    },
  };
  return outage;
}
