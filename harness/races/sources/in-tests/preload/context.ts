/** Tells whether the running code serves a test's own request, a copy, or neither. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { OutgoingHttpHeaders } from 'node:http';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';

export interface Copy {
  readonly route: string;
  /** The first thing that the guard has refused it, with a remedy. */
  obstacle?: string;
  /** Ends the copy with an error that the application has not caught. */
  readonly fail: (error: unknown) => void;
}

/** What a request has sent to a mock over HTTP, with the response. */
export interface Call {
  readonly address: string;
  readonly route: string;
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly chunks: readonly Buffer[];
}

export interface Context {
  readonly calls: Call[];
  readonly copy?: Copy;
  /** For a test's own request: the timers that it has set. */
  readonly timers?: NodeJS.Timeout[];
}

export const context = new AsyncLocalStorage<Context>();
export const findCopy = (): Copy | undefined => context.getStore()?.copy;
/** Undefined unless the running code serves a test's own request. */
export const findOriginal = (): Context | undefined => (findCopy() ? undefined : context.getStore());

/** The events of a request's body come from its socket, and would leave the context. */
export function runInContext(incoming: object, store: Context, handle: () => unknown): void {
  wrapMethod(incoming, 'emit', (_, _args, emit) => context.run(store, emit));
  context.run(store, handle);
}
