/**
 * A suite describes a failure with the story of its stored run, so that all reports agree. The journal's sentence
 * cannot be used, because it was written before shrinking.
 */
import type { Problem } from '../../harness/history/checker.ts';
import { attribute, failureName } from '../../harness/history/failure-name.ts';
import { isKnownFailure } from '../../harness/findings/finding.ts';
import { formatFailure, parseName } from '../../harness/findings/key.ts';
import { problemKind } from '../../harness/history/problem-kind.ts';
import { isSearchName } from '../../harness/history/external/run-traits.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { buildRunModel, describeRunSize } from '../../harness/store/run-model.ts';
import type { GateFinding, Telling } from '../../harness/suite/gate.ts';
import {
  type Story,
  buildGroupStory,
  buildStory,
  describeBrokenClaim,
  describeDecidingEvent,
  groupProblems,
} from '../story.ts';

/** Describes the failure with this name. Fields that the run does not know are absent. */
export function describeFailure(record: RunRecord, failure: string): Partial<Telling> {
  const { check } = parseName(failure);
  // A search has one story, but each of its findings is a failure of its own.
  const finding = record.results.checks
    .flatMap(({ checker, problems }) => (checker === check && isSearchName(check) ? problems : []))
    .find((problem) => failureName(check, problem) === failure);
  if (finding !== undefined) return { cause: [finding.explanation], place: finding.place };
  const story = findStory(record, failure);
  if (story === undefined) return {};
  const { group, problem, cause } = story;
  const checks = record.results.checks.filter(({ checker }) => checker === group.foundBy);
  const { shrunk } = buildRunModel(record);
  return {
    claim: describeBrokenClaim({ ...record, results: { ...record.results, checks } }),
    sentence: attribute(story.sentence, group.foundBy, check),
    cause,
    event: describeDecidingEvent(story).at(0),
    shrunkSize: shrunk && describeRunSize(shrunk),
    place: problem.place,
  };
}

/** A suite may list a run under another failure than its first, such as the one that must catch a variant. */
function findStory(record: RunRecord, failure: string): Story | undefined {
  const key = parseName(failure);
  const { check } = key;
  // The page of a store names a failure only by its kind. A run that crashed its process has no kind.
  const hasName = (problem: Problem): boolean =>
    key.kind === undefined ||
    failure === `${check}: ${problemKind(problem)}` ||
    isKnownFailure([formatFailure(key)], failureName(check, problem));
  const main = buildStory(record);
  const groups = groupProblems(record.results).filter(({ foundBy }) => foundBy === check);
  if (groups.length === 0) return main;
  const isMainCheck = main?.group.foundBy === check;
  // Shrinking may have changed the kind of the run's first problem, so either one may have the name.
  if (isMainCheck && [main.problem, groups[0].problems[0]].some(hasName)) return main;
  const group = groups.find(({ problems }) => problems.some(hasName));
  return group && buildGroupStory({ ...group, problems: group.problems.filter(hasName) }, record);
}

/** Merges each description into its finding, and into the line that lists that finding under its cause. */
export function applyDescriptions(
  findings: readonly GateFinding[],
  descriptions: ReadonlyMap<GateFinding, Partial<Telling>>,
): GateFinding[] {
  const described = (finding: GateFinding): GateFinding => ({ ...finding, ...descriptions.get(finding) });
  return findings.map((finding) => {
    const followers = finding.followers?.map((follower) => {
      const fullFinding = findings.find(
        ({ failure, sentence, shownUnder }) =>
          shownUnder === finding.failure && failure === follower.failure && sentence === follower.sentence,
      );
      return fullFinding === undefined
        ? follower
        : { ...follower, sentence: described(fullFinding).sentence };
    });
    return { ...described(finding), ...(followers && { followers }) };
  });
}
