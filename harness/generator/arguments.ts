/** Checks the arguments of combinators, so that a wrong argument is reported at its call, and not during a run. */
import { UsageError } from '../base/errors.ts';

export function requireCount(what: string, value: number, least: number): void {
  if (!Number.isSafeInteger(value) || value < least) {
    throw new UsageError(`${what} must be an integer of at least ${least}, not ${value}.`);
  }
}

export function requireAmount(what: string, value: number, zero: 'zero allowed' | 'above zero'): void {
  if (!Number.isFinite(value) || value < 0 || (value === 0 && zero === 'above zero')) {
    throw new UsageError(
      `${what} must be a number ${zero === 'above zero' ? 'above' : 'of at least'} 0, not ${value}.`,
    );
  }
}
