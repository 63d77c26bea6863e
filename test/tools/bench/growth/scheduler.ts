/** Each round ends a job in each way, and a schedule. Their timers are far away, so stale ones would pile up. */
import { client } from '../../../../targets/scheduler/client.ts';
import { type Exercise, succeeding } from '../growth.ts';

const LONG = { visibilityMs: 86_400_000, attemptsMax: 1 };

export const exercises: Exercise[] = [
  {
    target: 'scheduler',
    rounds: 100,
    // A short log, so that the records decide the size.
    options: { snapshotThreshold: 200, snapshotTrailing: 50 },
    open(context) {
      const perform = succeeding(client(context));
      const act = (f: string, value: object) => perform({ f, value });
      return async (round) => {
        for (const end of ['ack', 'fail']) {
          await act('submit', { id: `${end} ${round}`, ...LONG });
          await act('work', { token: `${end} ${round}`, holdMs: 0, end });
        }
        await act('submit', { id: `cancel ${round}`, delayMs: LONG.visibilityMs });
        await act('cancel', { id: `cancel ${round}` });
        const recurs = { everySeconds: 30, times: 1 };
        await act('schedule', { id: `tick ${round}`, function: 'sum', input: [], recurs });
        await act('unschedule', { id: `tick ${round}` });
      };
    },
  },
];
