/**
 * Groups the symptoms of a search into findings, by the evidence for a common cause. The result does not depend on the
 * order of the symptoms.
 *
 * A wrong join is worse than a missed one: the user fixes one bug, and believes that both are gone. So the strongest
 * evidence is applied first, and no join may bring two symptoms together that are known to differ. Without that rule,
 * one vague symptom, such as a node that does not recover, would connect every bug that leads to it.
 */
import { EVIDENCE, type Evidence, type Symptom } from '../finding.ts';
import { formatName } from '../key.ts';
import {
  type Profile,
  areKnownToDiffer,
  createProfile,
  findEvidence,
  isRaisedByCode,
  mayBeOneBug,
} from './evidence.ts';

export interface SymptomGroup<T> {
  /** The symptom that explains the bug best comes first. Each other has the evidence that brought it into the group. */
  readonly members: readonly { readonly symptom: T; readonly evidence?: Evidence }[];
  /** The first symptoms of other groups that may have the same cause, although the evidence does not decide. */
  readonly similar: readonly T[];
}

interface Link<T extends Symptom> {
  readonly pair: readonly [Profile<T>, Profile<T>];
  readonly evidence: Evidence;
}

/** The group that was seen earliest comes first. `runCount` includes the runs that have passed. */
export function groupSymptoms<T extends Symptom>(
  symptoms: readonly T[],
  runCount: number,
): SymptomGroup<T>[] {
  const profiles = symptoms.map((symptom) => createProfile(symptom, runCount)).sort(compareClarity);
  const groupByProfile = new Map(profiles.map((profile) => [profile, [profile]]));
  const accepted: Link<T>[] = [];
  for (const link of listLinks(profiles)) {
    const [left = [], right = []] = link.pair.map((profile) => groupByProfile.get(profile));
    if (left === right) continue;
    const wouldJoinDifferentBugs = left.some((a) => right.some((b) => areKnownToDiffer(a, b, link.evidence)));
    if (wouldJoinDifferentBugs) continue;
    const joined = [...left, ...right].sort(compareClarity);
    for (const profile of joined) groupByProfile.set(profile, joined);
    accepted.push(link);
  }
  const firstSeenMs = (group: readonly Profile[]): number =>
    Math.min(...group.map(({ symptom }) => symptom.afterMs));
  const groups = [...new Set(groupByProfile.values())].sort((a, b) => firstSeenMs(a) - firstSeenMs(b));
  return groups.map((group) => ({
    members: listMembers(group[0], accepted),
    similar: groups
      .filter((other) => other !== group && other.some((a) => group.some((b) => mayBeOneBug(a, b))))
      .map(([first]) => first.symptom),
  }));
}

function listLinks<T extends Symptom>(profiles: readonly Profile<T>[]): Link<T>[] {
  const links = profiles.flatMap((first, index) =>
    profiles.slice(index + 1).flatMap((later): Link<T> | [] => {
      const evidence = findEvidence(first, later);
      return evidence === undefined ? [] : { pair: [first, later], evidence };
    }),
  );
  return links.sort((a, b) => EVIDENCE.indexOf(a.evidence) - EVIDENCE.indexOf(b.evidence));
}

/** The accepted links of a group form a tree, so exactly one of them leads from the first symptom to each other. */
function listMembers<T extends Symptom>(
  first: Profile<T>,
  links: readonly Link<T>[],
): SymptomGroup<T>['members'] {
  const members = new Map<Profile<T>, SymptomGroup<T>['members'][number]>([
    [first, { symptom: first.symptom }],
  ]);
  // A breadth-first search: the loop also visits the members that it adds.
  for (const member of members.keys())
    for (const { pair, evidence } of links.filter((link) => link.pair.includes(member)))
      for (const profile of pair) members.getOrInsert(profile, { symptom: profile.symptom, evidence });
  return [...members.values()];
}

/** Sorts the symptom first that tells the user most: it points into the code, has a small repro, or is frequent. */
function compareClarity(a: Profile, b: Profile): number {
  return (
    Number(isRaisedByCode(b)) - Number(isRaisedByCode(a)) ||
    Number(b.symptom.smallest !== undefined) - Number(a.symptom.smallest !== undefined) ||
    b.frequency - a.frequency ||
    formatName(a.symptom.key).localeCompare(formatName(b.symptom.key))
  );
}
