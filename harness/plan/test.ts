/**
 * Plans a test: all its runs have the same cluster and clients, and the seed picks the rest. They have the same
 * families of faults too, unless the claims need several runs (claimed-faults.ts). Consecutive seeds then take turns.
 */
import { withVariables } from '../base/environment.ts';
import { UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { createRandom } from '../base/random.ts';
import { type Attacks, planFirstAttacks } from '../explore/strategies/attacks.ts';
import { stallThresholdMs } from '../history/service/stalls.ts';
import { formatTargetForCommand } from '../run/checkout.ts';
import { isClaimed, listClaimsMet } from '../run/checks/claims.ts';
import {
  FAILOVER,
  type Requirement,
  exactFaultRequirement,
  listRequiredFaults,
  listRequiredParts,
  listRunRequirements,
  parseClaimRequirement,
} from '../run/checks/requirements.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import {
  type NemesisPart,
  listFamilyNames,
  parseNemesis,
  countSpareNodes,
} from '../run/script/nemesis-spec.ts';
import { groupByFamily, readSchedule } from '../run/script/schedule-file.ts';
import {
  type GivenFault,
  assertFaultCountWithinLimit,
  createTestSchedule,
  findLongestFaultMs,
  numberFaults,
} from '../run/script/schedule.ts';
import { generateDeviceStretches } from '../run/script/stretches.ts';
import { hasLeadsFunction } from '../run/kind.ts';
import type { RequestedFaults, Scenario } from '../repro/run/scenario.ts';
import type { Driver } from '../run/test-request.ts';
import { parseSettings } from '../simulator/options.ts';
import {
  chooseTestFaults,
  hasUserFaults,
  listClaimRequirements,
  listMainClaims,
  toFaultEnvironment,
} from './claimed-faults.ts';
import { type RunOptions, formatCommand } from './options.ts';
import { type Plan, type Runs, type Subject, createPlan } from './plan.ts';
import { countSeed } from '../base/seeds.ts';

interface PlannedFaults {
  readonly nemesis: readonly NemesisPart[];
  readonly faults?: readonly GivenFault[];
  readonly requested: RequestedFaults;
}

/** The faults of one of the runs that take turns. */
interface FaultSet {
  readonly requested: RequestedFaults;
  readonly spares: number;
  /** Whether a claim about the system's responses covers these faults. */
  readonly checksResponses: boolean;
  readonly planSchedule: (seed: string) => Pick<Scenario, 'stallMs' | 'settings' | 'faults'>;
}

export interface PlannedTest extends Runs {
  readonly requestFaults: (seed: string) => RequestedFaults;
  /** The command that repeats the run with this seed. */
  readonly command: (seed?: string) => string;
  /** Default: clients and nemesis. */
  readonly driver?: Driver;
}

/** Throws a UsageError that names the flag. */
export function planTest(subject: Subject, given: RunOptions): PlannedTest {
  const plan = createPlan(subject, given, 'test');
  const { reference, runtime, kind, options, values, nodes, fixed } = plan;
  const [workload] = plan.workloads;
  const claimRequirements = listClaimRequirements(plan);
  const faultSets = planFaults(plan).map((planned) => planFaultSet(plan, planned, claimRequirements));
  // Seed 1 gets the first set.
  const findFaultSet = (seed: string): FaultSet =>
    faultSets[(countSeed(seed) + faultSets.length - 1) % faultSets.length];
  if ((values.spares ?? 0) > 0 && !runtime.abilities.has('spares'))
    throw new UsageError(`--spares: the ${runtime.name} runtime cannot start nodes later; remove the option`);
  const defaultRate = runtime.simulates === true ? kind.simulator?.rate : undefined;
  const clients = {
    workload: workload.name,
    concurrency: values.concurrency(nodes.length),
    ...defined({ rate: values.rate ?? workload.rate ?? defaultRate }),
  };
  const createScenario = (seed: string): Scenario => {
    const { spares, checksResponses, planSchedule } = findFaultSet(seed);
    return {
      ...fixed,
      target: reference,
      seed,
      nodes,
      ...(spares > 0 && { spares: nodeNames(spares, nodes.length) }),
      ...clients,
      recoveryLimitMs: fixed.recoveryLimitMs ?? 0,
      ...planSchedule(seed),
      // Other runs test the responses. This run is only for the claims about the nodes themselves.
      ...(!checksResponses && faultSets.some((set) => set.checksResponses) && { testsOnlyNodes: true }),
    };
  };
  // The command spells out defaults, but not the default faults: naming a fault makes a pass depend on it.
  const commandOptions = {
    ...options,
    ...clients,
    runtime: runtime.name,
    nodes: nodes.length,
    ...(fixed.progressLimitMs > 0 && {
      progressLimit: options.progressLimit ?? `${fixed.progressLimitMs}ms`,
    }),
  };
  const command = (seed?: string): string =>
    withVariables(
      fixed,
      formatCommand('test', [formatTargetForCommand(reference)], { ...commandOptions, seed }),
    );
  const runRequirements = faultSets.flatMap(({ requested }) => listRunRequirements(requested));
  return {
    ...plan,
    requestFaults: (seed) => findFaultSet(seed).requested,
    createScenario,
    command,
    runsMin: faultSets.length,
    requirements: [...new Set([...runRequirements, ...claimRequirements])],
  };
}

function planFaultSet(
  plan: Plan,
  planned: PlannedFaults,
  claimRequirements: readonly Requirement[],
): FaultSet {
  const { runtime, values, fixed, workloads } = plan;
  const { target } = plan.testbed;
  const [workload] = workloads;
  const families = listFamilyNames(planned.requested.nemesis);
  const attacks = planAttacks(plan, planned);
  const metByPlan = listClaimsMet(target, { ...fixed, workload: workload.name }, families);
  // Each run also reports the requirements that no run can meet.
  const concernsRun = (requirement: Requirement): boolean =>
    metByPlan.includes(requirement) || Boolean(parseClaimRequirement(requirement)?.whyImpossible);
  const added = [
    ...claimRequirements.filter(concernsRun),
    ...listRequiredParts(target, workloads, runtime),
    ...(attacks ? [FAILOVER] : []),
  ];
  const requires = [...listRunRequirements(planned.requested), ...added];
  const claimedParts = planned.nemesis.filter(({ family }) =>
    requires.some((requirement) => parseClaimRequirement(requirement)?.family === family.name),
  );
  return {
    requested: added.length > 0 ? { ...planned.requested, requires } : planned.requested,
    planSchedule: (seed) => planRunSchedule(plan, { ...planned, required: claimedParts }, attacks, seed),
    spares: values.spares ?? (runtime.abilities.has('spares') ? countSpareNodes(planned.nemesis) : 0),
    checksResponses: listMainClaims(plan, workload).some((claim) =>
      isClaimed(claim, families, values.claims),
    ),
  };
}

/** The attacks come first, and the other faults follow them. Each `required` family gets a fault early in the run. */
function planRunSchedule(
  { kind, values, nodes, fixed, hasDevices, settings }: Plan,
  planned: PlannedFaults & { readonly required: readonly NemesisPart[] },
  attacks: Attacks | undefined,
  seed: string,
): ReturnType<FaultSet['planSchedule']> {
  const { intervalMs } = planned.requested;
  const customGenerator = hasDevices ? generateDeviceStretches : kind.generateFaults;
  const request = { ...planned, startMs: attacks?.endMs ?? 0, plan: { ...fixed, nodes, seed, intervalMs } };
  const drawn = createTestSchedule(request, customGenerator);
  const faults = attacks === undefined ? drawn : numberFaults([...attacks.faults, ...drawn]);
  // A custom generator may make faults that outlast the interval. They must not be healed as if they were stalls.
  const longestMs = Math.max(intervalMs, customGenerator ? findLongestFaultMs(faults) : 0);
  // A schedule file fixes its times, so the nemesis waits for recovery only after its last fault.
  const healsStalls = values.recoveryLimit !== 0 && values.schedule === undefined;
  return {
    ...(healsStalls && { stallMs: stallThresholdMs({ ...fixed, intervalMs: longestMs }) }),
    // All settings are stored, so that the run can be repeated after a default has changed.
    settings: parseSettings(settings),
    faults,
  };
}

/** *Attacks* are faults at the start of a default test that force a failover. Undefined if the test has none. */
function planAttacks(plan: Plan, { requested }: PlannedFaults): Attacks | undefined {
  const { kind, runtime, nodes, fixed } = plan;
  const { target } = plan.testbed;
  if (hasUserFaults(plan) || target.nemesis !== undefined) return undefined;
  // A simulated node program is tested at full speed, so a wait for its failover could cost minutes of CPU time.
  const hasRealRoles = kind.reportsRoles === true && runtime.simulates !== true;
  if (kind.followsLeader !== true && !hasRealRoles) return undefined;
  // An attack finds the leader by itself, or takes each node in turn. So it may use the kinds that aim at a leader.
  const parts = parseNemesis(requested.nemesis, { ...toFaultEnvironment(plan), hasLeader: true });
  const { hasNoElections } = target;
  const request = { parts, nodes, namesLeader: hasLeadsFunction(target), hasNoElections };
  return planFirstAttacks(request, fixed.timeLimitMs, createRandom('attacks'));
}

/** The test with other required faults. Without a list, one fault of any kind is enough for a pass. */
export function withRequiredFaults(test: PlannedTest, requires?: readonly string[]): PlannedTest {
  const requestFaults = (seed: string): RequestedFaults => {
    const { requires: _named, ...requested } = test.requestFaults(seed);
    return { ...requested, ...defined({ requires }) };
  };
  return { ...test, requestFaults };
}

function planFaults(plan: Plan): PlannedFaults[] {
  const { values } = plan;
  const environment = toFaultEnvironment(plan);
  const { schedule: scheduleFile, interval: intervalMs, timeLimit: timeLimitMs } = values;
  if (scheduleFile === undefined)
    return (values.nemesis === undefined ? chooseTestFaults(plan) : [values.nemesis]).map((text) => {
      const nemesis = parseNemesis(text, environment);
      assertFaultCountWithinLimit(nemesis, { limitMs: timeLimitMs, intervalMs });
      const requires = values.nemesis === undefined ? undefined : listRequiredFaults(text);
      return { nemesis, requested: { nemesis: text, intervalMs, ...defined({ requires }) } };
    });
  const faults = readSchedule(scheduleFile, { ...environment, timeLimitMs });
  const nemesis = groupByFamily(faults, environment.families);
  const text = nemesis.map(({ family }) => family.name).join(',') || 'none';
  const requires = [...new Set(faults.map(exactFaultRequirement))];
  return [{ nemesis, faults, requested: { nemesis: text, intervalMs: 0, scheduleFile, requires } }];
}
