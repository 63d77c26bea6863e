/** Sockets below Node's own: addresses as the kernel has them, and the sockets of other processes. */
import { fstatSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import type { Destination } from '../destination.ts';
import { copyDescriptor, libc, openPidfd } from './libc.ts';
import { DROP_PACKETS } from './seccomp.ts';

export const ADDRESS_BYTES_MAX = 128;
const FAMILY = { unix: 1, ipv4: 2, ipv6: 10 };
/** The sizes of `sockaddr_in` and `sockaddr_in6`, and where they have their port and their host. */
const IPV4 = { bytes: 16, host: 4, loopback: [127, 0, 0, 1] };
const IPV6 = { bytes: 28, bytesMin: 24, host: 8, hostBytes: 16 };
const MAPPED_PREFIX = Buffer.from('00000000000000000000ffff', 'hex');
const PORT_OFFSET = 2;
const PATH_OFFSET = 2;
const STREAM = 1;
const NONBLOCK = 0o4000;
const GET_FLAGS = 3;
const SOCKET_LEVEL = 1;
const OPTION = { type: 3, peer: 17, attachFilter: 26, detachFilter: 27, isListening: 30 };
const IPV6_ONLY = [41, 26] as const;

/** Undefined for other families than IP and Unix. The path of an abstract socket begins with a zero. */
export function parseAddress(address: Buffer): Destination | undefined {
  const family = address.length < PATH_OFFSET ? undefined : address.readUInt16LE();
  if (family === FAMILY.unix) {
    const path = address.toString('utf8', PATH_OFFSET);
    return { host: '', endpoint: path.startsWith('\0') ? path : path.split('\0')[0] };
  }
  if (family !== FAMILY.ipv4 && family !== FAMILY.ipv6) return undefined;
  const host = family === FAMILY.ipv4 ? readIpv4(address) : readIpv6(address);
  return host === undefined ? undefined : { host, endpoint: String(address.readUInt16BE(PORT_OFFSET)) };
}

function readIpv4(address: Buffer): string | undefined {
  return address.length < IPV4.bytes ? undefined : address.subarray(IPV4.host, IPV4.host + 4).join('.');
}

/** Java reaches IPv4 through sockets of IPv6. */
function readIpv6(address: Buffer): string | undefined {
  if (address.length < IPV6.bytesMin) return undefined;
  const host = address.subarray(IPV6.host, IPV6.host + IPV6.hostBytes);
  if (isMapped(address)) return host.subarray(MAPPED_PREFIX.length).join('.');
  const text = host.toString('hex').replaceAll(/(.{4})(?!$)/g, '$1:');
  return new SocketAddress({ address: text, family: 'ipv6' }).address;
}

function isMapped(address: Buffer): boolean {
  return address.subarray(IPV6.host, IPV6.host + MAPPED_PREFIX.length).equals(MAPPED_PREFIX);
}

/** Any free port on loopback, in a form that the socket which connects to `original` can use. */
export function toLoopback(original: Buffer): Buffer {
  const family = original.readUInt16LE();
  const address = Buffer.alloc(family === FAMILY.ipv4 ? IPV4.bytes : IPV6.bytes);
  address.writeUInt16LE(family);
  if (family === FAMILY.ipv4) address.set(IPV4.loopback, IPV4.host);
  else if (isMapped(original)) address.set([...MAPPED_PREFIX, ...IPV4.loopback], IPV6.host);
  else address[IPV6.host + IPV6.hostBytes - 1] = 1;
  return address;
}

export const toUnixAddress = (path: string): Buffer => Buffer.from([FAMILY.unix, 0, ...Buffer.from(path)]);

export class RawSocket {
  readonly descriptor: number;

  constructor(descriptor: number) {
    this.descriptor = descriptor;
  }

  /** The copy is the same socket: what is done with it also happens for the other process. */
  static copyFrom(thread: number, descriptor: number): RawSocket {
    const process = attempt(() => openPidfd(thread, 0)) ?? openPidfd(findProcessId(thread), 0);
    try {
      return new RawSocket(copyDescriptor(process, descriptor, 0));
    } finally {
      libc.close(process);
    }
  }

  static listenAt(address: Buffer): RawSocket {
    const socket = new RawSocket(libc.socket(address.readUInt16LE(), STREAM | NONBLOCK, 0));
    try {
      libc.bind(socket.descriptor, address, address.length);
      libc.listen(socket.descriptor, 1);
      return socket;
    } catch (error) {
      socket.close();
      throw error;
    }
  }

  get inode(): number {
    return fstatSync(this.descriptor).ino;
  }

  get isStream(): boolean {
    return this.#readOption(SOCKET_LEVEL, OPTION.type) === STREAM;
  }

  get isListening(): boolean {
    return this.#readOption(SOCKET_LEVEL, OPTION.isListening) === 1;
  }

  get isConnected(): boolean {
    return attempt(() => libc.getpeername(this.descriptor, Buffer.alloc(1), encodeInteger(0))) !== undefined;
  }

  get isIpv6Only(): boolean {
    return this.#readOption(...IPV6_ONLY) === 1;
  }

  get isBlocking(): boolean {
    return (libc.fcntl(this.descriptor, GET_FLAGS) & NONBLOCK) === 0;
  }

  /** The process at the other end of a Unix socket. */
  get peerPid(): number {
    return this.#readOption(SOCKET_LEVEL, OPTION.peer);
  }

  get address(): Buffer {
    const address = Buffer.alloc(ADDRESS_BYTES_MAX);
    const length = encodeInteger(address.length);
    libc.getsockname(this.descriptor, address, length);
    return address.subarray(0, length.readInt32LE());
  }

  connect(address: Buffer): void {
    libc.connect(this.descriptor, address, address.length);
  }

  setDropping(isDropping: boolean): void {
    const option = isDropping ? OPTION.attachFilter : OPTION.detachFilter;
    libc.setsockopt(this.descriptor, SOCKET_LEVEL, option, DROP_PACKETS, DROP_PACKETS.length);
  }

  close(): void {
    libc.close(this.descriptor);
  }

  #readOption(level: number, name: number): number {
    const value = encodeInteger(0);
    libc.getsockopt(this.descriptor, level, name, value, encodeInteger(value.length));
    return value.readInt32LE();
  }
}

export function inspectSocket<T>(thread: number, descriptor: number, read: (socket: RawSocket) => T): T {
  const socket = RawSocket.copyFrom(thread, descriptor);
  try {
    return read(socket);
  } finally {
    socket.close();
  }
}

export const encodeInteger = (value: number): Buffer => Buffer.from(Int32Array.of(value).buffer);

export function findProcessId(thread: number): number {
  return Number(/^Tgid:\s*(\d+)/m.exec(tryReadFile(`/proc/${thread}/status`))?.[1]);
}
