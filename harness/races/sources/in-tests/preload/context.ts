/**
 * Tells the hooks of the preload script whether the running code serves an original request, a copy, or neither. The
 * context is in an AsyncLocalStorage, so it follows a request through promises and timers, also after its response.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { OutgoingHttpHeaders } from 'node:http';
import { wrapMethod } from '../../../../base/wrap-method.ts';

export interface Copy {
  /** The routes of the copy's trial, such as `POST /orders`. */
  readonly routes: readonly string[];
  /** The first forbidden thing that the copy has tried (guard.ts), as a phrase for the user with a remedy. */
  obstacle?: string;
  /** Ends the copy with the status 500, because of an error that the application has not caught. */
  readonly fail: (error: unknown) => void;
}

/** An outgoing HTTP call of an original request to which a mock has responded, with that response (mocked-calls.ts). */
export interface MockedCall {
  /** `host:port`, or the path of a socket. */
  readonly address: string;
  /** Such as `POST /charges/:id`. */
  readonly route: string;
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  /** The body of the response. */
  readonly chunks: readonly Buffer[];
}

export interface OriginalContext {
  readonly kind: 'original';
  readonly mockedCalls: MockedCall[];
  /** Collects the timers that the request sets (timers.ts). */
  readonly timers: NodeJS.Timeout[];
}

interface CopyContext {
  readonly kind: 'copy';
  readonly copy: Copy;
  /** The original's calls to mocks whose responses this copy can still get. */
  readonly mockedCalls: MockedCall[];
}

export type RequestContext = OriginalContext | CopyContext;

export const requestContexts = new AsyncLocalStorage<RequestContext>();

export function findCopy(): Copy | undefined {
  const context = requestContexts.getStore();
  return context?.kind === 'copy' ? context.copy : undefined;
}

export function findOriginal(): OriginalContext | undefined {
  const context = requestContexts.getStore();
  return context?.kind === 'original' ? context : undefined;
}

/**
 * Calls `handle` in the context. The `data` and `end` events of the incoming request come from its socket, which is
 * outside that context. So `emit` is wrapped too, or else all code after a body parser would lose the context.
 */
export function runInContext(incoming: object, context: RequestContext, handle: () => unknown): void {
  wrapMethod(incoming, 'emit', (_, _args, emit) => requestContexts.run(context, emit));
  requestContexts.run(context, handle);
}
