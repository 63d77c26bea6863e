import { logClient } from '../../../../targets/lib/replicated-log/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

export const exercises: Exercise[] = ['raft', 'multi-paxos'].map((target) => ({
  target,
  rounds: 1000,
  open(context) {
    const perform = succeeding(logClient(context));
    return async (round) => {
      await perform({ f: 'write', key: round % 10, value: round });
      await perform({ f: 'read', key: round % 10, value: null });
    };
  },
}));
