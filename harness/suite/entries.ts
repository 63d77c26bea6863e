/**
 * Expands the lists of a test into entries, one for each combination, and names each. A name depends only on what the
 * user wrote for that entry, so that JUnit and the file of durations recognise it after other tests were added or
 * moved.
 */
import { defined } from '../base/json.ts';
import { type EntryOptions, type SuiteTest, describeKindField } from './config.ts';

type Single<T> = { readonly [Field in keyof T]: Exclude<T[Field], readonly unknown[]> };

export interface Entry
  extends Single<Omit<EntryOptions, 'requireSometimes'>>, Pick<EntryOptions, 'requireSometimes'> {
  readonly name: string;
  readonly target: string;
  readonly runs: number;
}

const DEFAULT_RUNS = { pass: { sim: 20, real: 1 }, caught: { sim: 200, real: 10 } } as const;

/** These fields stay out of an entry's name, because they do not change what is tested. */
const FIELDS_NOT_IN_NAME = ['runs', 'testCount', 'minRuns', 'shrink', 'name', 'coverage', 'caughtBy'];
/** These fields begin an entry's name, in this order. Other fields follow as `field=value`. */
const NAME_PREFIXES: Readonly<Partial<Record<string, string>>> = {
  target: '',
  variant: '/ ',
  runtime: 'on ',
};

/** `profiles` and `requireSometimes` may be lists too, but they do not multiply the entries. */
export function expandEntries(
  { profiles: _profiles, requireSometimes, ...test }: SuiteTest,
  scale = 1,
): Entry[] {
  // A configuration in JavaScript may compute a field and get `undefined`.
  const fields = Object.entries<unknown>(test).filter(([, value]) => value !== undefined);
  let combinations: Record<string, unknown>[] = [{}];
  for (const [field, value] of fields)
    combinations = combinations.flatMap((partial) =>
      [value].flat().map((item) => ({ ...partial, [field]: item })),
    );
  // A name that the user has given needs only the fields in which its entries differ.
  const namedFields = fields
    .filter(([, value]) => test.name === undefined || Array.isArray(value))
    .map(([field]) => field);
  return combinations.map((combination) => {
    const entry = combination as unknown as Single<SuiteTest>;
    const { expect = 'pass', runtime, testCount } = entry;
    const runs = entry.runs ?? testCount ?? DEFAULT_RUNS[expect][runtime === 'sim' ? 'sim' : 'real'];
    // A scale above 1 only offers more runs to fill a long budget, and does not raise the minimum.
    const minRuns = entry.minRuns && Math.ceil(entry.minRuns * Math.min(scale, 1));
    return {
      ...entry,
      ...defined({ requireSometimes, minRuns }),
      name: [test.name ?? [], formatFields(combination, namedFields)].flat().join(' '),
      runs: expect === 'pass' ? Math.ceil(runs * scale) : runs,
    };
  });
}

/** The parts of a name such as `raft / no-dedup on sim expect=caught nemesis=kill`. */
function formatFields(entry: Readonly<Record<string, unknown>>, fields: readonly string[]): string[] {
  const leading = Object.keys(NAME_PREFIXES).filter((field) => fields.includes(field));
  const others = fields
    .filter((field) => !leading.includes(field) && !FIELDS_NOT_IN_NAME.includes(field))
    .sort();
  return [...leading, ...others].map((field) => {
    const prefix = NAME_PREFIXES[field] ?? `${field}=`;
    return describeKindField(field, entry[field]) ?? prefix + String(entry[field]);
  });
}
