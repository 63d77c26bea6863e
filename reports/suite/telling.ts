/**
 * What a suite says about a failure. It comes from the story of the stored run, so the suite's terminal, page,
 * Markdown, JUnit and annotations agree with each other and with the run's own reports. A journal cannot give that: its
 * sentence was written before shrinking.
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

/** Tells the failure with this name. Leaves out what the run does not know. */
export function tellFailure(record: RunRecord, failure: string): Partial<Telling> {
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
  // The page of a store names only the kind, and a run that ended its process has none.
  const fits = (problem: Problem): boolean =>
    key.kind === undefined ||
    failure === `${check}: ${problemKind(problem)}` ||
    isKnownFailure([formatFailure(key)], failureName(check, problem));
  const main = buildStory(record);
  const groups = groupProblems(record.results).filter(({ foundBy }) => foundBy === check);
  if (groups.length === 0) return main;
  const isMainCheck = main?.group.foundBy === check;
  // Shrinking may have changed the kind of the run's first problem, so either one may have the name.
  if (isMainCheck && [main.problem, groups[0].problems[0]].some(fits)) return main;
  const group = groups.find(({ problems }) => problems.some(fits));
  return group && buildGroupStory({ ...group, problems: group.problems.filter(fits) }, record);
}

/** Puts the tellings into their findings, and into the lines that name a finding under its cause. */
export function retellFindings(
  findings: readonly GateFinding[],
  tellings: ReadonlyMap<GateFinding, Partial<Telling>>,
): GateFinding[] {
  const retell = (finding: GateFinding): GateFinding => ({ ...finding, ...tellings.get(finding) });
  return findings.map((finding) => {
    const followers = finding.followers?.map((follower) => {
      const whole = findings.find(
        ({ failure, sentence, shownUnder }) =>
          shownUnder === finding.failure && failure === follower.failure && sentence === follower.sentence,
      );
      return whole === undefined ? follower : { ...follower, sentence: retell(whole).sentence };
    });
    return { ...retell(finding), ...(followers && { followers }) };
  });
}
