/**
 * The runs of the suite page: their filters, their links, and the cells that count them. The static page and its
 * script share this file, so a filter counts a cell again by the same rules. It imports nothing that a browser lacks.
 */
import { type RunKindMark, findRunTraits } from '../../harness/history/external/run-traits.ts';

/** `other`: the directory of a command that is no test, such as `cap` or `job`. It is listed, and never counted. */
export type RunState = 'fail' | 'unknown' | 'running' | 'pass' | 'other';

export interface SuiteRun extends RunKindMark {
  /** The directory, relative to the store. Empty for simulated runs of a suite, which are not stored. */
  readonly path: string;
  /** With its variant: `raft`, `raft / local-reads`. */
  readonly target: string;
  readonly state: RunState;
  readonly sentence: string;
  /** ISO 8601, or empty. */
  readonly started: string;
  /** The columns in which the run counts: the families of its confirmed faults, or NO_FAULTS. */
  readonly families: readonly string[];
  /** The file that tells most about the run. */
  readonly report?: string | undefined;
  readonly seed?: string | undefined;
  readonly runtime?: string | undefined;
  /** Abbreviated, with a `+` if files differed from it. */
  readonly commit?: string | undefined;
  /** Equal for runs that failed in the same way. */
  readonly failure?: string | undefined;
  /** How many runs this row stands for, in all and by family. Runs that are not stored share one row. */
  readonly count?: number;
  readonly byFamily?: Readonly<Record<string, number>>;
}

export function countOf(runs: readonly SuiteRun[]): number {
  return runs.reduce((sum, { count = 1 }) => sum + count, 0);
}

export const NO_FAULTS = 'no faults';

/** The worst state first. */
export const SIGNS = { fail: '✗', unknown: '?', running: '▸', pass: '✓' } as const;
export const NOT_TESTED = '·';

const STATE_WORDS = { fail: 'failed', unknown: 'unknown', running: 'running', pass: 'passed' } as const;

/** The filters that name a field of a run. `family` and `text` are the other two. */
const FIELDS = ['target', 'state', 'runtime', 'commit', 'failure'] as const;

export function matches(run: SuiteRun, filter: URLSearchParams): boolean {
  const family = filter.get('family');
  const text = filter.get('text')?.toLowerCase();
  return (
    FIELDS.every((field) => !filter.has(field) || filter.get(field) === run[field]) &&
    (family === null || run.families.includes(family)) &&
    (text === undefined ||
      [run.path, run.target, run.seed, run.sentence].join(' ').toLowerCase().includes(text))
  );
}

/** The rows of the table: the runs of each target, sorted by the target's name. */
export function byTarget(runs: readonly SuiteRun[]): Map<string, SuiteRun[]> {
  const tests = runs.filter(({ state }) => state !== 'other');
  const rows = Map.groupBy(tests, ({ target }) => target);
  return new Map([...rows].sort(([left], [right]) => left.localeCompare(right, 'en')));
}

/** The runs in this family's column. Without a family, all runs, as in the first column. */
export function under(family: string | undefined, runs: readonly SuiteRun[]): readonly SuiteRun[] {
  if (family === undefined) return runs;
  return runs
    .filter(({ families }) => families.includes(family))
    .map((run) => (run.byFamily === undefined ? run : { ...run, count: run.byFamily[family] }));
}

export interface Tally {
  /** The worst state among the runs. */
  readonly state: keyof typeof SIGNS | 'untested';
  /** `✗2 ✓10`. */
  readonly signs: string;
  /** `12 runs: 2 failed, 10 passed`. */
  readonly words: string;
}

export function tallyOf(runs: readonly SuiteRun[]): Tally {
  const counts = (Object.keys(SIGNS) as (keyof typeof SIGNS)[])
    .map((state) => ({ state, count: countOf(runs.filter((run) => run.state === state)) }))
    .filter(({ count }) => count > 0);
  if (counts.length === 0) return { state: 'untested', signs: NOT_TESTED, words: 'not tested' };
  const all = counts.reduce((sum, { count }) => sum + count, 0);
  const parts = counts.map(({ state, count }) => `${count} ${STATE_WORDS[state]}`);
  return {
    state: counts[0].state,
    signs: counts.map(({ state, count }) => `${SIGNS[state]}${count}`).join(' '),
    words: `${all} ${all === 1 ? 'run' : 'runs'}: ${parts.join(', ')}`,
  };
}

/** The attributes of a cell's link. A single run leads to its report, and several lead to their list. */
export function cellAttributes(
  runs: readonly SuiteRun[],
  family: string | undefined,
  filter: URLSearchParams,
  served: boolean,
): Record<string, string> {
  const { state, signs, words } = tallyOf(runs);
  const named = { class: `cell is-${state}`, title: words, 'aria-label': `${signs} (${words})` };
  if (runs.length === 0) return { ...named, role: 'img' };
  if (runs.length === 1 && runs[0].path !== '') return { ...named, href: reportLink(runs[0], served) };
  const narrower = new URLSearchParams(filter);
  narrower.set('target', runs[0].target);
  if (family !== undefined) narrower.set('family', family);
  return { ...named, href: `?${narrower.toString()}#runs` };
}

export function serverLink(route: 'run' | 'file' | 'archive' | 'delete', path: string): string {
  return `/${route}?run=${encoded(path)}`;
}

export function fileLink(path: string, name: string, served: boolean): string {
  return served ? `${serverLink('file', path)}&name=${encoded(name)}` : encoded(`${path}/${name}`);
}

/**
 * The link to a run's report. It leads to the files if there is no report, and to the list if the run is not stored.
 */
export function reportLink({ path, report, target }: SuiteRun, served: boolean): string {
  if (path === '') return `?${new URLSearchParams({ target }).toString()}#runs`;
  return served && report === undefined ? serverLink('run', path) : fileLink(path, report ?? '', served);
}

function encoded(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

/** What tells the run from others of its target: `seed 7`, or `races`. */
export function describeSeed(run: SuiteRun): string {
  const { name, hasClients } = findRunTraits(run);
  return hasClients ? `seed ${run.seed ?? 'not recorded'}` : name;
}

/** `2026-03-01 12:00:00`, in UTC like the names of directories. */
export function startedWords({ started }: SuiteRun): string {
  return started.slice(0, 19).replace('T', ' ');
}
