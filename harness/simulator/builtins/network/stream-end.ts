/** The contract between simulated TCP (application/tcp.ts) and its users: Node's sockets, and real database servers. */
import type { Endpoint } from './endpoint.ts';

/** What arrives on a connection: bytes, FIN or RST. The end that has dialled first gets `open` or `refused`. */
export type Segment = Buffer | 'open' | 'refused' | 'end' | 'reset';

export interface StreamEnd {
  /** Set by the owner. Each segment arrives in an event of its own, and in order. */
  receive: (segment: Segment) => void;
  /** The caller must not change the bytes afterwards. */
  send(segment: Segment): void;
  /** Sends FIN unless that was done. Nothing is received any more, and later bytes of the peer get an RST. */
  close(): void;
}

export interface KeepAliveOptions {
  readonly idleMs: number;
  readonly intervalMs: number;
  /** The number of probes without a response that end the connection. */
  readonly count: number;
}

/** An end with the addresses and the back-pressure that Node's sockets need. */
export interface SocketEnd extends StreamEnd {
  readonly local: Endpoint;
  readonly peer: { readonly local: Endpoint };
  /** Whether the dial fails because a fault hides the peer's name. */
  readonly isUnreachable: boolean;
  /** Whether the received `reset` stands for a timeout. */
  readonly hasTimedOut: boolean;
  readonly roomBytes: number;
  /** Whether the sender should wait until `drained` is called. */
  readonly isFull: boolean;
  drained: (() => void) | undefined;
  setReading(isReading: boolean): void;
  setKeepAlive(options: KeepAliveOptions | undefined): void;
}
