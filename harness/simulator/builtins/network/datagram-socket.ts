/** The contract between simulated UDP (application/udp.ts) and Node's sockets. */
import type { Endpoint } from './endpoint.ts';

/** Linux counts its own record of each datagram against the receive buffer. */
export const RECORD_BYTES = 768;

export interface DatagramSocket {
  readonly isShared: boolean;
  readonly groups: ReadonlySet<string>;
  /** The free space in the receive buffer. It is negative if the buffer is full. */
  readonly roomBytes: number;
  accepts(from: Endpoint): boolean;
  receive(bytes: Buffer, from: Endpoint): void;
  /** ICMP says that a datagram found no socket there. */
  refused(by: Endpoint): void;
}

export interface DatagramNetwork {
  /** Binds the port, or a free one if it is 0, and returns it. Undefined if the port is taken. */
  bind(node: string, port: number, socket: DatagramSocket): number | undefined;
  release(node: string, port: number, socket: DatagramSocket): void;
  /** The receivers. Undefined if the address lies outside the simulation. */
  resolve(from: string, address: string, port: number): Endpoint[] | undefined;
  send(from: string, port: number, to: Endpoint, bytes: Buffer): void;
}
