/** The coordination service as a target: three servers, the resource that its locks guard, and broken variants. */
import { agreement } from '../../checkers/replication/agreement.ts';
import { electionSafety } from '../../checkers/replication/election-safety.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { canonical, equal, isJsonObject } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { checked, noNodeFails, progressOf, safe, succeeded, variantsBeside } from '../lib/claims.ts';
import { lockClaims, writerWaited } from '../lib/guarded-resource/claims.ts';
import { minorityOfServers } from '../lib/guarded-resource/roles.ts';
import { LOG_DEFAULTS } from '../lib/replicated-log/options.ts';
import { raftInvariants, RULE_FIELDS } from '../raft/invariants.ts';
import { raftSearchOptions } from '../raft/options.ts';
import { election } from '../workloads/election.ts';
import { lock, optimistic } from '../workloads/lock.ts';
import { readWriteLock } from '../workloads/read-write-lock.ts';
import { sessions } from '../workloads/sessions.ts';
import { watches } from '../workloads/watches.ts';
import { nestedZnodes, znodes } from '../workloads/znodes.ts';
import { client as nameOrder } from './broken/name-order.ts';
import { client as previousSession } from './broken/previous-session.ts';
import { client } from './client.ts';

const nodeModule = moduleBeside(import.meta.url, './node');

const leaderChanged: Need = {
  unmet: 'the run never had a client see a leader change',
  remedy: 'run longer',
  isMet(run) {
    const seen = succeeded(run, 'leader').filter(
      ({ value }) => isJsonObject(value) && value['token'] !== null,
    );
    const elections = Map.groupBy(seen, ({ key = null }) => canonical(key));
    return [...elections.values()].some((calls) => calls.some(({ value }) => !equal(value, calls[0].value)));
  },
};

const sessionEnded: Need = {
  unmet: 'the run never had a client see a session end',
  remedy: 'run longer',
  isMet: (run) => Number(checked(run, 'sessions')?.details?.['over']) > 0,
};

export default defineTarget({
  name: 'coordination',
  summary: 'A service like ZooKeeper, on Raft: sessions, ephemeral nodes, watches, locks and elections.',
  nodeModule,
  nodes: 4,
  nodesMin: 2,
  mayMiss: minorityOfServers,
  // Small enough that a test of half a minute compacts logs and sends snapshots.
  options: { snapshotThreshold: 500, snapshotTrailing: 100, maxBatch: 16 },
  upOptions: { ...LOG_DEFAULTS },
  searchOptions: {
    ...raftSearchOptions(),
    // The tree is small and changes seldom.
    snapshotThreshold: { least: 1, most: 16 },
    snapshotTrailing: { least: 0, most: 2 },
    snapshotChunk: { least: 256, most: 2048 },
    // One round trip may carry a single batch. With fewer commands, 50 clients on a slow network would take so long to
    // open sessions and to leave their lines that a lock would seem stuck.
    maxBatch: { least: 4, most: 16 },
    // Each leader gives a session its full timeout, so a tenure must be longer than that.
    tenureMs: { least: 1500, most: 4000 },
  },
  unrecorded: RULE_FIELDS,
  invariants: raftInvariants(),
  client,
  workloads: [lock, optimistic, readWriteLock, election, znodes, sessions, watches, nestedZnodes],
  checkers: [electionSafety, agreement, progress],
  claims: [
    ...lockClaims,
    safe('no writes while readers hold the lock', 'reader-isolation', writerWaited),
    safe('observers never see an earlier leader again', 'leader-observations', leaderChanged),
    safe('a linearizable tree', 'linearizable'),
    safe('numbers of sequential nodes increase', 'sequential-order'),
    safe('ephemeral nodes last as long as their session', 'sessions', sessionEnded),
    safe('watches report the first change, once', 'watches'),
    safe('one leader a term', 'election-safety'),
    safe('one command an index', 'agreement'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: {
    'previous-session': {
      nodeModule,
      client: previousSession,
      mistake: 'A client treats a lock node from its previous session as its own.',
      caughtBy: 'mutual-exclusion',
    },
    'name-order': {
      nodeModule,
      client: nameOrder,
      mistake: 'Clients that wait for a lock are ordered by node name instead of by sequence number.',
      caughtBy: 'mutual-exclusion',
    },
    ...variantsBeside(import.meta.url, {
      'unconfirmed-heartbeat': [
        'A leader acknowledges session heartbeats without checking that it is still the leader.',
        'sessions',
      ],
      'instant-expiry': [
        'A new leader immediately expires sessions that were idle before its election.',
        'mutual-exclusion',
      ],
      'ephemeral-kept': ['Ephemeral nodes are not deleted when their session ends.', 'eventual-release'],
      'late-watch': [
        "A watch misses changes made between the client's read and the registration of the watch.",
        'watches',
      ],
    }),
  },
});
