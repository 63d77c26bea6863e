/**
 * Sessions, and the ephemeral nodes that last as long as them. Clients compete for names to register under,
 * send heartbeats, and sleep, some of them past the end of their session. Some close their session. They also
 * list the registered names.
 */
import { sessions as sessionsChecker } from '../../checkers/coordination/sessions.ts';
import {
  type Generator,
  concurrentKeys,
  cycle,
  once,
  op,
  repeat,
  sequence,
  sleep,
  weightedMix,
} from '../../harness/generator/index.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { TTL_MS } from '../lib/guarded-resource/lock-service.ts';
import { updateAndRead } from './keys.ts';
import { attempts, byContenders, RELEASED_WITHIN_MS, withObserver } from './contention.ts';

/** The clients that register under one key, and one observer. */
const CONTENDERS = 4;
const NAMES = ['a', 'b', 'c', 'd'] as const;
const TOO_LONG_SHARE = 0.35;

function pickSleep(random: Random): JsonObject {
  const [low, high] = random.chance(TOO_LONG_SHARE) ? [1.1, 1.8] : [0.05, 0.7];
  return { ms: Math.round(TTL_MS * random.between(low, high)) };
}

const register = op('register', (random): JsonObject => ({ name: random.pick(NAMES) }));
const sleeping = op('sleep', pickSleep);
const list = op('list');
const touch = op('touch');

const clientLife: Generator = cycle(
  sequence(
    attempts(register),
    once(weightedMix([1, touch], [1, list], [1, sleeping])),
    once(weightedMix([3, sleeping], [1, register])),
    list,
    once(weightedMix([2, op('close')], [2, sleeping], [1, touch])),
    list,
  ),
);

export const sessions: Workload = {
  name: 'sessions',
  summary:
    "register names that last as long as a client's session; " +
    'some clients let their session expire, and others close it',
  operations: {
    register:
      "{ key, value: { name } } creates an ephemeral node in the client's session; returns { session, " +
      'zxid, untilMs }; the session lasts for at least `untilMs` ms after the request; fails if ' +
      'the name is taken',
    touch:
      "sends a heartbeat; returns { session, untilMs }; fails with 'session-expired' if the session is over",
    close: 'ends the session; returns { session }',
    sleep:
      '{ value: { ms } } stops heartbeats for `ms` milliseconds, then sends a heartbeat; ' +
      'returns { session, expired, untilMs }; `untilMs` is absent if the session has expired',
    list: '{ key } returns the registered names: [{ name, session }, …]',
  },
  generator: (options) => byContenders(options, withObserver(list, clientLife), CONTENDERS),
  progressGenerator: () => updateAndRead(repeat(op('register', { name: 'progress' })), repeat(op('list'))),
  // After this silence every session must be over, and its nodes deleted.
  finalGenerator: ({ keys }) =>
    sequence(
      sleep(RELEASED_WITHIN_MS),
      concurrentKeys(1, keys, () => attempts(list)),
    ),
  checkers: [sessionsChecker(RELEASED_WITHIN_MS)],
};
