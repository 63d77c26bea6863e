/**
 * Puts into words what is missing from a checklist, and what the user can do about it. For example: "the fault
 * kill:leader never occurred. Raise --time-limit".
 */
import assert from 'node:assert/strict';
import { capitalized, formatList } from '../../base/words.ts';
import {
  COMPLETE_RUN,
  FAILOVER,
  NO_TAKEOVER,
  READ_BACK,
  UNCONFIRMED,
  SKIPPED_WITHOUT_LEADER,
  parseClaimRequirement,
  parseRequirement,
} from './requirements.ts';
import type { MissingRequirement } from './checklist.ts';

/** For each subject of a requirement, a function that says that such a requirement was not met. */
const DESCRIBE_UNMET: Readonly<Partial<Record<string, (name: string, obstacle?: string) => string>>> = {
  fault(name, obstacle) {
    const wasInjected = obstacle?.startsWith(UNCONFIRMED) === true;
    if (name === '') return wasInjected ? 'no fault was confirmed' : 'no fault was injected';
    return wasInjected ? `the fault ${name} was never confirmed` : `the fault ${name} never occurred`;
  },
  operation: (name) => `no operation "${name}" succeeded`,
  invariant: (name) => `the invariant "${name}" was not tested`,
  service: (name) => `no instance connected to the service "${name}" at the address that it was given`,
  check: (name) => `the check "${name}" returned unknown`,
  variable: (name) => `the failure was found with ${name}, but these runs lack that`,
  workload: (name) => `no passing run used the workload ${name}`,
  [FAILOVER]: () => 'no failover was tested',
  [COMPLETE_RUN]: () => 'no run was checked completely',
};
/** The remedies for the subjects that more or longer runs would not meet. */
const REMEDY_BY_SUBJECT: Readonly<Partial<Record<string, string>>> = {
  invariant: 'the target needs this invariant, and operations that change the data that it reads',
  variable:
    'restore the variable, or remove it from `environment` in the file if the bug does not depend on it',
  service: 'make the application use that address, or remove the service',
};
const FAILOVER_REMEDY =
  "see the other nodes' logs. If the system is not meant to fail over, set `hasNoElections: true` in the target";
const IMPOSSIBLE_FAULT_REMEDY =
  "use a runtime that has this fault, remove it from the claim's `under`, or choose the faults with --nemesis";
const LEADER_HINT = "A leader needs role: 'leader' in its status, or `leads` in an external system. ";
/** Further missing requirements are only counted, to keep the message short. */
const DESCRIBED_MAX = 3;

/** A clause with what is missing, and the remedy. `defaultRemedy` is in the command's terms: `raise --time-limit`. */
export function describeMissing(missing: readonly MissingRequirement[], defaultRemedy: string): string {
  assert(missing.length > 0, 'something is missing');
  const [first] = missing;
  // This obstacle is a complete explanation with its own remedy.
  if (first.requirement === READ_BACK) return withoutFullStop(first.obstacle ?? '');
  // The claims that have missed the same fault share a clause.
  const groups = Map.groupBy(missing, ({ requirement }) => {
    const claim = parseClaimRequirement(requirement);
    return claim === undefined ? requirement : `claims under ${claim.family}`;
  });
  const clauses = [...groups.values()].slice(0, DESCRIBED_MAX).map(describeGroup);
  if (groups.size > DESCRIBED_MAX) clauses.push(`and ${groups.size - DESCRIBED_MAX} more`);
  const hint = first.obstacle === SKIPPED_WITHOUT_LEADER ? LEADER_HINT : '';
  return `${clauses.join('; ')}. ${hint}${capitalized(findRemedy(missing) ?? defaultRemedy)}`;
}

/** Undefined if more or longer runs may help. */
function findRemedy(missing: readonly MissingRequirement[]): string | undefined {
  const [{ requirement, obstacle }] = missing;
  if (requirement === FAILOVER && obstacle?.startsWith(NO_TAKEOVER) === true) return FAILOVER_REMEDY;
  if (missing.some((unmet) => parseClaimRequirement(unmet.requirement)?.whyImpossible))
    return IMPOSSIBLE_FAULT_REMEDY;
  return REMEDY_BY_SUBJECT[parseRequirement(requirement).subject];
}

function describeGroup(group: readonly MissingRequirement[]): string {
  const [{ requirement, obstacle }] = group;
  const claims = group.flatMap((unmet) => parseClaimRequirement(unmet.requirement) ?? []);
  const withReason = (clause: string, reason: string | undefined): string =>
    reason === undefined ? clause : `${clause} (${withoutFullStop(reason)})`;
  if (claims.length === 0) {
    const { subject, name } = parseRequirement(requirement);
    return withReason(DESCRIBE_UNMET[subject]?.(name, obstacle) ?? `${requirement} was not tested`, obstacle);
  }
  const [{ family, whyImpossible }] = claims;
  const names = formatList(claims.map(({ property }) => `"${property}"`));
  const untested =
    claims.length === 1 ? `the claim ${names} was not tested` : `the claims ${names} were not tested`;
  return withReason(
    family === undefined ? untested : `${untested} under ${family}`,
    whyImpossible ?? obstacle,
  );
}

function withoutFullStop(sentence: string): string {
  return sentence.replace(/\.$/, '');
}
