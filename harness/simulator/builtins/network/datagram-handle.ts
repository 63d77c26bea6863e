/** Stands in for the libuv handle of a `dgram.Socket`. As in libuv, a method returns a negative errno if it fails. */
import { AsyncResource } from 'node:async_hooks';
import { isIPv6 } from 'node:net';
import { constants } from 'node:os';
import { LOOPBACK } from '../../../cluster/ports.ts';
import { asBytes } from '../randomness.ts';
import { describeCaller, refuse } from '../replace.ts';
import { type DatagramSocket, RECORD_BYTES } from './datagram-socket.ts';
import { UNDECLARED } from './dns.ts';
import { type Endpoint, isBroadcast, isMulticast } from './endpoint.ts';
import type { NetworkHost } from './handle.ts';

export interface RealHandle {
  readonly lookup: unknown;
  close(): void;
}

const { EACCES, EADDRINUSE, EADDRNOTAVAIL, EBADF, ECONNREFUSED, EINVAL, EMSGSIZE } = constants.errno;
const PAYLOAD_BYTES_MAX = { udp4: 65_507, udp6: 65_527 };
/** The default of Linux. */
const BUFFER_BYTES = 212_992;
const BUFFER_BYTES_MIN = { receive: 2304, send: 4608 };
const TTL_MAX = 255;

export class DatagramHandle implements DatagramSocket {
  readonly lookup: unknown;
  readonly isShared: boolean;
  readonly groups = new Set<string>();
  onmessage: ((length: number, handle: RealHandle, bytes?: Buffer, from?: object) => void) | undefined;
  readonly #host: NetworkHost;
  readonly #real: RealHandle;
  readonly #type: 'udp4' | 'udp6';
  readonly #context = new AsyncResource('Simulated');
  /** The creating line, for refusals. Node.js sends after a lookup, when the caller has left the stack. */
  readonly #creator = describeCaller();
  readonly #bufferBytes = { receive: BUFFER_BYTES, send: BUFFER_BYTES };
  #local: Omit<Endpoint, 'node'> | undefined;
  #peer: { readonly address: string; readonly port: number; readonly nodes: string[] } | undefined;
  /** The bytes in the receive buffer, which fills while the host is paused or busy. */
  #queuedBytes = 0;
  #hasRef = true;
  #mayBroadcast = false;
  #hasMulticastLoopback = true;

  constructor(host: NetworkHost, real: RealHandle, type: 'udp4' | 'udp6', isShared: boolean) {
    this.#host = host;
    this.#real = real;
    this.#type = type;
    this.lookup = real.lookup;
    this.isShared = isShared;
  }

  get roomBytes(): number {
    return this.#bufferBytes.receive - this.#queuedBytes;
  }

  accepts({ node, port }: Endpoint): boolean {
    return this.#peer === undefined || (this.#peer.port === port && this.#peer.nodes.includes(node));
  }

  receive(bytes: Buffer, from: Endpoint): void {
    this.#queuedBytes += bytes.length + RECORD_BYTES;
    this.#host.perform('io', this.#context, () => {
      this.#queuedBytes -= bytes.length + RECORD_BYTES;
      // Node.js looks up the socket on the real handle, so it must get that one.
      if (this.#local !== undefined) this.onmessage?.(bytes.length, this.#real, bytes, this.#describe(from));
    });
  }

  /** Linux reports an unreachable port only to a connected socket. */
  refused(by: Endpoint): void {
    if (this.#peer === undefined || !this.accepts(by)) return;
    this.#host.perform('io', this.#context, () => this.#local && this.onmessage?.(-ECONNREFUSED, this.#real));
  }

  bind(address: string, wanted: unknown): number {
    const host = this.#host;
    if (host.hasEnded) return 0;
    // For `socket.bind(callback)`, Node passes the callback as the port.
    const port = host.tcp.udp.bind(host.id, Number(wanted) || 0, this);
    if (port === undefined) return -EADDRINUSE;
    this.#local = { address, port };
    host.cleanups.add(this.close);
    if (this.#hasRef) this.ref();
    return 0;
  }

  readonly close = (): void => {
    const host = this.#host;
    if (this.#local !== undefined) host.tcp.udp.release(host.id, this.#local.port, this);
    this.#local = undefined;
    host.cleanups.delete(this.close);
    host.handles.delete(this);
  };

  connect(address: string, port: number): number {
    this.#peer = { address, port, nodes: this.#resolve('connect', address, port).map(({ node }) => node) };
    return 0;
  }

  disconnect(): number {
    this.#peer = undefined;
    return 0;
  }

  /** Returns the size plus 1, which tells Node.js that the datagram has left at once. */
  send(_request: object, chunks: NodeJS.ArrayBufferView[], _count: number, ...to: unknown[]): number {
    const host = this.#host;
    const { address, port } = this.#peer ?? { port: Number(to[0]), address: String(to[1]) };
    const bytes = Buffer.concat(chunks.map(asBytes));
    if (bytes.length > PAYLOAD_BYTES_MAX[this.#type]) return -EMSGSIZE;
    if (isBroadcast(address) && !this.#mayBroadcast) return -EACCES;
    const skipsSender = isMulticast(address) && !this.#hasMulticastLoopback;
    for (const receiver of this.#resolve('send', address, port)) {
      // The host may end after any datagram.
      if (this.#local === undefined || (skipsSender && receiver.node === host.id)) continue;
      host.tcp.udp.send(host.id, this.#local.port, receiver, bytes);
      host.sent?.(receiver.node, bytes);
    }
    return bytes.length + 1;
  }

  getsockname(into: object, known = this.#local): number {
    if (known === undefined) return -EBADF;
    Object.assign(into, this.#describe(known));
    return 0;
  }

  getpeername(into: object): number {
    return this.getsockname(into, this.#peer);
  }

  ref(): void {
    this.#hasRef = true;
    if (this.#local !== undefined) this.#host.handles.add(this);
  }

  unref(): void {
    this.#hasRef = false;
    this.#host.handles.delete(this);
  }

  /** Sets the size unless it is 0, and returns it. Linux doubles the requested size. */
  bufferSize(size: number, isForReceiving: boolean): number {
    const which = isForReceiving ? 'receive' : 'send';
    if (size > 0) this.#bufferBytes[which] = Math.max(2 * size, BUFFER_BYTES_MIN[which]);
    return this.#bufferBytes[which];
  }

  setBroadcast(flag: number): number {
    this.#mayBroadcast = flag === 1;
    return 0;
  }

  setMulticastLoopback(flag: number): number {
    this.#hasMulticastLoopback = flag === 1;
    return 0;
  }

  addMembership(group: string): number {
    if (!isMulticast(group)) return -EINVAL;
    this.groups.add(group);
    return 0;
  }

  dropMembership(group: string): number {
    return this.groups.delete(group) ? 0 : -EADDRNOTAVAIL;
  }

  // All nodes are one hop apart, on one interface, and a datagram leaves at once.
  readonly setTTL = (ttl: number): number => (ttl >= 1 && ttl <= TTL_MAX ? 0 : -EINVAL);
  readonly setMulticastTTL = (ttl: number): number => (ttl >= -1 && ttl <= TTL_MAX ? 0 : -EINVAL);
  readonly setMulticastInterface = (): number => 0;
  readonly getSendQueueSize = (): number => 0;
  readonly getSendQueueCount = (): number => 0;
  readonly recvStart = (): number => 0;
  readonly recvStop = (): number => 0;
  readonly open = (): never => refuse(this.#host, 'dgram.Socket.bind({ fd })', 'that is a real socket');

  #resolve(call: string, address: string, port: number): Endpoint[] {
    const host = this.#host;
    if (host.tcp.dialPeer !== undefined)
      refuse(host, `dgram.Socket.${call}()`, 'clients reach a guest only by TCP', this.#creator);
    const receivers = host.tcp.udp.resolve(host.id, address, port);
    return receivers ?? refuse(host, `dgram.Socket.${call}(${address}:${port})`, UNDECLARED, this.#creator);
  }

  /** The network has only IPv4, which a `udp6` socket sees as on a machine with both. */
  #describe({ address, port }: Omit<Endpoint, 'node'>): object {
    if (this.#type === 'udp4') return { address, family: 'IPv4', port };
    const mapped = address === LOOPBACK ? '::1' : `::ffff:${address}`;
    return { address: isIPv6(address) ? address : mapped, family: 'IPv6', port };
  }
}
