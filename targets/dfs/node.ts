/**
 * The node program. A node is a replica of the master, a chunk server, or both (settings.ts). Each node also runs the
 * client library, for its client port and for other services on the node. Broken variants replace one of the parts.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { NodeContext, NodeProgram, NodeStatus } from '../../harness/node/program.ts';
import { Services } from '../lib/services.ts';
import { DurableState } from '../lib/storage/durable-state.ts';
import { ofVoters } from '../raft/members.ts';
import { Storage } from '../raft/storage.ts';
import { ChunkServer } from './chunk-server.ts';
import type { FileSystem } from './file-system.ts';
import { Files } from './files.ts';
import { MasterLink } from './master-link.ts';
import { MasterReplica } from './master/group.ts';
import { Master } from './master/master.ts';
import { Namespace } from './master/namespace.ts';
import { Peers } from './peers.ts';
import { Replicas } from './replicas.ts';
import { requestsFor } from './requests.ts';
import { settingsOf } from './settings.ts';

const CORRECT = { Namespace, Replicas };

type Started = Promise<{ files: FileSystem; status(): NodeStatus }>;
type StartMaster = typeof startAnyMaster;

/** Recovers from the disk and starts to serve. It does not wait for other nodes. */
export function startFileSystem(context: NodeContext, replaced: Partial<typeof CORRECT> = {}): Started {
  return start(context, startAnyMaster, replaced);
}

/** For a service that has a single master itself. Its bundle then does not contain Raft. */
export function startWithLoneMaster(context: NodeContext): Started {
  if (settingsOf(context).masters.length > 1)
    throw new UsageError('option "masterReplicas" must be 1, because this service has a single master');
  return start(context, startLoneMaster, {});
}

async function start(
  context: NodeContext,
  startMaster: StartMaster,
  replaced: Partial<typeof CORRECT>,
): Started {
  const parts = { ...CORRECT, ...replaced };
  const settings = settingsOf(context);
  const { masters, servers } = settings;
  const services = new Services(context);
  const peers = new Peers(services.contextOf('files'));
  const link = new MasterLink(context, peers);
  const master = masters.includes(context.id)
    ? await startMaster(context, peers, parts.Namespace, services)
    : undefined;
  const server = servers.includes(context.id)
    ? new ChunkServer(context, peers, link, new parts.Replicas(context, settings))
    : undefined;
  await server?.start();
  peers.serve({ ...server?.handlers, ...(master && { master: (call, from) => master.handle(call, from) }) });
  const files = new Files(context, peers, link);
  context.clients.serve(requestsFor(files));
  return { files, status: () => ({ ...server?.status(), ...master?.status() }) };
}

/** A lone master has no one to agree with, so its log is a plain journal. */
async function startLoneMaster(
  context: NodeContext,
  peers: Peers,
  NamespaceClass: typeof Namespace,
): Promise<Master> {
  const { journalSlackBytes } = settingsOf(context);
  const namespace = new NamespaceClass(
    (image) => new DurableState(context.disk, 'namespace', image, journalSlackBytes),
  );
  const master = new Master(context, peers, namespace);
  await master.start();
  return master;
}

async function startAnyMaster(
  context: NodeContext,
  peers: Peers,
  NamespaceClass: typeof Namespace,
  services: Services,
): Promise<Master | MasterReplica> {
  const { masters, others } = settingsOf(context);
  if (masters.length === 1) return startLoneMaster(context, peers, NamespaceClass);
  const group = { ...services.contextOf('master'), options: others };
  const replica = new MasterReplica(
    group,
    await Storage.open(group.disk, ofVoters(masters)),
    (timers, log) => new Master({ ...context, timers }, peers, new NamespaceClass(() => log)),
  );
  replica.start();
  return replica;
}

export const node: NodeProgram = { start: (context) => startFileSystem(context) };
