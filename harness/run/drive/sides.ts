/**
 * Keeps clients on both sides of a fault. Without it, all clients gather at the leader, and hang there as soon as the
 * leader is cut off or paused. The new leader then gets no request, and the failover is not tested.
 *
 * Each client thread has a role that says how it treats the victims of a fault:
 *
 * - `leaves`: abandons its request to a victim, and works with the other nodes.
 * - `rests`: sends nothing to a victim until the other nodes have taken over. It can then ask the victim for stale
 *   data.
 * - `stays`: goes on as usual, and so gets the responses that a victim sends late.
 */
import { RestrictedContext } from '../../generator/context.ts';
import type { Generator, Thread } from '../../generator/generator.ts';
import { intercept } from '../../generator/wrapper.ts';
import type { NodeId } from '../../node/program.ts';
import type { ClientWorker } from '../../client/worker.ts';
import { findVictims } from './faults.ts';
import type { LiveRun } from './live-run.ts';

/** Thread `n` has the role `n % 4`. Workloads give neighbouring threads the same key, so a key gets several roles. */
const ROLES = ['leaves', 'rests', 'leaves', 'stays'] as const;

function hasRole(thread: number, role: (typeof ROLES)[number]): boolean {
  return ROLES[thread % ROLES.length] === role;
}

/** Makes the threads with the role `leaves` avoid the victims of each fault that leaves requests hanging. */
export function followSides({ kind, faults, clients, leaders }: LiveRun): void {
  if (kind.routing.takesSides !== true) return;
  const victimsById = new Map<number, readonly NodeId[]>();
  const split = (): void => splitClients(clients.workers, [...victimsById.values()].flat());
  faults.listeners.add({
    onInjected({ scripted, logged: { record } }) {
      const { sides, effect } = record;
      // Clients leave a dead node by themselves, because it refuses their connections.
      const holdsRunningNodes = scripted.end.at(0)?.for === 'takeover' && effect?.stops !== true;
      const isLastingPartition = sides !== undefined && effect?.flaps !== true;
      if (isLastingPartition || effect?.by === 'pause' || holdsRunningNodes)
        victimsById.set(scripted.id, findVictims(record, leaders.listLeading()));
      split();
    },
    beforeHealing({ scripted }) {
      victimsById.delete(scripted.id);
      split();
    },
  });
}

function splitClients(workers: readonly ClientWorker[], victims: readonly NodeId[]): void {
  for (const [thread, worker] of workers.entries()) if (hasRole(thread, 'leaves')) worker.avoid(victims);
}

/**
 * Sends the threads with the role `leaves` to the destinations, until the next call of `splitClients`. So a node that
 * is behind gets clients that have seen newer data, as it would behind a load balancer.
 */
export function sendClientsTo(
  workers: readonly ClientWorker[],
  destinations: readonly NodeId[],
  allNodes: readonly NodeId[],
): void {
  const avoided = allNodes.filter((node) => !destinations.includes(node));
  splitClients(workers, avoided);
}

/** A thread with the role `rests` gets no operation while its node is one of the victims that `findAwaited` returns. */
export function withRestingClients(
  work: Generator,
  workers: readonly ClientWorker[],
  findAwaited: () => readonly NodeId[] | undefined,
): Generator {
  return intercept(work, (inner, context) => {
    const victims = findAwaited();
    if (victims === undefined) return inner.next(context);
    const isResting = (thread: Thread): boolean => {
      if (thread === 'nemesis' || !hasRole(thread, 'rests')) return false;
      const { node } = workers[thread];
      return node !== undefined && victims.includes(node);
    };
    const selectActive = (threads: readonly Thread[]): Thread[] =>
      threads.filter((thread) => !isResting(thread));
    return inner.next(new RestrictedContext(context, selectActive, context.threads));
  });
}
