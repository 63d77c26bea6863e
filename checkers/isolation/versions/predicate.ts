/**
 * Predicates: conditions on values that a transaction searches by, as in Elle's closed-predicate workload. A key that
 * was not inserted yet, or was deleted, has no value. It holds nil, which matches no predicate.
 */
import { isDecimal, modulo, type Decimal } from '../../../harness/base/decimal.ts';
import { equal, type Json } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';

export interface Predicate {
  /** What it looks for, as in `all values = 0`. */
  readonly name: string;
  readonly matches: (value: Json) => boolean;
}

export const ALL_VALUES: Predicate = { name: 'all values', matches: (value) => value !== null };

/** Reads `"true"`, `["=", value]` or `["mod", divisor, remainder]`. Undefined if it is none of these. */
export function readPredicate(given: Json): Predicate | undefined {
  if (given === 'true') return ALL_VALUES;
  if (!Array.isArray(given)) return undefined;
  const [f, first, second] = given as readonly Json[];
  if (f === '=' && given.length === 2 && first !== null) {
    return { name: `all values = ${show(first)}`, matches: (value) => equal(value, first) };
  }
  if (f === 'mod' && given.length === 3 && isDivisor(first) && isDecimal(second)) {
    return {
      name: `all values mod ${first} = ${second}`,
      matches: (value) => isDecimal(value) && modulo(value, first) === second,
    };
  }
  return undefined;
}

const isDivisor = (value: Json): value is Decimal => isDecimal(value) && value !== 0;
