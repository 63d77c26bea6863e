/**
 * Idempotent requests, such as payments. Each key is an account that gets three requests, and the workload repeats
 * them. A key has so few operations that a failure is small from the start. The amounts are 1, 10 and 100, so each
 * digit of a total counts the effects of one request.
 */
import { idempotence } from '../../../checkers/messages/idempotence.ts';
import type { Json } from '../../../harness/base/json.ts';
import {
  type Generator,
  concurrentKeys,
  defer,
  op,
  phases,
  repeat,
  reserve,
  sequence,
  sleep,
  steppable,
  untilOk,
} from '../../../harness/generator/index.ts';
import { pairCalls } from '../../../harness/history/operation.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import type { Need } from '../../../harness/run/target/claim.ts';
import { numberedKeys, updateAndRead } from '../keys.ts';
import { type SettleOptions, finalReads, requireOptions } from './common.ts';

/** The options of `idempotent.with()`. */
export interface IdempotentOptions extends SettleOptions {
  /**
   * Selects which requests a client repeats. With `after-unknown`, the client retries only until the request succeeds.
   * With `always` (default), it also sends two copies at the same time, and repeats requests that have succeeded.
   */
  readonly repeat?: 'always' | 'after-unknown';
}

const OPERATIONS = {
  request: {
    does:
      "{ key, value } adds the value to the key's total; " +
      'repeating the same key and value must have no further effect',
    value: is.number,
  },
  read: { does: "{ key } returns the key's total, initially 0", returns: is.either(is.number, is.null) },
};

type Requests = TypedWorkload<'idempotent', typeof OPERATIONS, 'idempotence'>;

export type IdempotentWorkload = Requests & {
  /**
   * Returns a copy of this workload with the given options. Throws a UsageError if an option is invalid.
   *
   * @example idempotent.with({ repeat: 'after-unknown' })
   */
  with(options: IdempotentOptions): Requests;
};

/** The pauses before the retries of a request. They grow, so that a few retries outlast a node's restart. */
const BACKOFF_MS = [100, 400, 1500, 4000];
/** The mean pause before each key. It sets the pace, because a rate would separate the requests that must race. */
const PAUSE_MS = 300;

/** The amounts of a key's requests, round by round, with a column for each of its clients. */
// prettier-ignore
const ROUNDS = {
  'after-unknown': [[1], [10], [100]],
  always: [[1, 1], [10, 100], [100, 1]],
};

/** A search in steps repeats each request many times, also after a failover. */
const IN_STEPS = {
  updates: repeat(op('request', (random) => random.pick(ROUNDS['after-unknown'].flat()))),
  reads: repeat(op('read')),
};

function sendWithRetries(amount: number): Generator {
  const request = op('request', amount);
  return untilOk(phases(request, ...BACKOFF_MS.flatMap((ms) => [sleep(ms), request])));
}

function round(amounts: readonly number[]): Generator {
  const sends = amounts.map(sendWithRetries);
  // With an odd number of clients, one is alone.
  return defer(({ threads }) =>
    threads.length === 1 ? sequence(...sends) : reserve([[1, sends[0]]], sends[1]),
  );
}

function createWorkload(options: IdempotentOptions): Requests {
  requireOptions('idempotent', options, { repeat: Object.keys(ROUNDS), settleMs: 'ms' });
  const rounds = ROUNDS[options.repeat ?? 'always'];
  const onAccount = phases(
    defer(({ random }) => sleep(random.between(0, 2 * PAUSE_MS))),
    ...rounds.map(round),
    op('read'),
  );
  const accounts = concurrentKeys(rounds[0].length, numberedKeys, () => onAccount);
  return defineWorkload({
    name: 'idempotent',
    summary: 'repeat requests with the same idempotency key; each request must take effect only once',
    operations: OPERATIONS,
    // Steps repeat requests that have succeeded, which a system may forbid.
    generator: () =>
      options.repeat === 'after-unknown' ? accounts : steppable(accounts, (key) => ({ key, ...IN_STEPS })),
    progressGenerator: () => updateAndRead(repeat(op('request', 1))),
    // There are too many accounts to read each of them several times.
    ...finalReads('read', 1, options),
    checkers: [idempotence],
  });
}

/**
 * A workload that checks that requests repeated with the same `requestKey` take effect only once. The client must
 * implement `request` and `read`.
 */
export const idempotent: IdempotentWorkload = { ...createWorkload({}), with: createWorkload };

/**
 * Returns the idempotency key for a call of `request`. The key is unique to the request, and the same for all its
 * retries. On a cluster that holds data from other runs, the key starts with the run's ID, as `call.key` does.
 *
 * @example request: (call) => pay({ account: call.key, amount: call.value, idempotencyKey: requestKey(call) })
 */
export function requestKey({ key, value }: { readonly key: Json; readonly value: Json }): string {
  return [key, value].map((part) => (typeof part === 'string' ? part : JSON.stringify(part))).join('-');
}

/** An item for a claim's `needs`, which is met if a request had an unknown outcome and its retry succeeded. */
export const retriedAfterUnknown: Need = {
  unmet: 'the run never retried a request with an unknown outcome',
  remedy: 'add --nemesis clients',
  isMet({ history }) {
    const unknown = new Set<string>();
    for (const { invoke, completion } of pairCalls(history)) {
      if (invoke.f !== 'request') continue;
      const request = requestKey({ key: null, ...invoke });
      if (completion?.type === 'ok' && unknown.has(request)) return true;
      if (completion?.type === 'info') unknown.add(request);
    }
    return false;
  },
};
