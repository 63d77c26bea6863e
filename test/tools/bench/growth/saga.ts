import { client } from '../../../../targets/saga/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

const SERVICES = ['flights', 'hotels', 'cars'];

export const exercises: Exercise[] = [
  {
    target: 'saga',
    rounds: 600,
    open(context) {
      const perform = succeeding(client(context));
      return async (round) => {
        const steps = SERVICES.map((at) => ({ step: at, at, item: `account/${round % 10}`, add: 0 }));
        const sequence = [...steps.slice(round % 3), ...steps.slice(0, round % 3)];
        await perform({ f: 'trip', value: { id: `a${round}`, plan: { sequence }, isolated: true } });
        await perform({ f: 'trip', value: { id: `b${round}`, plan: { sequence }, choreographed: true } });
      };
    },
  },
];
