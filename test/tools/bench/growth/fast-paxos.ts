import { fastClient } from '../../../../targets/fast-paxos/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

/** A node keeps the answers to its last 4,096 requests, so a usual test must have that many. */
export const exercises: Exercise[] = [
  {
    target: 'fast-paxos',
    rounds: 1500,
    open(context) {
      const perform = succeeding(fastClient(context));
      return async (round) => {
        await perform({ f: 'write', key: round % 10, value: round });
        await perform({ f: 'read', key: round % 10, value: null });
        await perform({ f: 'delete', key: round % 10, value: null });
      };
    },
  },
];
