import { client } from '../../../../targets/sharded-kv/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

/** Shards move all the time. Each round has a new key, so the state would grow if `delete` left anything behind. */
export const exercises: Exercise[] = [
  {
    target: 'sharded-kv',
    rounds: 400,
    // The configuration group gets two entries a second, and should compact its log within a usual test too.
    options: { raft: { snapshotThreshold: 20, snapshotTrailing: 10 } },
    open(context) {
      const perform = succeeding(client(context));
      return async (round) => {
        await perform({ f: 'write', key: round, value: round });
        await perform({ f: 'delete', key: round, value: null });
      };
    },
  },
];
