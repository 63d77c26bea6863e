/**
 * The common part of workloads for locks and elections: groups of clients that compete for the same lock, the
 * time that a holder thinks, and repeated attempts.
 */
import {
  concurrentKeys,
  delay,
  processLimit,
  repeat,
  untilOk,
  defer,
  eachThread,
  once,
  op,
  reserve,
  sequence,
  stagger,
  steppable,
  weightedMix,
  type Generator,
} from '../../harness/generator/index.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import type { WorkloadOptions } from '../../harness/run/target/workload.ts';
import { limitKeyLife } from './key-life.ts';
import { numberedKeys } from './keys.ts';

/** Limits the size of a resource's value, which grows with each update and is read whole. */
const OPERATIONS_PER_LOCK = 150;
export const CONTENDERS = 3;
const PROCESSES_PER_LOCK = 30;
/** Under heavier contention, even a correct lock on several servers can remain without a holder for long. */
const CONTENTION_MAX = 2;

const ATTEMPT_GAP_MS = 200;

/** The time in which an abandoned lock must become free: the longest lease of any target, plus a margin. */
export const RELEASED_WITHIN_MS = 8000;

/** Picks a think time: usually none, sometimes a part of the lease, and sometimes about a whole lease or more. */
export function pickThinkTime(random: Random): JsonObject {
  const draw = random.next();
  if (draw < 0.6) return { think: 0 };
  const [low, high] = draw < 0.85 ? [0.01, 0.6] : [0.9, 1.6];
  return { think: Math.round(100 * random.between(low, high)) / 100 };
}

/** Scales a number of contenders by the run's contention. At least two remain, so that they compete. */
export function countContenders(
  { concurrency, contention = 1 }: WorkloadOptions,
  defaultCount: number,
): number {
  return Math.min(concurrency, Math.max(2, Math.round(defaultCount * Math.min(contention, CONTENTION_MAX))));
}

/**
 * Lets each group of contenders run these operations on one key for a while. A `keyLife` below 1 has no effect,
 * because the final operations wait for each lock, and have no time for many more locks.
 */
export function byContenders(
  options: WorkloadOptions,
  operations: Generator,
  contenders = CONTENDERS,
): Generator {
  const life = Math.round(OPERATIONS_PER_LOCK * Math.max(1, options.keyLife ?? 1));
  const onOneLock = (): Generator => processLimit(PROCESSES_PER_LOCK, limitKeyLife(life, operations));
  return concurrentKeys(countContenders(options, contenders), numberedKeys, onOneLock);
}

/** Repeats the generator's first operation every `gapMs`, on any client and with new values, until one succeeds. */
export function attempts(generator: Generator, gapMs = ATTEMPT_GAP_MS): Generator {
  return untilOk(delay(gapMs, repeat(generator)));
}

export function holdLock(acquire: Generator, work: Generator): Generator {
  return sequence(
    untilOk(repeat(acquire)),
    work,
    once(weightedMix([3, work], [2, op('renew')])),
    once(weightedMix([5, op('release')], [1, work])),
  );
}

/** The final operations wait for each lock, so a search in steps uses only this many. */
const LOCKS_IN_STEPS = 5;

/**
 * Offers locks to a search in steps. `acquire` also serves as the read, because it wrongly succeeds at a node that has
 * forgotten the holder. `holding` is what a client does after it has acquired a lock.
 */
export function withLockSteps(generator: Generator, holding: Generator): Generator {
  const acquires = repeat(op('acquire'));
  return steppable(generator, (index) => ({
    key: index % LOCKS_IN_STEPS,
    updates: acquires,
    reads: acquires,
    after: () => holding,
  }));
}

const OBSERVER_GAP_MS = 60;

/** One client repeats the query, unless it is the only one. Each of the others runs its own copy of `work`. */
export function withObserver(query: Generator, work: Generator): Generator {
  return defer(({ threads }) =>
    threads.length === 1 ? work : reserve([[1, stagger(OBSERVER_GAP_MS, repeat(query))]], eachThread(work)),
  );
}
