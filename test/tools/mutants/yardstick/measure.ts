/** `npm run tool -- mutants --yardstick`: searches for the bugs, runs their witnesses, or tests the correct servers. */
import { join, resolve } from 'node:path';
import { EXIT } from '../../../../harness/base/errors.ts';
import { wholeNumber } from '../../../../harness/plan/values.ts';
import { describeVersion } from '../../figures/result-file.ts';
import { type Finding, findingWords, rates } from '../catalogue/findings.ts';
import { chooseMistakes } from '../catalogue/sets.ts';
import { countJobs, measureMistake } from '../catalogue/measure.ts';
import { splitbrain } from '../command.ts';
import type { Measuring } from '../measure.ts';
import type { MutantsOptions } from '../options.ts';
import { outcomeOfSearch } from '../outcome.ts';
import { type Bug, SOURCES, copyServers, readBugs } from './bugs.ts';
import { keepRow, readYardstick } from './results.ts';
import { runWitness } from './witness.ts';

const CORRECT_RUNS = 500;
/** The share of the measured bugs that must be found. */
const GOAL = 22 / 24;

/** Returns the exit code. */
export async function measureYardstick(options: MutantsOptions, measuring: Measuring): Promise<number> {
  const bugs = chooseMistakes(await readBugs(), options.yardstick ?? [], options.set, '--yardstick');
  if (options.copy !== undefined) {
    for (const bug of bugs) measuring.say(copyServers(bug, resolve(options.copy, bug.name)).target);
    return EXIT.valid;
  }
  const measure = options.witnesses ? runWitnesses : options.correct ? testCorrectServers : searchForBugs;
  return (await measure(bugs, options, measuring)) ? EXIT.valid : EXIT.invalid;
}

async function searchForBugs(
  bugs: readonly Bug[],
  options: MutantsOptions,
  { out, signal, say }: Measuring,
): Promise<boolean> {
  const known = options.missing ? readYardstick('search').map(({ name }) => name) : [];
  const chosen = bugs.filter(({ name }) => !known.includes(name));
  const version = describeVersion();
  const measured: Finding[] = [];
  for (const [index, bug] of chosen.entries()) {
    say(`[${index + 1} of ${chosen.length}] ${bug.name}`);
    const result = await measureMistake({ ...bug, witness: undefined }, options, {
      out,
      signal,
      jobs: countJobs(options),
      prepare: (directory) => copyServers(bug, join(directory, 'servers')),
      command: (args) => splitbrain(args, signal),
    });
    const finding = { name: bug.name, version, ...result };
    say(`  ${findingWords(finding)}`);
    measured.push(finding);
    const first = options.repeat ? readYardstick('search').find(({ name }) => name === bug.name) : undefined;
    const row = first && { ...first, repeats: [...(first.repeats ?? []), finding.search] };
    if (!options.quick) await keepRow(row ?? { kind: 'search', ...finding });
  }
  for (const line of rates(
    await readBugs(),
    options.quick || options.repeat ? measured : readYardstick('search'),
  ))
    say(line);
  const verdicts = measured.map(({ search }) => search.verdict);
  const found = verdicts.filter((verdict) => verdict === 'found');
  return !verdicts.includes('fails-unpatched') && found.length >= GOAL * verdicts.length;
}

async function runWitnesses(
  bugs: readonly Bug[],
  _: MutantsOptions,
  { signal, say }: Measuring,
): Promise<boolean> {
  let areAllShown = true;
  for (const bug of bugs) {
    const { isShown, summary } = await runWitness(bug, signal);
    say(`${bug.name}: ${summary}`);
    areAllShown &&= isShown;
  }
  return areAllShown;
}

async function testCorrectServers(
  bugs: readonly Bug[],
  options: MutantsOptions,
  { out, signal, say }: Measuring,
): Promise<boolean> {
  const count = options.correct === true ? CORRECT_RUNS : wholeNumber('--correct', `${options.correct}`, 1);
  const version = describeVersion();
  let haveAllPassed = true;
  for (const name of new Set(bugs.map(({ target }) => target))) {
    // The repro of a failure names this target, so it is not a temporary copy.
    const target = join(SOURCES, name, 'target.ts');
    const effort = ['--runs', `${count}`, '--jobs', `${countJobs(options)}`, '--keep-going', '--no-shrink'];
    const args = ['explore', target, '--runtime', 'sim', ...effort, '--out', out, '--json'];
    const { stdout, exitCode } = await splitbrain(args, signal);
    const { runs, failed, notJudged } = outcomeOfSearch(stdout, { seed: 1 });
    say(`${name}: of ${runs} runs, ${failed} failed and ${notJudged} were unknown; exit code ${exitCode}`);
    haveAllPassed &&= exitCode === EXIT.valid;
    if (!options.quick) await keepRow({ kind: 'correct', name, version, runs, failed, notJudged });
  }
  return haveAllPassed;
}
