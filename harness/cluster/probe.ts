/**
 * Probes check from the nodes' side whether a fault has its effect. To probe a link, the sender puts a ping on its own
 * connection to the receiver, in line with the program's messages, and the receiver remembers what it heard
 * (harness/node/network/network.ts). Probes use the core of the cluster contract alone, so they work on every runtime.
 */
import { defined, isJsonObject, type JsonObject } from '../base/json.ts';
import type { PeerConnections } from '../node/network/connections.ts';
import type { NodeId } from '../node/program.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import { linkName, type Cluster, type Link, type Reply } from './cluster.ts';

/**
 * The result of a ping. `heard`: it arrived. `silent`: it was sent, and the receiver says that it did not arrive.
 * `unasked`: one of the nodes did not answer, which tells us nothing about the link.
 */
export type LinkProbe = 'heard' | 'silent' | 'unasked';

const POLL_MS = 20;
const TIMING_POLL_MS = 1;
const ROUND_MS = 250;
/** Timeout of a request. A busy node answers within it. */
export const ANSWER_MS = 1000;

/** Calls one of splitbrain's own handlers in the node (node/request-router.ts), or the cluster in its place. */
function ask(cluster: Cluster, node: NodeId, path: string, body: JsonObject, ms: number): Promise<Reply> {
  return cluster.call(node, `_/${path}`, body, ms);
}

function readBody(reply: Reply): JsonObject | undefined {
  return reply.kind === 'answer' && isJsonObject(reply.body) ? reply.body : undefined;
}

/**
 * Pings all links at once and waits up to `waitMs` for each ping to arrive. Returns the results in the order of the
 * links. With `times`, each link gets several pings, and one that arrives is enough. A link that only loses messages
 * then does not count as silent.
 */
export function probeLinks(
  cluster: Cluster,
  links: readonly Link[],
  waitMs: number,
  times = 1,
): Promise<LinkProbe[]> {
  return Promise.all(links.map((link) => probeLink(cluster, link, waitMs, times)));
}

/**
 * Returns the links on which no ping arrives within `waitMs`. A healthy cluster has none. Pings are repeated, because a
 * link needs a new connection after a cut and loses what was sent on the old one. A link on which every ping takes
 * longer than `roundMs` counts as silent.
 */
export async function silentLinks(
  cluster: Cluster,
  links: readonly Link[],
  waitMs: number,
  roundMs: number = ROUND_MS,
): Promise<readonly Link[]> {
  const { time } = cluster;
  const deadline = time.now() + waitMs * NANOS_PER_MS;
  let silent = links;
  while (silent.length > 0 && time.now() < deadline) {
    const probes = await probeLinks(cluster, silent, roundMs);
    silent = silent.filter((_, index) => probes[index] !== 'heard');
    if (silent.length > 0) await time.sleep(POLL_MS);
  }
  return silent;
}

export function count(probes: readonly LinkProbe[], which: LinkProbe): number {
  return probes.filter((probe) => probe === which).length;
}

/** Counts of pings. Links are left out if one of their ends did not answer in time. */
export interface PingCounts {
  readonly sent: number;
  /** Pings that arrived at least once. */
  readonly heard: number;
  /** All arrivals. A duplicated ping arrives twice. */
  readonly copies: number;
  readonly onTime: number;
}

/** The times at which pings are counted, in milliseconds after they were sent. */
export interface PingWaits {
  readonly onTimeMs: number;
  readonly waitMs: number;
  /** Whether to count a link even if its receiver answers too late to tell how many pings were on time. */
  readonly ignoresLateness?: boolean;
}

export async function countPings(...pings: Parameters<typeof countPingsOnEach>): Promise<PingCounts> {
  return addPings(await countPingsOnEach(...pings));
}

/**
 * Sends `times` pings of at least `bytes` bytes on each link, all at once, and counts the arrivals after `onTimeMs` and
 * after `waitMs`. The count of a link is undefined if one of its ends did not answer in time.
 */
export function countPingsOnEach(
  cluster: Cluster,
  links: readonly Link[],
  times: number,
  waits: PingWaits,
  bytes = 0,
): Promise<(PingCounts | undefined)[]> {
  return Promise.all(links.map((link) => countPingsOnLink(cluster, link, times, waits, bytes)));
}

export function addPings(counts: readonly (PingCounts | undefined)[]): PingCounts {
  const total = (field: keyof PingCounts): number =>
    counts.reduce((sum, count) => sum + (count?.[field] ?? 0), 0);
  return { sent: total('sent'), heard: total('heard'), copies: total('copies'), onTime: total('onTime') };
}

async function countPingsOnLink(
  cluster: Cluster,
  link: Link,
  times: number,
  { onTimeMs, waitMs, ignoresLateness = false }: PingWaits,
  bytes: number,
): Promise<PingCounts | undefined> {
  // The nonce is padded to give the ping its size.
  const nonce = `${linkName(link)}@${cluster.time.now()}`.padEnd(bytes, '.');
  const sent = await ask(cluster, link.from, 'ping', { to: link.to, nonce, times }, ANSWER_MS);
  await cluster.time.sleep(onTimeMs);
  const asked = cluster.time.now();
  const early = await askHeard(cluster, link.to, nonce, times);
  // If the answer took another `onTimeMs`, its count tells us nothing about which pings were on time.
  const isPrompt = cluster.time.now() - asked < onTimeMs * NANOS_PER_MS;
  await cluster.time.sleep(waitMs - onTimeMs);
  const late = await askHeard(cluster, link.to, nonce, times);
  if (sent.kind !== 'answer' || late === undefined) return undefined;
  if (!ignoresLateness && (early === undefined || !isPrompt)) return undefined;
  const onTime = early?.copies ?? late.copies;
  const hasReceiverRestarted = late.copies < onTime;
  if (hasReceiverRestarted) return undefined;
  return { sent: times, heard: late.probes, copies: late.copies, onTime };
}

async function askHeard(
  cluster: Cluster,
  node: NodeId,
  nonce: string,
  times: number,
): Promise<{ readonly probes: number; readonly copies: number } | undefined> {
  const body = readBody(await ask(cluster, node, 'heard', { nonce, times }, ANSWER_MS));
  if (body === undefined) return undefined;
  const { probes = 0, copies = 0 } = body;
  return { probes: Number(probes), copies: Number(copies) };
}

/** Milliseconds that the node's wall clock is ahead of true time, taken at the middle of the request. */
export async function probeClock(
  cluster: Cluster,
  node: NodeId,
  timeoutMs: number,
): Promise<number | undefined> {
  const { time } = cluster;
  const asked = time.wall();
  const body = readBody(await ask(cluster, node, 'health', {}, timeoutMs));
  const wall = body?.['wall'];
  return typeof wall === 'number' ? wall - (asked + time.wall()) / 2 : undefined;
}

export interface DiskProbe {
  readonly written: boolean;
  /** Duration by the node's own clock. */
  readonly ms: number;
  readonly error?: string;
}

export async function probeDisk(
  cluster: Cluster,
  node: NodeId,
  timeoutMs: number,
): Promise<DiskProbe | undefined> {
  const body = readBody(await ask(cluster, node, 'disk', {}, timeoutMs));
  if (body === undefined) return undefined;
  const { written, ms, error } = body;
  const failure = typeof error === 'string' ? { error } : {};
  return { written: written === true, ms: Number(ms), ...failure };
}

/** The byte that the node reads at this place of a file. Undefined without such a byte or without an answer. */
export async function probeByte(
  cluster: Cluster,
  node: NodeId,
  file: string,
  offset: number,
): Promise<number | undefined> {
  const body = readBody(await ask(cluster, node, 'disk', { file, offset }, ANSWER_MS));
  const byte = body?.['byte'];
  return typeof byte === 'number' ? byte : undefined;
}

export interface RoleProbe {
  readonly leads: boolean;
  /** Term, ballot or epoch of the role, or 0. */
  readonly epoch: number;
  /** Present if `leads` of an external system names the shards that the node leads. */
  readonly shards?: readonly string[];
  /** Present if `leads` has returned a term: the role that has this function, or empty for the system's function. */
  readonly group?: string;
}

export async function probeRole(
  cluster: Cluster,
  node: NodeId,
  timeoutMs: number,
): Promise<RoleProbe | undefined> {
  const body = readBody(await ask(cluster, node, 'status', {}, timeoutMs));
  if (body === undefined) return undefined;
  // A node program's status may have fields of these names with another meaning.
  if (cluster.system === undefined) return readRole(body);
  const shards = Array.isArray(body['shards']) ? body['shards'].map(String) : undefined;
  const group = typeof body['group'] === 'string' ? body['group'] : undefined;
  return { ...readRole(body), ...defined({ shards, group }) };
}

export function readRole({ role, epoch }: { readonly role?: unknown; readonly epoch?: unknown }): RoleProbe {
  return { leads: role === 'leader' || role === 'primary', epoch: typeof epoch === 'number' ? epoch : 0 };
}

/** How often the program has passed each fail point since it started. Undefined if the node does not answer. */
export async function probePoints(
  cluster: Cluster,
  node: NodeId,
  timeoutMs: number,
): Promise<Readonly<Record<string, number>> | undefined> {
  const body = readBody(await ask(cluster, node, 'points', {}, timeoutMs));
  if (body === undefined) return undefined;
  const counts = Object.entries(body).filter(([, count]) => typeof count === 'number');
  return Object.fromEntries(counts) as Record<string, number>;
}

/** The node's connections with each peer since it started. Undefined if the node does not answer. */
export async function probeConnections(
  cluster: Cluster,
  node: NodeId,
  timeoutMs: number,
): Promise<Readonly<Record<NodeId, PeerConnections>> | undefined> {
  const body = readBody(await ask(cluster, node, 'connections', {}, timeoutMs));
  return body as Record<NodeId, PeerConnections> | undefined;
}

/** Closes the link's connection at the sender. Returns whether there was one, or undefined without an answer. */
export async function hangUp(cluster: Cluster, link: Link, timeoutMs: number): Promise<boolean | undefined> {
  const body = readBody(await ask(cluster, link.from, 'hang-up', { to: link.to }, timeoutMs));
  if (body === undefined) return undefined;
  return body['closed'] === true;
}

/** Whether the node can open a file. Undefined if it does not answer, perhaps because it cannot accept a connection. */
export async function probeDescriptors(
  cluster: Cluster,
  node: NodeId,
  timeoutMs: number,
): Promise<boolean | undefined> {
  const body = readBody(await ask(cluster, node, 'descriptors', {}, timeoutMs));
  if (body === undefined) return undefined;
  return body['opened'] === true;
}

/** Makes the node use `cpuMs` of processor time, and returns the elapsed `ms`. Undefined if it does not answer. */
export async function probeProcessor(
  cluster: Cluster,
  node: NodeId,
  cpuMs: number,
  timeoutMs: number,
): Promise<{ readonly cpuMs: number; readonly ms: number } | undefined> {
  const body = readBody(await ask(cluster, node, 'processor', { cpuMs }, timeoutMs));
  if (body === undefined) return undefined;
  return { cpuMs: Number(body['cpuMs']), ms: Number(body['ms']) };
}

export async function probeHealth(cluster: Cluster, node: NodeId, timeoutMs: number): Promise<boolean> {
  const reply = await ask(cluster, node, 'health', {}, timeoutMs);
  return reply.kind === 'answer';
}

/**
 * The milliseconds until the receiver reports the first of `times` pings. That includes the requests to both nodes, so
 * a ping is never faster than the link's delay. Infinity if none arrives within `waitMs`.
 */
export async function timePing(cluster: Cluster, link: Link, waitMs: number, times: number): Promise<number> {
  const begun = cluster.time.now();
  const probe = await probeLink(cluster, link, waitMs, times, TIMING_POLL_MS);
  return probe === 'heard' ? (cluster.time.now() - begun) / NANOS_PER_MS : Infinity;
}

async function probeLink(
  cluster: Cluster,
  link: Link,
  waitMs: number,
  times: number,
  pollMs = POLL_MS,
): Promise<LinkProbe> {
  const { time } = cluster;
  const nonce = `${linkName(link)}@${time.now()}`;
  const sent = await ask(cluster, link.from, 'ping', { to: link.to, nonce, times }, ANSWER_MS);
  if (sent.kind !== 'answer') return 'unasked';
  const deadline = time.now() + waitMs * NANOS_PER_MS;
  for (;;) {
    // Only a request that is sent after the whole wait can prove silence.
    const isLastRequest = time.now() >= deadline;
    const reply = await ask(cluster, link.to, 'heard', { nonce, times }, ANSWER_MS);
    if (readBody(reply)?.['heard'] === true) return 'heard';
    if (isLastRequest) return reply.kind === 'answer' ? 'silent' : 'unasked';
    await time.sleep(pollMs);
  }
}
