/** What a user writes in `splitbrain.config.ts`. config-shape.ts checks it, and entries.ts multiplies its lists. */
import type { SuiteRunOptions } from '../plan/options.ts';
import type { EachFaults } from '../run/target/names.ts';

/** A value, or a list of values. A test runs with every combination of its lists. */
type Each<T> = T | readonly T[];

/** A string with a unit, such as `500ms`, `30s`, `10m` or `2h`. */
type Duration = string;

/** The options of `splitbrain races`. */
export interface RaceOptions {
  /** A shell command that sends requests, which splitbrain records and races. It runs in the configuration's folder. */
  readonly record?: string;
  /** The shell command of tests that run the application themselves. The target can then be `./package.json`. */
  readonly tests?: string;
  /** With `tests`: a shell command that prepares the empty database. It runs in the target's directory. */
  readonly migrate?: string;
  /** With `tests`: the URL that is written in the tests' code, such as `postgres://shop@localhost:5432/shop_test`. */
  readonly database?: string;
  /**
   * With `tests`: the test services on loopback that copies of requests may reach, such as `localhost:1025`. With
   * `tests` or `record`: the files and folders that copies may change, such as `./uploads`.
   */
  readonly allow?: string | readonly string[];
  /** Whether warnings fail the entry. */
  readonly strict?: boolean;
  /** The real time that the search may take in each shard. The suite's `budget` also limits the search. */
  readonly budget?: Duration;
}

export const DEFAULT_RACES_BUDGET = '10m';

/** The time for an entry's search for races. An entry without `races` may be one too, depending on its target. */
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

/** The options of a suite's entry: the options of `splitbrain test` in camel case, and a few more. */
export interface EntryOptions<Nemesis = unknown> extends Omit<SuiteRunOptions, 'nemesis'> {
  /** The entry's name in reports, in JUnit and in the file of durations. Default: a name made from its options. */
  readonly name?: string;
  /**
   * The number of runs. Default: 20 in the simulator, and 1 on other runtimes. With `expect: 'caught'`, the defaults
   * are 200 and 10, and the runs stop at the first failure.
   */
  readonly runs?: number;
  /** Another name for `runs`. */
  readonly testCount?: number;
  /** The entry is unknown unless at least this many runs pass or fail, across all shards. Default: no minimum. */
  readonly minRuns?: number;
  /** With `caught`, the entry passes as soon as a run has the expected failure, and else fails. Default: `pass`. */
  readonly expect?: 'pass' | 'caught';
  /**
   * With `expect: 'caught'`: the expected checker, such as `linearizable`, or the expected failure's name, such as
   * `linearizable: stale read`. Default: the variant's `caughtBy`, or else any failure but a crash, error or outage.
   */
  readonly caughtBy?: string;
  /**
   * Whether simulated runs pick all unset options at random, like `explore`. If false, they run like `test`. Default:
   * true, unless the entry has a `schedule`, an `interval` or `spares`.
   */
  readonly search?: boolean;
  /** The fault types to inject, such as `partition,kill`. */
  readonly nemesis?: EachFaults<Nemesis>;
  /** Measures the code coverage of simulated runs, and writes `lcov.info` into the results directory. */
  readonly coverage?: boolean;
  /** The `sometimes` assertions that some run of this target and variant must reach, or `true` for all of them. */
  readonly requireSometimes?: boolean | readonly string[];
  /** Real time for shrinking a simulated failure. Default: 20s. */
  readonly shrink?: Duration | boolean;
  /** Makes the entry a search for races. This is the default for a target that has `requests` and no workloads. */
  readonly races?: true | RaceOptions;
}

/** One test of a suite. Where an option is a list, the test becomes one entry for each value. */
export interface SuiteTest<Nemesis = unknown> extends EntryOptions<Nemesis> {
  /** The name of a built-in target, or a path relative to the configuration file. */
  readonly target: Each<string>;
  /** Limits the test to these profiles. Write `default` for a suite that runs without `--profile`. */
  readonly profiles?: readonly string[];
}

/** A failure that does not block merges until it expires. */
export interface KnownFailure {
  /** The target, written as in `tests`. */
  readonly target: string;
  /** The variant in which the failure occurs. */
  readonly variant?: string;
  /** Limits the excuse to entries whose `param` sets these values, such as `mode=stale`. Default: all values. */
  readonly param?: Each<string>;
  /**
   * The failure's name from the summary, such as `linearizable: stale read`, or a list of names. Some names include a
   * message in brackets. To match any ending, you can replace the end of that message with `*`. If a name ends with
   * faults, such as `under kill`, it matches only the runs that had those faults.
   */
  readonly failure: Each<string>;
  /** Why the failure is accepted, such as the URL of its issue. */
  readonly reason: string;
  /** The last day on which the failure is accepted, in UTC, such as `2027-03-01`. */
  readonly expires: string;
  /**
   * The largest share of an entry's runs that may have this failure, such as `0.2`. It is rounded up to a whole run.
   * With `1`, even a rise against the base commit is accepted. Default: no limit.
   */
  readonly maxShare?: number;
}

/** Settings of the whole suite, which a profile can replace. */
export interface Profile {
  /** The real time after which no new run begins, on each machine. Default: no limit. */
  readonly budget?: Duration;
  /** With `tree` (default), the seeds depend on the commit's files. With `fresh`, they are random, and recorded. */
  readonly seeds?: 'tree' | 'fresh';
  /** Multiplies the `runs` of every entry without `expect: 'caught'`. A scale below 1 also lowers `minRuns`. */
  readonly scale?: number;
  /** Whether simulated searches continue after a failure, like `explore --keep-going`, even with `failFast`. */
  readonly keepGoing?: boolean;
  /** Whether a failure blocks the merge if the base commit has the same failure. Default: `block`. */
  readonly oldFailures?: 'block' | 'report';
}

export interface SuiteConfig<Nemeses extends readonly unknown[] = readonly unknown[]> extends Profile {
  /** The tests to run. */
  readonly tests: { readonly [At in keyof Nemeses]: SuiteTest<Nemeses[At]> };
  /** Named sets of settings, selected with `--profile`. */
  readonly profiles?: Readonly<Record<string, Profile>>;
  /** Failures that do not fail the suite until they expire. */
  readonly knownFailures?: readonly KnownFailure[];
  /** A shell command that prepares a checkout of the base commit, such as `npm ci && npm run build`. */
  readonly baseSetup?: string;
  /** The directory in which `splitbrain keep` stores regressions. Default: `regressions`. */
  readonly regressions?: string;
  /** The file with the entries' durations, for balancing shards. Default: `splitbrain.durations.json`, if it exists. */
  readonly durations?: string;
}

/**
 * Defines the suite in your configuration file, so that your editor can check and complete its fields.
 * `splitbrain suite` checks it.
 * @example
 * export default defineSuite({ budget: '10m', tests: [{ target: './likes.ts', runtime: 'sim', runs: 200 }] });
 */
export function defineSuite<const Nemeses extends readonly unknown[]>(
  config: SuiteConfig<Nemeses>,
): SuiteConfig {
  return config;
}
