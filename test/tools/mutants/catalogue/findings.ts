/**
 * `results.json` of the catalogue: one finding for each mutant, and the summaries that are made from it.
 */
import { z } from 'zod';
import { duration } from '../../../../harness/plan/values.ts';
import { plural } from '../../../../harness/base/words.ts';
import { ASSERTIONS } from '../../../../harness/history/assertions.ts';
import { writeRows } from '../../figures/result-file.ts';
import { readRows } from '../results.ts';
import { SETS, type InSet } from './sets.ts';

const RESULTS = new URL('./results.json', import.meta.url);

const searchShape = z.strictObject({
  /** Only `found` counts. A mistake is `unusable` if its patch does not apply or load, or fails without faults. */
  verdict: z.enum(['found', 'missed', 'unusable', 'fails-unpatched']),
  firstSeed: z.int().optional(),
  /** Seed of the run that failed. */
  seed: z.string().optional(),
  seconds: z.number(),
  runs: z.int(),
  notJudged: z.int(),
  /** The checkers that failed the run, or `crash` or `run-away`. */
  by: z.array(z.string()),
  /** The summary of the failure, or why the mistake is unusable. */
  words: z.string().optional(),
  /** For a miss: how many runs passed each patched line. */
  passes: z.array(z.int()).optional(),
});

export const findingShape = z.strictObject({
  name: z.string(),
  /** Version and commit. `-dirty` means with uncommitted changes. */
  version: z.string(),
  budget: z.string(),
  jobs: z.int(),
  search: searchShape,
  /** Searches that try to show a missed mistake to be a real bug. They never count as a find. */
  witness: searchShape.optional(),
  longer: searchShape.optional(),
});

export type Search = z.infer<typeof searchShape>;
export type Finding = z.infer<typeof findingShape>;

export function readFindings(): Finding[] {
  return readRows(RESULTS, z.array(findingShape));
}

/** Reads the file again, because another command may be measuring other mistakes. */
export function keepFinding(finding: Finding): Promise<void> {
  const all = [...readFindings().filter(({ name }) => name !== finding.name), finding];
  return writeRows(
    all.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    RESULTS,
  );
}

export function findingWords({ search, witness, longer }: Finding): string {
  return [
    searchWords(search),
    ...(witness === undefined ? [] : [`Witness search: ${searchWords(witness)}`]),
    ...(longer === undefined ? [] : [`Longer search: ${searchWords(longer)}`]),
  ].join('. ');
}

function searchWords(search: Search): string {
  const { verdict, seconds, runs, notJudged, by, seed = '', words = '', passes } = search;
  const effort = `${seconds} s, ${plural(runs, 'run')}`;
  switch (verdict) {
    case 'found':
      return `found by ${isOnlyAsserted(search) ? 'assertions only' : by.join(', ')} (${effort}, seed ${seed})`;
    case 'missed':
      return `missed (${effort}, ${notJudged} not judged): ${whyMissed(passes)}`;
    case 'unusable':
      return `not counted: ${words}`;
    case 'fails-unpatched':
      return `BUG OF THE CORRECT TARGET: seed ${seed} also fails without the patch: ${words}`;
  }
}

function whyMissed(passes: readonly number[] | undefined): string {
  if (passes === undefined) return 'no check failed';
  if (passes.length === 0)
    return 'no check failed; the patch is outside of functions, so its runs are not counted';
  if (passes.every((runs) => runs === 0)) return 'the patched line never ran';
  const ran = passes.length === 1 ? 'it' : 'its lines';
  return `${ran} ran in ${passes.map((runs) => plural(runs, 'run')).join(' and ')}, and no check failed`;
}

/** A failed assertion does not show that a client would ever notice the mistake. */
export function isOnlyAsserted({ by }: Search): boolean {
  return by.every((checker) => checker === ASSERTIONS);
}

/** A search lets the runs end that it has begun. */
function isLate({ search, budget }: Finding): boolean {
  return 1000 * search.seconds > duration('--budget', budget);
}

/** A line for each set. Every mistake of the set counts, so an unusable or unmeasured one lowers the rate. */
export function rates(
  all: readonly (InSet & { readonly name: string })[],
  findings: readonly Finding[],
): string[] {
  return SETS.flatMap((set) => {
    const mistakes = all.filter((mistake) => mistake.set === set);
    if (mistakes.length === 0) return [];
    const own = findings.filter(({ name }) => mistakes.some((mistake) => mistake.name === name));
    if (own.length === 0) return `The ${set} set: none of ${mistakes.length} measured.`;
    const having = (verdict: Search['verdict']): Finding[] =>
      own.filter(({ search }) => search.verdict === verdict);
    const found = having('found');
    const isShown = ({ witness, longer }: Finding): boolean =>
      witness?.verdict === 'found' || longer?.verdict === 'found';
    const details = Object.entries({
      'found by assertions only': found.filter(({ search }) => isOnlyAsserted(search)).length,
      'found by a run that ended after the budget': found.filter(isLate).length,
      'missed, but shown to be real': having('missed').filter(isShown).length,
      'missed, and not shown to be real': having('missed').filter((one) => !isShown(one)).length,
      unusable: having('unusable').length,
      'with a failure of the correct target': having('fails-unpatched').length,
      'not measured': mistakes.length - own.length,
    }).flatMap(([what, count]) => (count === 0 ? [] : [`; ${count} ${what}`]));
    const efforts = new Set(own.map(({ budget, jobs }) => `${budget} with ${plural(jobs, 'job')}`));
    const percent = Math.floor((100 * found.length) / mistakes.length);
    const share = `${found.length} of ${mistakes.length} found (${percent}%)`;
    return `The ${set} set: ${share} within ${[...efforts].join(' or ')}${details.join('')}.`;
  });
}
