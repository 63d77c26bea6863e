/** What a user writes in `splitbrain.config.ts`. config-shape.ts checks it, and entries.ts multiplies its lists. */
import type { SuiteRunOptions } from '../plan/options.ts';
import type { EachFaults } from '../run/names.ts';

/** A value, or a list of values. A test runs with every combination of its lists. */
type Each<T> = T | readonly T[];

/** Text with a unit: `500ms`, `30s`, `10m`, `2h`. */
type Duration = string;

/** The options of `splitbrain races`. */
export interface RaceOptions {
  /** A shell command whose requests are recorded and raced. It runs in the configuration's directory. */
  readonly record?: string;
  /** The shell command of tests that run the application themselves. The target can then be `./package.json`. */
  readonly tests?: string;
  /** With `tests`: a shell command that prepares the empty database. It runs in the target's directory. */
  readonly migrate?: string;
  /** With `tests`: the address that they have in their code, such as `postgres://shop@localhost:5432/shop_test`. */
  readonly database?: string;
  /** Whether warnings fail the entry. */
  readonly strict?: boolean;
  /** Real time for the search, in each shard. The suite's budget limits it too. */
  readonly budget?: Duration;
}

export const DEFAULT_RACES_BUDGET = '10m';

/** The time that an entry may search. Only the target tells whether an entry without `races` searches for them. */
export function findSearchBudget({ races }: Pick<EntryOptions, 'races'>): Duration {
  return (races === true ? undefined : races?.budget) ?? DEFAULT_RACES_BUDGET;
}

/** The words in an entry's name for the field that chooses its kind of run. Undefined for other fields. */
export function describeKindField(field: string, value: unknown): string | undefined {
  if (field !== 'races') return undefined;
  const { strict = false, record, tests } = (value === true ? {} : value) as RaceOptions;
  return ['races', strict && 'strict', record && `record=${record}`, tests && `tests=${tests}`]
    .filter(Boolean)
    .join(' ');
}

/** The options of `splitbrain test` in camel case, and those that only a suite has. */
export interface EntryOptions<Nemesis = unknown> extends Omit<SuiteRunOptions, 'nemesis'> {
  /** Names the entry in reports, in JUnit and in the file of durations. Default: made from its options. */
  readonly name?: string;
  /** Number of runs. Default: 20 in the simulator, and 1 elsewhere. With `expect`, the maximum: 200 and 10. */
  readonly runs?: number;
  /** Another name for `runs`. */
  readonly testCount?: number;
  /** The entry is unknown unless this many runs, in all shards together, pass or fail. Default: no such minimum. */
  readonly minRuns?: number;
  /** `caught`: the entry passes as soon as a run fails, and fails if none does. */
  readonly expect?: 'pass' | 'caught';
  /**
   * Whether simulated runs pick all unset options at random, as `explore` does. Default: yes, unless there is a
   * `schedule`, an `interval` or `spares`. Otherwise they run as `test` does.
   */
  readonly search?: boolean;
  /** The fault types to inject, such as `partition,kill`. */
  readonly nemesis?: EachFaults<Nemesis>;
  /** Measures the code coverage of simulated runs, and writes `lcov.info` into the results directory. */
  readonly coverage?: boolean;
  /** No pass unless these `sometimes` (`true`: all) are true in some run of the suite with this target and variant. */
  readonly requireSometimes?: boolean | readonly string[];
  /** Real time for shrinking a simulated failure. Default: 20s. */
  readonly shrink?: Duration | boolean;
  /** Searches for races, as `splitbrain races` does. Default: only if the target has `requests` and no workloads. */
  readonly races?: true | RaceOptions;
}

export interface SuiteTest<Nemesis = unknown> extends EntryOptions<Nemesis> {
  /** A registered name, or a path relative to the configuration. */
  readonly target: Each<string>;
  /** The test belongs only to these profiles. `default` is the one without `--profile`. */
  readonly profiles?: readonly string[];
}

/** A failure that does not block merges until its date. */
export interface KnownFailure {
  /** The target, written as in `tests`. */
  readonly target: string;
  /** The variant in which the failure occurs. */
  readonly variant?: string;
  /**
   * The failure as the summary names it, such as `linearizable: stale read`; or several. A message in brackets may end
   * with `*`. A name that ends with faults, such as `under kill`, excuses only the runs that had them.
   */
  readonly failure: Each<string>;
  /** Why the failure is accepted, such as the URL of its issue. */
  readonly reason: string;
  /** The last day on which it holds, in UTC: `2027-03-01`. */
  readonly expires: string;
}

/** Settings of the whole suite, which a profile can replace. */
export interface Profile {
  /** Real time on each machine after which no run begins. Default: no limit. */
  readonly budget?: Duration;
  /** `tree` (default): derived from the commit's tree. `fresh`: random each time, and recorded. */
  readonly seeds?: 'tree' | 'fresh';
  /** Multiplies the runs of every entry that must pass. A scale below 1 also lowers `minRuns`. */
  readonly scale?: number;
  /** Whether simulated searches go on as `explore --keep-going` does, and `failFast` ends no entry. Default: no. */
  readonly keepGoing?: boolean;
  /** Whether a failure blocks if it also shows on the base commit. Default: `block`. */
  readonly oldFailures?: 'block' | 'report';
}

export interface SuiteConfig<Nemeses extends readonly unknown[] = readonly unknown[]> extends Profile {
  /** The tests to run. */
  readonly tests: { readonly [At in keyof Nemeses]: SuiteTest<Nemeses[At]> };
  /** Named sets of settings, selected with `--profile`. */
  readonly profiles?: Readonly<Record<string, Profile>>;
  /** Failures that do not fail the suite until they expire. */
  readonly knownFailures?: readonly KnownFailure[];
  /** A shell command that installs and builds in a checkout of the base, such as `npm ci && npm run build`. */
  readonly baseSetup?: string;
  /** The directory of `splitbrain keep`. Default: `regressions`. */
  readonly regressions?: string;
  /** The file by which shards are balanced. Default: `splitbrain.durations.json`, if it exists. */
  readonly durations?: string;
}

/**
 * Gives a configuration its type. `splitbrain suite` checks it.
 *
 * @example
 * export default defineSuite({ budget: '10m', tests: [{ target: './likes.ts', runtime: 'sim', runs: 200 }] });
 */
export function defineSuite<const Nemeses extends readonly unknown[]>(
  config: SuiteConfig<Nemeses>,
): SuiteConfig {
  return config;
}
