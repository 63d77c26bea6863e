/** A load balancer as a target: two balancers, and backends that come and go. */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import {
  CHANGE_MEMBERS,
  logged,
  membersChanged,
  noNodeFails,
  progressOf,
  narrowTo,
  safe,
  variantsBeside,
} from '../lib/claims.ts';
import { bodies, EPSILON, hotKeys } from '../workloads/hot-keys.ts';
import { client } from './client.ts';
import { REGISTRAR, type Members } from './members.ts';
import { membership } from './membership.ts';

const busyBackendLeft: Need = {
  unmet: 'the run never removed a busy backend',
  remedy: CHANGE_MEMBERS,
  isMet(run) {
    // Checks that the backend really left, because a draining backend can be added again.
    const lists = new Map(logged(run, 'backends').map(({ epoch, members }) => [epoch, members as string[]]));
    return logged(run, 'draining').some(({ epoch, backend }) =>
      [epoch, Number(epoch) + 1].some((each) => lists.get(each)?.includes(backend as string) === false),
    );
  },
};

export default defineTarget({
  name: 'load-balancer',
  summary: 'Two load balancers that spread requests over backends by consistent hashing with bounded loads.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  hasNoElections: true,
  nodesMin: 4,
  // One balancer and one backend are enough.
  mayMiss: () => 1,
  options: { epsilon: EPSILON, keysMax: 100 },
  upOptions: { epsilon: 0.25, keysMax: 10_000 },
  // The checkers rely on `EPSILON`, so a search does not vary it.
  searchOptions: { keysMax: { least: 1, most: 16 } },
  unrecorded: ['used'],
  invariants: {
    'no balancer is ahead of the registrar, or uses a backend that has left'(statuses) {
      if (!(REGISTRAR in statuses)) return true;
      const { epoch: newest, backends, leaving } = statuses[REGISTRAR]['members'] as Members;
      return Object.values(statuses).every(
        ({ epoch = 0, used = [] }) =>
          epoch <= newest &&
          (used as readonly NodeId[]).every((node) => backends.includes(node) || leaving.includes(node)),
      );
    },
  },
  client,
  membership,
  // A backend can only leave while both balancers run, so the other faults are mild. A backend that left joins again.
  nemesis: 'kill:one,pause:one,membership:leave',
  workloads: [hotKeys, bodies],
  checkers: [progress],
  claims: [
    narrowTo(
      ['overloaded backend'],
      safe('no backend gets much more than its share of the requests', 'load-balance'),
    ),
    narrowTo(
      ['backend removed while busy'],
      safe('a backend finishes its requests before it leaves', 'load-balance', busyBackendLeft),
    ),
    safe(
      'balancers place keys alike, and a change of members moves as few as possible',
      'placement',
      membersChanged,
    ),
    narrowTo(['different owners'], safe('balancers place keys alike', 'placement')),
    safe("a request goes to its key's owner, unless that is full or gone", 'key-affinity'),
    safe('each client gets the answer to its own body', 'own-answer'),
    noNodeFails,
    progressOf('cluster'),
  ],
  variants: variantsBeside(import.meta.url, {
    'unbounded-loads': [
      'A request always goes to the backend that owns its key, even if that backend is overloaded.',
      'load-balance',
    ],
    'no-draining': ['A backend is removed while it still has requests in progress.', 'load-balance'],
    'key-ignored': ['Requests are spread over the backends regardless of their keys.', 'key-affinity'],
  }),
});
