import { registerClient } from '../../../../targets/abd-register/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

export const exercises: Exercise[] = ['abd-register', 'hash-ring'].map((target) => ({
  target,
  rounds: 1000,
  open(context) {
    const perform = succeeding(registerClient(context));
    return async (round) => {
      for (const f of ['write', 'read', 'delete']) await perform({ f, key: round % 10, value: round });
    };
  },
}));
