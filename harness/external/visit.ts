/**
 * A *visit* is one call of a function of the target, such as `setup` or an operation. The asynchronous context tells
 * which visit a request belongs to, whichever library sends it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Access, UserSession } from '../cluster/access.ts';
import type { OperationLog } from './exchanges/operation-log.ts';
import type { CookieJar } from './http/cookies.ts';

export interface Visit {
  readonly access: Access;
  /** The requests that are known to have had no effect: reads, and those that were refused. */
  harmless: number;
  /** Present if a client makes the visit. */
  readonly log?: OperationLog | undefined;
  /** Set when the operation was recorded as having no effect. It must then send nothing more. */
  isOver?: boolean;
  /** The last response that has redirected. */
  redirect?: { readonly location: string; readonly isAfterWrite: boolean };
  /** If present, the visit works on copies of the users' cookies, and so leaves no trace in later visits. */
  readonly jars?: Map<UserSession, CookieJar>;
}

const visits = new AsyncLocalStorage<Visit>();

/** Runs `work`, and lets its users send their requests to the visit's node. */
export function duringVisit<T>(visit: Visit, work: () => T): T {
  return visits.run(visit, work);
}

export function findVisit(): Visit | undefined {
  return visits.getStore();
}

/** Runs code whose sockets and requests belong to the harness. */
export function outsideVisit<T>(work: () => T): T {
  return visits.exit(work);
}
