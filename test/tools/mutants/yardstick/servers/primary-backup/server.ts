/**
 * Registers on a primary (primary.ts) and its backups. This file has the backup, and the failover. Backups refuse
 * clients.
 *
 * When the lease that a backup has granted ends, the backup claims a new epoch. A majority must promise to ignore
 * earlier epochs, and tells it the latest configuration. If that has the backup in its in-sync set, the backup becomes
 * primary, and replaces the state of the other nodes with its own.
 */
import { MAJORITY, NODES, OTHERS, SELF } from '../common/cluster.ts';
import { type Reply, serveClients } from '../common/http.ts';
import { Peers } from '../common/peers.ts';
import type { Command } from '../common/registers.ts';
import { Primary } from './primary.ts';
import { HEARTBEAT_MS, LEASE_MS, type Message } from './protocol.ts';
import { type Configuration, Storage, isAfter } from './storage.ts';

/** The nodes claim one after another, with this time between them. */
const CLAIM_GAP_MS = 400;

const storage = new Storage();
const peers = new Peers<Message>(receive);
let primary: Primary | undefined;
/** The epoch that this node claims, and the configurations of the nodes that have granted it. */
let claim: { readonly epoch: number; readonly grants: Map<number, Configuration> } | undefined;
let highestEpoch = storage.promisedEpoch;
let grantedUntil = 0;
let nextClaimAt = 0;

/** Each epoch belongs to one node. */
function findOwnEpochAfter(epoch: number): number {
  let next = epoch + 1;
  while (next % NODES.length !== SELF) next++;
  return next;
}

function scheduleClaim(delayMs: number): void {
  const nodesAhead = findOwnEpochAfter(highestEpoch) - highestEpoch - 1;
  nextClaimAt = performance.now() + delayMs + nodesAhead * CLAIM_GAP_MS;
}

function grantLease(): void {
  grantedUntil = performance.now() + LEASE_MS;
  claim = undefined;
  scheduleClaim(LEASE_MS + HEARTBEAT_MS);
}

function resign(): void {
  primary?.resign();
  primary = undefined;
  scheduleClaim(CLAIM_GAP_MS);
}

function promise(epoch: number): void {
  if (epoch <= storage.promisedEpoch) return;
  storage.save({ type: 'promise', epoch });
  claim = undefined;
  resign();
}

function tick(): void {
  if (primary?.hasExpired) resign();
  if (primary !== undefined) primary.tick();
  else if (performance.now() >= Math.max(nextClaimAt, grantedUntil)) claimEpoch();
}

function receive(message: Message, from: number): void {
  highestEpoch = Math.max(highestEpoch, message.epoch);
  if (message.epoch < storage.promisedEpoch) {
    if (message.type === 'heartbeat' || message.type === 'claim')
      peers.send(from, { type: 'fenced', epoch: storage.promisedEpoch });
    return;
  }
  if (message.type === 'claim') return handleClaim(message, from);
  if (message.type === 'grant') return countGrant(message, from);
  promise(message.epoch);
  if (message.type === 'heartbeat') handleHeartbeat(message, from);
  else if (message.type === 'state') installState(message, from);
  else if (message.type === 'update') storeUpdate(message, from);
  else if (message.type !== 'fenced') primary?.handleResponse(message, from);
}

// Failover

/** The node promises its own epoch only when it has won, so a node that is cut off does not fence a healthy primary. */
function claimEpoch(): void {
  const epoch = findOwnEpochAfter(highestEpoch);
  if (claim?.epoch !== epoch) claim = { epoch, grants: new Map() };
  scheduleClaim(CLAIM_GAP_MS * (1 + Math.random()));
  for (const node of OTHERS) peers.send(node, { type: 'claim', epoch });
}

function handleClaim({ epoch }: Message<'claim'>, from: number): void {
  if (primary !== undefined || performance.now() < grantedUntil) return;
  promise(epoch);
  peers.send(from, { type: 'grant', epoch, configuration: storage.configuration });
}

function countGrant({ epoch, configuration }: Message<'grant'>, from: number): void {
  if (claim?.epoch !== epoch) return;
  claim.grants.set(from, configuration);
  const configurations = [storage.configuration, ...claim.grants.values()];
  if (configurations.length < MAJORITY) return;
  const latest = configurations.reduce((a, b) => (isAfter(b, a) ? b : a));
  promise(epoch);
  if (latest.inSync.includes(SELF)) primary = new Primary(storage, peers);
}

// Backups

function handleHeartbeat(
  { epoch, sequence, sentAt, configuration }: Message<'heartbeat'>,
  from: number,
): void {
  grantLease();
  if (isAfter(configuration, storage.configuration)) storage.save({ type: 'configuration', configuration });
  // Updates are sent before the heartbeat that counts them, so a missing update is lost.
  const needsState = isAfter({ epoch, sequence }, storage.position);
  peers.send(from, { type: 'lease', epoch, sentAt, needsState, configuration: storage.configuration });
  // The previous report may be lost too.
  if (!needsState) reportPosition(from);
}

function installState({ state }: Message<'state'>, from: number): void {
  if (isAfter(state, storage.position)) storage.save({ type: 'state', state });
  reportPosition(from);
}

function storeUpdate({ epoch, sequence, command }: Message<'update'>, from: number): void {
  if (epoch !== storage.position.epoch || sequence !== storage.position.sequence + 1) return;
  storage.save({ type: 'update', command });
  reportPosition(from);
}

function reportPosition(to: number): void {
  peers.send(to, { type: 'stored', ...storage.position });
}

function handleCommand(command: Command, reply: Reply): void {
  if (primary?.isServing) primary.handleCommand(command, reply);
  else reply.refuse('not the primary');
}

// Leases are not stored, and the previous process may have granted a lease just before it ended.
if (storage.promisedEpoch > 0) grantLease();
else scheduleClaim(CLAIM_GAP_MS);
setInterval(tick, HEARTBEAT_MS);
serveClients(handleCommand, () => ({ isReady: primary?.isServing ?? storage.configuration.epoch > 0 }));
