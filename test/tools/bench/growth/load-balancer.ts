import { client } from '../../../../targets/load-balancer/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

export const exercises: Exercise[] = [
  {
    target: 'load-balancer',
    rounds: 500,
    open(context) {
      const perform = succeeding(client(context));
      return async (round) => {
        // Long keys, so that a backend that kept them all would show.
        await perform({ f: 'send', key: String(round).padEnd(500), value: round });
      };
    },
  },
];
