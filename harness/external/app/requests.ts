/** An application's requests, as its target writes them. A search for races runs them against each other. */
import type { Json } from '../../base/json.ts';
import type { Access } from '../../cluster/access.ts';

/**
 * A function that sends one request for `splitbrain races`. It succeeds by returning, is refused by a `Refusal` or a
 * status from 400 to 499, and otherwise has failed. It gets the instance whose turn it is, and users send their
 * requests there.
 */
export type RaceRequest = (instance: Access) => unknown;

/** The argument of a target's `requests`. */
export interface RequestsContext extends Access {
  /** Calls the functions that the application's `start` has returned: `operations.buy({ value: 'tea' })`. */
  readonly operations: Readonly<
    Record<
      string,
      <Result = Json>(call?: { readonly key?: string; readonly value?: Json }) => Promise<Result>
    >
  >;
}

/** A function that prepares the starting state once, and returns the requests to race by name. */
export type Requests = (
  context: RequestsContext,
) => Readonly<Record<string, RaceRequest>> | Promise<Readonly<Record<string, RaceRequest>>>;
