/**
 * Expands the lists of a test into entries, one for each combination, and names each. A name depends only on what the
 * user wrote for that entry, so that JUnit and the file of durations recognise it after other tests were added or
 * moved.
 */
import { type EntryOptions, type SuiteTest, describeKindField } from './config.ts';

type Single<T> = { readonly [Field in keyof T]: Exclude<T[Field], readonly unknown[]> };

/** One combination of a test's lists. */
export interface Entry
  extends Single<Omit<EntryOptions, 'requireSometimes'>>, Pick<EntryOptions, 'requireSometimes'> {
  readonly name: string;
  readonly target: string;
  readonly runs: number;
}

const USUAL_RUNS = { pass: { sim: 20, real: 1 }, caught: { sim: 200, real: 10 } } as const;

/** These fields stay out of an entry's name, because they do not change what is tested. */
const UNNAMED = ['runs', 'testCount', 'minRuns', 'shrink', 'name', 'coverage', 'caughtBy'];

export function entriesOf({ profiles: _profiles, requireSometimes, ...test }: SuiteTest, scale = 1): Entry[] {
  // A configuration in JavaScript may compute a field and get `undefined`.
  const fields = Object.entries<unknown>(test).filter(([, value]) => value !== undefined);
  const combinations = fields.reduce<Record<string, unknown>[]>(
    (before, [field, value]) =>
      before.flatMap((one) => [value].flat().map((item) => ({ ...one, [field]: item }))),
    [{}],
  );
  const lists = fields.filter(([, value]) => Array.isArray(value)).map(([field]) => field);
  const named = test.name === undefined ? fields.map(([field]) => field) : lists;
  return combinations.map((combination) => {
    const entry = combination as unknown as Single<SuiteTest>;
    const { expect = 'pass', runtime, testCount, minRuns } = entry;
    const runs = entry.runs ?? testCount ?? USUAL_RUNS[expect][runtime === 'sim' ? 'sim' : 'real'];
    const name = [test.name ?? [], wordsOf(combination, named)].flat().join(' ');
    // The required names are one value, and no list to multiply.
    const required = requireSometimes === undefined ? {} : { requireSometimes };
    // A larger scale only offers more runs, to fill a long budget.
    const minimum = minRuns === undefined ? {} : { minRuns: Math.ceil(minRuns * Math.min(scale, 1)) };
    return {
      ...entry,
      ...required,
      ...minimum,
      name,
      runs: expect === 'pass' ? Math.ceil(runs * scale) : runs,
    };
  });
}

/** `raft / no-dedup on sim expect=caught nemesis=kill`. */
function wordsOf(entry: Readonly<Record<string, unknown>>, fields: readonly string[]): string[] {
  const prefixes: Readonly<Partial<Record<string, string>>> = { target: '', variant: '/ ', runtime: 'on ' };
  const others = fields.filter((field) => prefixes[field] === undefined && !UNNAMED.includes(field)).sort();
  return [...Object.keys(prefixes).filter((field) => fields.includes(field)), ...others].map(
    (field) =>
      describeKindField(field, entry[field]) ?? `${prefixes[field] ?? `${field}=`}${String(entry[field])}`,
  );
}
