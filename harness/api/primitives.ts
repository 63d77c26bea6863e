/** The entry `splitbrain/primitives` of the package: the parts of the targets that other programs can build on. */
export type { Addresses } from '../../targets/lib/connection.ts';
export { startNode, type EmbeddedNode, type NodeSettings } from '../node/embedded.ts';
export { Refusal } from '../node/program.ts';
export { startCluster, type ClusterSettings, type LocalCluster } from './local-cluster.ts';
export { BoundedLoads } from '../../targets/lib/rings/bounded-loads.ts';
export { jumpHash } from '../../targets/lib/rings/jump.ts';
export { ketamaRing, type KetamaOptions } from '../../targets/lib/rings/ketama.ts';
export { Rendezvous } from '../../targets/lib/rings/rendezvous.ts';
export { HashRing, type Hash, type RingNode, type RingOptions } from '../../targets/lib/rings/ring.ts';
export { acquireLock, type Lock, type LockSettings } from './locks.ts';
export { raftClient, type RaftClient } from '../../targets/raft/group/client.ts';
export type { Machine, MachineFunction } from '../../targets/raft/group/machine.ts';
export { raftNode } from '../../targets/raft/group/node.ts';
