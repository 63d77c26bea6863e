import { client } from '../../../../targets/lib/transactions/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

export const exercises: Exercise[] = ['two-phase-commit', 'three-phase-commit'].map((target) => ({
  target,
  rounds: 600,
  open(context) {
    const own = client(context);
    const perform = succeeding(own);
    return async (round) => {
      const [key, passing] = [round % 10, `passing ${round}`];
      await perform({
        f: 'txn',
        value: [
          ['w', key, round],
          ['w', passing, round],
        ],
      });
      await perform({
        f: 'txn',
        value: [['begin'], ['r', key, null], ['delete', passing, null], ['commit']],
      });
      await own.invoke({ f: 'txn', value: [['begin'], ['w', key, 0], ['abort']] }, 10_000);
    };
  },
}));
