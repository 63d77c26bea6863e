/**
 * The eventually consistent workloads: two sets and two counters. Clients update and read one object. After the faults,
 * the nodes get time to converge, and then every node that serves clients is read, even if none has used it.
 */
import { z } from 'zod';
import { FINAL_READ, eventualCounter, eventualSetTimed } from '../../checkers/workloads/eventual.ts';
import { formatCount } from '../../harness/base/words.ts';
import {
  type Generator,
  fromFunction,
  mix,
  nothing,
  onThreads,
  op,
  phases,
  repeat,
  reserve,
  sequence,
  sleep,
  untilOk,
} from '../../harness/generator/index.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { TOPOLOGIES, neighbours } from './topology.ts';
import {
  type Adjustable,
  type Request,
  type Requests,
  VALUE,
  adjustable,
  listOf,
  workloadOf,
} from './workload.ts';

/** The default is Maelstrom's. The wait and the final reads together may take 15 s. */
export const SETTLING = z.strictObject({
  /** How long nodes may take to converge before the final reads, in milliseconds. At most 12,000. Default: 10,000. */
  settleMs: z.number().min(0).max(12_000).default(10_000),
});
/** A read returns the whole set. After this many operations reads become rarer, so the history grows linearly. */
const THINNED_AFTER = 3000;
const DELTA_MAX = 5;

/**
 * Rare reads miss the last moments in which a node lacks an element, and leave more room for additions. People compare
 * both figures with limits. A tenth more operations lose less than 0.5% of the reads, so a test of 30 s is still timed.
 */
const eventualSet = eventualSetTimed({
  operationsMax: 1.1 * THINNED_AFTER,
  whyNot:
    'not measured, and messages per operation are overestimated, because clients read less often ' +
    `after ${formatCount(THINNED_AFTER)} operations; run a shorter test`,
});

function readEveryNode(settleMs: number): NonNullable<Workload['finalGenerator']> {
  return ({ concurrency, nodes = [], clientNodes = nodes }) => {
    const reads = clientNodes.map((node) => untilOk(repeat(op(FINAL_READ, node))));
    const shares = Map.groupBy(reads, (_, place) => place % concurrency);
    return phases(
      sleep(settleMs),
      reserve(
        [...shares.values()].map((own) => [1, sequence(...own)]),
        nothing,
      ),
    );
  };
}

function readsOf(...result: NonNullable<Request['result']>): Requests {
  return {
    read: () => ({ type: 'read', result }),
    [FINAL_READ]: ({ value }) => ({ type: 'read', to: [value as NodeId], result }),
  };
}

const READS = {
  read: "returns the current value on the client's node",
  [FINAL_READ]: '{ value: node } reads the final value on the given node',
};

function addAndRead(f: string): Generator {
  return fromFunction((index, { random }) =>
    random.chance(Math.min(1, THINNED_AFTER / index) / 2) ? { f: 'read', value: null } : { f, value: index },
  );
}

const announceTopology = onThreads((thread) => thread === 0, untilOk(repeat(op('topology'))));

export const broadcast = adjustable(
  SETTLING.extend({
    /** Which nodes the `topology` message names as neighbours. Default: `grid`. */
    topology: z.enum(TOPOLOGIES).default('grid'),
  }),
  ({ topology, settleMs }) =>
    workloadOf({
      name: 'broadcast',
      summary: 'broadcast messages through any node; every message must reach all nodes',
      operations: {
        topology: 'sends each node the list of its neighbours',
        broadcast: '{ value } broadcasts the value as a new message',
        ...READS,
      },
      generator: () => phases(announceTopology, addAndRead('broadcast')),
      finalGenerator: readEveryNode(settleMs),
      requests: {
        topology: (_, nodes) => ({
          type: 'topology',
          to: nodes,
          body: { topology: neighbours(topology, nodes) },
        }),
        broadcast: ({ value }) => ({ type: 'broadcast', body: { message: value } }),
        ...readsOf('messages', listOf(VALUE)),
      },
      checkers: [eventualSet],
    }),
);

export const gSet = adjustable(SETTLING, ({ settleMs }) =>
  workloadOf({
    name: 'g-set',
    summary: 'add elements to a grow-only set; every element must reach all nodes',
    operations: { add: '{ value } adds the element', ...READS },
    generator: () => addAndRead('add'),
    finalGenerator: readEveryNode(settleMs),
    requests: {
      add: ({ value }) => ({ type: 'add', body: { element: value } }),
      ...readsOf('value', listOf(VALUE)),
    },
    checkers: [eventualSet],
  }),
);

function counter(name: string, least: number): Adjustable<z.input<typeof SETTLING>> {
  const add = op('add', (random) => least + random.int(DELTA_MAX - least + 1));
  return adjustable(SETTLING, ({ settleMs }) =>
    workloadOf({
      name,
      summary: `add to a counter (${least} to ${DELTA_MAX} each time); all nodes must eventually return the sum`,
      operations: { add: '{ value } adds an integer to the counter', ...READS },
      generator: () => mix(repeat(add), repeat(op('read'))),
      finalGenerator: readEveryNode(settleMs),
      requests: {
        add: ({ value }) => ({ type: 'add', body: { delta: value } }),
        ...readsOf('value', z.int()),
      },
      checkers: [eventualCounter],
    }),
  );
}

export const gCounter = counter('g-counter', 0);
export const pnCounter = counter('pn-counter', -DELTA_MAX);
