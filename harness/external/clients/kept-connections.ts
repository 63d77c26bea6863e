/**
 * The connections of a plain target's clients. By default, each client opens its own and closes it after an error. An
 * application keeps its driver instead, and the driver must recover by itself. `Driver.connections` tests that: such
 * connections belong to the run, and clients only borrow them.
 */
import { within } from '../../base/settle.ts';
import type { ClientSockets, SystemAccess } from '../../cluster/access.ts';
import type { NodeId } from '../../node/program.ts';

/** Timeout of `disconnect`, after which the connection's sockets are destroyed. */
const CLOSE_MS = 1000;

/** A client closes after each error, and `abort` would create a new reason with a stack trace each time. */
const CLOSED: unknown = AbortSignal.abort().reason;

/** How long a client keeps its connection. */
export type ConnectionLife = 'replaced' | 'kept' | 'shared';

/** One result of `connect`, with the sockets that its driver opens. */
export interface Slot {
  readonly sockets: ClientSockets;
  /** Undefined until a client connects. */
  connection: Promise<unknown> | undefined;
  isConnected: boolean;
}

interface Lifetime {
  readonly connections?: ConnectionLife;
  disconnect?(this: void, connection: unknown): unknown;
}

/** For each run and node: the slots that no client has now, or the one that all share. */
const spareSlots = new WeakMap<SystemAccess, Map<NodeId, Slot[]>>();

/** A slot for a new client of this node. The client calls `giveBack` when it ends. */
export function borrowSlot(
  system: SystemAccess,
  node: NodeId,
  driver: Lifetime,
): { slot: Slot; giveBack: () => void } {
  const { connections = 'replaced' } = driver;
  const create = (): Slot => ({ sockets: system.sockets(), connection: undefined, isConnected: false });
  if (connections === 'replaced') {
    const slot = create();
    return { slot, giveBack: () => void close(slot, driver) };
  }
  const byNode = spareSlots.getOrInsertComputed(system, () => new Map<NodeId, Slot[]>());
  const spare = byNode.getOrInsert(node, []);
  if (spare.length === 0) {
    const fresh = create();
    spare.push(fresh);
    system.onStop?.(() => close(fresh, driver));
  }
  if (connections === 'shared') return { slot: spare[0], giveBack: () => undefined };
  const [slot] = spare.splice(0, 1);
  return { slot, giveBack: () => spare.push(slot) };
}

/**
 * Destroys the sockets, because a session or a lock may last as long as its socket. If `disconnect` succeeds, the
 * sockets stay: they may belong to a pool. A connection that opens too late is disconnected too.
 */
async function close({ sockets, connection }: Slot, { disconnect }: Lifetime): Promise<void> {
  sockets.closed.abort(CLOSED);
  if (disconnect === undefined) sockets.destroy();
  else await within(CLOSE_MS, connection?.then(disconnect)).catch(() => sockets.destroy());
}
