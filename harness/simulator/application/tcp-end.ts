/**
 * One end of a TCP connection. Faults show only as they do in real TCP: a cut holds back bytes, SYN, FIN and RST until
 * it heals, a lost segment is retransmitted, and nothing is duplicated or reordered. Only a kernel that still has the
 * connection retransmits, so a reset, a timeout or a power failure discards what is held back.
 *
 * Each packet gets one delivery event. If the packet cannot pass then, the event is *stalled* until `resumeStalled`.
 * ACKs and needless retransmissions are not events: an end only remembers which response it awaits, and `retryAwaited`
 * works out what a retransmission would bring whenever a fault begins or ends.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Endpoint } from '../builtins/network/endpoint.ts';
import type { KeepAliveOptions, Segment, SocketEnd } from '../builtins/network/stream-end.ts';
import type { SimEvent } from '../event-queue.ts';
import { EVENT, type World } from '../world.ts';
import { KeepAlive } from './keep-alive.ts';
import type { Pieces } from './pieces.ts';
import { LOCAL_MS, type Route } from './routes.ts';
import type { EndTap, PacketLabel } from './tap.ts';

/** Node.js reads at most this much at once, so a program must expect longer messages in pieces. */
const SEGMENT_BYTES = 65_536;
/** The send buffer. A sender that is further ahead has to wait. */
const WINDOW_BYTES = 4 * SEGMENT_BYTES;
/** The timeout doubles with each loss. Linux goes up to two minutes, which would outlast the recovery from a fault. */
const RETRANSMISSION_MS = { first: 200, most: 3200 };
/** How long Linux retransmits by default: a SYN, the rest of a closed socket, and other segments. */
const TIMEOUT_MS = { dialling: 127_000, closed: 102_000, open: 925_000 };

export interface Direction extends Route {
  /** The ends that send this way, and are open or have segments left. */
  readonly senders: Set<TcpEnd>;
  readonly pieces: Pieces | undefined;
}

/** A segment or datagram on its way. It is the content of an event, so two runs can be compared by their bytes. */
export class Packet {
  segment: Segment;
  fate: 'intact' | 'lost' | 'damaged' = 'intact';
  /** How long an intact packet waits at its receiver, to be read together with later writes. */
  joinDelayMs = 0;
  /** Whether its sender has lost the connection, and cannot send it again. */
  isAbandoned = false;
  readonly sentNs: number;

  constructor(segment: Segment, sentNs: number, label: PacketLabel | undefined) {
    this.segment = segment;
    this.sentNs = sentNs;
    if (label !== undefined) Object.assign(this, label);
  }

  toJSON(): string {
    return this.segment.toString('latin1');
  }
}

function hasRoomFor(segment: Segment, bytes: Buffer): segment is Buffer {
  return typeof segment !== 'string' && segment.length + bytes.length <= SEGMENT_BYTES;
}

export class TcpEnd implements SocketEnd {
  receive: SocketEnd['receive'] = () => undefined;
  drained: (() => void) | undefined;
  peer: TcpEnd = this;
  tap: EndTap | undefined;
  hasDialled = false;
  /** Gives a dialling end a new peer. A SYN needs no connection, so it also reaches a machine that has lost its own. */
  renewPeer: (() => void) | undefined;
  isUnreachable = false;
  hasTimedOut = false;
  isReadByProgram = false;
  readonly local: Endpoint;
  readonly #world: World;
  readonly #direction: Direction;
  /** In transit to the peer. Every delivery event takes the oldest, whichever packet it was scheduled for. */
  #packets: Packet[] = [];
  #bytesInTransit = 0;
  #stalledEvents = 0;
  #lastDueNs = 0;
  #sending: 'open' | 'ended' | 'reset' = 'open';
  #isOldestDelayed = false;
  #isReading = true;
  #isClosed = false;
  /** Whether the kernel has dropped the connection. It then responds to the peer only with RST. */
  #isDropped = false;
  #keepAlive: KeepAlive | undefined;
  /** What must still come back: the reply to a SYN, an ACK that a fault has stopped, or the RST of `resetBothEnds`. */
  #awaited: 'handshake' | 'ack' | 'reset' | undefined;
  /** Present while the oldest packet or the awaited response does not get through. */
  #timeout: SimEvent | undefined;

  constructor(world: World, direction: Direction, local: Endpoint) {
    this.#world = world;
    this.#direction = direction;
    this.local = local;
    direction.senders.add(this);
  }

  get isFull(): boolean {
    return this.#bytesInTransit > WINDOW_BYTES;
  }

  get roomBytes(): number {
    return Math.max(0, WINDOW_BYTES - this.#bytesInTransit);
  }

  get #isDialling(): boolean {
    return this.hasDialled && this.#packets.at(0)?.segment === 'open';
  }

  get #isBlocked(): boolean {
    return this.#direction.isCut() || this.#direction.shape().loss === 1;
  }

  /** A listener gets no connection before its reply has got through, so a SYN needs both directions. */
  get #isDeliveryCut(): boolean {
    return this.#direction.isCut() || (this.#awaited === 'handshake' && this.peer.#direction.isCut());
  }

  get #pieces(): Pieces | undefined {
    return this.peer.isReadByProgram ? this.#direction.pieces : undefined;
  }

  send(segment: Segment): void {
    if (this.#isDropped) return;
    this.#transmit(segment);
    if (segment === 'reset') this.#dropConnection();
  }

  #transmit(segment: Segment): void {
    if (this.#sending === 'reset' || (this.#sending === 'ended' && segment !== 'reset')) return;
    const label = this.tap?.sent(segment);
    if (segment === 'end') this.#sending = 'ended';
    else if (segment === 'reset' || segment === 'refused') this.#sending = 'reset';
    else if (segment === 'open' && this.hasDialled) this.#expect('handshake');
    if (typeof segment === 'string') this.#enqueue(segment, label);
    else this.#enqueueData(segment, label);
  }

  #enqueueData(data: Buffer, label: PacketLabel | undefined): void {
    this.#bytesInTransit += data.length;
    const pieces = this.#pieces?.split(data) ?? [data];
    const first = pieces[0];
    const last = this.#packets.at(-1);
    // The writes of one event travel together, as they mostly do between real programs.
    if (last?.sentNs === this.#world.now && hasRoomFor(last.segment, first)) {
      last.segment = Buffer.concat([last.segment, first]);
      pieces.shift();
    }
    for (const piece of pieces)
      for (let at = 0; at < piece.length; at += SEGMENT_BYTES) {
        const bytes = piece.length > SEGMENT_BYTES ? piece.subarray(at, at + SEGMENT_BYTES) : piece;
        // Only the last piece may wait to be joined, or the join would undo the split.
        this.#enqueue(bytes, label, piece === pieces.at(-1));
      }
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading;
    if (isReading) this.peer.resumeStalled();
  }

  close(): void {
    this.#isClosed = true;
    this.#awaited = undefined;
    this.drained = undefined;
    this.tap?.closed();
    // If the peer is out of reach, a dial ends at once, and other segments get the shorter timeout of a closed socket.
    if (this.#timeout !== undefined && !this.#isDropped) {
      this.#cancelTimeout();
      if (this.#isDialling) this.#dropConnection();
      else this.#startTimeout();
    }
    this.send('end');
    this.setReading(true);
    this.#unregisterIfDone();
  }

  /** Closes without a FIN. The peer gets an RST in response to what it sends next, even to a keep-alive. */
  closeSilently(): void {
    this.#dropConnection();
    if (!this.#isClosed) this.close();
  }

  setKeepAlive(options: KeepAliveOptions | undefined): void {
    const keepAlive: KeepAlive | undefined =
      options &&
      new KeepAlive(options, {
        clock: this.#world,
        after: (ms, run) => this.#after(ms, run),
        probe: () => (this.#keepAlive === keepAlive && !this.#isClosed ? this.#probe() : 'done'),
        timeOut: () => this.#timeOut(),
      });
    this.#keepAlive = keepAlive;
    this.reactToFault();
  }

  /** Call when a fault has changed either direction. Keep-alive probes are simulated only while they can fail. */
  reactToFault(): void {
    if (this.peer.#isDropped || this.#isBlocked || this.peer.#isBlocked) this.#keepAlive?.watch();
    this.retryAwaited();
  }

  /** Linux repeats a segment until it has a response or gives up. A kernel without the connection responds with RST. */
  retryAwaited(): void {
    const { peer } = this;
    if (this.#awaited === undefined) return;
    if (this.#isBlocked || peer.#isBlocked) {
      // A packet that has yet to arrive starts the timeout by itself.
      if (this.#packets.length === 0) this.#startTimeout();
    } else if (this.#awaited === 'handshake') this.#retrySyn();
    else {
      if (peer.#isDropped) peer.#transmit('reset');
      if (this.#awaited === 'ack') this.#stopAwaiting();
    }
  }

  #retrySyn(): void {
    if (this.#isDialling) {
      if (!this.#isOldestDelayed) this.resumeStalled();
      return;
    }
    // The SYN has arrived, but the peer has dropped the connection together with its reply.
    const isReplyLost = this.peer.#isDropped && this.peer.#packets.length === 0;
    if (isReplyLost) this.#enqueue('open', undefined);
  }

  /** Ends the connection from outside the program, which sees a reset. */
  abort({ sendsFin }: { readonly sendsFin: boolean }): void {
    this.#after(LOCAL_MS, () => {
      if (this.#isClosed) return;
      if (sendsFin) this.close();
      else this.closeSilently();
      this.#deliver('reset');
    });
  }

  resumeStalled(): void {
    for (; this.#stalledEvents > 0; this.#stalledEvents--) this.#schedule(LOCAL_MS);
  }

  /** Resets the connection at both ends. What is in transit is lost. */
  resetBothEnds(): void {
    this.#sendResetInstead();
    this.peer.#sendResetInstead();
  }

  /** The packets in transit become RSTs, because their delivery events are scheduled already. */
  #sendResetInstead(): void {
    for (const packet of this.#packets)
      Object.assign(packet, { segment: 'reset', fate: 'intact', joinDelayMs: 0 });
    this.#bytesInTransit = 0;
    this.#transmit('reset');
    this.#expect('reset');
  }

  #expect(response: 'handshake' | 'ack' | 'reset'): void {
    if (!this.#isClosed) this.#awaited = response;
  }

  #stopAwaiting(): void {
    if (this.#awaited === undefined) return;
    this.#awaited = undefined;
    if (this.#packets.length === 0) this.#cancelTimeout();
  }

  #probe(): 'done' | 'silent' | 'busy' {
    if (this.#packets.length > 0 || this.#awaited !== undefined) return 'busy';
    for (const direction of [this.#direction, this.peer.#direction])
      if (direction.isCut() || direction.happens(direction.shape().loss)) return 'silent';
    if (this.peer.#isDropped) this.peer.#transmit('reset');
    return 'done';
  }

  #startTimeout(): void {
    // A pending RST never times out, because the kernel would send a new one for each retransmission of the peer.
    if (this.#packets.at(0)?.segment === 'reset') return;
    const phase = this.#awaited === 'handshake' ? 'dialling' : 'open';
    const ms = this.#isClosed ? TIMEOUT_MS.closed : TIMEOUT_MS[phase];
    this.#timeout ??= this.#after(ms, () => {
      this.#timeout = undefined;
      if (this.#isOldestDelayed || this.#direction.isCut() || this.#awaited !== undefined) this.#timeOut();
    });
  }

  #cancelTimeout(): void {
    if (this.#timeout !== undefined) this.#world.cancel(this.#timeout);
    this.#timeout = undefined;
  }

  #timeOut(): void {
    const wasOpen = !this.#isClosed;
    this.hasTimedOut = true;
    this.closeSilently();
    if (wasOpen) this.#deliver('reset');
  }

  /** Packets that have left the machine still arrive, unless they meet an obstacle. */
  #dropConnection(): void {
    if (this.#isDropped) return;
    this.#isDropped = true;
    this.#sending = 'ended';
    for (const packet of this.#packets) packet.isAbandoned = true;
    // On a link with a limited rate, packets wait in their sender's queue.
    if (this.#stalledEvents > 0 || this.#direction.shape().rate !== undefined) this.#discardAbandoned();
    this.peer.reactToFault();
  }

  #discardAbandoned(): void {
    const isCut = this.#direction.isCut();
    if (this.#isDialling) this.peer.closeSilently();
    // An RST needs no connection, so it survives if nothing is in its way.
    const isKept = ({ isAbandoned, segment, fate, joinDelayMs }: Packet): boolean =>
      !isAbandoned || (segment === 'reset' && fate === 'intact' && joinDelayMs === 0 && !isCut);
    this.#packets = this.#packets.filter(isKept);
    for (const packet of this.#packets) packet.isAbandoned = false;
    this.#bytesInTransit = 0;
    this.#stalledEvents = this.#packets.length;
    this.#cancelTimeout();
    this.resumeStalled();
    this.#unregisterIfDone();
    this.peer.retryAwaited();
  }

  #enqueue(segment: Segment, label: PacketLabel | undefined, mayJoin = false): void {
    const direction = this.#direction;
    const { loss, corrupt, closeMs = 0 } = direction.shape();
    const packet = new Packet(segment, this.#world.now, label);
    if (direction.happens(loss)) packet.fate = 'lost';
    else if (typeof segment !== 'string' && direction.happens(corrupt)) packet.fate = 'damaged';
    else if (mayJoin) packet.joinDelayMs = this.#pieces?.pickHoldMs() ?? 0;
    this.#packets.push(packet);
    direction.senders.add(this);
    const isClosing = segment === 'end' || segment === 'reset';
    this.#schedule(direction.travelMs(segment.length) + (isClosing ? closeMs : 0), packet);
  }

  #after(ms: number, run: () => void): SimEvent {
    return this.#world.after(ms, EVENT.wait, run, this.#direction.subject);
  }

  #schedule(ms: number, packet?: Packet): void {
    const { now } = this.#world;
    const { kind, subject } = this.#direction;
    // Each delivery comes at least a nanosecond after the one before, which keeps the packets in order.
    this.#lastDueNs = Math.max(this.#lastDueNs + 1, now + Math.ceil(ms * NANOS_PER_MS));
    this.#world.after((this.#lastDueNs - now) / NANOS_PER_MS, kind, this.#arrive, subject, packet);
  }

  readonly #arrive = (): void => {
    // The packet of this event may have been dropped.
    if (this.#packets.length === 0) return;
    if (this.#awaited === 'handshake' && this.peer.#isDropped) {
      this.renewPeer?.();
      this.tap?.sent('open');
    }
    const { peer } = this;
    const { fate, joinDelayMs, segment: oldest, isAbandoned } = this.#packets[0];
    const isCut = this.#isDeliveryCut;
    const hasRoom = peer.#isReading || oldest === 'reset';
    const isStalled = this.#isOldestDelayed || isCut || !hasRoom;
    if (isAbandoned && (isStalled || fate === 'lost')) {
      this.#discardAbandoned();
      return;
    }
    if (isCut || fate === 'lost') this.#startTimeout();
    if (isStalled) {
      this.#stalledEvents++;
      return;
    }
    if (fate === 'damaged') {
      this.resetBothEnds();
    } else if (fate === 'lost' || joinDelayMs > 0) {
      this.#stalledEvents++;
      this.#isOldestDelayed = true;
      if (fate === 'lost') this.#resendAfter(RETRANSMISSION_MS.first);
      else this.#after(joinDelayMs, () => this.#join());
      return;
    }
    this.#handOverOldest();
  };

  #handOverOldest(): void {
    const { peer } = this;
    const { segment } = this.#packets.shift() as Packet;
    if (typeof segment !== 'string') this.#bytesInTransit -= segment.length;
    if (this.#awaited === undefined) {
      this.#cancelTimeout();
      // The segment has arrived, but a fault of the reverse direction stops its ACK.
      if (segment !== 'reset' && peer.#isBlocked) this.#expect('ack');
    }
    if (segment === 'reset' || peer.#awaited === 'handshake') peer.#stopAwaiting();
    peer.#keepAlive?.hear();
    if (this.#keepAlive !== undefined && !peer.#direction.isCut()) this.#keepAlive.hear();
    if (!this.isFull) this.drained?.();
    this.#unregisterIfDone();
    // An RST must get past bytes that the peer does not read, or a peer that only writes would wait for ever.
    if (this.#sending === 'reset') this.resumeStalled();
    if (!peer.#isClosed) peer.#deliver(segment);
    else if (typeof segment !== 'string' || (peer.#isDropped && segment !== 'reset')) {
      // A closed socket responds to data with an RST. A dropped one responds to anything but an RST.
      peer.#dropConnection();
      peer.#transmit('reset');
    }
    this.retryAwaited();
  }

  /** A retransmission that gets through also repairs the later losses, as with selective ACKs. */
  #resendAfter(ms: number): void {
    this.#after(ms, () => {
      if (this.#direction.happens(this.#direction.shape().loss)) {
        this.#resendAfter(Math.min(2 * ms, RETRANSMISSION_MS.most));
        return;
      }
      for (const packet of this.#packets) if (packet.fate === 'lost') packet.fate = 'intact';
      this.#releaseOldest();
    });
  }

  /** Appends to the oldest packet the packets that have arrived while it waited. The last of them may be split. */
  #join(): void {
    const [oldest] = this.#packets;
    // Each packet that has arrived has one stalled event, and so has the oldest.
    while (this.#stalledEvents > 1 && this.#packets.length > 1) {
      const next = this.#packets[1];
      const { segment, fate } = next;
      if (typeof segment === 'string' || fate !== 'intact' || !hasRoomFor(oldest.segment, segment)) break;
      const isLastArrived = this.#stalledEvents === 2;
      const count =
        isLastArrived && this.#pieces ? this.#pieces.pickJoinedBytes(segment.length) : segment.length;
      oldest.segment = Buffer.concat([oldest.segment, segment.subarray(0, count)]);
      next.segment = segment.subarray(count);
      if (next.segment.length > 0) break;
      this.#packets.splice(1, 1);
      this.#stalledEvents--;
    }
    if (this.#packets.length > 0) Object.assign(oldest, { fate: 'intact', joinDelayMs: 0 });
    this.#releaseOldest();
  }

  #releaseOldest(): void {
    this.#isOldestDelayed = false;
    this.resumeStalled();
  }

  #deliver(segment: Segment): void {
    if (this.tap === undefined) this.receive(segment);
    else this.tap.receive(segment, () => this.receive(segment));
  }

  #unregisterIfDone(): void {
    if (this.#isClosed && this.#packets.length === 0) this.#direction.senders.delete(this);
  }
}
