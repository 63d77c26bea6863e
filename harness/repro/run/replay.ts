/**
 * The decisions before a stored run is repeated: which findings to repeat, on which runtime, and whether that can
 * work. The target may have changed since, so a mismatch is reported before anything starts, with its file and field.
 */
import { didYouMean, UsageError } from '../../base/errors.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { requiredAbilities } from '../../cluster/fault.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { isNamed } from '../../findings/finding.ts';
import { formatName } from '../../findings/key.ts';
import { findKind } from '../../run/kind.ts';
import type { Testbed } from '../../run/testbed.ts';
import { simRuntime } from '../../simulator/runtime.ts';
import type { StoredRun } from './stored-run.ts';

/**
 * The findings that the option `--finding` selects, or all findings if `name` is undefined. The name is matched like
 * that of a known failure, but may leave out the check at its start. Throws a UsageError if no finding matches.
 */
export function selectFindings(
  { findings }: Pick<StoredRun, 'findings'>,
  name: string | undefined,
): StoredRun['findings'] {
  if (name === undefined) return findings;
  if (findings === undefined)
    throw new UsageError('--finding: this run has no finding of splitbrain races; omit the option');
  // All findings of a run come from the same check.
  const checkPrefix = `${findings[0].key.check}: `;
  const fullName = name.startsWith(checkPrefix) ? name : checkPrefix + name;
  const matching = findings.filter((finding) => isNamed(finding, fullName));
  if (matching.length > 0) return matching;
  const names = findings.map(({ key }) => formatName(key));
  throw new UsageError(
    `--finding: there is no finding "${name}"${didYouMean(fullName, names)}; there are "${names.join('", "')}"`,
  );
}

/**
 * The runtime for a repetition without `--runtime`. Undefined means the default runtime of the target's system.
 *
 * An external system is repeated where it was recorded. A node program is repeated in the simulator, unless the user
 * has passed a `repro.json` that was shrunk on another runtime.
 */
export function defaultReplayRuntime(
  { shrunk, runtime }: StoredRun,
  { target }: Testbed,
): string | undefined {
  if (!findKind(target).prefersSimulator) return runtime;
  return shrunk === undefined ? simRuntime.name : (runtime ?? simRuntime.name);
}

/** Throws a UsageError if the scenario names a variant, workload or fault type that the target lacks. */
export function assertTargetMatches({ file, scenario }: StoredRun, testbed: Testbed): void {
  const { target } = testbed;
  const variants = Object.keys(target.variants ?? {});
  if (scenario.variant !== undefined && !variants.includes(scenario.variant)) {
    throw new UsageError(
      `${file}: variant: ${target.name} has no variant "${scenario.variant}" now; ` +
        `it has ${variants.join(', ') || 'none'}`,
    );
  }
  const workloads = target.workloads.map(({ name }) => name);
  if (findRunTraits(scenario).hasClients && !workloads.includes(scenario.workload)) {
    throw new UsageError(
      `${file}: workload: ${target.name} has no workload "${scenario.workload}" now; it has ${workloads.join(', ')}`,
    );
  }
  const families = testbed.families.map(({ name }) => name);
  const unknownFault = scenario.faults.find(({ plan }) => !families.includes(plan.family));
  if (unknownFault !== undefined) {
    throw new UsageError(
      `${file}: faults: unknown fault type "${unknownFault.plan.family}"; expected one of ${families.join(', ')}`,
    );
  }
}

/** Throws a UsageError if the runtime lacks the run's nodes, or cannot inject a fault of the schedule. */
export function assertRuntimeSupports(
  { file, scenario }: StoredRun,
  testbed: Testbed,
  runtime: Runtime,
): void {
  if (runtime.nodes !== undefined && runtime.nodes.join() !== scenario.nodes.join())
    throw new UsageError(
      `${file}: nodes: the run had ${scenario.nodes.join(' ')}, and the system now has ${runtime.nodes.join(' ')}`,
    );
  for (const { plan } of scenario.faults) {
    const family = testbed.families.find(({ name }) => name === plan.family);
    const neededAbilities = family === undefined ? [] : requiredAbilities(family, plan.kind);
    const lacking = neededAbilities.filter((ability) => !runtime.abilities.has(ability));
    if (lacking.length === 0) continue;
    const where = findKind(testbed.target).prefersSimulator ? 'in the simulator' : 'on its original runtime';
    throw new UsageError(
      `${file}: faults: the ${runtime.name} runtime cannot inject ${plan.family}:${plan.kind} here (it lacks: ` +
        `${lacking.join(', ')}); omit --runtime to repeat the run ${where}`,
    );
  }
}
