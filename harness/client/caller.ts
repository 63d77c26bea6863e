/** Tells which client's operation the running code belongs to, which the bytes of a request do not reveal. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Invocation } from './client.ts';

export interface ClientOperation {
  readonly process: number;
  readonly invocation: Invocation;
  /** On the cluster's clock. */
  readonly invokedNs: number;
}

export interface Caller {
  /** Mutable, because a connection keeps the context in which it was opened, and also serves later operations. */
  readonly thread: { operation?: ClientOperation | undefined };
  /** The history's index of the invocation that has started the running code. */
  readonly index: number | undefined;
}

export const callers = new AsyncLocalStorage<Caller>();
