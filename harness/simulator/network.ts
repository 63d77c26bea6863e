/**
 * The network between simulated nodes: a directed link for each pair, which drops, delays, duplicates and reorders
 * messages according to seed and faults. Messages are copied on their way, since nodes share one memory here and must
 * not share values. connection.ts has the connections of a link.
 */
import { HarnessError } from '../base/errors.ts';
import { received, textBytes, textBytesAtMost, type Json } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import type { PeerConnections } from '../node/network/connections.ts';
import { FRAME_BYTES_MAX, frameSize, requireFitting } from '../node/network/frames.ts';
import { QUEUE_MAX } from '../node/network/peer-link.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Random } from '../base/random.ts';
import { linkName, type ClusterRecord, type Link, type LinkShape } from '../cluster/cluster.ts';
import { SimConnection } from './connection.ts';
import { createSubject, type Subject } from './event-queue.ts';
import { LateMessages, type Lateness } from './late.ts';
import type { MomentRandom } from './moment-random.ts';
import type { LossReason } from './observer.ts';
import { drawMs, type SimSettings } from './options.ts';
import { EVENT, type World } from './world.ts';

/** A message of the program, or a probe of the harness that travels in line with the messages. */
export type Parcel = { readonly message: Json; readonly bytes?: Uint8Array } | { readonly probe: string };

export interface Receiver {
  /** Queues `take`, which runs when the node handles the parcel. Returns false if the node is down. */
  arrive(take: () => void): boolean;
  deliver(from: NodeId, parcel: Parcel): void;
}

/** A link as the TCP and UDP of ordinary programs see it (application/routes.ts). */
export interface LinkRoute {
  readonly subject: Subject;
  isCut(): boolean;
  shape(): LinkShape;
  /** Decides at random whether a fault that affects this share of the packets affects the next one. */
  happens(share: number | undefined): boolean;
  travelMs(bytes: number): number;
}

interface Transit {
  readonly id: number;
  readonly parcel: Parcel;
  /** Whether the receiver will find damage and break the connection. */
  readonly damaged: boolean;
  lost: boolean;
  /** The size on a real link. The exact size is costly, so this is an upper bound until `isMeasured` is true. */
  bytes: number;
  isMeasured: boolean;
  /** Only `TransitList` uses these three fields. */
  isListed: boolean;
  older: Transit | undefined;
  newer: Transit | undefined;
}

/** The parcels on a link, as a linked list. A Set would hash every parcel, and rebuild its table all the time. */
class TransitList {
  size = 0;
  bytes = 0;
  oldest: Transit | undefined;
  #newest: Transit | undefined;

  add(transit: Transit): void {
    transit.isListed = true;
    transit.older = this.#newest;
    if (this.#newest === undefined) this.oldest = transit;
    else this.#newest.newer = transit;
    this.#newest = transit;
    this.size++;
    this.bytes += transit.bytes;
  }

  delete(transit: Transit): boolean {
    if (!transit.isListed) return false;
    const { older, newer } = transit;
    if (older === undefined) this.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    transit.isListed = false;
    transit.older = transit.newer = undefined;
    this.size--;
    this.bytes -= transit.bytes;
    return true;
  }

  measureAll(): void {
    this.bytes = 0;
    for (let transit = this.oldest; transit !== undefined; transit = transit.newer)
      this.bytes += measureOnce(transit);
  }
}

interface SimLink {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly subject: Subject;
  cut: boolean;
  resets: number;
  shape: LinkShape;
  readonly connection: SimConnection;
  /** When a rate-limited link will have sent its backlog. */
  busyUntilMs: number;
  readonly random: MomentRandom;
  sent: number;
  readonly delays: ReadonlyMap<number, number>;
  /** Oldest first; includes parcels that wait at a paused node. */
  readonly transits: TransitList;
}

export class SimNetwork {
  readonly #world: World;
  readonly #settings: SimSettings;
  readonly #links = new Map<NodeId, Map<NodeId, SimLink>>();
  readonly #receivers = new Map<NodeId, Receiver>();
  readonly #up = new Set<NodeId>();
  readonly #outOfDescriptors = new Set<NodeId>();
  readonly #late: LateMessages | undefined;
  #nextTransitId = 0;

  constructor(world: World, nodes: readonly NodeId[], settings: SimSettings) {
    this.#world = world;
    this.#settings = settings;
    this.#late = settings.late === undefined ? undefined : new LateMessages(settings.late);
    for (const from of nodes) {
      const others = nodes.filter((to) => to !== from);
      const link = (to: NodeId): SimLink => ({
        from,
        to,
        subject: createSubject(linkName({ from, to })),
        cut: false,
        resets: 0,
        shape: {},
        connection: new SimConnection(),
        busyUntilMs: 0,
        random: world.place(`link/${from}>${to}`),
        sent: 0,
        delays: getExtraDelays(settings, from, to),
        transits: new TransitList(),
      });
      this.#links.set(from, new Map(others.map((to) => [to, link(to)])));
    }
  }

  connect(node: NodeId, receiver: Receiver): void {
    this.#receivers.set(node, receiver);
  }

  /** Sends without waiting. Throws an Error when there is no such peer, or the message is too large. */
  send(from: NodeId, to: NodeId, parcel: Parcel): void {
    const link = this.#requirePeerLink(from, to);
    const { loss, duplicates } = this.#settings;
    const delayMs = 'message' in parcel ? takeExtraDelayMs(link) : 0;
    const random = link.random.here();
    let lost = happens(loss, random);
    let isDuplicated = happens(duplicates, random);
    // Draws for the link's shape come last, so that the other draws are the same with and without a shape.
    lost = happens(link.shape.loss ?? 0, random) || lost;
    isDuplicated = happens(link.shape.duplicate ?? 0, random) || isDuplicated;
    const damaged = happens(link.shape.corrupt ?? 0, random);
    const transit = this.#createTransit(link, parcel, damaged);
    const lossReason = this.#connectForSend(link) ?? (lost ? 'lost' : undefined);
    if (lossReason !== undefined) {
      this.#drop(link, transit, lossReason);
      return;
    }
    const late = 'message' in parcel ? this.#late?.see(to, parcel.message, this.#nowMs, random) : undefined;
    if (late === undefined) this.#dispatch(link, transit, delayMs);
    else if (late.isCopy) {
      this.#holdBack(link, this.#createTransit(link, parcel, damaged), late);
      this.#dispatch(link, transit, delayMs);
    } else this.#holdBack(link, transit, late);
    if (isDuplicated) this.#dispatch(link, this.#createTransit(link, parcel, damaged), 0);
  }

  route(name: Link): LinkRoute {
    const link = this.#find(name);
    return {
      subject: link.subject,
      isCut: () => link.cut,
      shape: () => link.shape,
      // Without a share nothing is drawn, so the other draws stay as they are.
      happens: (share = 0) => share > 0 && link.random.here().chance(share),
      travelMs: (bytes) => this.#pickTravelMs(link, bytes) + takeExtraDelayMs(link),
    };
  }

  createRecord(): ClusterRecord {
    return {
      readLink: (link) => {
        const { cut, shape, resets } = this.#find(link);
        return { isCut: cut, delayMs: shape.delayMs ?? 0, isUnresolved: shape.unresolved === true, resets };
      },
    };
  }

  cut(links: readonly Link[]): void {
    for (const link of this.#findAll(links)) {
      link.cut = true;
      this.#lose(link, 'cut');
    }
  }

  heal(links: readonly Link[]): void {
    for (const link of this.#findAll(links)) link.cut = false;
  }

  reset(links: readonly Link[]): void {
    for (const link of this.#findAll(links)) {
      link.resets++;
      this.#lose(link, 'reset');
      link.connection.break(this.#nowMs);
    }
  }

  /** Receivers silently drop their connections. Parcels in transit are lost, as are all until the sender notices. */
  forget(links: readonly Link[]): void {
    for (const link of this.#findAll(links)) {
      this.#lose(link, 'orphaned');
      link.connection.orphan(this.#nowMs);
    }
  }

  shape(links: readonly Link[], shape: LinkShape): void {
    for (const link of this.#findAll(links)) link.shape = shape;
  }

  limit(node: NodeId, limited: boolean): void {
    if (limited) this.#outOfDescriptors.add(node);
    else this.#outOfDescriptors.delete(node);
  }

  /** The node is up: it dials all peers, and all peers dial it. */
  attach(node: NodeId): void {
    this.#up.add(node);
    for (const link of this.#linksOfNode(node)) {
      if (link.from === node) link.connection.newSender();
      else link.connection.newReceiver();
      this.#dial(link);
    }
  }

  /** The node died: its connections broke, and parcels on their way to it are lost. */
  detach(node: NodeId): void {
    this.#up.delete(node);
    for (const link of this.#linksOfNode(node)) {
      const { closeMs = 0 } = link.shape;
      if (link.from === node) link.connection.hangUp(this.#nowMs, closeMs);
      else {
        this.#lose(link, 'down');
        if (closeMs > 0) link.connection.orphan(this.#nowMs, closeMs);
        else link.connection.break(this.#nowMs);
      }
    }
  }

  /** Closes the connection gracefully; returns false when there is none. Throws as `send` does. */
  hangUp(from: NodeId, to: NodeId): boolean {
    const link = this.#requirePeerLink(from, to);
    return link.connection.hangUp(this.#nowMs, link.shape.closeMs ?? 0);
  }

  connections(node: NodeId): Record<NodeId, PeerConnections> {
    const nowMs = this.#nowMs;
    const peers = [...(this.#links.get(node)?.keys() ?? [])];
    const describe = (peer: NodeId): PeerConnections => {
      const outgoing = this.#requirePeerLink(node, peer);
      const incoming = this.#requirePeerLink(peer, node);
      // Real nodes dial even when they have nothing to send.
      this.#dial(outgoing);
      this.#dial(incoming);
      return { out: outgoing.connection.out(nowMs), in: incoming.connection.in(nowMs) };
    };
    return Object.fromEntries(peers.map((peer) => [peer, describe(peer)]));
  }

  get #nowMs(): number {
    return this.#world.now / NANOS_PER_MS;
  }

  #linksOfNode(node: NodeId): SimLink[] {
    const allLinks = [...this.#links.values()].flatMap((links) => [...links.values()]);
    return allLinks.filter(({ from, to }) => from === node || to === node);
  }

  /** Dials if the link has no open connection. Returns why a parcel that is sent now is lost, if it is. */
  #connectForSend(link: SimLink): LossReason | undefined {
    const nowMs = this.#nowMs;
    const carries = link.connection.carries(nowMs, link.cut);
    if (link.cut) return 'cut';
    if (!carries) return 'orphaned';
    if (link.connection.isOpen(nowMs)) return undefined;
    this.#dial(link);
    return link.connection.isOpen(nowMs) || this.#mayDial(link) ? undefined : 'unconnected';
  }

  #dial(link: SimLink): void {
    const { from, to, shape, cut, connection } = link;
    const areEndsReachable = this.#up.has(from) && this.#up.has(to) && !cut;
    // A dial of an unresolved name fails, but probes count the attempt.
    if (areEndsReachable && (this.#mayDial(link) || shape.unresolved === true))
      connection.dial(this.#nowMs, shape.unresolved !== true);
  }

  #mayDial({ from, to, shape }: SimLink): boolean {
    return shape.unresolved !== true && !this.#outOfDescriptors.has(from) && !this.#outOfDescriptors.has(to);
  }

  #createTransit(link: SimLink, parcel: Parcel, damaged: boolean): Transit {
    const copy = copyParcel(parcel);
    const transit: Transit = {
      id: this.#nextTransitId++,
      parcel: copy,
      damaged,
      lost: false,
      bytes: getFrameSize(copy, textBytesAtMost),
      isMeasured: false,
      isListed: false,
      older: undefined,
      newer: undefined,
    };
    if (transit.bytes > FRAME_BYTES_MAX) requireFitting(measureOnce(transit));
    const { from, to } = link;
    const world = this.#world;
    if (world.observer !== undefined && 'message' in parcel)
      world.note({ time: world.now, what: 'send', id: transit.id, from, to, message: parcel.message });
    return transit;
  }

  #dispatch(link: SimLink, transit: Transit, delayMs: number): void {
    link.transits.add(transit);
    // As on real links (harness/node/network/peer-link.ts), the newest messages are kept, since they are most useful.
    if (link.transits.size > QUEUE_MAX.messages) this.#loseOldest(link, 'overflow');
    // The sum consists of upper bounds. Only the exact sizes may cause a loss.
    if (link.transits.bytes > QUEUE_MAX.bytes) link.transits.measureAll();
    while (link.transits.bytes > QUEUE_MAX.bytes) this.#loseOldest(link, 'overflow');
    const arrive = (): void => {
      if (!transit.lost) this.#arrive(link, transit);
    };
    const travelMs = this.#pickTravelMs(link, transit.parcel) + delayMs;
    this.#world.after(travelMs, EVENT.message, arrive, link.subject, transit.parcel);
  }

  /** A late message is not on its link while it waits, so no cut, reset or restart in the meantime loses it. */
  #holdBack(link: SimLink, transit: Transit, { ms, due }: Lateness): void {
    const after = (waitMs: number, run: () => void): void =>
      void this.#world.after(waitMs, EVENT.message, run, link.subject, transit.parcel);
    const arrive = (): void => {
      link.transits.add(transit);
      this.#arrive(link, transit);
    };
    after(ms, () => due(() => after(0, arrive)));
  }

  #arrive(link: SimLink, transit: Transit): void {
    const { id, parcel } = transit;
    const { from, to } = link;
    const receiver = this.#receivers.get(to);
    // Until the node handles it, the parcel is in transit and may still be lost.
    const taken = receiver?.arrive(() => {
      if (!link.transits.delete(transit)) return;
      if (transit.damaged) {
        this.#rejectDamaged(link, transit);
        return;
      }
      if (this.#world.observer !== undefined && 'message' in parcel)
        this.#world.note({ time: this.#world.now, what: 'deliver', id, from, to });
      receiver.deliver(from, parcel);
    });
    if (taken !== true && link.transits.delete(transit)) this.#drop(link, transit, 'down');
  }

  #rejectDamaged(link: SimLink, transit: Transit): void {
    this.#drop(link, transit, 'damaged');
    this.#lose(link, 'damaged');
    link.connection.break(this.#nowMs, true);
  }

  #pickTravelMs(link: SimLink, load: Parcel | number): number {
    const { delayMs = 0, jitterMs = 0, rate, reorder } = link.shape;
    const random = link.random.here();
    const latency = drawMs(this.#settings.latencyMs, random);
    // As in `send`, draws for the link's shape come last.
    const jitter = jitterMs === 0 ? 0 : jitterMs * random.next();
    const heldBack = reorder !== undefined && happens(reorder.share, random) ? reorder.byMs : 0;
    const travel = latency + delayMs + jitter + heldBack;
    if (rate === undefined) return travel;
    const now = this.#nowMs;
    const bytes = typeof load === 'number' ? load : countRateBytes(load);
    link.busyUntilMs = Math.max(now, link.busyUntilMs) + (1000 * bytes) / rate;
    return travel + link.busyUntilMs - now;
  }

  #lose(link: SimLink, why: LossReason): void {
    while (link.transits.size > 0) this.#loseOldest(link, why);
  }

  #loseOldest(link: SimLink, why: LossReason): void {
    const { oldest } = link.transits;
    if (oldest === undefined) return;
    link.transits.delete(oldest);
    this.#drop(link, oldest, why);
  }

  #drop({ from, to }: SimLink, transit: Transit, why: LossReason): void {
    transit.lost = true;
    if (this.#world.observer !== undefined && 'message' in transit.parcel)
      this.#world.note({ time: this.#world.now, what: 'drop', id: transit.id, from, to, why });
  }

  #requirePeerLink(from: NodeId, to: NodeId): SimLink {
    const link = this.#links.get(from)?.get(to);
    if (link !== undefined) return link;
    const peers = [...(this.#links.get(from)?.keys() ?? [])];
    throw new Error(`no peer '${to}'; the peers of ${from} are ${peers.join(', ')}`);
  }

  /** Throws before any link is changed. */
  #findAll(links: readonly Link[]): SimLink[] {
    return links.map((link) => this.#find(link));
  }

  #find({ from, to }: Link): SimLink {
    const link = this.#links.get(from)?.get(to);
    if (link !== undefined) return link;
    throw new HarnessError(`No link ${from}>${to} in this cluster of ${[...this.#links.keys()].join(', ')}`);
  }
}

/** Counts a message on the link, and returns the delay that the setting `delays` has for its number. */
function takeExtraDelayMs(link: SimLink): number {
  return link.delays.get(link.sent++) ?? 0;
}

function copyParcel(parcel: Parcel): Parcel {
  if ('probe' in parcel) return parcel;
  const message = received(parcel.message);
  return parcel.bytes === undefined ? { message } : { message, bytes: new Uint8Array(parcel.bytes) };
}

function getFrameSize(parcel: Parcel, countBytes: (value: Json) => number): number {
  return 'probe' in parcel
    ? frameSize(countBytes(parcel))
    : frameSize(countBytes(parcel.message), parcel.bytes);
}

function measureOnce(transit: Transit): number {
  if (!transit.isMeasured) transit.bytes = getFrameSize(transit.parcel, textBytes);
  transit.isMeasured = true;
  return transit.bytes;
}

/** The size that counts on a link with a limited rate. */
function countRateBytes(parcel: Parcel): number {
  if ('probe' in parcel) return JSON.stringify(parcel).length;
  return JSON.stringify({ message: parcel.message }).length + (parcel.bytes?.length ?? 0);
}

function happens(probability: number, random: Random): boolean {
  return probability > 0 && random.chance(probability);
}

function getExtraDelays({ delays }: SimSettings, from: NodeId, to: NodeId): ReadonlyMap<number, number> {
  const linkDelays = delays.filter((delay) => delay.from === from && delay.to === to);
  return new Map(linkDelays.map(({ nth, ms }) => [nth, ms]));
}
