/** The package's entry `splitbrain/mocha`: entries of a suite as ordinary tests. */
import { defineTests } from './define-tests.ts';
import type { VerifyOptions } from './verify.ts';

export type { VerifyOptions };

/**
 * Defines one test for each combination of the options, in Mocha, in Jest, or in Vitest with `globals: true`. A failed
 * test shows the summary and the path of the report.
 *
 * @param target a registered name, a path relative to the working directory, or the URL of a module
 * @throws UsageError if an option is invalid
 * @example
 * verify('./likes.ts', { runtime: 'sim', nemesis: ['partition', 'kill'], runs: 50 });
 */
export function verify<const Nemesis>(target: string | URL, options: VerifyOptions<Nemesis> = {}): void {
  defineTests(globalThis, target, options);
}
