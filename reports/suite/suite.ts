/**
 * The model of a suite, or of a whole store: its runs and its distinct failures. The failures of a suite
 * are the findings of its gate. Other runs fail in the same way if target, variant and name of the failure are equal.
 * Faults are not compared: each seed picks others, so one bug would be listed once for each seed.
 */
import { type RunKindMark, findRunTraits } from '../../harness/history/external/run-traits.ts';
import { describeFollowers, describeNeeds, listCauses } from '../findings/finding.ts';
import { describeRecipe } from '../recipe.ts';
import { PROGRESS } from '../../harness/history/progress.ts';
import type { Validity } from '../../harness/history/checker.ts';
import type { RunRepro } from '../../harness/store/reporter.ts';
import type { TestPlan } from '../../harness/store/results.ts';
import { type RunModel, type RunSize, describeRunSize } from '../../harness/store/run-model.ts';
import type { Gate, GateFinding, Telling } from '../../harness/suite/gate.ts';
import { plural } from '../../harness/base/words.ts';
import {
  type RunFailure,
  type SuiteRun,
  NO_FAULTS,
  groupByTarget,
  describeSeed,
  filterByFamily,
} from './runs.ts';

/** A run with the facts that only the list of failures needs. */
export interface ListedRun extends SuiteRun {
  readonly variant?: string | undefined;
  /** The variant's deliberate bug, if it names one. */
  readonly mistake?: string | undefined;
  /** `stored` is true if the run's directory has `repro.json`. Otherwise only the run's report offers the repro. */
  readonly repro?: { readonly shrunk: RunRepro['shrunk']; readonly stored: boolean } | undefined;
  readonly shrunk?: RunSize | undefined;
}

export interface DistinctFailure extends RunFailure {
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
  /** Whether a later suite has replaced all its runs. */
  readonly isEarlier?: boolean;
  /** The size of the example's repro, in words. */
  readonly size: string;
  /** The evidence for `isNew`, in words. */
  readonly novelty: string;
  readonly command?: string | undefined;
}

export type FindingRuns = Pick<DistinctFailure, 'first' | 'example'>;

export interface ListedSuite {
  readonly id: string;
  readonly name: string;
  readonly started: string;
  readonly gate: Gate;
  /** Whether the same suite has run again since. */
  readonly isEarlier: boolean;
}

/** The page of a search with `--keep-going`. */
export interface ListedSearch {
  /** Relative to the store. */
  readonly path: string;
  readonly title: string;
  readonly started: string;
}

export interface Suite {
  /** The newest first. */
  readonly runs: readonly ListedRun[];
  readonly failures: readonly (DistinctFailure & Telling)[];
  /** The registered fault families, and those that only the runs name. */
  readonly families: readonly string[];
  /** Present if one gate gives the verdict. */
  readonly gate?: Gate | undefined;
  /** Present for a whole store. The newest come first. */
  readonly suites?: readonly ListedSuite[];
  readonly searches?: readonly ListedSearch[];
}

export function toState(valid: Validity): 'pass' | 'fail' | 'unknown' {
  return ({ true: 'pass', false: 'fail', unknown: 'unknown' } as const)[`${valid}`];
}

export function targetLabel(name: string, variant: string | undefined): string {
  return variant === undefined ? name : `${name} / ${variant}`;
}

type PlanField = 'target' | 'variant' | 'mistake' | 'started' | 'seed' | 'runtime' | 'commit';

export function planFacts(plan: TestPlan): Pick<ListedRun, PlanField> & RunKindMark {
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
  model: RunModel,
): Pick<ListedRun, 'state' | 'sentence' | 'isSentenceShrunk' | 'families' | 'failures' | 'shrunk'> {
  const { valid, failure = 'no problem named', sentence, isSentenceShrunk, faults, shrunk } = model;
  // The progress check is recorded as a fault, even in a run for which no fault was requested.
  const hasNoFaults = [...faults.byFamily.keys()].every((family) => family === PROGRESS);
  return {
    state: toState(valid),
    sentence,
    isSentenceShrunk,
    families: hasNoFaults ? [NO_FAULTS] : faults.families,
    failures: valid === false ? [{ name: failure }] : undefined,
    shrunk,
  };
}

export function familiesOf(runs: readonly SuiteRun[], registered: readonly string[]): string[] {
  return [...new Set([NO_FAULTS, ...registered, ...runs.flatMap(({ families }) => families)])];
}

/** The table has a column only for the families that some run has had. The others are named below it. */
export function splitFamilies({ runs, families }: Suite): Record<'tested' | 'untested', string[]> {
  const tested = families.filter((family) => filterByFamily(family, runs).length > 0);
  return { tested, untested: families.filter((family) => family !== NO_FAULTS && !tested.includes(family)) };
}

type Age = Pick<DistinctFailure, 'isNew' | 'novelty'>;
type HasFailure = (run: SuiteRun) => boolean;

/** Says whether a failure of this target is new. `names` are all the names under which runs may list the failure. */
export type AgeRule = (target: string, names: readonly string[]) => Age;

/** Compares with the runs of `baseline`, or else with the `runs` of earlier commits. `runs` come newest first. */
export function createAgeRule(runs: readonly SuiteRun[], baseline?: readonly SuiteRun[]): AgeRule {
  const byTarget = groupByTarget(
    (baseline ?? runs).filter(({ state }) => state === 'pass' || state === 'fail'),
  );
  return (target, names) => {
    const hasFailure: HasFailure = ({ failures = [] }) => failures.some(({ name }) => names.includes(name));
    const targetRuns = byTarget.get(target) ?? [];
    if (baseline === undefined) return compareAcrossCommits(hasFailure, targetRuns);
    return compareWithEarlier(hasFailure, targetRuns, 'in the baseline');
  };
}

function compareWithEarlier(hasFailure: HasFailure, earlier: readonly SuiteRun[], where: string): Age {
  if (earlier.length === 0)
    return { isNew: false, novelty: `unknown: the target has no passed or failed run ${where}` };
  if (earlier.some(hasFailure)) return { isNew: false, novelty: `no: seen ${where}` };
  return { isNew: true, novelty: `yes: not seen in ${plural(earlier.length, 'run')} ${where}` };
}

/** The current commit is that of the target's newest run; all others are the baseline. */
function compareAcrossCommits(hasFailure: HasFailure, targetRuns: readonly SuiteRun[]): Age {
  const firstFailed = targetRuns.findLast(hasFailure);
  if (firstFailed?.commit === undefined)
    return { isNew: false, novelty: 'unknown: its first run names no commit' };
  const runs = targetRuns.filter(({ commit }) => commit !== undefined);
  const newest = runs[0].commit;
  const earlier = runs.filter(({ commit }) => commit !== newest);
  const age = compareWithEarlier(hasFailure, earlier, 'at an earlier commit');
  const persists = runs.some((run) => run.commit === newest && hasFailure(run));
  return persists ? age : { ...age, novelty: `${age.novelty}, and not at the newest` };
}

/**
 * The failures of runs that no gate has judged. `runs` come newest first. Other failures are sorted before those of
 * deliberate bugs, and new before old.
 */
export function distinctFailures(runs: readonly ListedRun[], findAge: AgeRule): DistinctFailure[] {
  const failures = [...groupByTarget(runs)].flatMap(([target, targetRuns]) =>
    [...Map.groupBy(targetRuns, (run) => run.failures?.[0].name)].flatMap(([name, failedRuns]) => {
      if (name === undefined) return [];
      const example = failedRuns.reduce((best, run) => (reproSize(run) <= reproSize(best) ? run : best));
      const first = failedRuns[failedRuns.length - 1];
      const size = reproWords(example);
      return { name, count: failedRuns.length, first, example, size, ...findAge(target, [name]) };
    }),
  );
  const isDeliberate = ({ first }: DistinctFailure): boolean => first.mistake !== undefined;
  return failures.sort(
    (a, b) => Number(isDeliberate(a)) - Number(isDeliberate(b)) || Number(b.isNew) - Number(a.isNew),
  );
}

export function labelFinding({ failure, name = failure, status, blocks }: GateFinding): RunFailure {
  if (blocks) return { name, status: status === 'new' ? status : 'blocking' };
  if (status === 'old' || status === 'known') return { name, status };
  return { name, status: status === 'caught' ? 'expected' : 'tolerated' };
}

/** `examples` are in the order of the gate's findings. `findAge` rates those that no base commit was run for. */
export function gateFailures(
  gate: Gate,
  examples: readonly FindingRuns[],
  findAge?: AgeRule,
): Suite['failures'] {
  return listCauses(gate).map((finding) => {
    const { claim, sentence, cause, event, place, faults, status, note, shares, command } = finding;
    const { first, example } = examples[gate.findings.indexOf(finding)];
    const label = labelFinding(finding);
    // A gate that has rerun the failure on a base commit gives it another status, or a note.
    const isUnrated = status === 'failed' && note === '';
    const age = isUnrated ? findAge?.(example.target, [label.name, finding.failure]) : undefined;
    return {
      claim,
      sentence,
      cause,
      event,
      place,
      ...label,
      needs: faults && describeNeeds(faults),
      followers: describeFollowers(finding),
      shares,
      count: finding.runs,
      first,
      example,
      size: describeShrunk(finding) ?? reproWords(example),
      ...(age ?? readAge(finding)),
      command,
    };
  });
}

function readAge({ status, note }: GateFinding): Age {
  const withoutNote = status === 'caught' ? 'no: it is expected' : 'unknown: not rerun on a base commit';
  return { isNew: status === 'new', novelty: note || withoutNote };
}

/** The size of the finding's shrunk run. The journal's numbers stand in for a run that cannot be read. */
export function describeShrunk({ shrunkSize, shrunk }: GateFinding): string | undefined {
  if (shrunkSize !== undefined || shrunk === undefined) return shrunkSize;
  return describeRunSize({ ...shrunk, faults: { injected: shrunk.faults, settings: [] } });
}

/** For sorting. A repro that was not shrunk is larger than all shrunk ones, and a missing repro is larger still. */
function reproSize({ repro, shrunk }: ListedRun): number {
  if (shrunk !== undefined) return shrunk.operations + shrunk.faults.injected;
  return repro === undefined ? Number.MAX_VALUE : Number.MAX_SAFE_INTEGER;
}

/** Whether a run outside the suites counts for the verdict of its store. A suite replaces the runs before it. */
export function isLater(run: SuiteRun, suites: readonly ListedSuite[]): boolean {
  const isTest = run.suite === undefined && run.state !== 'other';
  return isTest && (suites.length === 0 || run.started === '' || run.started > suites[0].started);
}

/** `seed 7, commit 6287a86f00`. */
export function originWords(run: SuiteRun): string {
  return `${describeSeed(run)}, commit ${run.commit ?? 'not recorded'}`;
}

export function reproWords(run: ListedRun): string {
  const { repro, shrunk } = run;
  const { search } = findRunTraits(run);
  if (repro === undefined) return 'none';
  if (search !== undefined) return search.words.repro;
  if (repro.shrunk?.unchanged) return 'not shrunk';
  if (repro.shrunk?.recipe !== undefined) return describeRecipe(repro.shrunk.recipe);
  return shrunk === undefined ? 'not known to be shrunk' : describeRunSize(shrunk);
}
