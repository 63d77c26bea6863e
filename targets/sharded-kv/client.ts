/**
 * The client of the sharded store. It keeps a map of shards to groups, which may be out of date. A group that does not
 * serve a shard says so, and adds the latest map that it knows. So a client needs no other source: it starts by
 * assuming that the first group has all keys, and the answers correct it.
 */
import type { ClientContext, ClientFactory } from '../../harness/client/client.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { withLargeValues } from '../lib/large-values.ts';
import { LogClient, type Requests } from '../lib/replicated-log/client.ts';
import { LeaderSearch, type Attempts } from '../lib/replicated-log/leader-search.ts';
import { waryCalls } from '../lib/wary-calls.ts';
import { CONFIGURATION, isConfiguration, shardOf, type Configuration } from './configuration.ts';
import { MOVED } from './shard-machine.ts';

/** Longest pause before the client asks again for a shard that has not arrived at its group yet. */
const AGAIN_MS = 10;

class ShardSearch implements Requests {
  readonly #context: ClientContext;
  readonly #leaders = new Map<string, LeaderSearch>();
  #configuration: Configuration = { epoch: 0, shards: [{ group: 'group-1', since: 0 }] };

  constructor(context: ClientContext) {
    // All groups run on the same nodes, so their leader searches share what they know about silent nodes. The context
    // is inherited, not copied, because a copy would not see the members change.
    this.#context = Object.create(context, { call: { value: waryCalls(context) } }) as ClientContext;
  }

  async request(path: string, body: JsonObject, deadline: number): Promise<Attempts> {
    if (!('key' in body)) return this.#leaderOf(CONFIGURATION).request(path, body, deadline);
    let uncertain = false;
    for (;;) {
      const { epoch, shards } = this.#configuration;
      const { group } = shards[shardOf(body.key, shards.length)];
      const attempts = await this.#leaderOf(group).request(path, { ...body, group, epoch }, deadline);
      uncertain ||= attempts.uncertain;
      if (attempts.kind === 'none' || attempts.body.error !== MOVED) return { ...attempts, uncertain };
      const { configuration } = attempts.body;
      if (isConfiguration(configuration) && configuration.epoch > epoch) this.#configuration = configuration;
      else await this.#context.sleep(this.#context.random.between(0, AGAIN_MS));
    }
  }

  #leaderOf(group: string): LeaderSearch {
    return this.#leaders.getOrInsertComputed(group, () => new LeaderSearch(this.#context));
  }
}

export const client: ClientFactory = withLargeValues(
  (context) => new LogClient(context, new ShardSearch(context)),
);
