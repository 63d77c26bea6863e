/**
 * Turns the command line of `splitbrain cap` into trials: for each target and each family of faults, some runs with
 * consecutive seeds. All options are checked before anything starts.
 *
 * A fault strikes the largest minority of the nodes if its family can be aimed, since that is what replicated systems
 * are built to survive. Kinds that cannot be aimed take turns, in an order that the seed gives. So all targets meet the
 * same faults.
 */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import type { Runtime } from '../cluster/cluster.ts';
import { simRuntime } from '../runtimes/sim/runtime.ts';
import { UsageError } from '../base/errors.ts';
import { ableKinds, splitKind, type FaultFamily } from '../cluster/fault.ts';
import { findTestbed } from '../stock/testbed.ts';
import type { Testbed } from '../explore/testbed.ts';
import { PHASES, trialOf, type TrialOptions } from '../explore/trial.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import type { NodeId } from '../node/program.ts';
import { createRandom } from '../base/random.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import { isPath, requireFamilies, requireNodeProgram } from '../run/load-target.ts';
import { ableFamilies, parseNemesis, type NemesisPart } from '../run/faults/nemesis-spec.ts';
import type { Target } from '../run/target.ts';
import { quoted } from '../base/shell.ts';
import { duration, outDirectory, seedsOf, wholeNumber } from './values.ts';
import { progressLimitOf } from './test.ts';
import { findRuntime, targets } from '../stock/registry.ts';

export interface CapOptions {
  readonly runtime: string;
  readonly nemesis?: string;
  readonly runs: string;
  readonly operationTimeout: string;
  readonly seed?: string;
  readonly jobs?: string;
  readonly out: string;
  readonly json?: boolean;
}

/** One target under one family of faults. */
export interface PlannedCell {
  /** `none`: runs without a fault. */
  readonly family: string;
  readonly scenarios: readonly Scenario[];
  /** Why these faults do not apply to the target. There are no scenarios then. */
  readonly notApplicable?: string;
}

export interface PlannedTarget {
  readonly testbed: Testbed;
  readonly workload: string;
  readonly nodes: number;
  readonly cells: readonly PlannedCell[];
}

interface FaultEnvironment {
  readonly target: Target;
  readonly runtime: Runtime;
}

const MINORITY = 'minority';

export interface CapPlan {
  readonly runtime: Runtime;
  readonly seeds: readonly string[];
  readonly jobs: number;
  readonly out: string;
  readonly phases: typeof PHASES;
  readonly operationTimeoutMs: number;
  readonly targets: readonly PlannedTarget[];
  /** The command that gives the same table. */
  readonly command: string;
}

/** Throws a UsageError that names the option or the target at fault. */
export async function planCap(references: readonly string[], options: CapOptions): Promise<CapPlan> {
  const { nemesis, runs, operationTimeout, seed, jobs, out } = options;
  const runtime = findRuntime(options.runtime);
  const names = references.length === 0 ? Object.keys(targets) : [...new Set(references)];
  if (runtime.name !== simRuntime.name && names.length > 1)
    throw new UsageError(
      `--runtime: ${runtime.name} takes real time, so it measures one target; name one, or leave --runtime out`,
    );
  const seeds = seedsOf(seed, wholeNumber('--runs', runs, 1));
  const planned: PlannedTarget[] = [];
  for (const name of names) planned.push(await planTarget(name, options, runtime, seeds));
  return {
    runtime,
    seeds,
    jobs: jobs === undefined ? availableParallelism() : wholeNumber('--jobs', jobs, 1),
    out: outDirectory(out),
    phases: PHASES,
    operationTimeoutMs: duration('--operation-timeout', operationTimeout),
    targets: planned,
    command: [
      'npx splitbrain cap',
      ...references.map(quoted),
      ...(runtime.name === simRuntime.name ? [] : ['--runtime', runtime.name]),
      ...(nemesis === undefined ? [] : ['--nemesis', quoted(nemesis)]),
      ...['--runs', runs, '--operation-timeout', operationTimeout, '--seed', quoted(seeds[0])],
    ].join(' '),
  };
}

async function planTarget(
  reference: string,
  { nemesis, operationTimeout }: Pick<CapOptions, 'nemesis' | 'operationTimeout'>,
  runtime: Runtime,
  seeds: readonly string[],
): Promise<PlannedTarget> {
  const testbed = await findTestbed(reference);
  requireNodeProgram(testbed.target, 'cap');
  const { target, families } = testbed;
  requireFamilies(target, families);
  const [workload] = target.workloads;
  const nodes = nodeNames(target.nodes);
  const same = {
    // An absolute path, so that a run can be repeated from any directory.
    target: isPath(reference) ? resolve(reference) : reference,
    workload: workload.name,
    nodes,
    operationTimeoutMs: duration('--operation-timeout', operationTimeout),
    progressLimitMs: progressLimitOf({ operationTimeout }, { target, workload, runtime }),
  };
  const parts =
    nemesis === undefined
      ? families.map((family) => ({ family, kinds: ableKinds(family, runtime.abilities) }))
      : parseNemesis(nemesis, { families, runtime, nodes });
  return {
    testbed,
    workload: workload.name,
    nodes: nodes.length,
    cells: [
      { family: 'none', scenarios: seeds.map((seed) => trialOf({ ...same, seed })) },
      ...parts.map((part) => planCell(part, { target, runtime }, seeds, same)),
    ],
  };
}

function planCell(
  part: NemesisPart,
  { target, runtime }: FaultEnvironment,
  seeds: readonly string[],
  same: Omit<TrialOptions, 'seed'>,
): PlannedCell {
  const { family } = part;
  const notApplicable = whyNot(family, { target, runtime });
  if (notApplicable !== undefined) return { family: family.name, scenarios: [], notApplicable };
  const { nodes } = same;
  const kinds = createRandom(seeds[0])
    .fork(family.name)
    .shuffle(kindsOf(part, nodes, runtime));
  const spares = family.spares === undefined ? {} : { spares: nodeNames(family.spares, nodes.length) };
  const scenarios = seeds.map((seed, index) => {
    const { kind, aim } = splitKind(kinds[index % kinds.length]);
    const fault = family.plan(kind, nodes, createRandom(seed).fork(family.name), aim);
    return trialOf({ ...same, ...spares, seed, fault });
  });
  return { family: family.name, scenarios };
}

function whyNot(family: FaultFamily, { target, runtime }: FaultEnvironment): string | undefined {
  if (ableKinds(family, runtime.abilities).length === 0) return `not on the runtime ${runtime.name}`;
  return ableFamilies([family], runtime, target).length === 0 ? `it has no ${family.asks ?? ''}` : undefined;
}

/** The kinds that the user chose, or else the family's kinds, aimed at a minority if possible. */
function kindsOf(
  { family, kinds }: NemesisPart,
  nodes: readonly NodeId[],
  runtime: Runtime,
): readonly string[] {
  if (kinds.length < ableKinds(family, runtime.abilities).length) return kinds;
  if (Object.hasOwn(family.kinds, MINORITY)) return [MINORITY];
  if (family.aimed !== undefined) return kinds.map((kind) => `${kind}@${MINORITY}`);
  const isForm = family.explicit !== undefined && family.explicit.problem(MINORITY, nodes) === undefined;
  return isForm ? [MINORITY] : kinds;
}
