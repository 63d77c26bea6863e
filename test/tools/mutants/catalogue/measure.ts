/**
 * `npm run tool -- mutants --catalogue`: searches for each chosen mistake once, as a user would. A miss is followed by
 * searches that try to show that the mistake is a real bug.
 */
import { availableParallelism } from 'node:os';
import { EXIT, HarnessError } from '../../../../harness/base/errors.ts';
import { duration, wholeNumber } from '../../../../harness/plan/values.ts';
import type { Measuring } from '../measure.ts';
import type { MutantsOptions } from '../options.ts';
import { findingWords, keepFinding, rates, readFindings, type Finding } from './findings.ts';
import { chooseMistakes, readCatalogue } from './sets.ts';
import type { Mistake } from './mistake.ts';
import { searchFor, type Searching } from './search.ts';

const BUDGET = '60s';
/** The search of `--prove` has this many budgets. */
const LONGER = 10;
/** More seeds than a search can use. */
const SEEDS = 100_000_000;
/** The share of the measured mistakes that must be found. */
const GOAL = 0.95;

/** Returns the exit code. */
export async function measureCatalogue(
  options: MutantsOptions,
  version: string,
  { out, signal, say }: Measuring,
): Promise<number> {
  const all = await readCatalogue();
  const known = options.missing === true ? readFindings().map(({ name }) => name) : [];
  const chosen = chooseMistakes(all, options.catalogue ?? [], options.set).filter(
    ({ name }) => !known.includes(name),
  );
  const jobs = countJobs(options);
  const measured: Finding[] = [];
  try {
    for (const [index, mistake] of chosen.entries()) {
      say(`[${index + 1} of ${chosen.length}] ${mistake.name}`);
      const finding = {
        name: mistake.name,
        version,
        ...(await measureMistake(mistake, options, { out, signal, jobs })),
      };
      say(`  ${findingWords(finding)}`);
      measured.push(finding);
      if (options.quick !== true) await keepFinding(finding);
    }
  } catch (error) {
    if (!(error instanceof HarnessError)) throw error;
    say(`  not measured: ${error.message}`);
  }
  for (const line of rates(all, options.quick === true ? measured : readFindings())) say(line);
  const alarming = measured.filter(({ search, witness, longer }) =>
    [search, witness, longer].some((one) => one?.verdict === 'fails-unpatched'),
  );
  for (const finding of alarming) say(`${finding.name}: ${findingWords(finding)}`);
  const found = measured.filter(({ search }) => search.verdict === 'found');
  if (alarming.length > 0 || found.length < GOAL * measured.length) return EXIT.invalid;
  return measured.length < chosen.length ? EXIT.harness : EXIT.valid;
}

export function countJobs({ jobs }: MutantsOptions): number {
  return jobs === undefined ? availableParallelism() : wholeNumber('--jobs', jobs, 1);
}

export async function measureMistake(
  mistake: Mistake,
  { budget = BUDGET, seed, prove }: MutantsOptions,
  searching: Searching,
): Promise<Omit<Finding, 'name' | 'version'>> {
  const budgetMs = duration('--budget', budget);
  const first = seed === undefined ? undefined : wholeNumber('--seed', seed, 0);
  const seeds = first === undefined ? [] : ['--seeds', `${first}..${first + SEEDS}`];
  const search = await searchFor(mistake, ['--budget', budget, ...seeds], searching);
  const plain = { budget, jobs: searching.jobs, search };
  if (search.verdict !== 'missed') return plain;
  const narrow = mistake.witness?.split(' ');
  const witness =
    narrow === undefined ? undefined : await searchFor(mistake, ['--budget', budget, ...narrow], searching);
  if (prove !== true || witness?.verdict === 'found') return { ...plain, witness };
  const longer = await searchFor(
    mistake,
    [...(narrow ?? []), '--budget', `${LONGER * budgetMs}ms`],
    searching,
  );
  return { ...plain, witness, longer };
}
