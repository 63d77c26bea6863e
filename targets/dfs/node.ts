/**
 * The node program. The first node is the master, and the others are chunk servers. Each node also runs the client
 * library, for its client port and for other services on the node. Broken variants replace one of the parts.
 */
import type { NodeContext, NodeProgram, NodeStatus } from '../../harness/node/program.ts';
import { ChunkServer } from './chunk-server.ts';
import type { FileSystem } from './file-system.ts';
import { Files } from './files.ts';
import { Master } from './master.ts';
import { Namespace } from './namespace.ts';
import { Peers } from './peers.ts';
import { Replicas } from './replicas.ts';
import { requestsFor } from './requests.ts';
import { settingsOf } from './settings.ts';

const CORRECT = { Namespace, Replicas };

/** Recovers from the disk and starts to serve. It does not wait for other nodes. */
export async function startFileSystem(
  context: NodeContext,
  replaced: Partial<typeof CORRECT> = {},
): Promise<{ files: FileSystem; status(): NodeStatus }> {
  const parts = { ...CORRECT, ...replaced };
  const peers = new Peers(context);
  const role =
    context.id === settingsOf(context).master
      ? new Master(context, peers, new parts.Namespace(context.disk))
      : new ChunkServer(context, peers, new parts.Replicas(context));
  await role.start();
  peers.serve(role.handlers);
  const files = new Files(context, peers);
  context.clients.serve(requestsFor(files));
  return { files, status: () => role.status() };
}

export const node: NodeProgram = { start: (context) => startFileSystem(context) };
