/**
 * One search for a planted mistake, and the checks that decide whether its failure is due to the patch.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { HarnessError } from '../../../../harness/base/errors.ts';
import type { ExplorationReport } from '../../../../reports/index.ts';
import { PROJECT, splitbrain } from '../command.ts';
import type { Measuring } from '../measure.ts';
import { outcomeOfSearch, outcomeOfTest } from '../outcome.ts';
import type { Search } from './findings.ts';
import type { Mistake } from './mistake.ts';
import { type Planting, plant } from './patch.ts';

/** A failure within this many runs may be one that every run has. */
const EARLY_RUNS = 5;
const CALM_RUNS = 10;
/** No faults, and a network that loses and repeats nothing. */
const CALM = ['--nemesis', 'none', '--sim', 'loss=0,duplicates=0', '--seeds', `${CALM_RUNS}`, '--keep-going'];

/** A target with a patch, which is either in `nodeArgs` or in the target's files. */
export interface Subject extends Partial<Planting> {
  readonly target: string;
  /** Restores the files. */
  readonly removePatch?: () => void;
}

export interface Searching extends Omit<Measuring, 'say'> {
  readonly jobs: number;
  /** Applies the patch, with a temporary directory. Default: a hook patches the built-in target. */
  readonly prepare?: (directory: string) => Subject;
  /** Tests replace the command. */
  readonly command?: typeof splitbrain;
}

/** `args` are added to `explore <target>`. Rejects with a HarnessError if it is interrupted. */
export async function searchFor(
  mistake: Mistake,
  args: readonly string[],
  searching: Searching,
): Promise<Search> {
  const store = mkdtempSync(join(tmpdir(), 'mutants-'));
  try {
    return await judgedSearch(mistake, args, searching, store);
  } catch (error) {
    if (!(error instanceof HarnessError) || searching.signal.aborted) throw error;
    return { verdict: 'unusable', seconds: 0, runs: 0, notJudged: 0, by: [], words: error.message };
  } finally {
    rmSync(store, { recursive: true, force: true });
  }
}

async function judgedSearch(
  mistake: Mistake,
  args: readonly string[],
  { jobs, out, signal, prepare, command = splitbrain }: Searching,
  store: string,
): Promise<Search> {
  const subject: Subject = prepare?.(store) ?? { target: mistake.target, ...plant(mistake.patch, store) };
  const { target, nodeArgs, passes, removePatch } = subject;
  const output = ['--out', store, '--json'];
  const explore = async (more: readonly string[]): Promise<string> => {
    const all = [
      'explore',
      target,
      '--runtime',
      'sim',
      '--jobs',
      `${jobs}`,
      '--no-shrink',
      ...more,
      ...output,
    ];
    return (await command(all, signal, nodeArgs)).stdout;
  };
  const stdout = await explore(args);
  const { by, runs, notJudged, seconds } = outcomeOfSearch(stdout, { seed: 0 });
  const report = JSON.parse(stdout) as ExplorationReport;
  const search = { firstSeed: report.seeds.first, seconds, runs, notJudged, by: [...by] };
  const failure = report.found.at(0);
  if (failure === undefined) {
    if (report.harnessFailures < runs) return { verdict: 'missed', ...search, passes: passes?.() };
    return {
      verdict: 'unusable',
      ...search,
      words: `no run could be made: ${report.unknownReasons.join('; ')}`,
    };
  }
  // The words are committed, so they name no folder of this machine.
  const words = failure.summary.replaceAll(PROJECT, '').replaceAll(`${store}/`, '');
  const failed = { ...search, runs: failure.after, seed: failure.seed, words };
  const repro = resolve(failure.directory, 'repro.json');
  // This search needs the patch, so it comes before the replay.
  const calm = failure.after <= EARLY_RUNS ? outcomeOfSearch(await explore(CALM), { seed: 0 }) : undefined;
  removePatch?.();
  const unpatched = await command(['replay', repro, ...output], signal);
  if (outcomeOfTest(unpatched.stdout, { seed: 0 }, unpatched.tookMs).found) {
    const kept = join(out, `without-${mistake.name}-${failure.seed}.json`);
    mkdirSync(out, { recursive: true });
    cpSync(repro, kept);
    return { verdict: 'fails-unpatched', ...failed, words: `${words} Replay ${kept}` };
  }
  if (failure.unrepeatable === true)
    return { verdict: 'unusable', ...failed, words: `seed ${failure.seed} failed once, but not again` };
  if (calm !== undefined && calm.failed === calm.runs)
    return { verdict: 'unusable', ...failed, words: `every run fails, even without faults: ${words}` };
  return { verdict: 'found', ...failed };
}
