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
 * Latencies and messages per operation are measured only while reads are frequent, because rare reads distort both.
 * Up to a tenth beyond `THINNED_AFTER`, less than 0.5% of the reads are missing, so a test of 30 s is still measured.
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
    const readsByThread = Map.groupBy(reads, (_, index) => index % concurrency);
    const threads = [...readsByThread.values()].map((group): [number, Generator] => [1, sequence(...group)]);
    return phases(sleep(settleMs), reserve(threads, nothing));
  };
}

function readRequests(...result: NonNullable<Request['result']>): Requests {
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
  return fromFunction((index, { random }) => {
    const readShare = Math.min(1, THINNED_AFTER / index) / 2;
    return random.chance(readShare) ? { f: 'read', value: null } : { f, value: index };
  });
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
        ...readRequests('messages', listOf(VALUE)),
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
      ...readRequests('value', listOf(VALUE)),
    },
    checkers: [eventualSet],
  }),
);

function counter(name: string, deltaMin: number): Adjustable<z.input<typeof SETTLING>> {
  const add = op('add', (random) => deltaMin + random.int(DELTA_MAX - deltaMin + 1));
  return adjustable(SETTLING, ({ settleMs }) =>
    workloadOf({
      name,
      summary: `add to a counter (${deltaMin} to ${DELTA_MAX} each time); all nodes must eventually return the sum`,
      operations: { add: '{ value } adds an integer to the counter', ...READS },
      generator: () => mix(repeat(add), repeat(op('read'))),
      finalGenerator: readEveryNode(settleMs),
      requests: {
        add: ({ value }) => ({ type: 'add', body: { delta: value } }),
        ...readRequests('value', z.int()),
      },
      checkers: [eventualCounter],
    }),
  );
}

export const gCounter = counter('g-counter', 0);
export const pnCounter = counter('pn-counter', -DELTA_MAX);
