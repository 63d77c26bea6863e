/** Loads and checks a suite's configuration. Misspelt fields are refused, or the suite would test something else. */
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { z } from 'zod';
import { importUserModule, whyNotLoaded } from '../base/loading/loader.ts';
import { parseParam } from '../base/loading/parameters.ts';
import { attempt } from '../base/attempt.ts';
import { isJsonObject } from '../base/json.ts';
import { LIMITS } from '../base/limits.ts';
import { UsageError, didYouMean } from '../base/errors.ts';
import { plural } from '../base/words.ts';
import { isFatal } from '../explore/evaluate/death.ts';
import { only } from '../base/strict-object.ts';
import { DURATION, FLAG, type OptionType, choice, isText } from '../plan/option-types.ts';
import { OPTION_ROWS, type OptionName } from '../plan/options.ts';
import type { KnownFailure, Profile, RaceOptions, SuiteConfig, SuiteTest } from './config.ts';
import { expandEntries } from './entries.ts';
import { parseName } from '../findings/key.ts';

export const DEFAULT_PROFILE = 'default';

const FILES = ['ts', 'mts', 'js', 'mjs'].map((extension) => `splitbrain.config.${extension}`);

/** A schema with its own error message. A union of zod's types would only say that no option fits. */
function custom(expected: string, fits: (value: unknown) => boolean): z.ZodType {
  return z.custom(fits, { error: ({ input }) => `expected ${expected}, got ${formatValue(input)}` });
}

function oneOrList(expected: string, fits: (value: unknown) => boolean): z.ZodType {
  const fitsAll = (value: unknown): boolean =>
    Array.isArray(value) ? value.length > 0 && value.every(fits) : fits(value);
  return custom(`${expected}, or a list of them that is not empty`, fitsAll);
}

function formatValue(value: unknown): string {
  return value === undefined ? 'nothing' : inspect(value, { breakLength: Infinity, maxStringLength: 80 });
}

const fromOption = ({ expected, accepts }: OptionType): z.ZodType => custom(expected, accepts);
const oneOf = (...words: string[]): z.ZodType => fromOption(choice(...words));

const TEXT = custom('a string', isText);
const RUN_FIELDS = Object.fromEntries(
  OPTION_ROWS.map(([name, { type }]) => [
    name,
    type.isSingle ? fromOption(type) : oneOrList(type.expected, type.accepts),
  ]),
);
const RUNS = custom(
  `an integer from 1 to ${LIMITS.runs.most}`,
  (value) => Number.isInteger(value) && (value as number) >= 1 && (value as number) <= LIMITS.runs.most,
);

/** Makes all fields optional. `Field` lists those of an interface in config.ts, so a missing one does not compile. */
function allOptional<Field extends string>(
  fields: Readonly<Record<Field, z.ZodType>>,
): Record<string, z.ZodType> {
  return Object.fromEntries(Object.entries<z.ZodType>(fields).map(([name, type]) => [name, type.optional()]));
}

const RACE_OPTIONS = only(
  allOptional<keyof RaceOptions>({
    record: custom("the command that sends the requests, such as 'npm run test:e2e'", isText),
    tests: custom("the command of the tests, such as 'npm test'", isText),
    migrate: custom("a command, such as 'npm run migrate'", isText),
    database: custom("an address, such as 'postgres://shop@localhost:5432/shop_test'", isText),
    allow: oneOrList("an address on loopback, such as 'localhost:1025'", isText),
    strict: fromOption(FLAG),
    budget: fromOption(DURATION),
  }),
);

const TEST = only({
  target: oneOrList("a target's name or path", isText),
  ...allOptional(RUN_FIELDS),
  ...allOptional<Exclude<keyof SuiteTest, 'target' | OptionName>>({
    name: TEXT,
    runs: RUNS,
    testCount: RUNS,
    minRuns: RUNS,
    expect: oneOf('pass', 'caught'),
    caughtBy: custom("a checker or a failure's name, such as 'linearizable: stale read'", isText),
    search: fromOption(FLAG),
    profiles: z
      .array(TEXT, "expected a list of names, such as ['night']")
      .min(1, 'expected at least one name'),
    coverage: fromOption(FLAG),
    requireSometimes: custom(
      'true, or a list of names that is not empty',
      (value) =>
        typeof value === 'boolean' || (Array.isArray(value) && value.length > 0 && value.every(isText)),
    ),
    shrink: custom(
      `false or ${DURATION.expected}`,
      (value) => FLAG.accepts(value) || DURATION.accepts(value),
    ),
    races: custom(
      "true, or options such as { record: 'npm run test:e2e' }",
      (value) => value === true || isJsonObject(value),
    )
      .transform((value) => (value === true ? {} : value))
      .pipe(RACE_OPTIONS),
  }),
});

const KNOWN = only({
  target: custom('a target, spelled as in `tests`', isText),
  variant: TEXT.optional(),
  param: oneOrList(
    "values as in `tests`, such as 'mode=stale'",
    (value) => isText(value) && attempt(() => parseParam(value)) !== undefined,
  ).optional(),
  failure: oneOrList(
    "one kind of failure as the summary names it, such as 'linearizable: stale read' (a whole claim cannot be excused)",
    (value) => isText(value) && (/^[^:]+: \S/.test(value) || isFatal(parseName(value, 'user').check)),
  ),
  reason: custom('the reason why the failure is accepted, such as the URL of its issue', isText),
  expires: custom("an expiry date, such as '2027-03-01'", (value) => z.iso.date().safeParse(value).success),
  maxShare: custom(
    'a share of the runs above 0 and up to 1, such as 0.2 for 20%',
    (value) => typeof value === 'number' && value > 0 && value <= 1,
  ).optional(),
} satisfies Record<keyof KnownFailure, z.ZodType>);

const PROFILE = allOptional<keyof Profile>({
  budget: fromOption(DURATION),
  seeds: oneOf('tree', 'fresh'),
  scale: custom('a number above 0', (value) => Number.isFinite(value) && (value as number) > 0),
  keepGoing: fromOption(FLAG),
  oldFailures: oneOf('block', 'report'),
});

const SOME_TESTS = "expected a list with at least one test, such as [{ target: './likes.ts' }]";

const CONFIG = only({
  tests: z.array(TEST, SOME_TESTS).min(1, SOME_TESTS),
  ...PROFILE,
  ...allOptional<Exclude<keyof SuiteConfig, 'tests' | keyof Profile>>({
    profiles: z.record(z.string(), only(PROFILE), "expected profiles by name: { night: { budget: '2h' } }"),
    knownFailures: z.array(KNOWN, 'expected a list: [{ target, failure, reason, expires }]'),
    baseSetup: TEXT,
    regressions: TEXT,
    durations: TEXT,
  }),
});

/** Formats the location of a field for errors: `splitbrain.config.ts: tests[0].runs`. */
export type Place = (path: readonly PropertyKey[]) => string;

export function createPlaceFormatter(file: string): Place {
  return (path) => (path.length === 0 ? file : `${file}: ${z.core.toDotPath(path)}`);
}

/** Throws a UsageError that names the place, what was expected, and what is there. */
export function requireConfig(value: unknown, place: Place): asserts value is SuiteConfig {
  const issues = CONFIG.safeParse(value).error?.issues ?? [];
  // A misspelt name explains why a field is missing.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues.at(0);
  if (issue !== undefined) throw new UsageError(`${place(issue.path)}: ${issue.message}`);
  const config = value as SuiteConfig;
  for (const [index, test] of config.tests.entries()) {
    const { profiles = [], runs, testCount } = test;
    const locate = (field: keyof SuiteTest): string => place(['tests', index, field]);
    for (const name of profiles) requireProfile(config, name, locate('profiles'));
    if (runs !== undefined && testCount !== undefined)
      throw new UsageError(`${locate('testCount')}: means the same as runs; remove one of the two`);
    if (test.caughtBy !== undefined && test.expect !== 'caught')
      throw new UsageError(`${locate('caughtBy')}: needs expect: 'caught'; add that, or remove it`);
    requireMinRuns(test, locate('minRuns'));
  }
}

/** An entry with `races` is skipped here. Its planning refuses `minRuns`, with all fields that it does not use. */
function requireMinRuns(test: SuiteTest, where: string): void {
  const { minRuns, expect, races } = test;
  if (minRuns === undefined || races !== undefined) return;
  if (expect === 'caught')
    throw new UsageError(
      `${where}: cannot be combined with expect: 'caught', which stops at the first failure; remove one`,
    );
  const short = expandEntries(test).find(({ runs }) => runs < minRuns);
  if (short !== undefined)
    throw new UsageError(
      `${where}: is ${minRuns}, but "${short.name}" has only ${plural(short.runs, 'run')}; lower it, or raise runs`,
    );
}

export function requireProfile({ profiles }: SuiteConfig, name: string, where: string): void {
  const names = [...new Set([DEFAULT_PROFILE, ...Object.keys(profiles ?? {})])];
  if (names.includes(name)) return;
  throw new UsageError(
    `${where}: there is no profile "${name}"${didYouMean(name, names)}; there are ${names.join(', ')}, ` +
      'and `profiles` in the configuration adds others',
  );
}

/** The given file, or the default file in the given or the working directory. Throws a UsageError if there is none. */
export function findConfig(given = '.'): string {
  const isDirectory = statSync(given, { throwIfNoEntry: false })?.isDirectory() === true;
  const candidates = isDirectory ? FILES.map((name) => join(given, name)) : [given];
  const file = candidates.find((candidate) => existsSync(candidate));
  if (file !== undefined) return file;
  throw new UsageError(
    `there is no configuration ${candidates[0]}; pass its path, or create one with: npx splitbrain init`,
  );
}

export function hasConfig(): boolean {
  return FILES.some((name) => existsSync(name));
}

export async function loadConfig(file: string): Promise<SuiteConfig> {
  const { default: config } = await importUserModule(pathToFileURL(resolve(file)).href).catch(
    (error: unknown) => {
      throw new UsageError(`${file}: cannot be loaded: ${whyNotLoaded(error)}`, { cause: error });
    },
  );
  // A default export with `workloads` is a target, which the user has passed by mistake.
  if (typeof config !== 'object' || config === null || Array.isArray(config) || 'workloads' in config)
    throw new UsageError(
      `${file}: the default export is not a suite; write export default defineSuite({ tests: [{ target: … }] })`,
    );
  requireConfig(config, createPlaceFormatter(file));
  return config;
}
