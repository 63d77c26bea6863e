/**
 * Requests for a load balancer. Many clients ask for one popular key, and the others for any key. A balancer that
 * always sends a key to the same backend overloads the backend of the popular one. The popular key changes now and
 * then, so that the load moves among the backends.
 */
import { loadBalance } from '../../checkers/placement/load-balance.ts';
import { placement } from '../../checkers/placement/placement.ts';
import { keyAffinity } from '../../checkers/placement/key-affinity.ts';
import { ownAnswer } from '../../checkers/workloads/own-answer.ts';
import type { Random } from '../../harness/base/random.ts';
import { fromFunction, onKey, op, repeat } from '../../harness/generator/index.ts';
import type { Workload, WorkloadOptions } from '../../harness/run/target/workload.ts';
import { beginningOf, large } from '../lib/large-values.ts';
import { HashRing } from '../lib/rings/ring.ts';
import { VALUE_BYTES_MAX } from '../lib/sizes.ts';
import { numbered, retried } from './keys.ts';

/** The bound for loads: no backend may have more than 1 + ε times the mean. */
export const EPSILON = 0.25;
const KEYS = 1000;
const POPULAR_SHARE = 0.7;
const POPULAR_FOR = 50;

function pickKey(index: number, random: Random, { contention = 1, keyLife = 1 }: WorkloadOptions): string {
  const isPopular = random.next() < POPULAR_SHARE ** (1 / contention);
  return isPopular ? `popular/${Math.floor(index / (POPULAR_FOR * keyLife))}` : `key/${random.int(KEYS)}`;
}

export const hotKeys: Workload = {
  name: 'hot-keys',
  summary: 'send requests through a load balancer, most of them for one popular key',
  operations: {
    request: '{ value: key } sends a request through the load balancer; returns { backend, cached }',
  },
  generator: (options) =>
    fromFunction((index, { random }) => ({ f: 'request', value: pickKey(index, random, options) })),
  progressGenerator: () => retried(repeat(op('request', 'progress'))),
  checkers: [
    loadBalance({ epsilon: EPSILON }),
    placement,
    keyAffinity({ epsilon: EPSILON, ringOf: (backends) => new HashRing(backends) }),
  ],
};

/** Large bodies cost much time, so they come in a few bursts, which begin with these requests. */
const BURSTS = [10, 300];
const BURST_LENGTH = 3;
/** The limit applies to the JSON text, which includes two quotes. */
const LARGEST = VALUE_BYTES_MAX - 2;

export const bodies: Workload = {
  ...hotKeys,
  name: 'bodies',
  summary: 'run the hot-keys workload with a body in each request, and bursts of large bodies',
  operations: {
    send: '{ key, value } sends the value as a request body through the load balancer; returns the response body',
  },
  generator: (options) =>
    fromFunction((index, { random }) => {
      const isLarge = BURSTS.some((first) => index >= first && index < first + BURST_LENGTH);
      const bytes = index % BURST_LENGTH === 0 ? LARGEST : LARGEST / 2;
      const body = isLarge ? large(index, bytes) : { number: index };
      return { f: 'send', key: pickKey(index, random, options), value: body };
    }),
  progressGenerator: () => onKey('progress', retried(numbered('send'))),
  checkers: [...hotKeys.checkers, ownAnswer(beginningOf)],
};
