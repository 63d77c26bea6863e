/** What a target supplies to test a change feed. */
import type { Call } from '../../../harness/external/clients/client.ts';

/** One change, as a subscriber gets it. */
export interface FeedEvent {
  /** The position of the change, which `put` or `delete` returned. */
  readonly position: number;
  /** The key that was written. */
  readonly key: string;
  /** The new value, or null for a delete. */
  readonly value: string | null;
  /** If the feed is `multiplexed`: the number of the subscriber that got the event, starting at 0. */
  readonly subscriber?: number;
}

/** The argument of the functions of a `FeedProtocol`. */
type FeedCall<Value, Connection> = Call<Value, Connection> & {
  /** The name of the feed, which is a prefix of all its keys. */
  readonly feed: string;
};

/**
 * How a client writes to a system and follows its changes. A position is an integer that grows with each change, such
 * as a revision or a sequence number. Positions need not be consecutive.
 */
export interface FeedProtocol<Connection = unknown> {
  /** Sets `key` to the text `value`, and returns the position of that change. */
  put(this: void, call: FeedCall<string, Connection>): Promise<number>;
  /** Deletes `key`, and returns the position of that change, or null if nothing changed. */
  delete?(this: void, call: FeedCall<unknown, Connection>): Promise<number | null>;
  /**
   * Yields the changes at position `from` and later. End the iteration if the system ends the subscription, for example
   * after a compaction. `signal` aborts when the subscriber leaves.
   */
  subscribe(
    this: void,
    call: FeedCall<unknown, Connection> & { readonly from: number; readonly subscribers: number },
  ): AsyncIterable<FeedEvent>;
  /** Discards the changes before `position`. */
  compact?(this: void, call: FeedCall<unknown, Connection> & { readonly position: number }): Promise<unknown>;
  /** Set to true if `subscribe` can open several subscriptions on one connection, as many as `call.subscribers`. */
  readonly multiplexed?: boolean;
}
