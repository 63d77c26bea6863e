/**
 * The story of a run that did not pass: one sentence, the cause, where else it was seen, why to believe it, and how to
 * repeat it. Every report takes it from here, so they agree. The story of a shrunk failure is that of the shrunk run.
 */
import { describeMismatch, type Problem, type Validity } from '../harness/history/checker.ts';
import type { CodePlace } from '../harness/history/code-place.ts';
import { attribute } from '../harness/history/failure-name.ts';
import { countProblems, problemKind, problemSentence } from '../harness/history/problem-kind.ts';
import { formatCount, formatList, plural } from '../harness/base/words.ts';
import { canonical } from '../harness/base/json.ts';
import { findRunTraits } from '../harness/history/external/run-traits.ts';
import type { RunRecord, RunRepro } from '../harness/store/reporter.ts';
import {
  describeViolations,
  findDecidingCheck,
  type Diagnosis,
  type FaultRecord,
  type RunResults,
  countLeaderChanges,
} from '../harness/store/results.ts';
import { describeAdded, describeNeeds, describeShrunk, describeSuspects, findSuspects } from './cause.ts';
import { describeCertain } from './certain.ts';
import { describeExamined, frequentErrors, listOpenClaims, describeService } from './evidence.ts';
import { explainRecipe } from './recipe.ts';
import { buildScene, type Scene } from './scene.ts';
import {
  type ReportedRun,
  countReportedFaults,
  isLarge,
  isSimulated,
  buildOriginalModel,
  selectReportedRun,
} from './shrunk-run.ts';
import { describeLeaderChanges, isDecisive } from './words.ts';
import { isSimulator } from '../harness/base/simulators.ts';
import { compact } from './compact.ts';

/** A node may log its times in whole milliseconds. */
const LOG_RESOLUTION_NS = 1e6;

/** Equal problems of one check. The first stands for all. */
export interface ProblemGroup {
  /** Name of a checker, or `harness`. */
  readonly foundBy: string;
  readonly kind: string;
  readonly valid: Validity;
  readonly decides: boolean;
  readonly problems: readonly Problem[];
}

export interface Story {
  readonly group: ProblemGroup;
  readonly problem: Problem;
  readonly scene: Scene;
  readonly sentence: string;
  /** `Expected 5, got nothing.` */
  readonly mismatch: string | undefined;
  readonly suspects: readonly FaultRecord[];
  readonly cause: readonly string[];
  /** Whether experiments have proved the cause. If not, it only lists the faults at the time. */
  readonly isProved: boolean;
  readonly run: ReportedRun;
  /** Present if that run is the result of shrinking. */
  readonly diagnosis?: Diagnosis;
  /** `Also seen on 4 other keys`. */
  readonly also: string | undefined;
}

/** A reason to believe the verdict. `holds` is false for a reason to doubt it, and unknown for a missing one. */
export interface Reason {
  readonly holds: Validity;
  readonly words: string;
}

/**
 * The first group is the reason for the verdict: checks that count for it come first, failed before unknown. The
 * harness's problems follow, and then those of the other checks.
 */
export function groupProblems(results: RunResults): ProblemGroup[] {
  const found = results.checks.map((check) => ({
    foundBy: check.checker,
    valid: check.valid,
    decides: check.valid !== true && isDecisive(check, results),
    problems: check.problems,
  }));
  found.push({ foundBy: 'harness', valid: 'unknown', decides: true, problems: results.harnessProblems });
  const rank = ({ decides, valid, foundBy }: Omit<ProblemGroup, 'kind'>): number => {
    if (!decides) return 3;
    if (valid === false) return 0;
    // An operation that never succeeded, which `stats` reports, is the usual reason why other checks cannot decide.
    return foundBy === 'stats' ? 1 : 2;
  };
  found.sort((a, b) => rank(a) - rank(b));
  return found.flatMap((source) =>
    [...Map.groupBy(source.problems, problemKind)].map(([kind, problems]) => ({
      ...source,
      kind: problems[0].kind ?? kind,
      problems,
    })),
  );
}

/** The story behind the verdict. Undefined for a pass, and if no problem explains the verdict. */
export function buildStory(record: RunRecord): Story | undefined {
  const run = selectReportedRun(record);
  const { results, repro } = run;
  const group = groupProblems(results).find(({ decides, valid }) => decides && valid === results.valid);
  if (group === undefined) return undefined;
  // If the deciding check names no problem, another check's problem must not be shown as the evidence for it.
  if (group.valid === false && group.foundBy !== findDecidingCheck(results, false)?.kind) return undefined;
  const story = buildGroupStory(group, run);
  const { diagnosis } = results;
  // The page of the original run links to the shrunk run, whose nodes and faults are not its own.
  if (run.isOriginal) return story;
  if (diagnosis === undefined) return addReproCause(story, repro);
  const explained = isSimulated(diagnosis) ? addNeeds(story, diagnosis) : addReproCause(story, repro);
  return { ...explained, diagnosis, cause: [describeShrinking(run, diagnosis), ...explained.cause] };
}

/** Without reruns that prove each fault, the cause is the list of faults that shrinking has left. */
function addReproCause(story: Story, repro: RunRepro | undefined): Story {
  if (repro?.shrunk === undefined) return story;
  const { finished, faults, unchanged, recipe } = repro.shrunk;
  if (unchanged && !finished) return story;
  const added = describeAdded(repro.shrunk.added ?? []);
  const isProved = added.length === 0 && (finished || faults.length === 0);
  // The first sentence says when the problem happened. A proved cause replaces the suspects that follow it.
  const kept = isProved ? story.cause.slice(0, 1) : story.cause;
  const cause = compact([
    ...kept,
    added.at(0) ?? describeShrunk(repro.shrunk),
    recipe && explainRecipe(recipe),
  ]);
  return { ...story, cause, isProved, suspects: faults.length === 0 ? [] : story.suspects };
}

/** In the simulator, reruns without each fault can prove which faults the failure needs. */
function addNeeds(story: Story, diagnosis: Diagnosis): Story {
  const { repro } = story.run;
  const added = listAddedFaults(story.run, diagnosis);
  const needs = describeNeeds({ ...diagnosis, added });
  if (needs === undefined) {
    // Fault settings, such as lost messages, last for the whole run, and only the repro lists them.
    const { shrunk } = repro ?? {};
    const hasSettings = shrunk?.settings !== undefined;
    const cause = hasSettings ? [...story.cause.slice(0, 1), describeShrunk(shrunk)] : story.cause;
    return { ...story, cause: [...describeAdded(added), ...cause] };
  }
  return { ...story, cause: needs, isProved: added.length === 0, suspects: diagnosis.faults };
}

/** The faults that shrinking has added. If none is recorded, these are the families that the original run lacks. */
function listAddedFaults(run: ReportedRun, diagnosis: Diagnosis): readonly string[] {
  const recorded = run.repro?.shrunk?.added ?? diagnosis.added ?? [];
  if (recorded.length > 0) return recorded;
  const toFamilies = (faults: readonly FaultRecord[]): Set<string> =>
    new Set(faults.map(({ family }) => family));
  return [...toFamilies(diagnosis.faults).difference(toFamilies((run.original ?? run).results.faults))];
}

function describeShrinking(run: ReportedRun, { operations, nodes, faults }: Diagnosis): string {
  const { plan, repro, original = run } = run;
  if (repro?.shrunk?.unchanged) return 'Not shrunk: no smaller run failed.';
  const place = plan.runtime === 'sim' ? ' in the simulator' : ` on ${plan.runtime}`;
  const where = plan.runtime === original.plan.runtime ? '' : place;
  const verb =
    operations < buildOriginalModel(run).operations.all ? `Shrunk${where} to` : `Shrinking${where} kept all`;
  const isEarly = repro?.shrunk?.stoppedEarly === true && isLarge({ operations, faults: faults.length });
  const remedy = isEarly ? ' Time ran out; "splitbrain shrink" continues.' : '';
  return `${verb} ${plural(operations, 'operation')} on ${plural(nodes, 'node')}.${remedy}`;
}

export function causeTitle({ isProved }: Story): string {
  return isProved ? 'Cause' : 'Faults at the time';
}

/** The sentence about the event after which nearly all reruns fail, if that is known. */
export function describeDecidingEvent(story: Story | undefined): string[] {
  const certain = story?.diagnosis?.certain;
  // A later event only decides whether the run notices the violation, and would be taken for its cause.
  const endNs = (story?.scene.period?.[1] ?? Infinity) + LOG_RESOLUTION_NS;
  return certain === undefined || certain.event.time > endNs ? [] : [describeCertain(certain)];
}

/** The story's line of code, or else that of another problem, such as a crash, which `lead` then describes. */
export function findCode({ problem, group, run, scene }: Story): { place?: CodePlace; lead?: string } {
  if (problem.place !== undefined) return { place: problem.place };
  for (const { foundBy, valid, decides, problems } of groupProblems(run.results)) {
    const other = problems.find(({ place }) => place !== undefined);
    if (other?.place === undefined || !decides || valid !== false) continue;
    // Only the first violation of an invariant is reported, and that may concern other operations than the story's.
    const isEarlier =
      (buildScene(other, run).period?.[1] ?? Infinity) + LOG_RESOLUTION_NS < (scene.period?.[0] ?? 0);
    const lead = attribute(problemSentence(other), foundBy, group.foundBy);
    const remark = isEarlier ? ' That was earlier in the run than this failure.' : '';
    return { place: other.place, lead: lead + remark };
  }
  return {};
}

/** Whether `replay --debug` and `--trace` apply: the run failed, and its nodes can be simulated. */
export function isDebuggable({ plan, results }: Pick<RunRecord, 'plan' | 'results'>): boolean {
  return results.valid === false && (plan.runtime === 'sim' || results.canSimulate === true);
}

export function buildGroupStory(group: ProblemGroup, record: RunRecord): Story {
  const [problem] = group.problems;
  const scene = buildScene(problem, record);
  const suspects = findSuspects(scene, record);
  const canHaveFaults = findRunTraits(record.plan).hasClients && !record.isHistoryFile;
  return {
    group,
    problem,
    scene,
    sentence: problemSentence(problem),
    mismatch: describeMismatch(problem),
    suspects,
    cause: canHaveFaults ? describeSuspects(scene, suspects, record) : [],
    isProved: false,
    run: record,
    also: describeOtherOccurrences(scene, group, record),
  };
}

function describeOtherOccurrences(
  { key }: Scene,
  { problems }: ProblemGroup,
  record: RunRecord,
): string | undefined {
  const more = countProblems(problems) - 1;
  if (more === 0) return undefined;
  const keys = new Set(
    problems.map((problem) => canonical(problem.key ?? buildScene(problem, record).key ?? key ?? null)),
  );
  const hasOneKeyEach = keys.size > more;
  if (hasOneKeyEach) return `Also seen on ${plural(more, 'other key')}`;
  // A checker may count more problems than it lists, and their keys are not known.
  const areAllListed = problems.length > more;
  const where = keys.size > 1 && areAllListed ? `, on ${plural(keys.size, 'key')} in all` : '';
  return `Also seen ${plural(more, 'more time')}${where}`;
}

/** `raft violated its claim "linearizable".` Only the check whose evidence follows is named. */
export function describeBrokenClaim({ plan, results }: RunRecord): string {
  return `${plan.targetName} ${describeViolations(results).at(0) ?? 'failed'}.`;
}

/** The further checks that failed, which a shrunk run may pass. Empty if there is none. */
export function describeOtherViolations({ run }: Story): string {
  const [, ...further] = describeViolations((run.original ?? run).results);
  const others = further.join('; ');
  return others === '' || run.original === undefined ? others : `in the original run: ${others}`;
}

/** What supports the verdict, and what is missing. */
export function reasonsToBelieve(record: RunRecord, story: Story | undefined): Reason[] {
  const { results } = record;
  if (results.valid !== false)
    return [...describeEvidence(record), describeProbes(record), ...describeOpenClaims(results)];
  if (story === undefined) return [describeProbes(record)];
  const reportedResults = story.run.results;
  // The cause says so already if a shrunk run has no fault.
  const probes =
    reportedResults.faults.length === 0 && story.diagnosis !== undefined ? [] : [describeProbes(story.run)];
  return [...probes, describeSecondOpinion(story, reportedResults), describeReplays(results)];
}

function describeEvidence(record: RunRecord): Reason[] {
  const { results } = record;
  const sections = {
    Checked: describeExamined(results),
    Available: describeService(record),
    Errors: frequentErrors(results),
  };
  return Object.entries(sections).flatMap(([label, words]) =>
    words === '' ? [] : [{ holds: results.valid, words: `${label}: ${words}.` }],
  );
}

function describeOpenClaims(results: RunResults): Reason[] {
  return (['NOT TESTED', 'NOT CLAIMED'] as const).flatMap((label) => {
    const { whole } = listOpenClaims(results, label);
    return whole === '' ? [] : [{ holds: 'unknown', words: `${label}: ${whole}.` }];
  });
}

function describeProbes(run: ReportedRun): Reason {
  const { injected, confirmed, masked, settings } = countReportedFaults(run);
  const besides =
    settings.length === 0 ? '' : ` The run ${injected === 0 ? '' : 'also '}had ${formatList(settings)}.`;
  if (injected === 0) return { holds: 'unknown', words: `No fault was injected.${besides}` };
  const where = run.original === undefined ? '' : ' in the shrunk run';
  const rest = masked === 0 ? '' : `; other faults masked ${formatCount(masked)}`;
  // Changes of leader are evidence for a pass. They add nothing to a violation.
  const changes = run.results.valid === false ? [] : describeLeaderChanges(countLeaderChanges(run.results));
  const probes = `Probes confirmed ${formatCount(confirmed)} of ${plural(injected, 'fault')}${where}${rest}`;
  return { holds: confirmed + masked === injected, words: `${[probes, ...changes].join('; ')}.${besides}` };
}

function describeSecondOpinion({ problem, group }: Story, results: RunResults): Reason {
  if (problem.secondOpinion !== undefined) {
    const { algorithm, valid } = problem.secondOpinion;
    const says = {
      false: 'agrees',
      true: 'disagrees, so one of the two has a bug',
      unknown: 'did not finish within its limits',
    };
    const agrees = valid === 'unknown' ? valid : !valid;
    return { holds: agrees, words: `A second algorithm (${algorithm}) ${says[`${valid}`]}.` };
  }
  const failed = results.checks.filter((check) => check.valid === false && isDecisive(check, results));
  const others = failed.map(({ checker }) => checker).filter((name) => name !== group.foundBy);
  if (others.length === 0)
    return { holds: 'unknown', words: 'No second algorithm has checked this violation.' };
  const checks = `${others.length === 1 ? 'check' : 'checks'} ${formatList(others)}`;
  return { holds: true, words: `The run also fails the ${checks}.` };
}

function describeReplays({ replays }: RunResults): Reason {
  if (replays === undefined) return { holds: 'unknown', words: 'The run has not been replayed.' };
  const { runs, same } = replays;
  if (runs > 1) return { holds: same > 0, words: `${same} of ${runs} replays gave the same result.` };
  return { holds: same > 0, words: `A replay gave ${same > 0 ? 'the same' : 'a different'} result.` };
}

/** One command that repeats the run from a checkout, and what may keep it from giving the same result. */
export function buildRepeatCommand(run: ReportedRun): {
  readonly command: string;
  readonly needsRepro: boolean;
  readonly caveats: readonly string[];
} {
  const { plan, repro } = run.original ?? run;
  const { checkout, invocation, runtime } = plan;
  // A replay or a schedule reads a file that a checkout may lack. The page embeds the repro, so use its command.
  const readsFile = invocation?.name === 'replay' || invocation?.schedule === true;
  const needsRepro = repro !== undefined && readsFile;
  const command = needsRepro ? repro.command : plan.command;
  const isRepeatable = isSimulator(runtime) || findRunTraits(plan).isExhaustive;
  // Accept only hex digits: the plan may come from a file, and the reader pastes the command into a shell.
  const commit = /^[\da-f]{7,12}/.exec(checkout?.commit ?? '')?.[0];
  return {
    command: commit === undefined ? command : `git checkout ${commit} && ${command}`,
    needsRepro,
    caveats: compact([
      needsRepro && 'Download repro.json from the report first.',
      run.original !== undefined && !needsRepro && 'It repeats the original run.',
      checkout?.dirty === true && 'The checkout had changes that were not committed.',
      !isRepeatable && 'Real nodes behave differently each time, so the result may differ.',
    ]),
  };
}
