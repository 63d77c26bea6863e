/**
 * Keeps clients on both sides of a fault. Left alone, all clients gather at the leader, and are stuck there as soon as
 * it is cut off or paused. Its successor then gets no request, and the failover is not tested. So each thread has a
 * role for the time in which a fault takes nodes away:
 *
 * - `leaves`: gives up its call to such a node, and works with the other nodes;
 * - `rests`: sends nothing to such a node until the others have taken over, and so can still ask it for stale data;
 * - `stays`: goes on as usual, and so gets the responses that such a node sends late.
 *
 * Workloads give neighbouring threads the same key, so the roles alternate.
 */
import { RestrictedContext } from '../../generator/context.ts';
import type { Generator, Thread } from '../../generator/generator.ts';
import { intercept } from '../../generator/wrapper.ts';
import type { NodeId } from '../../node/program.ts';
import type { ClientWorker } from '../../client/worker.ts';

const ROLES = ['leaves', 'rests', 'leaves', 'stays'] as const;

function hasRole(thread: number, role: (typeof ROLES)[number]): boolean {
  return ROLES[thread % ROLES.length] === role;
}

/** Call whenever the nodes change that faults have taken away. */
export function splitClients(workers: readonly ClientWorker[], victims: readonly NodeId[]): void {
  for (const [thread, worker] of workers.entries()) if (hasRole(thread, 'leaves')) worker.avoid(victims);
}

/**
 * Sends the threads that have left to these nodes, until the next call of `splitClients`. So a node that is behind gets
 * clients that have seen newer data, as it does behind a load balancer.
 */
export function sendClientsTo(
  workers: readonly ClientWorker[],
  targets: readonly NodeId[],
  all: readonly NodeId[],
): void {
  splitClients(
    workers,
    all.filter((node) => !targets.includes(node)),
  );
}

/** @param findVictims returns the nodes whose successor is awaited, if any */
export function withRests(
  work: Generator,
  workers: readonly ClientWorker[],
  findVictims: () => readonly NodeId[] | undefined,
): Generator {
  return intercept(work, (inner, context) => {
    const victims = findVictims();
    if (victims === undefined) return inner.next(context);
    const rests = (thread: Thread): boolean =>
      thread !== 'nemesis' && hasRole(thread, 'rests') && victims.includes(workers[thread].node ?? '');
    const select = (threads: readonly Thread[]): Thread[] => threads.filter((thread) => !rests(thread));
    return inner.next(new RestrictedContext(context, select, context.threads));
  });
}
