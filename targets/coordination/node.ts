/** The node program: the servers of the coordination service, and the resource that its locks guard. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { guardedProgram } from '../lib/guarded-resource/program.ts';
import { raftProgram } from '../raft/node.ts';
import type { RaftNodeClass } from '../raft/raft.ts';
import { CoordinationServer } from './server.ts';

export function coordinationProgram(Server: RaftNodeClass): NodeProgram {
  return guardedProgram(raftProgram(Server));
}

export const node: NodeProgram = coordinationProgram(CoordinationServer);
