/** `--runs`, and the other flags for the number of runs, which the manual shows but the help hides. */
import { Option } from 'commander';
import { UsageError } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { toFlag } from '../../plan/options.ts';
import { wholeNumber } from '../../plan/values.ts';

const SPELLINGS = ['runs', 'testCount', 'times', 'seeds'] as const;

export type RunsOptions = { readonly [Name in (typeof SPELLINGS)[number]]?: string | undefined };

export function runsAlias(flag: '--test-count' | '--times'): Option {
  return new Option(`${flag} <number>`).hideHelp();
}

/** The number of runs, if the user gave one. Throws a UsageError that names the flag as it was typed. */
export function parseRuns(options: RunsOptions): number | undefined {
  const given = SPELLINGS.flatMap((name) => {
    const text = options[name];
    return text === undefined ? [] : [{ flag: toFlag(name), text }];
  });
  if (given.length === 0) return undefined;
  if (given.length > 1)
    throw new UsageError(
      `${given[0].flag} and ${given[1].flag} both set the number of runs; remove one of the two`,
    );
  return wholeNumber(given[0].flag, given[0].text, 1, LIMITS.runs);
}
