/**
 * The runs of the suite page: their filters, their links, and the cells that count them. The static page and its
 * script share this file, so a filter counts a cell again by the same rules. It imports nothing that a browser lacks.
 * `served` is true for a page from `splitbrain serve`, and false for a file, whose links are relative paths.
 */
import { type RunKindMark, findRunTraits } from '../../harness/history/external/run-traits.ts';
import { sum } from '../../harness/base/collections.ts';

/** `other`: the directory of a command that is no test, such as `cap` or `job`. It is listed, and never counted. */
export type RunState = 'fail' | 'unknown' | 'running' | 'pass' | 'other';

/** How a gate has classified a failure. All but the first two let the gate pass. */
export type FailureStatus = 'new' | 'blocking' | 'old' | 'known' | 'expected' | 'tolerated';

export interface RunFailure {
  readonly name: string;
  /** Absent if no gate has judged the run. */
  readonly status?: FailureStatus | undefined;
}

export interface SuiteRun extends RunKindMark {
  /** The directory, relative to the store. Empty if the run is not stored. */
  readonly path: string;
  /** With its variant: `raft`, `raft / local-reads`. */
  readonly target: string;
  readonly state: RunState;
  readonly sentence: string;
  readonly isSentenceShrunk?: boolean | undefined;
  /** ISO 8601, or empty. */
  readonly started: string;
  /** The columns in which the run counts: the families of its confirmed faults, or NO_FAULTS. */
  readonly families: readonly string[];
  /** The name of the most informative file of the run. */
  readonly report?: string | undefined;
  readonly seed?: string | undefined;
  readonly runtime?: string | undefined;
  /** Abbreviated, with a `+` if files differed from it. */
  readonly commit?: string | undefined;
  /** The distinct failures that count this run. */
  readonly failures?: readonly RunFailure[] | undefined;
  readonly suite?: string | undefined;
  /** Repeats a run that has not passed and has no report of its own. */
  readonly command?: string | undefined;
}

export const NO_SUITE = 'none';

/** A suite may have 100,000 runs that differ only in their seeds, so its page carries the other fields once. */
export type PackedRuns = readonly (readonly [run: SuiteRun, seeds: readonly (string | null)[]])[];

export function packRuns(runs: readonly SuiteRun[]): PackedRuns {
  const groups = Map.groupBy(runs, (run) => JSON.stringify({ ...run, seed: undefined }));
  return [...groups.values()].map((group) => [group[0], group.map(({ seed }) => seed ?? null)]);
}

export function unpackRuns(packed: PackedRuns): SuiteRun[] {
  return packed.flatMap(([run, seeds]) => seeds.map((seed) => ({ ...run, seed: seed ?? undefined })));
}

export function isExcused({ status }: RunFailure): boolean {
  return status !== undefined && status !== 'new' && status !== 'blocking';
}

/** Whether the run has failed, but only in ways that let its gate pass. */
export function isExcusedRun({ failures = [] }: Pick<SuiteRun, 'failures'>): boolean {
  return failures.length > 0 && failures.every(isExcused);
}

export const NO_FAULTS = 'no faults';

/** The worst state first. */
export const SIGNS = { fail: '✗', unknown: '?', running: '▸', pass: '✓' } as const;
export const NOT_TESTED = '·';

const STATE_WORDS = { fail: 'failed', unknown: 'unknown', running: 'running', pass: 'passed' } as const;

export const FILTERS = {
  target: 'Target',
  family: 'Fault',
  state: 'Verdict',
  failure: 'Failure',
  status: 'Status',
  runtime: 'Runtime',
  commit: 'Commit',
  suite: 'Suite',
  seed: 'Seed',
  text: 'Text',
} as const;

export type FilterName = keyof typeof FILTERS;
export type Filter = Readonly<Partial<Record<FilterName, string | undefined>>>;

export function readFilter(query: URLSearchParams): Filter {
  const fields = Object.keys(FILTERS).map((name) => [name, query.get(name) ?? '']);
  return Object.fromEntries(fields.filter(([, value]) => value.trim() !== '')) as Filter;
}

export function filterLink(filter: Filter): string {
  const fields = Object.entries(filter).filter((field): field is [string, string] => field[1] !== undefined);
  return `?${new URLSearchParams(fields).toString()}#runs`;
}

export function listFilterValues(run: SuiteRun, name: Exclude<FilterName, 'text'>): readonly string[] {
  const { families, failures = [], suite = NO_SUITE } = run;
  if (name === 'family') return families;
  if (name === 'suite') return [suite];
  if (name === 'failure') return failures.map((failure) => failure.name);
  if (name === 'status') return failures.flatMap(({ status }) => status ?? []);
  return run[name] === undefined ? [] : [run[name]];
}

export function matches(run: SuiteRun, { text, failure, status, ...fields }: Filter): boolean {
  const isWanted = (candidate: RunFailure): boolean =>
    (failure ?? candidate.name) === candidate.name && (status ?? candidate.status) === candidate.status;
  const hasText = (wanted: string): boolean =>
    [run.path, run.target, run.seed, run.sentence, ...listFilterValues(run, 'failure')]
      .join(' ')
      .toLowerCase()
      .includes(wanted.trim().toLowerCase());
  const hasFields = Object.entries(fields).every(
    ([name, value]) =>
      value === undefined || listFilterValues(run, name as keyof typeof fields).includes(value),
  );
  const hasFailure = (failure === undefined && status === undefined) || (run.failures ?? []).some(isWanted);
  return hasFields && hasFailure && (text === undefined || hasText(text));
}

export function groupByTarget(runs: readonly SuiteRun[]): Map<string, SuiteRun[]> {
  const tests = runs.filter(({ state }) => state !== 'other');
  const rows = Map.groupBy(tests, ({ target }) => target);
  return new Map([...rows].sort(([left], [right]) => left.localeCompare(right, 'en')));
}

/** The runs in this family's column. Without a family, all runs, as in the first column. */
export function filterByFamily(family: string | undefined, runs: readonly SuiteRun[]): readonly SuiteRun[] {
  return family === undefined ? runs : runs.filter(({ families }) => families.includes(family));
}

export interface Tally {
  /** The worst state among the runs. */
  readonly state: keyof typeof SIGNS | 'untested';
  /** `✗2 ✓10`. */
  readonly signs: string;
  /** `12 runs: 2 failed, 10 passed`. */
  readonly words: string;
}

export function tallyRuns(runs: readonly Pick<SuiteRun, 'state' | 'failures'>[], noun = 'run'): Tally {
  const counts = (Object.keys(SIGNS) as (keyof typeof SIGNS)[])
    .map((state) => ({ state, count: runs.filter((run) => run.state === state).length }))
    .filter(({ count }) => count > 0);
  if (counts.length === 0) return { state: 'untested', signs: NOT_TESTED, words: 'not tested' };
  const total = sum(counts.map(({ count }) => count));
  const excused = runs.filter(isExcusedRun).length;
  const remark = excused === 0 ? '' : ` (${excused} expected or tolerated)`;
  const parts = counts.map(
    ({ state, count }) => `${count} ${STATE_WORDS[state]}${state === 'fail' ? remark : ''}`,
  );
  return {
    state: counts[0].state,
    signs: counts.map(({ state, count }) => `${SIGNS[state]}${count}`).join(' '),
    words: `${total} ${noun}${total === 1 ? '' : 's'}: ${parts.join(', ')}`,
  };
}

/** The attributes of a cell's link. A single run leads to its report, and several lead to their list. */
export function cellAttributes(
  runs: readonly SuiteRun[],
  family: string | undefined,
  filter: Filter,
  served: boolean,
): Record<string, string> {
  const { state, signs, words } = tallyRuns(runs);
  const isTolerable = state === 'fail' && runs.every((run) => run.state !== 'fail' || isExcusedRun(run));
  const style = isTolerable ? 'excused' : state;
  const named = { class: `cell is-${style}`, title: words, 'aria-label': `${signs} (${words})` };
  if (runs.length === 0) return { ...named, role: 'img' };
  if (runs.length === 1 && hasPage(runs[0])) return { ...named, href: reportLink(runs[0], served) };
  return { ...named, href: filterLink({ ...filter, target: runs[0].target, family }) };
}

/** False for a run of a suite that has only its repro. Its row in the list, with the command, says more. */
export function hasPage({ path, report, command }: SuiteRun): boolean {
  return path !== '' && (command === undefined || report?.endsWith('.html') === true);
}

export function serverLink(route: 'run' | 'file' | 'archive' | 'delete', path: string): string {
  return `/${route}?run=${encoded(path)}`;
}

export function fileLink(path: string, name: string, served: boolean): string {
  return served ? `${serverLink('file', path)}&name=${encoded(name)}` : encoded(`${path}/${name}`);
}

/** The link to a run's report. It leads to the files if there is no report, or else to the run's row in the list. */
export function reportLink(run: SuiteRun, served: boolean): string {
  const { path, report, target, suite, seed } = run;
  if (!hasPage(run)) return filterLink({ target, suite, seed });
  return served && report === undefined ? serverLink('run', path) : fileLink(path, report ?? '', served);
}

export function suiteLink(id: string, served: boolean): string {
  return served ? `/suite/${encodeURIComponent(id)}` : filterLink({ suite: id });
}

/** The page of a search links to its runs by relative paths, so its address on the server mirrors the store. */
export function searchLink(path: string, served: boolean): string {
  return `${served ? '/file/' : ''}${encoded(path)}`;
}

function encoded(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

/** What distinguishes the run from others of its target: `seed 7`, or `races`. */
export function describeSeed(run: SuiteRun): string {
  const { name, hasClients } = findRunTraits(run);
  return hasClients ? `seed ${run.seed ?? 'not recorded'}` : name;
}

export function describeOutcome({ sentence, isSentenceShrunk }: SuiteRun): string {
  return isSentenceShrunk === true ? `In the shrunk run: ${sentence}` : sentence;
}

/** `2026-03-01 12:00:00`, in UTC like the names of directories. */
export function startedWords({ started }: Pick<SuiteRun, 'started'>): string {
  return started.slice(0, 19).replace('T', ' ');
}
