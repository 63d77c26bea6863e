/** What the stand-ins for libuv's handles share: their host, their life cycle and their errors. */
import type { AsyncResource } from 'node:async_hooks';
import { isIPv6 } from 'node:net';
import { constants } from 'node:os';
import type { Host } from '../../guard/host.ts';
import type { DatagramNetwork } from './datagram-socket.ts';
import type { Endpoint } from './endpoint.ts';
import type { SocketEnd } from './stream-end.ts';

/** A host of an application. Node programs have no sockets. */
export interface NetworkHost extends Host {
  readonly tcp: {
    readonly udp: DatagramNetwork;
    readonly dialPeer?: unknown;
    boot(node: string): void;
    isHidden(from: string, name: string): boolean;
    lookUp(name: string): string | undefined;
    connect(from: string, port: number, name: string): SocketEnd | undefined;
    listen(node: string, port: number, accept: (end: SocketEnd) => void): number | undefined;
    stopListening(node: string, port: number): void;
  };
  /** Runs the code on this host, as part of the current event. */
  perform(cause: 'io', context: AsyncResource, run: () => void): void;
  /** Called when the network has taken a write or a datagram of this host. It may end the host. */
  sent?(to: string, bytes: Buffer): void;
}

type Address = Omit<Endpoint, 'node'>;

export function hasNetwork(host: Host): host is NetworkHost {
  return (host as Partial<NetworkHost>).tcp !== undefined;
}

const UV_EAI_NONAME = -3008;

export function createSystemError(syscall: string, code: keyof typeof constants.errno, detail = ''): Error {
  const fields = { errno: -constants.errno[code], code, syscall };
  return Object.assign(new Error(`${syscall} ${code}${detail}`), fields);
}

export function createLookupError(hostname: string): Error {
  const fields = { errno: UV_EAI_NONAME, code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname };
  return Object.assign(new Error(`getaddrinfo ENOTFOUND ${hostname}`), fields);
}

export class Handle {
  readonly host: NetworkHost;
  readonly #local: Address;
  readonly #release: () => void;

  /** @param release called once, when the handle is closed or its host ends */
  constructor(host: NetworkHost, local: Address, release: () => void) {
    this.host = host;
    this.#local = local;
    this.#release = release;
    host.cleanups.add(release);
    this.ref();
  }

  ref(): void {
    this.host.handles.add(this);
  }

  unref(): void {
    this.host.handles.delete(this);
  }

  getsockname(into: object, { address, port } = this.#local): number {
    Object.assign(into, { address, family: isIPv6(address) ? 'IPv6' : 'IPv4', port });
    return 0;
  }

  close(closed?: () => void): void {
    if (this.host.cleanups.delete(this.#release)) this.#release();
    // As in libuv, a closing handle keeps the process alive until its callback has run.
    const finish = (): void => {
      this.unref();
      closed?.();
    };
    this.ref();
    this.host.after(0, finish, 'io');
  }
}
