/**
 * Leader elections. Candidates campaign, and the winner writes to a resource until it resigns or its session expires.
 * Other clients ask who leads. Leadership is a lock, so the checkers of locks apply. In addition, an observer must
 * never see an earlier leader after a later one.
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
import { attempts, byContenders, RELEASED_WITHIN_MS, pickThinkTime, withObserver } from './contention.ts';
import { READ_RESOURCE, UPDATE_RESOURCE } from './lock.ts';

/** The candidates of one election, and one observer. */
const CONTENDERS = 4;

const update = op('update', pickThinkTime);
const queryLeader = op('leader');

const leading: Generator = cycle(
  sequence(
    untilOk(repeat(op('campaign'))),
    update,
    once(weightedMix([3, update], [2, op('renew')], [2, queryLeader])),
    once(weightedMix([5, op('resign')], [1, update])),
  ),
);

/** After the faults, one client performs every operation of a leader, in case the faults left no time for that. */
const finalOperations: Generator = sequence(
  attempts(op('campaign')),
  attempts(queryLeader),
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
    update: UPDATE_RESOURCE,
    leader: '{ key } returns { leader, token }, both null if there is no leader',
    read: READ_RESOURCE,
  },
  generator: (options) => byContenders(options, withObserver(queryLeader, leading), CONTENDERS),
  progressGenerator: () => onKey('progress', attempts(op('campaign'))),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => finalOperations),
  checkers: [mutualExclusion, leaderObservations, fencing, lostUpdate, eventualRelease(RELEASED_WITHIN_MS)],
};
