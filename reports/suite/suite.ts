/**
 * What a store says as a whole: its runs, and its distinct failures. Runs fail in the same way if target, variant,
 * checker and kind of the deciding problem are equal. The faults are no part of that: each seed draws others, and one
 * bug would be listed once for each seed. Nothing here needs a history.
 */
import { type RunKindMark, findRunTraits } from '../../harness/history/external/run-traits.ts';
import { describeFollowers, describeNeeds, listCauses } from '../findings/finding.ts';
import { describeRecipe } from '../recipe.ts';
import { PROGRESS } from '../../harness/history/progress.ts';
import { findHeadline } from '../../harness/store/headline.ts';
import type { RunRepro } from '../../harness/store/reporter.ts';
import {
  confirmedFamilies,
  symptomsOf,
  type RunResults,
  type TestPlan,
} from '../../harness/store/results.ts';
import type { Gate, Telling } from '../../harness/suite/gate.ts';
import { plural } from '../../harness/base/words.ts';
import { NO_FAULTS, byTarget, countOf, describeSeed, tallyOf, under, type SuiteRun } from './runs.ts';

/** A run with the facts that only the list of failures needs. */
export interface ListedRun extends SuiteRun {
  readonly variant?: string | undefined;
  /** The variant's deliberate bug, if it names one. */
  readonly mistake?: string | undefined;
  /** `stored` is true if the run's directory has `repro.json`. Otherwise only the run's report offers the repro. */
  readonly repro?: { readonly shrunk: RunRepro['shrunk']; readonly stored: boolean } | undefined;
}

export interface DistinctFailure {
  readonly name: string;
  /** The faults that it needs, in words. Only a search that keeps going finds that out. */
  readonly needs?: string | undefined;
  /** A line for each failure that follows from it. */
  readonly followers?: readonly string[];
  /** How often its known failures have occurred, in words. */
  readonly shares?: readonly string[] | undefined;
  readonly count: number;
  readonly first: ListedRun;
  /** The run with the smallest repro, or else the first. */
  readonly example: ListedRun;
  readonly isNew: boolean;
  /** Whether the gate expects or tolerates it. */
  readonly isExcused?: boolean;
  /** The evidence for `isNew`, in words. */
  readonly novelty: string;
  /** The command that repeats the example. */
  readonly command?: string | undefined;
}

export interface Suite {
  /** The newest first. */
  readonly runs: readonly ListedRun[];
  readonly failures: readonly (DistinctFailure & Telling)[];
  /** Those that are registered, and those of the runs. */
  readonly families: readonly string[];
  /** Present if the runs are those of one `splitbrain suite` or `merge`. */
  readonly gate?: Gate;
}

export function targetLabel(name: string, variant: string | undefined): string {
  return variant === undefined ? name : `${name} / ${variant}`;
}

export function planFacts(
  plan: TestPlan,
): Pick<ListedRun, 'target' | 'variant' | 'mistake' | 'started' | 'seed' | 'runtime' | 'commit'> &
  RunKindMark {
  const { targetName, variant, mistake, started, seed, runtime, checkout } = plan;
  return {
    target: targetLabel(targetName, variant),
    variant,
    mistake,
    started,
    seed,
    ...findRunTraits(plan).mark,
    runtime,
    commit: commitLabel(checkout),
  };
}

export function commitLabel(checkout: TestPlan['checkout']): string | undefined {
  return checkout && `${checkout.commit.slice(0, 10)}${checkout.dirty ? '+' : ''}`;
}

export function resultFacts(
  results: RunResults,
): Pick<SuiteRun, 'state' | 'sentence' | 'families' | 'failure'> {
  const isQuiet = results.faults.every(({ family }) => family === PROGRESS);
  const families = isQuiet ? [NO_FAULTS] : confirmedFamilies(results.faults);
  const facts = { families, sentence: results.summary };
  if (results.valid !== false) return { ...facts, state: results.valid === true ? 'pass' : 'unknown' };
  const { kinds = ['no problem named'] } = symptomsOf(results) ?? {};
  const { sentence = results.summary } = findHeadline(results) ?? {};
  return { ...facts, state: 'fail', sentence, failure: kinds[0] };
}

/** The registered families, and after them the families that only the runs know. */
export function familiesOf(runs: readonly SuiteRun[], registered: readonly string[]): string[] {
  return [...new Set([NO_FAULTS, ...registered, ...runs.flatMap(({ families }) => families)])];
}

/** The table has a column only for the families that some run has had. The others are named below it. */
export function splitFamilies({ runs, families }: Suite): Record<'tested' | 'untested', string[]> {
  const tested = families.filter((family) => under(family, runs).length > 0);
  return { tested, untested: families.filter((family) => family !== NO_FAULTS && !tested.includes(family)) };
}

/** `runs` come newest first. Other failures are sorted before those of deliberate bugs, and new before old. */
export function distinctFailures(
  runs: readonly ListedRun[],
  baseline?: readonly SuiteRun[],
): DistinctFailure[] {
  const before = baseline && byTarget(baseline.filter(isDecided));
  const targets = Map.groupBy(runs.filter(isDecided), ({ target }) => target);
  const failures = [...targets].flatMap(([target, own]) =>
    [...Map.groupBy(own, ({ failure }) => failure)].flatMap(([name, alike]) => {
      if (name === undefined) return [];
      const age = before ? againstBaseline(name, before.get(target) ?? []) : againstCommits(name, own);
      const example = alike.reduce((best, run) => (reproSize(run) <= reproSize(best) ? run : best));
      return [{ name, count: countOf(alike), first: alike[alike.length - 1], example, ...age }];
    }),
  );
  const rank = ({ first, isNew }: DistinctFailure): number =>
    (first.mistake === undefined ? 0 : 2) + (isNew ? 0 : 1);
  return failures.sort((left, right) => rank(left) - rank(right));
}

/** The failures of a suite, from the findings of its gate. The gate knows which are new, and the smallest repros. */
export function gateFailures(gate: Gate, runs: readonly ListedRun[]): Suite['failures'] {
  return listCauses(gate).flatMap((finding) => {
    const {
      targetName,
      variant,
      failure,
      name = failure,
      faults,
      status,
      note,
      directory,
      command,
    } = finding;
    const alike = runs.filter(
      (run) => run.target === targetLabel(targetName, variant) && run.failure === name,
    );
    const example = alike.find(({ path }) => path === directory) ?? alike.at(0);
    if (example === undefined) return [];
    const novelty =
      note || (status === 'caught' ? 'no: it is expected' : 'unknown: not rerun on a base commit');
    const { claim, sentence, cause, event, place } = finding;
    return {
      claim,
      sentence,
      cause,
      event,
      place,
      name,
      needs: faults && describeNeeds(faults),
      followers: describeFollowers(finding),
      shares: finding.shares,
      count: finding.runs,
      first: example,
      example,
      isNew: status === 'new',
      isExcused: !finding.blocks,
      novelty,
      command,
    };
  });
}

function isDecided({ state }: SuiteRun): boolean {
  return state === 'pass' || state === 'fail';
}

function reproSize({ repro, path }: ListedRun): number {
  if (repro === undefined) return path === '' ? Infinity : Number.MAX_VALUE;
  return repro.shrunk === undefined
    ? Number.MAX_SAFE_INTEGER
    : repro.shrunk.operations + repro.shrunk.faults.length;
}

type Age = Pick<DistinctFailure, 'isNew' | 'novelty'>;

function againstBaseline(name: string, earlier: readonly SuiteRun[], where = 'in the baseline'): Age {
  if (earlier.length === 0)
    return { isNew: false, novelty: `unknown: the target has no passed or failed run ${where}` };
  if (earlier.some(({ failure }) => failure === name)) return { isNew: false, novelty: `no: seen ${where}` };
  return { isNew: true, novelty: `yes: not seen in ${plural(countOf(earlier), 'run')} ${where}` };
}

/**
 * Says whether a failure is new. The current commit is that of the target's newest run; all others are the baseline.
 */
function againstCommits(name: string, all: readonly SuiteRun[]): Age {
  if (all.findLast(({ failure }) => failure === name)?.commit === undefined) {
    return { isNew: false, novelty: 'unknown: its first run names no commit' };
  }
  const runs = all.filter(({ commit }) => commit !== undefined);
  const present = runs[0].commit;
  const earlier = runs.filter(({ commit }) => commit !== present);
  const age = againstBaseline(name, earlier, 'at an earlier commit');
  const persists = runs.some(({ commit, failure }) => commit === present && failure === name);
  return persists ? age : { ...age, novelty: `${age.novelty}, and not at the newest` };
}

/** The verdict of the whole store, and a sentence. Only a store in which every run passed is a pass. */
export function headlineOf({ runs, failures, gate }: Suite): {
  state: SuiteRun['state'];
  counts: string;
  found: string;
} {
  if (gate !== undefined) {
    const state = gate.valid === 'unknown' ? 'unknown' : gate.valid ? 'pass' : 'fail';
    return { state, counts: gate.headline, found: `${gate.effort} ${gate.origin}` };
  }
  const { state, words } = tallyOf(runs);
  if (state === 'untested') return { state: 'unknown', counts: 'No test has run yet', found: '' };
  const fresh = failures.filter(({ isNew }) => isNew).length;
  const wanted = failures.filter(({ first }) => first.mistake !== undefined).length;
  const found = [
    plural(failures.length, 'distinct failure'),
    ...(fresh === 0 ? [] : [`${fresh} new`]),
    ...(wanted === 0 ? [] : [`${wanted} in variants with deliberate bugs`]),
  ];
  return { state, counts: words, found: `${found.join(', ')}.` };
}

/** `seed 7, commit 6287a86f00`. */
export function originWords(run: SuiteRun): string {
  return `${describeSeed(run)}, commit ${run.commit ?? 'not recorded'}`;
}

export function reproWords(run: ListedRun): string {
  const { repro } = run;
  const { search } = findRunTraits(run);
  if (repro === undefined) return 'none';
  if (search !== undefined) return search.words.repro;
  if (repro.shrunk === undefined) return 'not known to be shrunk';
  if (repro.shrunk.unchanged) return 'not shrunk';
  const { operations, faults, nodes, recipe } = repro.shrunk;
  if (recipe !== undefined) return describeRecipe(recipe);
  return [plural(operations, 'operation'), plural(faults.length, 'fault'), plural(nodes, 'node')].join(', ');
}
