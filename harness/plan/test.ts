/**
 * From the command line to a plan. Every option of `splitbrain test` is checked here, before anything starts; an error
 * names the option and what was expected.
 */
import type { Runtime } from '../cluster/cluster.ts';
import { didYouMean, UsageError } from '../base/errors.ts';
import { stallMsOf } from '../history/stalls.ts';
import type { JsonObject } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import { nodeNames, nodesOn } from '../run/cluster-nodes.ts';
import { type FaultEnvironment, type NemesisPart, sparesWanted } from '../run/faults/nemesis-spec.ts';
import { canProveProgress } from '../run/phases/progress.ts';
import { usualRecoveryMs } from '../run/phases/recovery.ts';
import type { TestPlan } from '../store/results.ts';
import type { GivenFault } from '../run/faults/schedule.ts';
import type { Target, Workload } from '../run/target.ts';
import { quoted } from '../base/shell.ts';
import { parseDuration } from '../base/time.ts';
import { version } from '../base/version.ts';
import { concurrencyOf, duration, wholeNumber } from './values.ts';
import { type Requirement, exactFault, requiredFaults } from '../run/checks/requirements.ts';

export const USUAL_NEMESIS = 'partition,kill,pause';

/** The defaults of a search. A suite needs them too. */
export const USUAL_SEARCH = { timeLimit: '20s', operationTimeout: '3s' } as const;

export interface TestOptions {
  readonly runtime?: string;
  readonly workload?: string;
  readonly nemesis?: string;
  /** A file of faults, in place of `nemesis`. */
  readonly schedule?: string;
  readonly interval: string;
  readonly nodes?: string;
  readonly spares?: string;
  readonly concurrency: string;
  readonly rate?: string;
  readonly timeLimit: string;
  readonly operationTimeout: string;
  readonly finalTimeout?: string;
  readonly progressLimit?: string;
  readonly recoveryLimit?: string;
  readonly checkLimit?: string;
  /** Real time for shrinking a failure. */
  readonly shrink?: string | false;
  readonly seed?: string;
  readonly variant?: string;
  readonly sim?: string;
  readonly testCount: string;
  readonly failFast?: boolean;
  /** `all`: every claim is judged, also under faults for which the target does not make it. */
  readonly claims?: 'all';
  readonly verifyDeterminism?: boolean;
  readonly out: string;
  readonly json?: boolean;
}

/** A validated test, with everything that its options name loaded. */
export interface Prepared {
  readonly target: Target;
  readonly targetModule: string;
  readonly workload: Workload;
  readonly runtime: Runtime;
  readonly nemesis: readonly NemesisPart[];
  /** The faults of the schedule file, if one is given. */
  readonly faults?: readonly GivenFault[];
  readonly plan: Omit<TestPlan, 'seed' | 'runId' | 'started' | 'command'>;
  /** The command that repeats the run with this seed. Default: that of `splitbrain test`. */
  readonly command?: (seed: string) => string;
}

export function requireVariant(target: Target, name: string | undefined): void {
  const variants = Object.keys(target.variants ?? {});
  if (name === undefined || variants.includes(name)) return;
  const known = variants.length === 0 ? 'it has none' : `it has ${variants.join(', ')}`;
  throw new UsageError(
    `--variant: ${target.name} has no variant "${name}"${didYouMean(name, variants)}; ${known}`,
  );
}

export function nodesOf(text: string | undefined, target: Target, runtime: Runtime): readonly NodeId[] {
  const count = text === undefined ? undefined : wholeNumber('--nodes', text, target.nodesMin ?? 1);
  const nodes = nodesOn(runtime, count ?? target.nodes);
  if (count === undefined || count === nodes.length) return nodes;
  throw new UsageError(
    `--nodes: the system of ${target.name} has the nodes ${nodes.join(' ')}; leave it out`,
  );
}

/** The default progress limit in the simulator. Testing progress is almost free there, so every run does it. */
const SIM_PROGRESS_MS = 10_000;

/** The time in which a healthy majority must make progress. 0 means that the run does not test progress. */
export function progressLimitOf(
  { progressLimit, operationTimeout }: Pick<TestOptions, 'progressLimit' | 'operationTimeout'>,
  { target, workload, runtime }: Pick<Prepared, 'target' | 'workload' | 'runtime'>,
): number {
  const provable = canProveProgress(target, workload);
  const timeoutMs = duration('--operation-timeout', operationTimeout);
  if (progressLimit === undefined)
    return provable && runtime.name === 'sim' ? Math.max(SIM_PROGRESS_MS, 3 * timeoutMs) : 0;
  if (parseDuration(progressLimit) === 0) return 0;
  const ms = duration('--progress-limit', progressLimit);
  if (!provable)
    throw new UsageError(
      `--progress-limit: there is nothing to limit: ${target.name} must claim progress ` +
        '(a claim with the checker "progress"), ' +
        `and the workload ${workload.name} must have a progressGenerator; leave the option out`,
    );
  // A client whose request went to an unreachable node must have time to try another.
  if (ms >= 2 * timeoutMs) return ms;
  throw new UsageError(
    `--progress-limit: expected at least twice the --operation-timeout of ${operationTimeout}, got "${progressLimit}"`,
  );
}

/** How the nemesis waits for recovery. A schedule file fixes its times, so the wait comes after its last fault. */
function recoveryOf(options: TestOptions): Pick<TestPlan, 'recoveryLimitMs' | 'stallMs'> {
  const { recoveryLimit: text, schedule } = options;
  const operationTimeoutMs = duration('--operation-timeout', options.operationTimeout);
  if (text !== undefined && parseDuration(text) === 0) return { recoveryLimitMs: 0 };
  const recoveryLimitMs =
    text === undefined ? usualRecoveryMs(operationTimeoutMs) : duration('--recovery-limit', text);
  if (recoveryLimitMs < 2 * operationTimeoutMs)
    throw new UsageError(
      `--recovery-limit: expected at least twice the --operation-timeout of ${options.operationTimeout}, got "${text}"`,
    );
  if (schedule !== undefined) return { recoveryLimitMs };
  const intervalMs = duration('--interval', options.interval);
  return { recoveryLimitMs, stallMs: stallMsOf({ intervalMs, operationTimeoutMs }) };
}

/** Settings of the simulator: the defaults, changed by `--sim`. Other runtimes have none. */
async function settingsOf({ name }: Runtime, { sim }: TestOptions): Promise<{ settings?: JsonObject }> {
  if (name === 'sim') {
    const { DEFAULT_SETTINGS } = await import('../runtimes/sim/options.ts');
    const { settingsFromText } = await import('../runtimes/sim/settings-text.ts');
    return { settings: sim === undefined ? DEFAULT_SETTINGS : settingsFromText('--sim', sim) };
  }
  if (sim === undefined) return {};
  throw new UsageError(
    `--sim: settings of the simulator, which ${name} is not; add --runtime sim, or leave it out`,
  );
}

/** Finds and checks everything that the command line names. Throws a UsageError. */
export async function prepare(reference: string, options: TestOptions): Promise<Prepared> {
  const registry = await import('../stock/registry.ts');
  const { findWorkload, loadTarget, requireClaims, requireFamilies, requireOperations, targetModuleOf } =
    await import('../run/load-target.ts');
  const targetModule = targetModuleOf(reference, registry.targets);
  const target = await loadTarget(targetModule);
  requireClaims(target, registry.standardCheckers);
  requireFamilies(target, registry.faults);
  if (options.seed?.trim() === '')
    throw new UsageError('--seed: expected a number or a word; left out, one is drawn');
  requireVariant(target, options.variant);
  const workload = findWorkload(target, options.workload);
  requireOperations(target, workload, options.variant);
  const runtime = await registry.runtimeFor(target, targetModule, options);
  const nodes = nodesOf(options.nodes, target, runtime);
  const asked = await faultsOf(options, { families: registry.faults, runtime, nodes, target });
  const rate = options.rate === undefined ? workload.rate : wholeNumber('--rate', options.rate, 1);
  const mistake = target.variants?.[options.variant ?? '']?.mistake;
  return {
    target,
    targetModule,
    workload,
    runtime,
    nemesis: asked.nemesis,
    ...(asked.faults === undefined ? {} : { faults: asked.faults }),
    plan: {
      target: reference,
      targetName: target.name,
      ...(options.variant === undefined ? {} : { variant: options.variant }),
      ...(mistake === undefined ? {} : { mistake }),
      runtime: runtime.name,
      // All settings are written into the plan, so that the run can be repeated after a default has changed.
      ...(await settingsOf(runtime, options)),
      workload: workload.name,
      nemesis: asked.text,
      ...(asked.requires && { requires: asked.requires }),
      ...(options.schedule === undefined ? {} : { scheduleFile: options.schedule }),
      intervalMs: options.schedule === undefined ? duration('--interval', options.interval) : 0,
      nodes,
      ...sparesOf(options.spares, asked.nemesis, { runtime, after: nodes.length }),
      concurrency: concurrencyOf(options.concurrency, nodes.length),
      ...(rate === undefined ? {} : { rate }),
      timeLimitMs: duration('--time-limit', options.timeLimit),
      operationTimeoutMs: duration('--operation-timeout', options.operationTimeout),
      ...(options.finalTimeout === undefined
        ? {}
        : { finalTimeoutMs: duration('--final-timeout', options.finalTimeout) }),
      progressLimitMs: progressLimitOf(options, { target, workload, runtime }),
      ...recoveryOf(options),
      ...(options.checkLimit === undefined
        ? {}
        : { checkLimitMs: duration('--check-limit', options.checkLimit) }),
      ...(options.failFast === true ? { failFast: true } : {}),
      ...(options.claims === undefined ? {} : { claims: options.claims }),
      versions: { splitbrain: version(), node: process.versions.node },
    },
  };
}

/** The requested faults, and the text by which the plan names them. */
interface AskedFaults {
  readonly nemesis: readonly NemesisPart[];
  readonly faults?: readonly GivenFault[];
  readonly text: string;
  /** Absent if the faults are defaults. */
  readonly requires: readonly Requirement[] | undefined;
}

async function faultsOf(
  options: TestOptions,
  environment: FaultEnvironment & { readonly runtime: Runtime; readonly target: Target },
): Promise<AskedFaults> {
  const { parseNemesis } = await import('../run/faults/nemesis-spec.ts');
  const {
    nemesis: text = environment.target.nemesis ?? environment.runtime.nemesis ?? USUAL_NEMESIS,
    schedule,
  } = options;
  const limitMs = duration('--time-limit', options.timeLimit);
  if (schedule === undefined) {
    const { requireDrawable } = await import('../run/faults/schedule.ts');
    const nemesis = parseNemesis(text, environment);
    const intervalMs = duration('--interval', options.interval);
    requireDrawable(nemesis, { limitMs, intervalMs });
    return { nemesis, text, requires: options.nemesis === undefined ? undefined : requiredFaults(text) };
  }
  const { partsOf, readSchedule } = await import('../run/faults/schedule-file.ts');
  const faults = readSchedule(schedule, { ...environment, timeLimitMs: limitMs });
  const nemesis = partsOf(faults, environment.families);
  const requires = [...new Set(faults.map(exactFault))];
  return { nemesis, faults, requires, text: nemesis.map(({ family }) => family.name).join(',') || 'none' };
}

/** The nodes that may join later: the given number, or as many as the faults need. */
function sparesOf(
  text: string | undefined,
  parts: readonly NemesisPart[],
  { runtime, after }: { readonly runtime: Runtime; readonly after: number },
): Pick<TestPlan, 'spares'> {
  const count = text === undefined ? sparesWanted(parts) : wholeNumber('--spares', text, 0);
  if (count > 0 && !runtime.abilities.has('spares'))
    throw new UsageError(`--spares: the ${runtime.name} runtime cannot start nodes later; leave it out`);
  return count === 0 ? {} : { spares: nodeNames(count, after) };
}

export function requireSimulator(option: string, { runtime, target }: Prepared): void {
  if (runtime.name === 'sim') return;
  const remedy = target.system === undefined ? 'add --runtime sim' : 'an outside system cannot run there';
  throw new UsageError(`${option} works only in the simulator: ${remedy}`);
}

/** The command that repeats a run, with every option that matters. */
export function commandOf(plan: Prepared['plan'], options: TestOptions, seed: string): string {
  const words = [
    'npx splitbrain test',
    quoted(plan.target),
    ...(plan.variant === undefined ? [] : ['--variant', quoted(plan.variant)]),
    '--runtime',
    plan.runtime,
    '--workload',
    quoted(plan.workload),
    // Default faults are left out, because naming a fault makes a pass depend on it.
    ...(options.nemesis === undefined || options.schedule !== undefined
      ? []
      : ['--nemesis', quoted(plan.nemesis)]),
    ...(options.schedule === undefined
      ? ['--interval', options.interval]
      : ['--schedule', quoted(options.schedule)]),
    '--nodes',
    String(plan.nodes.length),
    ...(options.spares === undefined ? [] : ['--spares', options.spares]),
    '--concurrency',
    String(plan.concurrency),
    ...(plan.rate === undefined ? [] : ['--rate', String(plan.rate)]),
    '--time-limit',
    options.timeLimit,
    '--operation-timeout',
    options.operationTimeout,
    ...(options.finalTimeout === undefined ? [] : ['--final-timeout', options.finalTimeout]),
    ...progressWords(plan, options),
    ...(options.recoveryLimit === undefined ? [] : ['--recovery-limit', options.recoveryLimit]),
    ...(options.checkLimit === undefined ? [] : ['--check-limit', options.checkLimit]),
    ...(plan.failFast === true ? ['--fail-fast'] : []),
    ...(plan.claims === undefined ? [] : ['--claims', plan.claims]),
    ...(options.sim === undefined ? [] : ['--sim', quoted(options.sim)]),
    '--seed',
    quoted(seed),
  ];
  return words.join(' ');
}

/** `--progress-limit` for the command that repeats a run. Left out if the user gave none and the default is 0. */
function progressWords({ progressLimitMs = 0 }: Prepared['plan'], { progressLimit }: TestOptions): string[] {
  if (progressLimit === undefined && progressLimitMs === 0) return [];
  return ['--progress-limit', progressLimit ?? `${progressLimitMs}ms`];
}
