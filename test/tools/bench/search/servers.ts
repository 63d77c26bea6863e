/**
 * Searches of ordinary Node servers in the simulator: our own Raft must pass, and known bugs must be found. Each time
 * is that of a whole `explore` command. For a quick look, SPLITBRAIN_SEEDS=2 sets the runs of Raft and the searches of
 * antietcd.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RAFT_TARGET, VARIANTS, buildRaftServers } from '../../../fixtures/external/raft/build.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { LIBRARIES_MISSING } from '../../../support/libraries.ts';
import { locateTarget } from '../../determinism/transcript.ts';
import { splitbrain } from '../../mutants/command.ts';
import { outcomeOfTest } from '../../mutants/outcome.ts';
import { timeSearch } from '../../track-record/explore.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { skip } from '../simulator/applications.ts';

const GOAL = { runs: 500, searches: 10, found: 9, operations: 10, faults: 3 };
const POWER = '--nemesis=power';
const LOST_WRITE = /^linearizable:/;

type Search = (target: string, ...flags: string[]) => ReturnType<typeof timeSearch>;
type Searched = Awaited<ReturnType<Search>>;
type Measure = (search: Search, scratch: string) => AsyncIterable<Measurement>;

const chooseSize = (full: number): number => Number(process.env['SPLITBRAIN_SEEDS'] ?? full);

async function* inScratch(measure: Measure): AsyncIterable<Measurement> {
  const { path, remove } = temporaryDirectory();
  try {
    yield* measure((...words) => timeSearch([...words, '--runtime=sim', `--out=${path}/store`], {}), path);
  } finally {
    remove();
  }
}

function describeSearch(name: string, { report, output, tookMs, cpuMs }: Searched): Measurement {
  if (report === undefined) throw new Error(output);
  const { runs, unknown, thin, operations, found, elapsedMs } = report;
  const result =
    found.length === 0
      ? `no failure in ${runs} runs (${unknown + thin} unknown) and ${operations} operations`
      : `seed ${found[0].seed}, run ${found[0].after}: ${found[0].names?.join(', ')}`;
  const times = `searched for ${(elapsedMs / 1000).toFixed(0)} s, CPU ${(cpuMs / 1000).toFixed(0)} s`;
  return { name, operations: runs, ms: tookMs, outcome: `${result}; ${times}` };
}

const expectPass = (name: string, searched: Searched): Measurement => ({
  ...describeSearch(name, searched),
  wrong: searched.report.valid === true ? undefined : searched.output,
});

async function* searchRaft(search: Search, scratch: string): AsyncIterable<Measurement> {
  const flags = [
    `--param=${await buildRaftServers(scratch)}`,
    `--runs=${chooseSize(GOAL.runs)}`,
    '--no-shrink',
  ];
  yield expectPass('correct', await search(RAFT_TARGET, ...flags));
  for (const variant of VARIANTS) {
    const searched = await search(RAFT_TARGET, ...flags, `--variant=${variant}`);
    yield {
      ...describeSearch(variant, searched),
      wrong: searched.report.valid === false ? undefined : 'not caught',
    };
  }
}

/** Whether the shrunk repro of a search still fails once `from` in its text is replaced. */
async function failsWith({ report }: Searched, from: string, to: string): Promise<boolean> {
  const { directory } = report.found[0];
  const changed = join(directory, 'changed.json');
  writeFileSync(changed, readFileSync(join(directory, 'repro.json'), 'utf8').replaceAll(from, to));
  const args = ['replay', changed, `--out=${join(directory, 'changed')}`, '--json'];
  const { stdout, tookMs } = await splitbrain(args, new AbortController().signal);
  const { found, notJudged } = outcomeOfTest(stdout, { seed: 0 }, tookMs);
  if (notJudged > 0) throw new Error(`the replay of ${changed} is unknown: ${stdout}`);
  return found;
}

/** Each search has seeds of its own. Its failure, if it matches, is then found again, and shrunk. */
async function* findAndShrink(
  search: Search,
  symptom: RegExp,
  flags: readonly string[],
): AsyncIterable<{ name: string; searched: Searched; shrunk?: Searched }> {
  const target = locateTarget('antietcd');
  for (let number = 1; number <= chooseSize(GOAL.searches); number++) {
    const seeds = `--seeds=${number}001..${number}999`;
    const searched = await search(target, ...flags, seeds, '--budget=30s', '--no-shrink');
    const { seed, names = [] } = searched.report?.found.at(0) ?? {};
    const shrunk = names.some((name) => symptom.test(name))
      ? await search(target, ...flags, `--seeds=${seed}..${seed}`, '--shrink-budget=1m')
      : undefined;
    yield { name: `search ${number}`, searched, shrunk };
  }
}

/** @param isOther whether a shrunk failure with the right symptom comes from another bug */
async function* searchBug(
  searches: ReturnType<typeof findAndShrink>,
  isOther?: (shrunk: Searched) => Promise<boolean>,
): AsyncIterable<Measurement> {
  const total = { searches: 0, found: 0, small: 0, ms: 0 };
  for await (const { name, searched, shrunk } of searches) {
    yield describeSearch(`${name}: find`, searched);
    total.searches++;
    total.ms += searched.tookMs;
    if (shrunk === undefined) continue;
    const { operations = Infinity, faults, tried = 1 } = shrunk.report?.found.at(0)?.shrunk ?? {};
    const counts = (await isOther?.(shrunk)) !== true;
    total.found += Number(counts);
    total.small += Number(counts && operations <= GOAL.operations && faults <= GOAL.faults);
    const outcome = `${operations} operations, ${faults} faults${counts ? '' : '; another bug'}`;
    yield { name: `${name}: shrink`, operations: tried, ms: shrunk.tookMs, outcome };
  }
  const isMet = total.found / total.searches >= GOAL.found / GOAL.searches && total.small === total.found;
  yield {
    name: 'all searches',
    operations: total.searches,
    ms: total.ms,
    outcome: `${total.found} of ${total.searches} found it, and ${total.small} of those shrank enough`,
    wrong: isMet ? undefined : `expected ${JSON.stringify(GOAL)}`,
  };
}

const searchLoss: Measure = (search) =>
  searchBug(findAndShrink(search, LOST_WRITE, ['--variant=supervised', POWER]), (shrunk) =>
    failsWith(shrunk, '"supervised"', '"sync-directory"'),
  );

/** A kill keeps what was not synced, so a write that kills lose too is lost by another bug. */
async function* searchControl(search: Search): AsyncIterable<Measurement> {
  const flags = ['--variant=sync-directory', POWER];
  for await (const { name, searched, shrunk } of findAndShrink(search, LOST_WRITE, flags)) {
    const measured = describeSearch(name, searched);
    if (shrunk === undefined) yield expectPass(name, searched);
    else if (await failsWith(shrunk, '"power"', '"kill"'))
      yield { ...measured, outcome: `${measured.outcome}; kills are enough` };
    else yield { ...measured, wrong: 'lost a write only under power' };
  }
}

const ofAntietcd = (name: string, measure: Measure): Benchmark => ({
  name: `antietcd-${name}`,
  run: LIBRARIES_MISSING ? skip : () => inScratch(measure),
});

export const servers: readonly Benchmark[] = [
  { name: 'raft-server', run: () => inScratch(searchRaft) },
  ofAntietcd('crash', (search) => searchBug(findAndShrink(search, /revision .* not locked/, []))),
  ofAntietcd('loss', searchLoss),
  ofAntietcd('control', searchControl),
];
