/** A tap observes an application's packets and events, to write its trace (harness/external/simulated/narration). */
import type { Link } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import type { Endpoint } from '../builtins/network/endpoint.ts';
import type { Segment } from '../builtins/network/stream-end.ts';
import type { LossReason } from '../observer.ts';

/** Describes a packet in the event that delivers it. */
export interface PacketLabel {
  /** The type of the message, such as `POST /orders`. */
  readonly kind?: string | undefined;
  /** Present if its next stop is an instance or a database, unless it is a probe. */
  readonly connection?: string | undefined;
}

/** Observes one end of a connection. The `near` end has dialled or sent, and the `far` end is its peer. */
export interface EndTap {
  sent(segment: Segment): PacketLabel;
  /** Must call `deliver` at once. */
  receive(segment: Segment, deliver: () => void): void;
  /** The segments that are still in transit to this end are lost. The default reason is a reset. */
  closed(why?: LossReason): void;
}

export interface Tap {
  dialled(link: Link): readonly [near?: EndTap, far?: EndTap];
  /** A datagram is reported like a connection with one write. */
  posted(from: Endpoint, to: Endpoint): readonly [near?: EndTap, far?: EndTap];
  /** An event has reached an instance. Returns what the instance runs in place of `run`, now or after a pause. */
  turn(node: NodeId, what: 'start' | 'timer' | 'io', run: () => void): () => void;
}
