/**
 * Spells requirements: which ones a plan has, and which ones a fault meets. "Nothing failed" is not enough for a pass:
 * `--nemesis kill:leader` is not tested if no leader was ever killed. Requirements are plain strings, because plans and
 * journals store them. Each invariant, operation and service has its own, since evidence for one says nothing about
 * the others.
 */
import { tryParseJson } from '../../base/attempt.ts';
import { UsageError } from '../../base/errors.ts';
import type { Cluster, Runtime } from '../../cluster/cluster.ts';
import {
  type FaultFamily,
  type FaultPlan,
  NO_LEADER,
  findLack,
  plannedAim,
  supportedKinds,
} from '../../cluster/fault.ts';
import { SKIPPED } from '../../history/faults.ts';
import type { FaultRecord, TestPlan } from '../../store/results.ts';
import { listFamilyNames } from '../script/nemesis-spec.ts';
import { findKind } from '../kind.ts';
import { type Target, listDataInvariants } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

/** A subject, and maybe a name after a space: `fault`, `fault kill:leader`, `operation add`, `check durability`. */
export type Requirement = string;

/** Some fault has taken effect, as confirmed by a probe. */
export const ANY_FAULT = 'fault';
/** Some run has gone to its end, and nothing made its verdict `unknown`, such as a check without a verdict. */
export const COMPLETE_RUN = 'run';
/** A fault has hit the leader, and has stayed until another node took over (failovers.ts). */
export const FAILOVER = 'failover';
/**
 * All acknowledged writes were read back. No plan lists this requirement: it applies to each run by itself, because no
 * other run can read back that run's writes.
 */
export const READ_BACK = 'read-back';

/** The beginning of the obstacle for a fault that was injected, but that no probe confirmed. */
export const UNCONFIRMED = 'not confirmed: ';
/** The beginning of the obstacle for a failover that a run has waited for in vain. */
export const NO_TAKEOVER = 'no node took over';
export const SKIPPED_WITHOUT_LEADER = SKIPPED + NO_LEADER;

/** Splits `fault kill:leader` into the subject `fault` and the name `kill:leader`. The name may be empty. */
export function parseRequirement(requirement: Requirement): { subject: string; name: string } {
  const [subject, ...nameWords] = requirement.split(' ');
  return { subject, name: nameWords.join(' ') };
}

/** Splits `kill:leader` into the fault's family and kind. `kind` is undefined for a plain `kill`. */
function parseFaultName(name: string): { family: string; kind: string | undefined } {
  const parts = name.split(':');
  return { family: parts[0], kind: parts.at(1) };
}

/**
 * Returns the requirements of a `--nemesis`: `partition,kill:one+leader` needs a partition of any kind, and both kinds
 * of kill. Without the option, the faults are defaults, and any one of them is enough.
 */
export function listRequiredFaults(nemesis: string | undefined): Requirement[] {
  if (nemesis === undefined) return [ANY_FAULT];
  if (listFamilyNames(nemesis).length === 0) return [];
  return nemesis.split(',').flatMap((part) => {
    const { family, kind: kinds } = parseFaultName(part);
    return kinds?.split('+').map((kind) => `fault ${family}:${kind}`) ?? `fault ${family}`;
  });
}

/**
 * Throws a UsageError if a required fault cannot affect this system, because more runs would never meet it.
 *
 * @param lacks the abilities that the cluster has turned out to lack after its start, each with the reason
 */
export function assertFaultsCanTakeEffect(
  requirements: readonly Requirement[],
  lacks: Cluster['lacks'],
  families: readonly FaultFamily[],
  { abilities }: Pick<Runtime, 'abilities'>,
): void {
  if (lacks === undefined) return;
  for (const requirement of requirements.filter(isNamedFault)) {
    const required = parseFaultName(parseRequirement(requirement).name);
    const family = families.find(({ name }) => name === required.family);
    if (family === undefined) continue;
    const kinds = required.kind === undefined ? supportedKinds(family, abilities) : [required.kind];
    const reasons = kinds.map((kind) => findLack(family, kind, lacks));
    const isEveryKindImpossible = reasons.length > 0 && reasons.every((reason) => reason !== undefined);
    if (isEveryKindImpossible) throw new UsageError(`The ${requirement} cannot be tested: ${reasons[0]}.`);
  }
}

/** Returns the requirements for a target's parts: its data invariants, and an application's operations and services. */
export function listRequiredParts(
  target: Target,
  workloads: readonly Workload[],
  runtime: Runtime,
): Requirement[] {
  const operationNames = findKind(target, runtime).needsEachOperation
    ? workloads.flatMap(({ operations }) => Object.keys({ ...operations }))
    : [];
  return [
    ...listDataInvariants(target).map(([name]) => `invariant ${name}`),
    ...new Set(operationNames.map((name) => `operation ${name}`)),
    ...(runtime.services ?? []).map((name) => `service ${name}`),
  ];
}

/** Requires a run that tests the claim: the claim covers the run's faults, and the run's workload has its checker. */
export interface ClaimRequirement {
  readonly property: string;
  /** A fault that the claim lists, and that must have taken effect in that run. */
  readonly family?: string | undefined;
  /** Why that fault cannot happen here. No run meets the requirement then. */
  readonly whyImpossible?: string | undefined;
}

/** A claim's name may be any text, so the fields are written as JSON: `claim ["durable","power"]`. */
export function claimRequirement({ property, family, whyImpossible }: ClaimRequirement): Requirement {
  return `claim ${JSON.stringify([property, family, whyImpossible].filter((field) => field !== undefined))}`;
}

/** Undefined for a requirement with another subject. */
export function parseClaimRequirement(requirement: Requirement): ClaimRequirement | undefined {
  const { subject, name } = parseRequirement(requirement);
  const fields = subject === 'claim' ? tryParseJson(name) : undefined;
  if (!Array.isArray(fields)) return undefined;
  const [property, family, whyImpossible] = fields as [string, string?, string?];
  return { property, family, whyImpossible };
}

export function isFaultRequirement(requirement: Requirement): boolean {
  return requirement === ANY_FAULT || isNamedFault(requirement);
}

/** Whether the requirement asks for a certain fault, as `fault kill` does, and not just for any. */
export function isNamedFault(requirement: Requirement): boolean {
  return requirement.startsWith(`${ANY_FAULT} `);
}

/** `aim` says which nodes the fault is aimed at, such as `leader`. */
type FaultName = Pick<FaultRecord, 'family' | 'kind'> & { readonly aim?: string | undefined };

/** Returns the requirement for exactly this fault, spelt as in `--nemesis`: `fault family:kind@aim`. */
export function exactFaultRequirement({ family, kind, aim }: FaultName): Requirement {
  return `fault ${family}:${kind}${aim === undefined ? '' : `@${aim}`}`;
}

/** Returns the requirements that this fault meets if it takes effect, from the most general to the most specific. */
export function listRequirementsMetByFault({ family, kind, aim }: FaultName): Requirement[] {
  // Without an aim, the last two are equal, which does no harm.
  const exact = [exactFaultRequirement({ family, kind }), exactFaultRequirement({ family, kind, aim })];
  return [ANY_FAULT, `fault ${family}`, ...exact];
}

export function listRequirementsMetByPlan(plan: FaultPlan): Requirement[] {
  return listRequirementsMetByFault({ ...plan, aim: plannedAim(plan) });
}

/** Given `workload register`, returns the stricter requirement that a run of that workload also had a fault. */
export function underFaultRequirement(workload: Requirement): Requirement {
  return `${workload} under a confirmed fault`;
}

type FaultOptions = Pick<TestPlan, 'nemesis' | 'intervalMs' | 'scheduleFile' | 'requires'>;

/** Whether the user has asked for faults. A replay has not: its faults are given, and may all be without effect. */
export function asksForFaults({ nemesis, intervalMs, scheduleFile }: FaultOptions): boolean {
  const hasFaultSource = intervalMs > 0 || scheduleFile !== undefined;
  return listFamilyNames(nemesis).length > 0 && hasFaultSource;
}

export function listRunRequirements(plan: FaultOptions): readonly Requirement[] {
  return plan.requires ?? (asksForFaults(plan) ? [ANY_FAULT] : []);
}
