/**
 * A guest that its run has handed over (`GuestDeployment.handOver`). That run is over, so nothing here can change it.
 * The kernel must go on to run a shell, but all nodes are frozen first, so that their state stays that of the stop.
 */
import { parseArgs } from 'node:util';
import { attempt } from '../../../base/attempt.ts';
import { UsageError } from '../../../base/errors.ts';
import { formatCount, formatList, plural, printableLines } from '../../../base/words.ts';
import type { NodeState } from '../../../cluster/cluster.ts';
import type { NodeId } from '../../../node/program.ts';
import type { GuestFiles } from '../guest/files.ts';
import type { Guest } from '../guest/guest.ts';
import type { GuestSyncs } from '../guest/syncs.ts';
import type { GuestNode } from '../node.ts';
import type { PacketRing } from './packet-ring.ts';
import { CLIENTS, type Packet, formatPackets, isBareAcknowledgement, listPackets } from './packets.ts';
import { type NodePlace, writeScripts } from './scripts.ts';
import { type ShellStreams, runShell } from './shell.ts';
import { dumpStacks } from './stacks.ts';

const PACKETS_SHOWN = 30;
const PACKETS_FLAGS = { n: { type: 'string' }, v: { type: 'boolean' } } as const;

export interface GuestParts {
  readonly guest: Guest;
  readonly files: GuestFiles;
  readonly syncs: GuestSyncs;
  readonly packets: PacketRing;
  readonly nodes: readonly GuestNode[];
}

export interface StoppedNode extends NodePlace {
  readonly state: NodeState;
  /** Whether its disk holds back or fails all writes. Its files then still show what was not synced. */
  readonly isLosingPower: boolean;
  readonly pids: readonly number[];
}

export class StoppedGuest {
  readonly nodes: readonly StoppedNode[];
  /** The packets from before the stop, oldest first. */
  readonly packets: readonly Packet[];
  readonly #parts: GuestParts;
  readonly #startedNs: number;
  readonly #hasAllPackets: boolean;
  /** Cached, because a Go process prints its stacks only once. */
  readonly #stacksByPid = new Map<number, string | undefined>();

  /**
   * Call when the run has ended.
   *
   * @param startedNs the start of the test, on the world's clock
   */
  constructor(parts: GuestParts, startedNs: number) {
    this.#parts = parts;
    this.#startedNs = startedNs;
    // The handover has set a failure, only to keep the run from making further calls.
    parts.guest.failure = undefined;
    // Reading the ring and reconnecting a disk may wait, and the nodes would run meanwhile.
    const frozen = parts.nodes.map(({ place }) => this.#freeze(place));
    const { sightings, isComplete } = parts.packets.read();
    this.packets = listPackets(sightings, frozen);
    this.#hasAllPackets = isComplete;
    this.nodes = frozen.map((node, at) => ({ ...node, isLosingPower: parts.nodes[at].disk.reconnect() }));
    // A thread in a held sync would ignore the signal that asks for its stack.
    parts.syncs.releaseAll();
  }

  /** Resolves when the shell has exited. Call it once. */
  openShell(node: NodeId, streams: ShellStreams, signal: AbortSignal): Promise<void> {
    const { guest, files, syncs } = this.#parts;
    writeScripts(guest, files, this.nodes);
    const respond = (from: NodeId, [command, ...words]: string[]): string =>
      command === 'stacks' ? this.#showStacks(from, words) : this.#showPackets(from, words);
    return runShell({ guest, files, syncs, node, streams, signal, respond });
  }

  /** The cgroup has the state, because the stop may lie between a change and the harness's note of it. */
  #freeze(place: NodePlace): Omit<StoppedNode, 'isLosingPower'> {
    const { files } = this.#parts;
    const { cgroup } = place.slot;
    const isPaused = files.readText(`${cgroup}/cgroup.freeze`).trim() === '1';
    files.write(`${cgroup}/cgroup.freeze`, '1');
    const pids = files.readText(`${cgroup}/cgroup.procs`).split('\n').filter(Boolean).map(Number);
    if (pids.length === 0) return { ...place, pids, state: 'down' };
    return { ...place, pids, state: isPaused ? 'paused' : 'running' };
  }

  #showStacks(from: NodeId, words: readonly string[]): string {
    const node = this.nodes.find(({ id }) => id === (words.at(0) ?? from));
    if (node === undefined || words.length > 1)
      throw new UsageError(`usage: stacks [<node>], where <node> is one of ${this.#listNames().join(' ')}`);
    const { id, pids, slot } = node;
    if (pids.length === 0)
      throw new UsageError(`${id} is down; stop earlier with --break-at to see its stacks`);
    const dumps = pids.flatMap(
      (pid) =>
        this.#stacksByPid.getOrInsertComputed(pid, () =>
          dumpStacks({ ...this.#parts, pid, cgroup: slot.cgroup }),
        ) ?? [],
    );
    if (dumps.length > 0) return printableLines(dumps.join('\n'));
    throw new UsageError(
      `${id} runs neither Go nor Java, and only those print their stacks. ` +
        `To see where its threads wait in the kernel, run this in ${id}: grep . /proc/${pids[0]}/task/*/stack`,
    );
  }

  #showPackets(from: NodeId, words: string[]): string {
    const names = [...this.#listNames(), CLIENTS];
    const given = attempt(() => parseArgs({ args: words, options: PACKETS_FLAGS, allowPositionals: true }));
    const { n: count = String(PACKETS_SHOWN), v: isWhole = false } = given?.values ?? {};
    const named = given?.positionals ?? [];
    const areNamesValid = named.length <= 2 && named.every((name) => names.includes(name));
    if (given === undefined || !areNamesValid || !/^[1-9]\d*$/.test(count))
      throw new UsageError(
        `usage: packets [-n <count>] [-v] [<node> [<node>]], where <node> is one of ${names.join(' ')}`,
      );
    // Unless two nodes are named, one end is the shell's own node.
    const ends = [...new Set(named.length === 2 ? named : [from, ...named])];
    const found = this.packets.filter(
      (packet) =>
        ends.every((name) => name === packet.from.name || name === packet.to.name) &&
        !isBareAcknowledgement(packet),
    );
    const shown = found.slice(-Number(count));
    const part = shown.length < found.length ? `The last ${formatCount(shown.length)} of ` : '';
    const whose = `${ends.length === 1 ? 'of' : 'between'} ${formatList(ends)}`;
    const lost = this.#hasAllPackets ? '' : ' Older ones were overwritten.';
    return [
      `${part}${plural(found.length, 'packet')} ${whose} before the stop, without bare ACKs.${lost}`,
      ...formatPackets(shown, this.#startedNs, isWhole),
      '',
    ].join('\n');
  }

  #listNames(): NodeId[] {
    return this.nodes.map(({ id }) => id);
  }
}
