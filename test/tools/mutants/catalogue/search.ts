/**
 * One search for a planted mistake, and the checks that decide whether its failure is due to the patch.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { HarnessError } from '../../../../harness/base/errors.ts';
import type { ExplorationReport } from '../../../../reports/index.ts';
import { splitbrain } from '../command.ts';
import type { Measuring } from '../measure.ts';
import { outcomeOfSearch, outcomeOfTest } from '../outcome.ts';
import type { Search } from './findings.ts';
import type { Mistake } from './mistake.ts';
import { plant } from './patch.ts';

const PROJECT = fileURLToPath(new URL('../../../../', import.meta.url));
/** A failure within this many runs may be one that every run has. */
const EARLY_RUNS = 5;
const CALM_RUNS = 10;
/** No faults, and a network that loses and repeats nothing. */
const CALM = ['--nemesis', 'none', '--sim', 'loss=0,duplicates=0', '--seeds', `${CALM_RUNS}`, '--keep-going'];

export interface Searching extends Omit<Measuring, 'say'> {
  readonly jobs: number;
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
  { name, target, patch }: Mistake,
  args: readonly string[],
  { jobs, out, signal, command = splitbrain }: Searching,
  store: string,
): Promise<Search> {
  const { nodeArgs, passes } = plant(patch, store);
  const output = ['--out', store, '--json'];
  const explore = async (more: readonly string[]): Promise<string> => {
    const all = ['explore', target, '--jobs', `${jobs}`, '--no-shrink', ...more, ...output];
    return (await command(all, signal, nodeArgs)).stdout;
  };
  const stdout = await explore(args);
  const { by, runs, notJudged, seconds } = outcomeOfSearch(stdout, { seed: 0 });
  const report = JSON.parse(stdout) as ExplorationReport;
  const search = { firstSeed: report.seeds.first, seconds, runs, notJudged, by: [...by] };
  const failure = report.found.at(0);
  if (failure === undefined) {
    if (report.harnessFailures < runs) return { verdict: 'missed', ...search, passes: passes() };
    return {
      verdict: 'unusable',
      ...search,
      words: `no run could be made: ${report.unknownReasons.join('; ')}`,
    };
  }
  // The words are committed, so they name no folder of this machine.
  const words = failure.summary.replaceAll(PROJECT, '');
  const failed = { ...search, runs: failure.after, seed: failure.seed, words };
  const repro = resolve(failure.directory, 'repro.json');
  const unpatched = await command(['replay', repro, ...output], signal);
  if (outcomeOfTest(unpatched.stdout, { seed: 0 }, unpatched.tookMs).found) {
    const kept = join(out, `without-${name}-${failure.seed}.json`);
    mkdirSync(out, { recursive: true });
    cpSync(repro, kept);
    return { verdict: 'fails-unpatched', ...failed, words: `${words} Replay ${kept}` };
  }
  if (failure.unrepeatable === true)
    return { verdict: 'unusable', ...failed, words: `seed ${failure.seed} failed once, but not again` };
  if (failure.after <= EARLY_RUNS) {
    const calm = outcomeOfSearch(await explore(CALM), { seed: 0 });
    if (calm.failed === calm.runs)
      return {
        verdict: 'unusable',
        ...failed,
        words: `every run fails, even without faults: ${words}`,
      };
  }
  return { verdict: 'found', ...failed };
}
