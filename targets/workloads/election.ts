/**
 * Leader elections. Candidates campaign, and the winner writes to a resource that only the leader may change.
 * It leads until it resigns, forgets to, or sleeps past the end of its session; then the next candidate
 * leads. Other clients ask for the leader.
 *
 * Leadership is a lock, so the same checks apply. In addition, the leaders that observers see must never go
 * back to an earlier one.
 */
import { leaderObservations } from '../../checkers/coordination/leader-observations.ts';
import { eventualRelease } from '../../checkers/locks/eventual-release.ts';
import { fencing } from '../../checkers/locks/fencing.ts';
import { lostUpdate } from '../../checkers/locks/lost-update.ts';
import { mutualExclusion } from '../../checkers/locks/mutual-exclusion.ts';
import {
  type Generator,
  concurrentKeys,
  cycle,
  once,
  onKey,
  op,
  repeat,
  sequence,
  untilOk,
  weightedMix,
} from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { attempts, byContenders, RELEASED_WITHIN_MS, thought, withObserver } from './contention.ts';

/** The candidates of one election, and one observer. */
const CONTENDERS = 4;

const update = op('update', thought);
const look = op('leader');

/** One candidate: campaigns, leads, and usually resigns. */
const leading: Generator = cycle(
  sequence(
    untilOk(repeat(op('campaign'))),
    update,
    once(weightedMix([3, update], [2, op('renew')], [2, look])),
    once(weightedMix([5, op('resign')], [1, update])),
  ),
);

/**
 * After the faults are healed, one client completes every step of a leader, in case the faults left no time
 * for it.
 */
const lastly: Generator = sequence(
  attempts(op('campaign')),
  attempts(look),
  op('update', { think: 0 }),
  op('renew'),
  attempts(op('read')),
  op('resign'),
);

export const election: Workload = {
  name: 'election',
  summary:
    'campaign to become the leader, or look up the current leader; ' +
    'some leaders keep working after their session expires',
  operations: {
    campaign:
      '{ key } waits until the client is elected leader; returns { token, untilMs }; `token` is the ' +
      'fencing token; the leadership lasts for `untilMs` ms after its request',
    renew: "{ key } extends the client's leadership; returns { token, untilMs }",
    resign: "{ key } gives up the client's leadership",
    update:
      '{ key, value: { think } } reads the resource, waits `think` times the lease time, and ' +
      'writes; returns { id, token, base, version }',
    leader: '{ key } returns { leader, token }, both null if there is no leader',
    read: '{ key } returns the resource: { value, version, effects }',
  },
  generator: (options) => byContenders(options, withObserver(look, leading), CONTENDERS),
  progressGenerator: () => onKey('progress', attempts(op('campaign'))),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => lastly),
  checkers: [mutualExclusion, leaderObservations, fencing, lostUpdate, eventualRelease(RELEASED_WITHIN_MS)],
};
