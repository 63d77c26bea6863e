/** Plans a test: all its runs have the same cluster, clients and families of faults. The seed picks the rest. */
import { withVariables } from '../base/environment.ts';
import { UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { createRandom } from '../base/random.ts';
import { type Attacks, appendAfterAttacks, planFirstAttacks } from '../explore/strategies/attacks.ts';
import { stallThresholdMs } from '../history/stalls.ts';
import { formatTargetForCommand } from '../run/checkout.ts';
import {
  FAILOVER,
  exactFaultRequirement,
  listRequiredFaults,
  listRequiredParts,
  listRunRequirements,
} from '../run/checks/requirements.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import {
  type NemesisPart,
  listFamilyNames,
  parseNemesis,
  countSpareNodes,
} from '../run/faults/nemesis-spec.ts';
import { groupByFamily, readSchedule } from '../run/faults/schedule-file.ts';
import { type GivenFault, assertFaultCountWithinLimit, createTestSchedule } from '../run/faults/schedule.ts';
import { findLongestFaultMs, generateDeviceStretches } from '../run/faults/stretches.ts';
import { hasLeadsFunction } from '../run/kind.ts';
import type { RequestedFaults, Scenario } from '../run/repro/scenario.ts';
import type { Driver } from '../run/test-request.ts';
import { parseSettings } from '../simulator/options.ts';
import { chooseTestFaults, noteLeftOut } from './claimed-faults.ts';
import { type RunOptions, formatCommand } from './options.ts';
import { type Plan, type Runs, type Subject, createPlan } from './plan.ts';

interface PlannedFaults {
  readonly nemesis: readonly NemesisPart[];
  /** The faults of the schedule file, if one is given. */
  readonly faults?: readonly GivenFault[];
  readonly requested: RequestedFaults;
}

export interface PlannedTest extends Runs, PlannedFaults {
  /** The command that repeats the run with this seed. */
  readonly command: (seed?: string) => string;
  /** Default: clients and nemesis. */
  readonly driver?: Driver;
}

/** Throws a UsageError that names the flag. */
export function planTest(subject: Subject, given: RunOptions): PlannedTest {
  const plan = createPlan(subject, given, 'test');
  const { reference, runtime, kind, options, values, nodes } = plan;
  const [workload] = plan.workloads;
  const planned = withRequirements(
    planFaults(plan),
    listRequiredParts(plan.testbed.target, [workload], runtime),
  );
  const { intervalMs, nemesis } = planned.requested;
  const { fixed } = noteLeftOut(plan, listFamilyNames(nemesis));
  const spares = values.spares ?? (runtime.abilities.has('spares') ? countSpareNodes(planned.nemesis) : 0);
  if (spares > 0 && !runtime.abilities.has('spares'))
    throw new UsageError(`--spares: the ${runtime.name} runtime cannot start nodes later; remove the option`);
  const defaultRate = runtime.simulates === true ? kind.simulator?.rate : undefined;
  const clients = {
    workload: workload.name,
    concurrency: values.concurrency(nodes.length),
    ...defined({ rate: values.rate ?? workload.rate ?? defaultRate }),
  };
  // A schedule file fixes its times, so the nemesis waits for recovery only after its last fault.
  const healsStalls = values.recoveryLimit !== 0 && values.schedule === undefined;
  const generate = plan.hasDevices ? generateDeviceStretches : kind.generateFaults;
  const attacks = planAttacks(plan, planned);
  const planSchedule = (seed: string): Pick<Scenario, 'stallMs' | 'settings' | 'faults'> => {
    const random = createTestSchedule({ ...planned, plan: { ...fixed, nodes, seed, intervalMs } }, generate);
    const faults = attacks === undefined ? random : appendAfterAttacks(attacks, random, fixed.timeLimitMs);
    const longestMs = Math.max(intervalMs, generate ? findLongestFaultMs(faults) : 0);
    return {
      ...(healsStalls && { stallMs: stallThresholdMs({ ...fixed, intervalMs: longestMs }) }),
      // All settings are stored, so that the run can be repeated after a default has changed.
      settings: parseSettings(plan.settings),
      faults,
    };
  };
  const createScenario = (seed: string): Scenario => ({
    ...fixed,
    target: reference,
    seed,
    nodes,
    ...(spares > 0 && { spares: nodeNames(spares, nodes.length) }),
    ...clients,
    recoveryLimitMs: fixed.recoveryLimitMs ?? 0,
    ...planSchedule(seed),
  });
  // The command spells out defaults, but not the default faults: naming a fault makes a pass depend on it.
  const explicit = {
    ...options,
    ...clients,
    runtime: runtime.name,
    nodes: nodes.length,
    ...(fixed.progressLimitMs > 0 && {
      progressLimit: options.progressLimit ?? `${fixed.progressLimitMs}ms`,
    }),
  };
  const command = (seed?: string): string =>
    withVariables(fixed, formatCommand('test', [formatTargetForCommand(reference)], { ...explicit, seed }));
  const { requested } = withRequirements(planned, attacks ? [FAILOVER] : []);
  const requirements = listRunRequirements(requested);
  return { ...plan, ...planned, requested, fixed, createScenario, command, requirements };
}

/** The attack on the leader with which the default faults begin. Undefined if the run has none. */
function planAttacks(plan: Plan, { nemesis: parts }: PlannedFaults): Attacks | undefined {
  const { values, kind, runtime, nodes, fixed } = plan;
  const { target } = plan.testbed;
  if ((values.nemesis ?? values.schedule ?? target.nemesis) !== undefined) return undefined;
  // In the simulator, a node program's seed keeps the faults that it has always had.
  if (kind.followsLeader !== true && (kind.reportsRoles !== true || runtime.simulates === true))
    return undefined;
  const request = {
    parts,
    nodes,
    namesLeader: hasLeadsFunction(target),
    hasNoElections: target.hasNoElections,
  };
  const attacks = planFirstAttacks(request, fixed.timeLimitMs, createRandom('attacks'));
  return attacks.faults.length === 0 ? undefined : attacks;
}

function withRequirements(planned: PlannedFaults, more: readonly string[]): PlannedFaults {
  const { requested } = planned;
  if (more.length === 0) return planned;
  return { ...planned, requested: { ...requested, requires: [...listRunRequirements(requested), ...more] } };
}

/** The test with other required faults. Without a list, one fault of any kind is enough for a pass. */
export function withRequiredFaults(test: PlannedTest, requires?: readonly string[]): PlannedTest {
  const { requires: _named, ...requested } = test.requested;
  return { ...test, requested: { ...requested, ...defined({ requires }) } };
}

function planFaults(plan: Plan): PlannedFaults {
  const { runtime, nodes, values } = plan;
  const { target, families } = plan.testbed;
  const environment = { target, families, runtime, nodes };
  const { schedule: scheduleFile, interval: intervalMs, timeLimit: timeLimitMs } = values;
  if (scheduleFile === undefined) {
    const text = values.nemesis ?? chooseTestFaults(plan);
    const nemesis = parseNemesis(text, environment);
    assertFaultCountWithinLimit(nemesis, { limitMs: timeLimitMs, intervalMs });
    const requires = values.nemesis === undefined ? undefined : listRequiredFaults(text);
    return { nemesis, requested: { nemesis: text, intervalMs, ...defined({ requires }) } };
  }
  const faults = readSchedule(scheduleFile, { ...environment, timeLimitMs });
  const nemesis = groupByFamily(faults, families);
  const text = nemesis.map(({ family }) => family.name).join(',') || 'none';
  const requires = [...new Set(faults.map(exactFaultRequirement))];
  return { nemesis, faults, requested: { nemesis: text, intervalMs: 0, scheduleFile, requires } };
}
