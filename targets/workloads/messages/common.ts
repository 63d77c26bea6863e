/** What the workloads of streams, queues and idempotent requests share: their options, keys and final reads. */
import { UsageError } from '../../../harness/base/errors.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { FINAL } from '../../../checkers/messages/verdict.ts';
import {
  type Generator,
  concurrentKeys,
  delay,
  eachThread,
  op,
  repeat,
  sequence,
  sleep,
  untilOk,
} from '../../../harness/generator/index.ts';
import type { Workload, WorkloadOptions } from '../../../harness/run/target/workload.ts';
import { limitKeyLife } from '../key-life.ts';

/** The words that an option allows, its range, `ms` for a duration, or `any` if the caller checks it. */
type Allowed =
  | readonly (string | boolean)[]
  | { readonly least: number; readonly most: number }
  | 'ms'
  | 'any';

const MS_MAX = 600_000;
/** Time for the final operations, besides their waits. It is generous, because a long test leaves many keys. */
export const FINAL_MS = 60_000;
export const RETRY_MS = 250;
/** The rate is limited because the final operations take longer the more keys a run has used. */
export const RATE = 100;
const OPERATIONS_PER_KEY = 200;

/** Targets run without a type check, so each option is checked here. */
export function requireOptions(
  name: string,
  options: unknown,
  known: Readonly<Record<string, Allowed>>,
): void {
  const invalid = (expected: string, given: unknown, field?: string): UsageError => {
    const place = field === undefined ? name : `${name}: ${field}`;
    return new UsageError(
      `options of the workload ${place}: expected ${expected}, got ${JSON.stringify(given)}`,
    );
  };
  if (!isJsonObject(options) || Object.keys(options).some((field) => !Object.hasOwn(known, field)))
    throw invalid(`{ ${Object.keys(known).join(', ')} }`, options);
  for (const [field, allowed] of Object.entries(known)) {
    const given: unknown = options[field];
    if (given === undefined || allowed === 'any') continue;
    const rule = allowed === 'ms' ? { least: 0, most: MS_MAX } : allowed;
    if ('least' in rule) {
      const isInRange = typeof given === 'number' && given >= rule.least && given <= rule.most;
      if (!isInRange) throw invalid(`a number from ${rule.least} to ${rule.most}`, given, field);
    } else if (!rule.includes(given as string)) {
      const words = rule.map((word) => (typeof word === 'string' ? `'${word}'` : word));
      throw invalid(words.join(' or '), given, field);
    }
  }
}

/** The options of `stream.with()`, which `queue` and `idempotent` also accept. */
export interface SettleOptions {
  /** How long the system may take until the final reads show all writes, in ms. At most 600,000. Default: 1,000. */
  readonly settleMs?: number;
}

export const settleMsOf = ({ settleMs = 1000 }: SettleOptions): number => settleMs;

/**
 * Splits the clients between two keys, and moves on to new ones after a while. Unlike `onManyKeys`, it sets no clients
 * aside for reads, and allows any number of unknown outcomes: these checkers need neither.
 */
export function onTwoKeys(options: WorkloadOptions, operations: Generator): Generator {
  const onOneKey = limitKeyLife(OPERATIONS_PER_KEY, operations);
  return concurrentKeys(
    Math.ceil(options.concurrency / 2),
    (index) => index,
    () => onOneKey,
  );
}

/**
 * Lets the system catch up, and then reads each key until one read succeeds. Up to `readersMax` clients ask at once,
 * because each may reach another replica, and a loss may show on only one.
 */
export function finalReads(
  f: string,
  readersMax: number,
  options: SettleOptions,
): Pick<Workload, 'finalGenerator' | 'finalLimitMs'> {
  const settleMs = settleMsOf(options);
  const reads = untilOk(eachThread(delay(RETRY_MS, repeat(op(f, FINAL)))));
  return {
    finalGenerator: ({ keys, nodes }) =>
      sequence(
        sleep(settleMs),
        concurrentKeys(Math.min(nodes?.length ?? 1, readersMax), keys, () => reads),
      ),
    finalLimitMs: settleMs + FINAL_MS,
  };
}
