/**
 * Puts into words what is missing from a checklist (checklist.ts), and what the user can do about it. For example: "the
 * fault kill:leader never occurred. Raise --time-limit".
 */
import assert from 'node:assert/strict';
import { capitalized } from '../../base/words.ts';
import {
  COMPLETE_RUN,
  FAILOVER,
  NO_TAKEOVER,
  READ_BACK,
  UNCONFIRMED,
  SKIPPED_WITHOUT_LEADER,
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
const LEADER_HINT = "A leader needs role: 'leader' in its status, or `leads` in an external system. ";
/** Further missing requirements are only counted, to keep the message short. */
const DESCRIBED_MAX = 3;

/**
 * Says what is missing, and the remedy. The text has no capital at its start and no full stop at its end.
 *
 * @param defaultRemedy how to test more, in the terms of the command: `raise --time-limit`
 */
export function describeMissing(missing: readonly MissingRequirement[], defaultRemedy: string): string {
  assert(missing.length > 0, 'something is missing');
  const [first] = missing;
  // This obstacle is a complete explanation with its own remedy.
  if (first.requirement === READ_BACK) return withoutFullStop(first.obstacle ?? '');
  const clauses = missing.slice(0, DESCRIBED_MAX).map(({ requirement, obstacle }) => {
    const { subject, name } = parseRequirement(requirement);
    const clause = DESCRIBE_UNMET[subject]?.(name, obstacle) ?? `${requirement} was not tested`;
    return obstacle === undefined ? clause : `${clause} (${withoutFullStop(obstacle)})`;
  });
  if (missing.length > DESCRIBED_MAX) clauses.push(`and ${missing.length - DESCRIBED_MAX} more`);
  const hint = first.obstacle === SKIPPED_WITHOUT_LEADER ? LEADER_HINT : '';
  const hasWaitedInVain = first.requirement === FAILOVER && first.obstacle?.startsWith(NO_TAKEOVER) === true;
  const remedy = hasWaitedInVain
    ? FAILOVER_REMEDY
    : (REMEDY_BY_SUBJECT[parseRequirement(first.requirement).subject] ?? defaultRemedy);
  return `${clauses.join('; ')}. ${hint}${capitalized(remedy)}`;
}

function withoutFullStop(sentence: string): string {
  return sentence.replace(/\.$/, '');
}
