/** The node program: a replica of the configuration group, and one of each group that holds shards. */
import type { JsonObject } from '../../harness/base/json.ts';
import {
  Refusal,
  type NodeProgram,
  type RequestHandler,
  type RunningNode,
} from '../../harness/node/program.ts';
import { raftProgram } from '../raft/node.ts';
import type { RaftNodeClass } from '../raft/raft.ts';
import { Services } from '../lib/services.ts';
import { CONFIGURATION, groupNames } from './configuration.ts';
import { ConfigurationGroup } from './configuration-group.ts';
import { Exchange } from './exchange.ts';
import type { GroupContext } from './group.ts';
import { shardedOptions } from './options.ts';
import { KEY_REQUESTS, ShardGroup } from './shard-group.ts';

export function shardedProgram(DataGroup: RaftNodeClass): NodeProgram {
  return {
    async start(context) {
      const sharding = shardedOptions(context.options);
      const services = new Services(context);
      const exchange = new Exchange(services.contextOf('exchange'));
      const groups = groupNames(sharding.groups);
      const run = async (Replica: RaftNodeClass, group: string): Promise<RunningNode> => {
        const service = services.contextOf(group);
        const groupContext: GroupContext = {
          ...service,
          options: sharding.raft,
          group,
          groups,
          exchange,
          sharding,
        };
        return raftProgram(Replica).start(groupContext);
      };
      const configuration = await run(ConfigurationGroup, CONFIGURATION);
      const holders = await Promise.all(groups.map((group) => run(DataGroup, group)));
      const askGroup =
        (f: string): RequestHandler =>
        (body) => {
          const group = groups.find((name) => name === body.group);
          if (group === undefined) throw new Refusal(`"group" must be one of ${groups.join(', ')}`);
          return services.requestsOf(group)[f](body);
        };
      context.clients.serve({
        ...services.requestsOf(CONFIGURATION),
        ...Object.fromEntries(KEY_REQUESTS.map((f) => [f, askGroup(f)])),
      });
      return {
        // For faults that aim at leaders, the leader of the cluster is that of the configuration group.
        status: () => ({
          ...configuration.status(),
          groups: holders.map((holder) => holder.status() as JsonObject),
        }),
      };
    },
  };
}

export const node: NodeProgram = shardedProgram(ShardGroup);
