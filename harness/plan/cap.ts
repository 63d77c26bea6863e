/**
 * Turns the command line of `splitbrain cap` into measurements: for each target and each family of faults, some runs
 * with consecutive seeds. All options are checked before anything starts.
 *
 * A fault hits the largest minority of the nodes if its family can be aimed, since that is what replicated systems
 * are built to survive. Kinds that cannot be aimed take turns, in an order that the seed gives, so all targets get the
 * same faults.
 */
import { UsageError } from '../base/errors.ts';
import { createRandom } from '../base/random.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { supportedKinds, splitKind, type FaultFamily } from '../cluster/fault.ts';
import { createMeasurementScenario } from '../explore/measurement.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import { listUsableFamilies, parseNemesis, type NemesisPart } from '../run/script/nemesis-spec.ts';
import { assertNodeProgram } from '../run/target/load-target.ts';
import type { Scenario } from '../repro/run/scenario.ts';
import { findRuntime, targets } from '../stock/registry.ts';
import { findTestbed } from '../stock/testbed.ts';
import { type RunOptions, formatCommand, withDefaults } from './options.ts';
import { type Plan, createPlan } from './plan.ts';
import { prepareOutDirectory, parseJobs, listSeeds, wholeNumber } from './values.ts';

export interface CapOptions extends RunOptions {
  readonly runs: string;
  readonly seed?: string;
  readonly jobs?: string;
  readonly out: string;
  readonly json?: boolean;
}

export interface PlannedCell {
  /** The name of the family, or `none` for the runs without a fault. */
  readonly family: string;
  readonly scenarios: readonly Scenario[];
  /** Why these faults do not apply to the target. There are no scenarios then. */
  readonly notApplicable?: string;
}

export interface PlannedTarget extends Plan {
  readonly cells: readonly PlannedCell[];
}

const MINORITY = 'minority';

export interface CapPlan {
  readonly runtime: Runtime;
  readonly seeds: readonly string[];
  readonly jobs: number;
  readonly out: string;
  readonly targets: readonly PlannedTarget[];
  /** The command that gives the same table. */
  readonly command: string;
}

/** Throws a UsageError that names the option or the target at fault. */
export async function planCap(references: readonly string[], options: CapOptions): Promise<CapPlan> {
  const { runs, seed, jobs, out } = options;
  const runtime = findRuntime(options.runtime ?? 'sim');
  const names = references.length === 0 ? Object.keys(targets) : [...new Set(references)];
  if (runtime.simulates !== true && names.length > 1)
    throw new UsageError(
      `--runtime: ${runtime.name} runs in real time, so it measures one target only; name one, or omit --runtime`,
    );
  const seeds = listSeeds(seed, wholeNumber('--runs', runs, 1));
  const planned: PlannedTarget[] = [];
  for (const reference of names) {
    const testbed = await findTestbed(reference);
    assertNodeProgram(testbed.target, 'cap');
    const plan = createPlan({ reference, testbed, runtime }, options, 'cap');
    planned.push({ ...plan, cells: planCells(plan, seeds) });
  }
  const command = formatCommand('cap', references, withDefaults({ ...options, seed: seeds[0] }, 'cap'), {
    runs,
  });
  return { runtime, seeds, jobs: parseJobs(jobs), out: prepareOutDirectory(out), targets: planned, command };
}

function planCells(plan: Plan, seeds: readonly string[]): PlannedCell[] {
  const { fixed, runtime, nodes, workloads, values } = plan;
  const { families } = plan.testbed;
  const shared = { ...fixed, workload: workloads[0].name, nodes };
  const parts =
    values.nemesis === undefined
      ? families.map((family) => ({ family, kinds: supportedKinds(family, runtime.abilities) }))
      : parseNemesis(values.nemesis, { families, runtime, nodes });
  const cells = parts.map((part) => {
    const { family } = part;
    const notApplicable = explainNotApplicable(family, plan);
    if (notApplicable !== undefined) return { family: family.name, scenarios: [], notApplicable };
    const kinds = createRandom(seeds[0]).fork(family.name).shuffle(chooseKinds(part, plan));
    const spares = family.spares !== undefined && { spares: nodeNames(family.spares, nodes.length) };
    const scenarios = seeds.map((seed, index) => {
      const { kind, aim } = splitKind(kinds[index % kinds.length]);
      const fault = family.plan(kind, nodes, createRandom(seed).fork(family.name), aim);
      return createMeasurementScenario({ ...shared, ...spares, seed, fault });
    });
    return { family: family.name, scenarios };
  });
  return [
    { family: 'none', scenarios: seeds.map((seed) => createMeasurementScenario({ ...shared, seed })) },
    ...cells,
  ];
}

function explainNotApplicable(
  family: FaultFamily,
  { testbed: { target }, runtime }: Plan,
): string | undefined {
  if (supportedKinds(family, runtime.abilities).length === 0)
    return `not supported on the runtime ${runtime.name}`;
  return listUsableFamilies([family], runtime, target).length === 0
    ? `it has no ${family.asks ?? ''}`
    : undefined;
}

/** The kinds that the user chose, or else the family's kinds, aimed at a minority if possible. */
function chooseKinds({ family, kinds }: NemesisPart, { nodes, runtime }: Plan): readonly string[] {
  if (kinds.length < supportedKinds(family, runtime.abilities).length) return kinds;
  if (Object.hasOwn(family.kinds, MINORITY)) return [MINORITY];
  if (family.aimed !== undefined) return kinds.map((kind) => `${kind}@${MINORITY}`);
  const acceptsMinority =
    family.explicit !== undefined && family.explicit.problem(MINORITY, nodes) === undefined;
  return acceptsMinority ? [MINORITY] : kinds;
}
