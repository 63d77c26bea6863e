/** The options of these workloads. Targets run without a type check, so each option is checked here. */
import { UsageError } from '../../../harness/base/errors.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { FINAL } from '../../../checkers/messages/verdict.ts';
import { type Generator, delay, op, repeat, sequence, sleep } from '../../../harness/generator/index.ts';
import type { Workload } from '../../../harness/run/target.ts';
import { readEveryKey } from '../keys.ts';

/** The words that an option allows, or `ms` for a duration. */
type Allowed = readonly string[] | 'ms';

const MS_MAX = 600_000;
/** Time for the final operations, besides their waits. It is generous, because a long test leaves many keys. */
export const FINAL_MS = 60_000;
export const RETRY_MS = 250;

export function requireOptions(
  name: string,
  options: unknown,
  known: Readonly<Record<string, Allowed>>,
): void {
  const wrong = (field: string, expected: string, given: unknown): UsageError =>
    new UsageError(
      `options of the workload ${name}: ${field}expected ${expected}, got ${JSON.stringify(given)}`,
    );
  if (!isJsonObject(options) || Object.keys(options).some((field) => !Object.hasOwn(known, field)))
    throw wrong('', `{ ${Object.keys(known).join(', ')} }`, options);
  for (const [field, allowed] of Object.entries(known)) {
    const given: unknown = options[field];
    if (given === undefined) continue;
    if (allowed !== 'ms' && !allowed.includes(given as string))
      throw wrong(`${field}: `, allowed.map((word) => `'${word}'`).join(' or '), given);
    if (allowed === 'ms' && !(typeof given === 'number' && given >= 0 && given <= MS_MAX))
      throw wrong(`${field}: `, `a number from 0 to ${MS_MAX}`, given);
  }
}

export interface SettleOptions {
  /** Milliseconds for the system to catch up before the final reads. Default: 1,000. */
  readonly settleMs?: number;
}

/** Lets the system catch up, and then reads each key once. */
export function finalReads({
  settleMs = 1000,
}: SettleOptions): Pick<Workload, 'finalGenerator' | 'finalLimitMs'> {
  const reads = (): Generator => delay(RETRY_MS, repeat(op('read', FINAL)));
  return {
    finalGenerator: ({ keys }) => sequence(sleep(settleMs), readEveryKey(keys, reads)),
    finalLimitMs: settleMs + FINAL_MS,
  };
}
