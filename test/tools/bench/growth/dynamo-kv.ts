import { client } from '../../../../targets/dynamo-kv/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

export const exercises: Exercise[] = [
  {
    target: 'dynamo-kv',
    rounds: 500,
    open(context) {
      const [one, other] = [succeeding(client(context)), succeeding(client(context))];
      return async (round) => {
        // Two clients that never read leave gaps in each other's contexts.
        for (const perform of [one, other]) await perform({ f: 'write', key: round % 3, value: round });
        // Each round leaves a tombstone under a new key.
        const perform = succeeding(client(context));
        await perform({ f: 'write', key: ['once', round], value: round });
        await perform({ f: 'delete', key: ['once', round], value: null });
      };
    },
  },
];
