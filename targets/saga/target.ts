/** Sagas as a target: an orchestrator, three services, and broken variants of both. */
import { requestsIn } from '../../checkers/commit/saga/evidence.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { pairCalls } from '../../harness/history/operation.ts';
import { canonical } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { logged, noNodeFails, progressOf, narrowTo, safe, variantsBeside } from '../lib/claims.ts';
import { OPENING_BALANCE, transfer } from '../workloads/transfer.ts';
import { trip, tripByEvents } from '../workloads/trip.ts';
import { plans } from '../workloads/saga-plans.ts';
import { client } from './client.ts';
import { OUTCOMES_KEPT } from './saga-log.ts';

const compensated: Need = {
  unmet: 'the run never had to undo a saga step',
  remedy: 'run longer',
  isMet: (run) => logged(run, 'step').some(({ kind }) => kind === 'undone'),
};

const latePivot: Need = {
  unmet: "the run never had a saga's pivot step respond late",
  remedy: 'use --nemesis partition with --workload trip or plans',
  isMet: (run) => logged(run, 'late-pivot').length > 0,
};

const repeatedSaga: Need = {
  unmet: 'the run never had a retry of a completed saga succeed',
  remedy: 'use --workload plans',
  isMet({ history }) {
    // A copy that failed or got no answer may never have reached a node.
    const done = requestsIn(history).filter(({ call }) => call.completion?.type === 'ok');
    return new Set(done.map(({ id, content }) => canonical([id, content]))).size < done.length;
  },
};

const readDuringTransfer: Need = {
  unmet: 'the run never had a read overlap a transfer',
  remedy: 'run longer, with several clients',
  isMet({ history }) {
    // A read that was refused because of a lock counts too. Calls come in order of invocation, so a call overlaps an
    // earlier one if it begins before that one ends.
    const ends = new Map<string, number>();
    for (const { invoke, completion } of pairCalls(history)) {
      if (completion === undefined || (invoke.f !== 'read' && invoke.f !== 'transfer')) continue;
      const other = invoke.f === 'read' ? 'transfer' : 'read';
      const slot = canonical([invoke.f, invoke.key ?? null]);
      const otherSlot = canonical([other, invoke.key ?? null]);
      if (invoke.index < (ends.get(otherSlot) ?? 0)) return true;
      ends.set(slot, Math.max(completion.index, ends.get(slot) ?? 0));
    }
    return false;
  },
};

export default defineTarget({
  name: 'saga',
  summary:
    'Sagas across three services, driven by an orchestrator or by events, with optional semantic locks.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 4,
  hasNoElections: true,
  nodesMin: 4,
  // Every service has its own seats, so each node is needed.
  mayMiss: () => 0,
  // `openings` has the opening amount of each kind of item.
  options: { openings: { seat: 5, room: 3, car: 5, account: OPENING_BALANCE }, outcomesKept: 60 },
  upOptions: { outcomesKept: OUTCOMES_KEPT },
  searchOptions: { outcomesKept: { least: 1, most: 60 } },
  client,
  workloads: [trip, tripByEvents, transfer, plans],
  checkers: [progress],
  claims: [
    safe('every saga is done or compensated as a whole, and each effect happens once', 'saga', compensated),
    narrowTo(
      ['saga with a repeated effect', 'wrong amount'],
      safe('each effect of a saga happens once', 'saga'),
    ),
    narrowTo(
      ['saga with a compensated pivot'],
      safe('a pivot that is done is never compensated', 'saga', latePivot),
    ),
    narrowTo(
      ['saga with a repeated effect'],
      safe('a repeated request has no second effect', 'saga', repeatedSaga),
    ),
    safe('sagas with semantic locks are isolated', 'bank', readDuringTransfer),
    noNodeFails,
    progressOf('cluster'),
  ],
  variants: variantsBeside(import.meta.url, {
    'effect-before-log': ['The orchestrator logs a saga step after running it instead of before.', 'saga'],
    'repeated-compensation': [
      'Compensations have no idempotency key, so a retry undoes a step twice.',
      'saga',
    ],
    'no-semantic-locks': ['The services ignore the locks that should isolate sagas from each other.', 'bank'],
    'forgotten-refusal': ['A delayed duplicate of a rejected saga step takes effect.', 'saga'],
    'volatile-keys': ['A service forgets its idempotency keys when it restarts.', 'saga'],
    'forward-compensation': [
      'Saga steps are compensated in their original order instead of in reverse.',
      'saga',
    ],
    'compensated-pivot': [
      "A saga's pivot step (its point of no return) is compensated if its response is late.",
      'saga',
    ],
    'ignored-ticket': [
      "A delayed duplicate request runs a saga again after the saga's record was purged.",
      'saga',
    ],
  }),
});
