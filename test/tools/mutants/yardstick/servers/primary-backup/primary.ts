/**
 * A primary, for one epoch. It acknowledges an update once every node of the in-sync set has stored it, and serves
 * reads alone while a majority grants it a lease.
 *
 * The in-sync set is part of the configuration, which a majority stores. Until a majority has a new configuration, a
 * successor may find the old or the new set, so updates wait for the nodes of both sets.
 */
import { MAJORITY, OTHERS, SELF, reachedByMajority } from '../common/cluster.ts';
import type { Reply } from '../common/http.ts';
import type { Peers } from '../common/peers.ts';
import { type Command, type Registers, execute } from '../common/registers.ts';
import { LEASE_MS, type Message } from './protocol.ts';
import type { Storage } from './storage.ts';

/** The primary's lease ends this much earlier than its backups think, because clocks differ in speed. */
const LEASE_MARGIN_MS = 200;
/** A backup that keeps an update waiting for this long leaves the in-sync set. */
const LAG_MS_MAX = 600;

class Backup {
  readonly node: number;
  /** The last update that it has stored; -1 until it has the state of this epoch. */
  sequence = -1;
  /** The last configuration of this epoch that it has stored. */
  configurationSequence = 0;
  leaseStart = -Infinity;
  stateSentAt = -Infinity;

  constructor(node: number) {
    this.node = node;
  }
}

interface Update {
  readonly sequence: number;
  readonly command: Command;
  readonly reply: Reply;
  readonly sentAt: number;
}

export class Primary {
  readonly #storage: Storage;
  readonly #peers: Peers<Message>;
  readonly #epoch: number;
  readonly #startedAt = performance.now();
  readonly #backups = OTHERS.map((node) => new Backup(node));
  /** The registers with only the acknowledged updates. */
  readonly #acknowledged: Registers;
  readonly #pending: Update[] = [];
  /** The in-sync backups that a majority has stored. Undefined until this epoch has its first configuration. */
  #inSync: Backup[] | undefined;
  /** The in-sync backups of a configuration that no majority has stored yet. */
  #proposed: Backup[] | undefined;

  constructor(storage: Storage, peers: Peers<Message>) {
    this.#storage = storage;
    this.#peers = peers;
    this.#epoch = storage.promisedEpoch;
    this.#acknowledged = new Map(storage.registers);
    storage.save({ type: 'state', state: { ...storage.state, epoch: this.#epoch, sequence: 0 } });
    this.#sendHeartbeats();
  }

  get isServing(): boolean {
    return this.#inSync !== undefined && this.#hasLease();
  }

  /** A new primary has some time to get its first lease. */
  get hasExpired(): boolean {
    return !this.#hasLease() && performance.now() > this.#startedAt + LEASE_MS;
  }

  tick(): void {
    this.#reviseInSyncSet();
    this.#sendHeartbeats();
  }

  resign(): void {
    for (const { reply } of this.#pending.splice(0)) reply.giveUp('no longer the primary');
  }

  handleCommand(command: Command, reply: Reply): void {
    if (command.type === 'read') return reply.succeed(execute(this.#acknowledged, command));
    this.#storage.save({ type: 'update', command });
    const { epoch, sequence } = this.#storage.position;
    this.#pending.push({ sequence, command, reply, sentAt: performance.now() });
    for (const node of OTHERS) this.#peers.send(node, { type: 'update', epoch, sequence, command });
  }

  handleResponse(response: Message<'lease' | 'stored'>, from: number): void {
    const backup = this.#backups[OTHERS.indexOf(from)];
    if (response.type === 'lease') this.#handleLease(response, backup);
    else backup.sequence = Math.max(backup.sequence, response.sequence);
    this.#acknowledgeUpdates();
  }

  #hasLease(): boolean {
    const start = reachedByMajority([Infinity, ...this.#backups.map(({ leaseStart }) => leaseStart)]);
    return performance.now() < start + LEASE_MS - LEASE_MARGIN_MS;
  }

  #sendHeartbeats(): void {
    const { position, configuration } = this.#storage;
    const sentAt = performance.now();
    for (const node of OTHERS)
      this.#peers.send(node, { type: 'heartbeat', ...position, sentAt, configuration });
  }

  #handleLease({ sentAt, needsState, configuration }: Message<'lease'>, backup: Backup): void {
    // The backup began to count at some time after the heartbeat was sent.
    backup.leaseStart = Math.max(backup.leaseStart, sentAt);
    if (needsState && sentAt > backup.stateSentAt) {
      backup.stateSentAt = performance.now();
      this.#peers.send(backup.node, { type: 'state', epoch: this.#epoch, state: this.#storage.state });
    }
    if (configuration.epoch === this.#epoch)
      backup.configurationSequence = Math.max(backup.configurationSequence, configuration.sequence);
    const stored = this.#backups.map(({ configurationSequence }) => configurationSequence);
    if (this.#proposed && reachedByMajority([Infinity, ...stored]) === this.#storage.configuration.sequence) {
      this.#inSync = this.#proposed;
      this.#proposed = undefined;
    }
  }

  #acknowledgeUpdates(): void {
    const awaited = [...(this.#inSync ?? []), ...(this.#proposed ?? [])];
    const storedByAll = Math.min(...awaited.map(({ sequence }) => sequence));
    const count = this.#pending.findLastIndex(({ sequence }) => sequence <= storedByAll) + 1;
    for (const { command, reply } of this.#pending.splice(0, count))
      reply.succeed(execute(this.#acknowledged, command));
  }

  /** The set never has less than a majority, so that every majority has a node that can take over. */
  #reviseInSyncSet(): void {
    if (this.#proposed !== undefined) return;
    const members = this.#backups.filter((backup) => this.#isCaughtUp(backup));
    const isUnchanged = this.#backups.every(
      (backup) => members.includes(backup) === this.#inSync?.includes(backup),
    );
    if (isUnchanged || members.length + 1 < MAJORITY) return;
    const previous = this.#storage.configuration;
    const sequence = previous.epoch === this.#epoch ? previous.sequence + 1 : 1;
    const inSync = [SELF, ...members.map(({ node }) => node)];
    this.#storage.save({ type: 'configuration', configuration: { epoch: this.#epoch, sequence, inSync } });
    this.#proposed = members;
  }

  #isCaughtUp(backup: Backup): boolean {
    const acknowledgedSequence = this.#storage.position.sequence - this.#pending.length;
    const awaitedUpdate = this.#pending.find(({ sequence }) => sequence > backup.sequence);
    const isLagging = awaitedUpdate !== undefined && performance.now() - awaitedUpdate.sentAt > LAG_MS_MAX;
    return backup.sequence >= acknowledgedSequence && !isLagging;
  }
}
