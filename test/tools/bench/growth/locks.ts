import { client as coordination } from '../../../../targets/coordination/client.ts';
import { client as leaseLock } from '../../../../targets/lease-lock/service.ts';
import { resourceOf } from '../../../../targets/lib/guarded-resource/roles.ts';
import { client as redlock } from '../../../../targets/redlock/service.ts';
import { type Exercise, succeeding } from '../growth.ts';

const CLIENTS = { 'lease-lock': leaseLock, redlock, coordination };

export const exercises: Exercise[] = Object.entries(CLIENTS).map(([target, client]) => ({
  target,
  rounds: 1000,
  open(context) {
    const perform = succeeding(client(context));
    return async (round) => {
      const key = round % 3;
      const { token } = await perform({ f: 'acquire', key, value: null });
      // The workloads' own update makes the value longer each time.
      const write = { key, token, id: `${round}`, holder: 'me', base: 0, value: round };
      const reply = await context.call(resourceOf(context.nodes), 'write', write, 1000);
      if (reply.kind !== 'answer') throw new Error(reply.error);
      await perform({ f: 'release', key, value: null });
    };
  },
}));
