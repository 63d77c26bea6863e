/**
 * *Requirements* are what the runs of a command must show before it can pass. "Nothing failed" is not enough, because
 * the user has asked for certain things: `--nemesis kill:leader` is not tested if no leader was ever killed.
 *
 * So every plan has a list of requirements, every run reports which of them it has met (run-evidence.ts), and a
 * `Checklist` adds the runs up. A test puts one run on its checklist. A search, a suite entry and a regression put all
 * of their runs on one, so that different runs can meet different requirements.
 *
 * Requirements are plain strings, because plans and the journals of suites store them. Each invariant, operation and
 * service is a requirement of its own, since evidence for one says nothing about the others.
 */
import assert from 'node:assert/strict';
import { UsageError } from '../../base/errors.ts';
import { capitalized } from '../../base/words.ts';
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
import type { FaultRecord, Shown, TestPlan } from '../../store/results.ts';
import { listFamilyNames } from '../faults/nemesis-spec.ts';
import { findKind } from '../kind.ts';
import { type Target, listDataInvariants } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

/** A subject, and maybe a name after a space: `fault`, `fault kill:leader`, `operation add`, `check durability`. */
export type Requirement = string;

/** Some fault has taken effect, as confirmed by a probe. */
export const ANY_FAULT = 'fault';
/** A run in which every check either passed or failed. An excused failure must not stand in for the other checks. */
export const COMPLETE_RUN = 'run';
/** A fault has hit the leader, and has stayed until another node took over or its limit ran out. */
export const FAILOVER = 'failover';
/**
 * All acknowledged writes were read back. Unlike other requirements, this one is on no list, and a single run that
 * misses it spoils the checklist, because no other run can read back that run's writes.
 */
export const READ_BACK = 'read-back';

/** The beginning of the obstacle for a fault that was injected, but that no probe confirmed. */
export const UNCONFIRMED = 'not confirmed: ';
/** The obstacle for a fault that was skipped, because no node was the leader. */
export const SKIPPED_WITHOUT_LEADER = SKIPPED + NO_LEADER;
const MET_ONLY_IN_UNCOUNTED_RUNS = 'except in runs that tested too little';

export interface MissingRequirement {
  readonly requirement: Requirement;
  /** Why a run did not meet the requirement, in words, if that is known. */
  readonly obstacle?: string | undefined;
  /** The seed of the run with that obstacle. */
  readonly seed?: string | undefined;
}

/** Tracks which requirements a series of runs has not met yet. */
export class Checklist {
  readonly #unmet: Map<Requirement, MissingRequirement>;
  readonly #preconditions: readonly Requirement[];
  /** The requirements that were met by runs which lack a precondition. They only improve the explanation. */
  readonly #metInUncountedRuns = new Set<Requirement>();

  /** @param preconditions a run counts only if it meets all of these */
  constructor(requirements: readonly Requirement[], preconditions: readonly Requirement[] = [COMPLETE_RUN]) {
    this.#unmet = new Map(
      [...requirements, ...preconditions].map((requirement) => [requirement, { requirement }]),
    );
    this.#preconditions = preconditions;
  }

  /** Adds what one run has shown. Of several obstacles to a requirement, the first is kept. */
  add(evidence: Shown | undefined, seed?: string): this {
    const { met = [], obstacles = {} } = evidence ?? {};
    const doesRunCount = this.#preconditions.every((precondition) => met.includes(precondition));
    for (const requirement of met) {
      if (doesRunCount) this.#unmet.delete(requirement);
      else this.#metInUncountedRuns.add(requirement);
    }
    for (const [requirement, obstacle] of Object.entries(obstacles)) {
      const unmet = this.#unmet.get(requirement);
      const isUnexplained = unmet !== undefined && unmet.obstacle === undefined;
      const isFirstMissedReadBack = unmet === undefined && requirement === READ_BACK;
      if (isUnexplained || isFirstMissedReadBack)
        this.#unmet.set(requirement, { requirement, obstacle, seed });
    }
    return this;
  }

  /** Empty if the runs have met all requirements. Omits what only follows from another missing requirement. */
  get missing(): MissingRequirement[] {
    const missedReadBack = this.#unmet.get(READ_BACK);
    if (missedReadBack !== undefined) return [missedReadBack];
    // "The fault kill never occurred" says more than "no fault was injected".
    const lacksNamedFault = [...this.#unmet.keys()].some(isNamedFault);
    const unmet = [...this.#unmet.values()].filter(
      ({ requirement }) => requirement !== ANY_FAULT || !lacksNamedFault,
    );
    const neverMet = unmet.filter(({ requirement }) => !this.#metInUncountedRuns.has(requirement));
    if (neverMet.length > 0) return neverMet;
    return unmet.map(({ requirement }) => ({ requirement, obstacle: MET_ONLY_IN_UNCOUNTED_RUNS }));
  }
}

/** Returns only the part of a run's evidence that a checklist with these requirements reads, for a suite's journal. */
export function keepRelevantEvidence(
  { met, obstacles = {} }: Shown,
  requirements: readonly Requirement[],
): Shown {
  const relevant = [COMPLETE_RUN, ANY_FAULT, READ_BACK, ...requirements];
  const relevantObstacles = Object.entries(obstacles).filter(([requirement]) =>
    relevant.includes(requirement),
  );
  return {
    met: met.filter((requirement) => relevant.includes(requirement)),
    obstacles: relevantObstacles.length === 0 ? undefined : Object.fromEntries(relevantObstacles),
  };
}

/** Splits `fault kill:leader` into the subject `fault` and the name `kill:leader`. The name may be empty. */
function parseRequirement(requirement: Requirement): { subject: string; name: string } {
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

export function isFaultRequirement(requirement: Requirement): boolean {
  return requirement === ANY_FAULT || isNamedFault(requirement);
}

function isNamedFault(requirement: Requirement): boolean {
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
  return [
    ANY_FAULT,
    `fault ${family}`,
    exactFaultRequirement({ family, kind }),
    exactFaultRequirement({ family, kind, aim }),
  ];
}

/** Like `listRequirementsMetByFault`, for a fault that is only planned so far. */
export function listRequirementsMetByPlan(plan: FaultPlan): Requirement[] {
  return listRequirementsMetByFault({ ...plan, aim: plannedAim(plan) });
}

/**
 * Whether these faults meet the requirement `FAILOVER`. A fault that waited for a failover (`hold`) counts if it hit a
 * known leader, or if a failover was observed. If the leader is unknown, each node must have had such a fault.
 */
export function hasTestedFailover(faults: readonly FaultRecord[], nodes: readonly string[]): boolean {
  const held = faults.filter(({ confirmed, hold }) => confirmed && hold?.event === FAILOVER);
  // Without `victims`, the fault's kind may be the name of its node, as in `kill:n2`.
  const victims = held.flatMap(({ kind, hold }) => hold?.victims ?? kind);
  const hasHitEach = held.length > 0 && nodes.every((node) => victims.includes(node));
  return hasHitEach || held.some(({ hold }) => hold?.leader !== undefined || hold?.isObserved === true);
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

/** Returns what a single run of this plan must show. */
export function listRunRequirements(plan: FaultOptions): readonly Requirement[] {
  return plan.requires ?? (asksForFaults(plan) ? [ANY_FAULT] : []);
}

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
  workload: (name) => `no passing run used the workload ${name}`,
  [FAILOVER]: () => 'no run attacked the leader until another node took over',
  [COMPLETE_RUN]: () => 'no run was checked completely',
};
/** The remedies for the subjects that more or longer runs would not meet. */
const REMEDY_BY_SUBJECT: Readonly<Partial<Record<string, string>>> = {
  invariant: 'the target needs this invariant, and operations that change the data that it reads',
  service: 'make the application use that address, or remove the service',
};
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
  const remedy = REMEDY_BY_SUBJECT[parseRequirement(first.requirement).subject] ?? defaultRemedy;
  return `${clauses.join('; ')}. ${hint}${capitalized(remedy)}`;
}

function withoutFullStop(sentence: string): string {
  return sentence.replace(/\.$/, '');
}
