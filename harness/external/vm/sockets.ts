/**
 * The clients' connections. To Node's sockets, each is an end of the simulator's TCP. It stands
 * for a real socket on the guest's bridge, so the guest's kernel decides what a client sees when a node is paused or
 * dies.
 */
import { HARNESS } from '../../simulator/application/addresses.ts';
import type { SimHost } from '../../simulator/application/host.ts';
import type { Endpoint } from '../../simulator/builtins/network/endpoint.ts';
import type { KeepAliveOptions, Segment, SocketEnd } from '../../simulator/builtins/network/stream-end.ts';
import type { Guest, Watch } from './guest/guest.ts';
import { GATEWAY } from './guest/layout.ts';
import { EPOLL, ERRNO, OPEN, SOCKET, packAddress, packInts } from './guest/linux.ts';

/** What a client may write ahead of the guest's send buffer. */
const ROOM_BYTES = 262_144;
/** The level and the name of each option. */
const OPTION = {
  keepAlive: [1, 9],
  linger: [1, 13],
  noDelay: [6, 1],
  keepIdle: [6, 4],
  keepInterval: [6, 5],
  keepCount: [6, 6],
} as const;
const SHUT_WRITE = 1;

export class GuestSocket implements SocketEnd {
  receive: SocketEnd['receive'] = () => undefined;
  drained: (() => void) | undefined;
  readonly local: Endpoint;
  readonly peer: { readonly local: Endpoint };
  readonly isUnreachable = false;
  hasTimedOut = false;
  readonly #guest: Guest;
  readonly #harness: SimHost;
  readonly #file: number;
  readonly #watch: Watch;
  #state: 'connecting' | 'open' | 'closed' = 'connecting';
  /** What the guest's send buffer has not taken. */
  #unsent: Buffer = Buffer.alloc(0);
  #afterUnsent: 'shutdown' | 'close' | undefined;
  #isReading = true;
  #hasPeerEnded = false;
  #watchedEvents: number = EPOLL.out;

  constructor(guest: Guest, harness: SimHost, remote: Endpoint) {
    this.#guest = guest;
    this.#harness = harness;
    this.peer = { local: remote };
    this.#file = guest.tryCall('socket', SOCKET.inet, SOCKET.stream | OPEN.nonblock | OPEN.cloexec, 0);
    this.#setOption(OPTION.noDelay, 1);
    const address = packAddress(remote.address, remote.port);
    const result = guest.tryCall('connect', this.#file, address, address.length);
    guest.tryCall('getsockname', this.#file, address, packInts(address.length));
    this.local = { node: HARNESS, address: GATEWAY, port: address.readUInt16BE(2) };
    this.#watch = guest.watch(this.#file, this.#watchedEvents, (events) => this.#handle(events));
    if (result < 0 && result !== -ERRNO.EINPROGRESS) this.#failInNextEvent(result);
  }

  get roomBytes(): number {
    return Math.max(0, ROOM_BYTES - this.#unsent.length);
  }

  get isFull(): boolean {
    return this.roomBytes === 0;
  }

  send(segment: Segment): void {
    if (this.#state === 'closed') return;
    if (segment === 'reset') {
      // With a linger time of 0, closing sends a reset.
      this.#setOption(OPTION.linger, 1, 0);
      this.#closeNow();
      return;
    }
    if (typeof segment === 'string') this.#afterUnsent ??= 'shutdown';
    else this.#unsent = Buffer.concat([this.#unsent, segment]);
    this.#flush();
  }

  close(): void {
    this.receive = () => undefined;
    this.drained = undefined;
    this.#afterUnsent = 'close';
    if (this.#state === 'connecting') this.#closeNow();
    else this.#flush();
  }

  setReading(isReading: boolean): void {
    this.#isReading = isReading;
    this.#updateWatch();
  }

  setKeepAlive(options: KeepAliveOptions | undefined): void {
    if (this.#state === 'closed') return;
    this.#setOption(OPTION.keepAlive, Number(options !== undefined));
    if (options === undefined) return;
    this.#setOption(OPTION.keepIdle, Math.ceil(options.idleMs / 1000));
    this.#setOption(OPTION.keepInterval, Math.ceil(options.intervalMs / 1000));
    this.#setOption(OPTION.keepCount, options.count);
  }

  #handle(events: number): void {
    if (this.#state === 'connecting' && (events & EPOLL.error) === 0) {
      this.#state = 'open';
      this.#flush();
      this.receive('open');
    } else if (events === EPOLL.out) this.#flush();
    else this.#read();
  }

  #read(): void {
    const bytes = this.#guest.read(this.#file);
    if (typeof bytes === 'number') {
      if (bytes !== -ERRNO.EAGAIN) this.receive(this.#closeWithError(bytes));
    } else if (bytes.length > 0) this.receive(bytes);
    // After the peer's FIN, only the end of the whole connection wakes the socket.
    else if (this.#hasPeerEnded) this.#closeNow();
    else {
      this.#hasPeerEnded = true;
      this.#updateWatch();
      this.receive('end');
    }
  }

  #flush(): void {
    if (this.#state !== 'open') return;
    if (this.#unsent.length > 0) {
      const bytes = this.#unsent.subarray(0, ROOM_BYTES);
      const count = this.#guest.tryCall('sendto', this.#file, bytes, bytes.length, SOCKET.noSignal);
      if (count < 0 && count !== -ERRNO.EAGAIN) {
        this.#failInNextEvent(count);
        return;
      }
      this.#unsent = this.#unsent.subarray(Math.max(0, count));
      if (!this.isFull) this.drained?.();
    }
    if (this.#unsent.length === 0 && this.#afterUnsent === 'close') this.#closeNow();
    if (this.#unsent.length === 0 && this.#afterUnsent === 'shutdown')
      this.#guest.tryCall('shutdown', this.#file, SHUT_WRITE);
    this.#updateWatch();
  }

  #updateWatch(): void {
    const reads = this.#isReading && !this.#hasPeerEnded;
    const wanted = (reads ? EPOLL.in : 0) | (this.#unsent.length > 0 ? EPOLL.out : 0);
    if (this.#state !== 'open' || wanted === this.#watchedEvents) return;
    this.#watchedEvents = wanted;
    this.#watch.change(wanted);
  }

  /** The owner expects each segment in an event of its own. */
  #failInNextEvent(error: number): void {
    const segment = this.#closeWithError(error);
    this.#harness.after(0, () => this.receive(segment), 'io');
  }

  /** Returns the segment that tells the owner of the error. */
  #closeWithError(error: number): Segment {
    const segment = this.#state === 'connecting' ? 'refused' : 'reset';
    this.hasTimedOut = error === -ERRNO.ETIMEDOUT;
    this.#closeNow();
    return segment;
  }

  #closeNow(): void {
    if (this.#state !== 'closed') this.#watch.close();
    this.#state = 'closed';
    this.#unsent = Buffer.alloc(0);
  }

  #setOption([level, name]: readonly [number, number], ...values: number[]): void {
    const bytes = packInts(...values);
    this.#guest.tryCall('setsockopt', this.#file, level, name, bytes, bytes.length);
  }
}
