import { client } from '../../../../targets/cache/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

export const exercises: Exercise[] = [
  {
    target: 'cache',
    rounds: 500,
    options: { keysMax: 50 },
    open(context) {
      const [aside, through] = [0, 1].map((process) => succeeding(client({ ...context, process })));
      return async (round) => {
        await through({ f: 'write', key: round % 10, value: round });
        await aside({ f: 'read', key: round % 10, value: null });
        // A deleted key must leave nothing behind.
        await aside({ f: 'write', key: `once/${round}`, value: round });
        await through({ f: 'delete', key: `once/${round}`, value: null });
      };
    },
  },
];
