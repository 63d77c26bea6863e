/**
 * Tells which client's operation the running code belongs to. The bytes of a simulated application's requests do not
 * say so, nor whether they are only a probe of the harness.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Invocation } from './client.ts';

export interface ClientOperation {
  readonly process: number;
  readonly invocation: Invocation;
  /** On the cluster's clock. */
  readonly invokedNs: number;
}

/** A client thread. A connection keeps the context in which it was opened, so the operation in it changes. */
export interface Caller {
  operation?: ClientOperation | undefined;
}

export const callers = new AsyncLocalStorage<Caller>();
