/**
 * What a plan must show before it can pass. "Nothing failed" is not enough, because the user asked for certain things:
 * these faults, this regression, durable writes. So every plan has a list of requirements, every run reports which of
 * them it met, and a `Checklist` adds the runs up. A test has one run on its checklist. A search, a suite entry and a
 * regression have all of theirs.
 *
 * Each invariant, and each operation and service of an application, is a requirement of its own. Evidence for one
 * says nothing about the others.
 *
 * Requirements are plain strings, because plans and journals store them.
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
import { SERVICES, type ServiceUse, backgroundEntries } from '../../history/external/background.ts';
import type { History } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { SKIPPED, listRequestedFaults } from '../../history/faults.ts';
import {
  type FaultRecord,
  type RunResults,
  type Shown,
  type TestPlan,
  decides,
} from '../../store/results.ts';
import { familiesIn } from '../faults/nemesis-spec.ts';
import { findKind } from '../kind.ts';
import { type Target, listDataInvariants } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

/** A subject of `WORDS`, and maybe a name: `fault`, `fault kill:leader`, `operation add`, `check durability`. */
export type Requirement = string;

export const ANY_FAULT = 'fault';
/** A run in which every check either passed or failed. An excused failure must not stand in for the other checks. */
export const COMPLETE_RUN = 'run';
/**
 * A fault of the leader was held until another node took over, or until its limit. If no node was seen to lead, each
 * node must have had such a fault, unless the keys have shown a failover.
 */
export const FAILOVER = 'failover';
/** Met unless a run has an obstacle to it. No other run can read back the writes of that one. */
const READ_BACK = 'read-back';
const UNCOUNTED = 'except in runs that tested too little';

export interface Missing {
  readonly requirement: Requirement;
  readonly obstacle?: string | undefined;
  /** The seed of the run with that obstacle. */
  readonly seed?: string | undefined;
}

export class Checklist {
  readonly #open: Map<Requirement, Missing>;
  readonly #preconditions: readonly Requirement[];
  /** What runs have met that do not count. */
  readonly #uncounted = new Set<Requirement>();

  /** @param preconditions a run counts only if it meets all of these */
  constructor(requirements: readonly Requirement[], preconditions: readonly Requirement[] = [COMPLETE_RUN]) {
    this.#open = new Map(
      [...requirements, ...preconditions].map((requirement) => [requirement, { requirement }]),
    );
    this.#preconditions = preconditions;
  }

  add(shown: Shown | undefined, seed?: string): this {
    const { met = [], obstacles = {} } = shown ?? {};
    const counts = this.#preconditions.every((one) => met.includes(one));
    for (const requirement of met) {
      if (counts) this.#open.delete(requirement);
      else this.#uncounted.add(requirement);
    }
    for (const [requirement, obstacle] of Object.entries(obstacles)) {
      const open = this.#open.get(requirement);
      const isUnexplained = open !== undefined && open.obstacle === undefined;
      const isFirstUnread = open === undefined && requirement === READ_BACK;
      if (isUnexplained || isFirstUnread) this.#open.set(requirement, { requirement, obstacle, seed });
    }
    return this;
  }

  /** Empty if the runs cover the list. Leaves out what only follows from another missing requirement. */
  get missing(): Missing[] {
    const unread = this.#open.get(READ_BACK);
    if (unread !== undefined) return [unread];
    const hasNamedFault = [...this.#open.keys()].some((one) => one.startsWith(`${ANY_FAULT} `));
    const open = [...this.#open.values()].filter(
      ({ requirement }) => requirement !== ANY_FAULT || !hasNamedFault,
    );
    const never = open.filter(({ requirement }) => !this.#uncounted.has(requirement));
    return never.length > 0 ? never : open.map(({ requirement }) => ({ requirement, obstacle: UNCOUNTED }));
  }
}

/** The part of a run's evidence that a checklist with these requirements reads. */
export function keepRelevant({ met, obstacles = {} }: Shown, requirements: readonly Requirement[]): Shown {
  const relevant = [COMPLETE_RUN, ANY_FAULT, READ_BACK, ...requirements];
  const open = Object.entries(obstacles).filter(([requirement]) => relevant.includes(requirement));
  return {
    met: met.filter((one) => relevant.includes(one)),
    obstacles: open.length === 0 ? undefined : Object.fromEntries(open),
  };
}

/**
 * The requirements of a `--nemesis`: each kind that it names, and each family that it names without kinds. Without the
 * option, the faults are defaults, and one of them is enough.
 */
export function requiredFaults(nemesis: string | undefined): Requirement[] {
  if (nemesis === undefined) return [ANY_FAULT];
  if (familiesIn(nemesis).length === 0) return [];
  return nemesis.split(',').flatMap((part) => {
    const [family, kinds] = part.split(':', 2) as [string, string?];
    return kinds?.split('+').map((kind) => `fault ${family}:${kind}`) ?? `fault ${family}`;
  });
}

/** Throws a UsageError if a required fault has turned out not to reach the system. More runs would not meet it. */
export function assertWithinReach(
  requirements: readonly Requirement[],
  lacks: Cluster['lacks'],
  families: readonly FaultFamily[],
  { abilities }: Pick<Runtime, 'abilities'>,
): void {
  if (lacks === undefined) return;
  for (const fault of requirements.filter(isFault)) {
    const [name, kind] = fault.slice(`${ANY_FAULT} `.length).split(':', 2) as [string, string?];
    const family = families.find((one) => one.name === name);
    if (family === undefined) continue;
    const kinds = kind === undefined ? supportedKinds(family, abilities) : [kind];
    const reasons = kinds.map((one) => findLack(family, one, lacks));
    if (reasons.length > 0 && !reasons.includes(undefined))
      throw new UsageError(`The ${fault} cannot be tested: ${reasons[0]}.`);
  }
}

/** The requirements for the parts of a target: its invariants on data, and an application's operations and services. */
export function requiredParts(
  target: Target,
  workloads: readonly Workload[],
  runtime: Runtime,
): Requirement[] {
  const operations = findKind(target, runtime).needsEachOperation
    ? workloads.flatMap((one) => Object.keys({ ...one.operations }))
    : [];
  return [
    ...listDataInvariants(target).map(([name]) => `invariant ${name}`),
    ...new Set(operations.map((f) => `operation ${f}`)),
    ...(runtime.services ?? []).map((name) => `service ${name}`),
  ];
}

export function isFault(requirement: Requirement): boolean {
  return requirement === ANY_FAULT || requirement.startsWith(`${ANY_FAULT} `);
}

type FaultName = Pick<FaultRecord, 'family' | 'kind'> & { readonly aim?: string | undefined };

/** The requirement for exactly this kind of fault, spelt as in `--nemesis`. */
export function exactFault({ family, kind, aim }: FaultName): Requirement {
  return `fault ${family}:${kind}${aim === undefined ? '' : `@${aim}`}`;
}

function metByFault({ family, kind, aim }: FaultName): Requirement[] {
  return [ANY_FAULT, `fault ${family}`, exactFault({ family, kind }), exactFault({ family, kind, aim })];
}

/** The requirements that a planned fault meets if it occurs. */
export function metByPlan(plan: FaultPlan): Requirement[] {
  return metByFault({ ...plan, aim: plannedAim(plan) });
}

type FaultOptions = Pick<TestPlan, 'nemesis' | 'intervalMs' | 'scheduleFile' | 'requires'>;

/** Whether at least one fault must be confirmed. A replay of given faults may have none that takes effect. */
export function asksForFaults({ nemesis, intervalMs, scheduleFile }: FaultOptions): boolean {
  return familiesIn(nemesis).length > 0 && (intervalMs > 0 || scheduleFile !== undefined);
}

export function runRequirements(plan: FaultOptions): readonly Requirement[] {
  return plan.requires ?? (asksForFaults(plan) ? [ANY_FAULT] : []);
}

const UNCONFIRMED = 'not confirmed: ';

/** What kept a fault from counting. Results and journals store an obstacle only as its words. */
function classifyObstacle(obstacle = ''): 'unconfirmed' | 'leaderless' | 'other' {
  if (obstacle === SKIPPED + NO_LEADER) return 'leaderless';
  return obstacle.startsWith(UNCONFIRMED) ? 'unconfirmed' : 'other';
}

/** The faults that a probe confirmed, and why others were skipped or had no effect. */
function collectFaultEvidence(history: History, faults: readonly FaultRecord[]): Shown {
  const obstacles: Record<Requirement, string> = {};
  for (const { family, kind, parameters, whySkipped } of listRequestedFaults(history)) {
    if (whySkipped === undefined || typeof kind !== 'string') continue;
    for (const one of metByPlan({ family, kind, parameters })) obstacles[one] ??= SKIPPED + whySkipped;
  }
  const met = new Set<Requirement>();
  // The fault of the progress phase follows every run, whatever was asked for.
  for (const fault of faults.filter(({ family }) => family !== PROGRESS))
    for (const requirement of metByFault(fault)) {
      if (fault.confirmed) met.add(requirement);
      else obstacles[requirement] = UNCONFIRMED + fault.evidence;
    }
  const open = Object.entries(obstacles).filter(([requirement]) => !met.has(requirement));
  return { met: [...met], obstacles: Object.fromEntries(open) };
}

/** Whether these faults meet the requirement `FAILOVER`. */
export function hasTestedFailover(faults: readonly FaultRecord[], nodes: readonly string[]): boolean {
  const held = faults.filter(({ confirmed, hold }) => confirmed && hold?.event === FAILOVER);
  const victims = held.flatMap(({ kind, hold }) => hold?.victims ?? kind);
  const hasHitEach = held.length > 0 && nodes.every((node) => victims.includes(node));
  return hasHitEach || held.some(({ hold }) => hold?.leader !== undefined || hold?.isObserved === true);
}

function collectFailoverEvidence({ history, faults, nodes }: CheckedRun): Shown {
  if (hasTestedFailover(faults, nodes)) return { met: [FAILOVER] };
  const isLeaderless = listRequestedFaults(history).some(({ whySkipped }) => whySkipped === NO_LEADER);
  return { met: [], obstacles: isLeaderless ? { [FAILOVER]: SKIPPED + NO_LEADER } : {} };
}

type CheckedRun = Pick<RunResults, 'checks' | 'claims' | 'counts'> & {
  readonly nodes: readonly string[];
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  readonly workload: string;
};

/** Everything that happened in a run. A checklist decides whether it counts. */
export function collectRunEvidence(run: CheckedRun): Shown {
  const { history, faults, checks, claims, counts, workload } = run;
  const occurred = collectFaultEvidence(history, faults);
  const failover = collectFailoverEvidence(run);
  const undecided = checks.filter(({ checker, valid }) => valid === 'unknown' && decides(checker, claims));
  const invariants = checks.flatMap(({ examined }) => Object.entries(examined?.invariants ?? {}));
  const services = Object.entries(backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value ?? {});
  return {
    met: [
      ...occurred.met,
      ...failover.met,
      `workload ${workload}`,
      ...(occurred.met.length > 0 ? [underFault(`workload ${workload}`)] : []),
      ...Object.entries(counts).flatMap(([f, { ok }]) => (ok > 0 ? `operation ${f}` : [])),
      ...checks.flatMap(({ checker, valid }) => (valid === true ? `check ${checker}` : [])),
      ...invariants.flatMap(([name, evidence]) => (evidence === true ? `invariant ${name}` : [])),
      ...services.flatMap(([name, wasUsed]) => (wasUsed ? `service ${name}` : [])),
    ],
    obstacles: {
      ...occurred.obstacles,
      ...failover.obstacles,
      ...Object.fromEntries(undecided.map(({ checker, summary }) => [`check ${checker}`, summary])),
      ...Object.fromEntries(
        invariants.flatMap(([name, why]) => (why === true ? [] : [[`invariant ${name}`, why]])),
      ),
    },
  };
}

/**
 * Adds whether the run counts as a whole.
 *
 * @param doubt why the run could not pass even if no check failed
 * @param unread why acknowledged writes were not read back from a system that had recovered
 */
export function addCompleteness({ met, obstacles }: Shown, doubt?: string, unread?: string): Shown {
  return {
    met: doubt === undefined ? [COMPLETE_RUN, ...met] : met,
    obstacles: {
      ...obstacles,
      ...(doubt !== undefined && { [COMPLETE_RUN]: doubt }),
      ...(unread !== undefined && { [READ_BACK]: unread }),
    },
  };
}

export function underFault(workload: Requirement): Requirement {
  return `${workload} under a confirmed fault`;
}

const WORDS: Readonly<Partial<Record<string, (name: string, obstacle?: string) => string>>> = {
  fault(name, obstacle) {
    const isUnconfirmed = classifyObstacle(obstacle) === 'unconfirmed';
    if (name !== '')
      return isUnconfirmed ? `the fault ${name} was never confirmed` : `the fault ${name} never occurred`;
    return `no fault was ${isUnconfirmed ? 'confirmed' : 'injected'}`;
  },
  operation: (name) => `no operation "${name}" succeeded`,
  invariant: (name) => `the invariant "${name}" was not tested`,
  service: (name) => `no instance connected to the service "${name}" at the address that it was given`,
  check: (name) => `the check "${name}" returned unknown`,
  workload: (name) => `no passing run used the workload ${name}`,
  [FAILOVER]: () => 'no run attacked the leader until another node took over',
  [COMPLETE_RUN]: () => 'no run was checked completely',
};
/** More of the same runs would not meet these. */
const REMEDIES: Readonly<Partial<Record<string, string>>> = {
  invariant: 'the target needs this invariant, and operations that change the data that it reads',
  service: 'make the application use that address, or remove the service',
};
const NAMED_MAX = 3;

/**
 * Names what is missing, and the remedy. Has no capital at its start and no full stop at its end.
 *
 * @param remedy how to test more, in the terms of the command: `raise --time-limit`
 */
export function describeMissing(missing: readonly Missing[], remedy: string): string {
  assert(missing.length > 0, 'something is missing');
  const [{ requirement: first, obstacle: cause = '' }] = missing;
  if (first === READ_BACK) return cause.replace(/\.$/, '');
  const clauses = missing.slice(0, NAMED_MAX).map(({ requirement, obstacle }) => {
    const [subject, ...name] = requirement.split(' ');
    const words = WORDS[subject]?.(name.join(' '), obstacle) ?? `${requirement} was not tested`;
    return obstacle === undefined ? words : `${words} (${obstacle.replace(/\.$/, '')})`;
  });
  if (missing.length > NAMED_MAX) clauses.push(`and ${missing.length - NAMED_MAX} more`);
  const lacksLeader = classifyObstacle(cause) === 'leaderless';
  const hint = lacksLeader
    ? "A leader needs role: 'leader' in its status, or `leads` in an external system. "
    : '';
  return `${clauses.join('; ')}. ${hint}${capitalized(REMEDIES[first.split(' ', 1)[0]] ?? remedy)}`;
}
