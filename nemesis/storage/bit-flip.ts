/**
 * Flips bits in the nodes' files. Most programs read their files only when they start, so one kind also restarts the
 * nodes. The bits are restored if a node refuses to start, and otherwise when the fault ends. Only a minority of an
 * external system keeps them after a restart (minority.ts), because servers read old records only on demand.
 *
 * A running node confirms the fault by reading a changed byte. For a node that is down, the runtime confirms it.
 */
import { z } from 'zod';
import { canonical } from '../../harness/base/json.ts';
import { createRandom } from '../../harness/base/random.ts';
import type { FlippedBit } from '../../harness/cluster/cluster.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { FullCluster } from '../../harness/cluster/full-cluster.ts';
import { probeByte, probeHealth, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMING } from '../common/aim.ts';
import {
  confirmEach,
  confirmHealed,
  eventuallySeen,
  createDistrustMark,
  maskedBecause,
  type Observation,
  addEvidence,
} from '../common/confirm.ts';
import { defineNodeFamily, inState, mapValues } from '../common/family.ts';
import { ANY_ERROR, unlockFiles, lockFiles } from './file-locks.ts';
import { DAMAGE_AIMED, chooseDamaged, drawDamageAim, mayStayDamaged, noteDamaged } from './minority.ts';
import { restartOnDamage, describeRefusals } from './files.ts';
import { ALIVE, createOutage } from '../common/outage.ts';

const BITS_MAX = 8;
/** The share of an external system's restarts that follow a clean shutdown, and the time for one. */
const CLEAN_SHUTDOWN_SHARE = 0.7;
const SHUTDOWN_MS = 2000;
const REFLIP_MS = 1500;

/** Places on each node's disk, as fractions of its length. */
type Places = Readonly<Partial<Record<NodeId, readonly number[]>>>;

class Flips {
  readonly #cluster: FullCluster;
  readonly #places: Places;
  /** All flips that this fault has yet to restore. */
  readonly #bits = new Map<NodeId, readonly FlippedBit[]>();
  readonly #latest = new Map<NodeId, readonly FlippedBit[]>();

  constructor(cluster: FullCluster, places: Places) {
    this.#cluster = cluster;
    this.#places = places;
  }

  /** Flips the bits at the node's drawn places. Can be called again if the node has overwritten them. */
  async flip(node: NodeId): Promise<void> {
    const bits = await this.#cluster.disks.flip(node, this.#places[node] ?? []);
    this.#bits.set(node, [...(this.#bits.get(node) ?? []), ...bits]);
    this.#latest.set(node, bits);
  }

  /** False when the disk was empty. */
  hasFlipped(node: NodeId): boolean {
    return (this.#bits.get(node) ?? []).length > 0;
  }

  async restore(): Promise<void> {
    for (const [node, bits] of this.#bits) await this.#cluster.disks.unflip(node, bits);
  }

  /** Leaves the node's bits flipped, and hands their repair over to the ledger. */
  leaveFlipped(node: NodeId, ledger: FaultLedger): void {
    const bits = this.#bits.get(node);
    if (bits !== undefined) ledger.leaveDamage(node, () => this.#cluster.disks.unflip(node, bits));
    this.#bits.delete(node);
    this.#latest.delete(node);
  }

  /** Such as `n1: wal/1.log at byte 7, 90`. */
  describe(node: NodeId): string {
    const files = [...Map.groupBy(this.listChangedBytes(node), ({ file }) => file)];
    const places = files.map(
      ([file, bits]) => `${file} at byte ${bits.map(({ offset }) => offset).join(', ')}`,
    );
    return `${node}: ${places.join(' and ')}`;
  }

  /** The bytes that the latest `flip` changed. Two flips of the same bit cancel out. */
  listChangedBytes(node: NodeId): FlippedBit[] {
    const bytes = new Map<string, FlippedBit>();
    for (const bit of this.#latest.get(node) ?? []) {
      const place = `${bit.offset} ${bit.file}`;
      bytes.set(place, { ...bit, was: bytes.get(place)?.was ?? bit.was });
    }
    return [...bytes.values()].filter(({ was, is }) => was !== is);
  }

  /** Flips bits until the node reads one, because a node that writes all the time may overwrite them first. */
  flipUntilSeen(node: NodeId): Promise<Observation> {
    return eventuallySeen(this.#cluster.time, REFLIP_MS, async () => {
      const observation = await this.isSeenBy(node);
      if (observation !== false) return observation;
      await this.flip(node);
      return this.isSeenBy(node);
    });
  }

  /** True if the node reads one of the flipped bytes as the flips left it. Undefined if it can read none of them. */
  async isSeenBy(node: NodeId): Promise<Observation> {
    let readable = 0;
    for (const { file, offset, is } of this.listChangedBytes(node)) {
      const byte = await probeByte(this.#cluster, node, file, offset);
      if (byte === is) return true;
      if (byte !== undefined) readable++;
    }
    const isUnreadable = readable === 0 && this.listChangedBytes(node).length > 0;
    return isUnreadable ? undefined : false;
  }
}

interface Victims {
  readonly nodes: readonly NodeId[];
  readonly flips: Flips;
  readonly ledger: FaultLedger;
}

function flipWhileRunning(victims: Victims): Fault {
  const { nodes, flips, ledger } = victims;
  const distrust = createDistrustMark(nodes, ledger);
  return {
    description: `bits flipped on the disk of ${nodes.join(' ')}, which run on`,
    nodes,
    async inject() {
      distrust.set();
      lockFiles(nodes, ledger);
      noteDamaged(nodes, ledger);
      for (const node of nodes) await flips.flip(node);
    },
    // A node that cannot open its files, or has deleted them, cannot confirm.
    confirm: () =>
      confirmFlipped(victims, 'read a byte that is not what they wrote', (node) => flips.flipUntilSeen(node)),
    async heal() {
      await flips.restore();
      distrust.clear();
      unlockFiles(nodes, ledger);
      return confirmRestored(victims);
    },
  };
}

/**
 * Stops the nodes and flips bits before they restart. After a crash, a server checks its files and replays its log,
 * which repairs much. After a clean shutdown, it trusts them.
 */
function flipWhileDown(victims: Victims, { isClean }: { readonly isClean: boolean }): Fault {
  const { nodes, flips, ledger } = victims;
  const isDownAndFlipped = async (node: NodeId): Promise<boolean> =>
    (await ledger.cluster.state(node)) === 'down' && flips.listChangedBytes(node).length > 0;
  const distrust = createDistrustMark(nodes, ledger);
  const outage = createOutage(ledger);
  const refused = new Set<NodeId>();
  return {
    ...inState(nodes, `${isClean ? 'terminated' : 'killed'}, bits flipped on the disk`, { stops: true }),
    async inject() {
      distrust.set();
      lockFiles(nodes, ledger);
      noteDamaged(nodes, ledger);
      await outage.begin(nodes, ALIVE, (node) =>
        isClean ? ledger.cluster.shutdowns.terminate(node, SHUTDOWN_MS) : ledger.cluster.kill(node),
      );
      for (const node of nodes) await flips.flip(node);
    },
    confirm: () =>
      confirmFlipped(victims, 'down, with flipped bits by the word of the runtime', isDownAndFlipped),
    async heal() {
      await outage.end(nodes, async (node) => {
        // `confirmRestored` restarts a node that fails to start here, after its bits are restored.
        await restartOnDamage(node, ledger.cluster).catch(() => refused.add(node));
        // An external program may hang on its files, and not exit.
        if (refused.has(node) && ledger.cluster.system !== undefined) await ledger.cluster.kill(node);
      });
      const kept = nodes.filter(
        (node) => flips.hasFlipped(node) && !refused.has(node) && mayStayDamaged(node, ledger),
      );
      for (const node of kept) flips.leaveFlipped(node, ledger);
      await flips.restore();
      distrust.clear();
      unlockFiles(nodes, ledger);
      const restored = await confirmRestored(victims, kept);
      return addEvidence(restored, describeRefusals(nodes.filter((node) => refused.has(node))));
    },
  };
}

/** Confirms the fault on nodes that had something on their disk; on other nodes there was nothing to flip. */
function confirmFlipped(
  { nodes, flips, ledger }: Victims,
  state: string,
  probe: (node: NodeId) => Promise<Observation>,
): Promise<Confirmation> {
  const struck = nodes.filter((node) => flips.hasFlipped(node));
  if (struck.length === 0)
    return Promise.resolve(maskedBecause(`nothing was on the disk of ${nodes.join(' ')}`));
  const confirmation = confirmEach(struck, state, probe);
  if (ledger.cluster.system === undefined) return confirmation;
  return confirmation.then((seen) =>
    addEvidence(seen, struck.map((node) => flips.describe(node)).join('; ')),
  );
}

function confirmRestored(
  { nodes, flips, ledger }: Victims,
  kept: readonly NodeId[] = [],
): Promise<Confirmation> {
  const files = kept.length === 0 ? 'their bits restored' : `the damage left on ${kept.join(' ')}`;
  const isRestored = async (node: NodeId): Promise<boolean> =>
    (await probeHealth(ledger.cluster, node, ANSWER_MS)) && (await flips.isSeenBy(node)) !== true;
  return confirmHealed(nodes, `answering, with ${files}`, ledger, isRestored);
}

export const bitFlip = defineNodeFamily({
  name: 'bit-flip',
  summary: 'corrupts the files of some nodes by flipping bits',
  kinds: {
    running: "flips bits in a node's files while the node keeps running",
    restart: 'stops a node, flips bits in its files, and restarts it',
  },
  aimed: AIMING,
  needs: ['bit-flip', 'kill'],
  parameters: z.strictObject(DAMAGE_AIMED),
  draw: (_, nodes, random, aim) => drawDamageAim(nodes, random, BITS_MAX, aim),
  states: ['running'],

  strike(running, { kind, parameters }, ledger) {
    const nodes = chooseDamaged(running, parameters, ledger);
    if (typeof nodes === 'string') return nodes;
    // Only an external system shuts down cleanly. That is drawn here, so that plans are the same for every runtime.
    const isClean =
      kind === 'restart' &&
      ledger.cluster.system !== undefined &&
      createRandom(canonical(parameters.places)).chance(CLEAN_SHUTDOWN_SHARE);
    // Of several flips, one usually breaks a file's structure, and the node then repairs them all.
    const places = isClean
      ? mapValues(parameters.places, (nodePlaces) => nodePlaces.slice(0, 1))
      : parameters.places;
    const victims = { nodes, flips: new Flips(ledger.cluster, places), ledger };
    const fault = kind === 'running' ? flipWhileRunning(victims) : flipWhileDown(victims, { isClean });
    return { ...fault, errors: ANY_ERROR };
  },
});
