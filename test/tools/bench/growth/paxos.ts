import { consensusClient } from '../../../../targets/paxos/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

/** Each read of an undecided key takes a new ballot, which every acceptor writes down. */
export const exercises: Exercise[] = [
  {
    target: 'paxos',
    rounds: 2500,
    open(context) {
      const perform = succeeding(consensusClient(context));
      return async (round) => {
        await perform({ f: 'propose', key: round % 10, value: round });
        await perform({ f: 'read', key: `undecided ${round % 10}`, value: null });
      };
    },
  },
];
