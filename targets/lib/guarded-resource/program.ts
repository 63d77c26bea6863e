/**
 * The node program of a cluster with locks. All nodes run the same program, and each finds out its role from its name.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import type { LockServer } from './lock-server.ts';
import { GuardedResource } from './resource.ts';
import { lockServersOf, resourceOf } from './roles.ts';

/** The last node is the resource. The other nodes run `servers` and see only each other as peers. */
export function guardedProgram(servers: NodeProgram, Resource = GuardedResource): NodeProgram {
  return {
    async start(context) {
      const nodes = [context.id, ...context.peers];
      if (resourceOf(nodes) !== context.id) {
        const peers = lockServersOf(nodes).filter((node) => node !== context.id);
        return servers.start({ ...context, peers });
      }
      const resource = new Resource(context);
      await resource.start();
      return resource;
    },
  };
}

export function lockProgram(Server: typeof LockServer, Resource?: typeof GuardedResource): NodeProgram {
  const servers: NodeProgram = {
    async start(context) {
      const server = new Server(context);
      await server.start();
      return server;
    },
  };
  return guardedProgram(servers, Resource);
}
