/**
 * The planner. It checks the options against the target and the runtime before anything starts, and works out what all
 * runs with these options share. Only the faults and the clients are left: test.ts takes them as given, search.ts picks
 * them at random, and cap.ts measures one fault at a time.
 */
import { resolve } from 'node:path';
import { listTargetVariables } from './variables.ts';
import { readEnvironment } from '../base/environment.ts';
import { didYouMean, UsageError } from '../base/errors.ts';
import { type JsonObject, defined } from '../base/json.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { type Testbed, withSimulator } from '../run/testbed.ts';
import type { NodeId } from '../node/program.ts';
import { listSettings } from '../external/operator.ts';
import type { Requirement } from '../run/checks/requirements.ts';
import { listNodesOnRuntime } from '../run/cluster-nodes.ts';
import { DEVICE_ROUND_MS } from '../run/script/stretches.ts';
import { type Kind, findKind } from '../run/kind.ts';
import { findWorkload, assertHasWorkloads } from '../run/target/load-target.ts';
import { isPath } from '../run/target/reference.ts';
import { assertClaimedFaultsExist, assertClientHasOperations } from '../run/target/assert-names.ts';
import { canProveProgress, defaultRecoveryMs, planAudit } from '../run/drive/closing/plan.ts';
import type { FixedFields, Scenario } from '../repro/run/scenario.ts';
import type { Target } from '../run/target/target.ts';
import type { Devices, Workload } from '../run/target/workload.ts';
import { GUEST_SETTINGS } from '../simulator/options.ts';
import { changesFromText } from '../simulator/settings-text.ts';
import { canSimulate, resolveRuntime } from '../stock/registry.ts';
import { findTestbed } from '../stock/testbed.ts';
import {
  type Mode,
  RUN_OPTIONS,
  type RunOptions,
  type RunValues,
  parseOptions,
  toFlag,
  withDefaults,
} from './options.ts';
import { wholeNumber } from './values.ts';
import type { Invocation } from '../store/results.ts';

/** What is tested, and where. */
export interface Subject {
  /** The target's name or path, as the user gave it. */
  readonly reference: string;
  readonly testbed: Testbed;
  readonly runtime: Runtime;
}

export interface Plan extends Subject {
  readonly kind: Kind;
  /** As the user spelt them, with the defaults. */
  readonly options: RunOptions;
  readonly values: RunValues;
  readonly nodes: readonly NodeId[];
  /** Only a search has more than one. A run without clients has none. */
  readonly workloads: readonly Workload[];
  /** Whether a workload takes the instances of an application for devices. */
  readonly hasDevices: boolean;
  /** The default faults of the target, or else of its system. */
  readonly usualNemesis: string | undefined;
  /** The settings of the simulator that the user gave. */
  readonly settings: JsonObject;
  readonly fixed: FixedFields;
  readonly invocation: Invocation;
}

/** A plan with a run for each seed. */
export interface Runs extends Plan {
  readonly createScenario: (seed: string) => Scenario;
  /** What the runs must show together for a pass. */
  readonly requirements: readonly Requirement[];
  /** How many consecutive seeds it takes to give each claim a run. Default: 1. */
  readonly runsMin?: number;
}

/** The default progress limit in the simulator. Testing progress is almost free there, so every run does it. */
const SIM_PROGRESS_MS = 10_000;

/** `defaultRuntime` is for node programs. An external system has its own default. */
export async function loadSubject(
  reference: string,
  options: RunOptions,
  defaultRuntime?: string,
): Promise<Subject> {
  const testbed = await findTestbed(reference, options.param);
  const runtime = await resolveRuntime(testbed.target, testbed.modules.targetModule, options, defaultRuntime);
  return { reference, testbed: withSimulator(testbed, runtime.name), runtime };
}

/**
 * Throws a UsageError that names the flag.
 *
 * @param options.variables the environment variables that the runs depend on, besides those of the target
 */
export function createPlan<In extends Mode>(
  subject: Subject,
  given: RunOptions,
  mode: In,
  { hasClients = true, variables = [] }: { hasClients?: boolean; variables?: readonly string[] } = {},
): Plan & { readonly values: RunValues<In> } {
  const { reference, runtime } = subject;
  const { target, families } = subject.testbed;
  const { variant, param, workload, claims, sim } = parseOptions<Mode>(given, mode);
  assertClaimedFaultsExist(target, families);
  requireVariant(target, variant);
  const workloads = hasClients ? selectWorkloads(target, workload, mode) : [];
  for (const one of workloads) assertClientHasOperations(target, one, variant);
  if (sim !== undefined) requireSimulator('--sim:', subject);
  const kind = findKind(target, runtime);
  const devices = workloads.flatMap(({ background }) => background?.devices ?? []);
  const ofDevices = planDeviceFaults(devices, runtime);
  const hasDevices = ofDevices !== undefined;
  const usualNemesis = target.nemesis ?? ofDevices ?? runtime.nemesis;
  const options = { ...given, timeLimit: given.timeLimit ?? chooseTimeLimit(kind, hasDevices, mode) };
  const values = parseOptions<Mode>(options, mode);
  const nodes = planNodes(values.nodes, target, runtime);
  // Refuses too many clients now, rather than in the first run.
  values.concurrency?.(nodes.length);
  const plan = {
    ...subject,
    kind,
    options: withDefaults(options, mode),
    values,
    nodes,
    workloads,
    hasDevices,
    usualNemesis,
  };
  const recoveryLimitMs =
    values.recoveryLimit === 0
      ? undefined
      : (checkRetryTime('recoveryLimit', plan) ?? planRecovery(target, devices, values.operationTimeout));
  const audit = planAudit({
    limitMs: recoveryLimitMs ?? 0,
    isSimulatedSearch: mode === 'explore',
    hasFixedFaults: values.schedule !== undefined,
    isUnrestrictedRealSearch: mode === 'real' && values.nemesis === undefined,
  });
  const ofTarget = isPath(reference) ? listTargetVariables(subject.testbed) : [];
  const environment = readEnvironment([...ofTarget, ...(runtime.variables ?? []), ...variables]);
  const fixed: FixedFields = {
    // An absolute path, so that a run can be repeated from any directory.
    target: isPath(reference) ? resolve(reference) : reference,
    ...defined({ variant, param, claims, finalTimeoutMs: values.finalTimeout }),
    ...(Object.keys(environment).length > 0 && { environment }),
    timeLimitMs: values.timeLimit,
    operationTimeoutMs: values.operationTimeout,
    progressLimitMs: planProgress(plan),
    ...defined({ recoveryLimitMs }),
    // Devices have their own wait for agreement.
    ...(hasClients && !hasDevices && mode !== 'cap' && { audit }),
    ...(values.failFast && { failFast: true }),
    final: true,
  };
  const settings = planSettings(sim, plan);
  const flags = { failFast: fixed.failFast === true, schedule: values.schedule !== undefined };
  const invocation = { name: mode === 'real' ? 'explore' : mode, ...flags };
  return { ...plan, values: values as RunValues & RunValues<In>, settings, fixed, invocation };
}

function selectWorkloads(target: Target, name: string | undefined, mode: Mode): readonly Workload[] {
  assertHasWorkloads(target);
  const usesAll = name === undefined && (mode === 'explore' || mode === 'real');
  return usesAll ? target.workloads : [findWorkload(target, name)];
}

/** The default faults that suit each workload with devices. Undefined without one. */
function planDeviceFaults(devices: readonly Devices[], runtime: Runtime): string | undefined {
  if (devices.length === 0) return undefined;
  return runtime.listDeviceFaults?.({
    device: devices.some(({ survives }) => survives.device),
    server: devices.every(({ survives }) => survives.server),
  });
}

/** Undefined if the default in the table of options applies. */
function chooseTimeLimit({ search }: Kind, hasDevices: boolean, mode: Mode): string | undefined {
  if (mode !== 'test' && mode !== 'explore' && mode !== 'real') return undefined;
  if (hasDevices) return `${DEVICE_ROUND_MS / 1000}s`;
  return search?.hasLongRuns ? RUN_OPTIONS.timeLimit.default : undefined;
}

function planSettings(
  text: string | undefined,
  { runtime, kind }: Pick<Plan, 'runtime' | 'kind'>,
): JsonObject {
  const changes = text === undefined ? {} : changesFromText('--sim', text);
  if (Object.keys(changes).some((name) => !GUEST_SETTINGS.includes(name)))
    assertSeesNodes('--sim: a setting other than latency and sync', runtime);
  if (runtime.simulates !== true || kind.simulator === undefined) return changes;
  const { changeable, settings } = kind.simulator;
  if (Object.keys(changes).some((name) => !changeable.names.includes(name)))
    throw new UsageError(`--sim: ${changeable.hint}, got "${text}"`);
  // The simulator's network does not reach a guest, so a report must not name its duplicates as a fault.
  return { ...settings, ...(runtime.isOpaque && { duplicates: 0 }), ...changes };
}

export function requireVariant(target: Target, name: string | undefined): void {
  const variants = Object.keys(target.variants ?? {});
  if (name === undefined || variants.includes(name)) return;
  const known = variants.length === 0 ? 'it has none' : `it has ${variants.join(', ')}`;
  throw new UsageError(
    `--variant: ${target.name} has no variant "${name}"${didYouMean(name, variants)}; ${known}`,
  );
}

export function requireSimulator(option: string, { runtime, testbed }: Subject): void {
  if (runtime.simulates === true) return;
  const remedy = canSimulate(testbed.target) ? 'add --runtime sim' : 'this system cannot be simulated';
  throw new UsageError(`${option} works only in the simulator: ${remedy}`);
}

/** For the options that act on the inside of simulated nodes. */
export function assertSeesNodes(option: string, { isOpaque, name }: Runtime): void {
  if (isOpaque === true)
    throw new UsageError(
      `${option} does not work with --runtime ${name}, whose nodes are not simulated; omit it`,
    );
}

export function planNodes(count: number | undefined, target: Target, runtime: Runtime): readonly NodeId[] {
  if (count === undefined) return listNodesOnRuntime(runtime, target.nodes);
  const nodes = listNodesOnRuntime(runtime, wholeNumber('--nodes', String(count), target.nodesMin ?? 1));
  if (count === nodes.length) return nodes;
  throw new UsageError(
    `--nodes: the system of ${target.name} has the nodes ${nodes.join(' ')}; remove the option`,
  );
}

/** A system that may take minutes to start gets as long after a restart, and devices get their time to sync. */
function planRecovery({ system }: Target, devices: readonly Devices[], operationTimeoutMs: number): number {
  const startsMs = listSettings(system).map(({ readyTimeoutMs = 0 }) => readyTimeoutMs);
  return Math.max(
    defaultRecoveryMs(operationTimeoutMs),
    ...startsMs,
    ...devices.map(({ settleMs }) => settleMs),
  );
}

/** The time in which a healthy majority must make progress. 0 means that the run does not test progress. */
function planProgress(plan: Omit<Plan, 'fixed' | 'settings' | 'invocation'>): number {
  const { values, workloads, runtime } = plan;
  const { target } = plan.testbed;
  if (values.progressLimit === 0) return 0;
  if (workloads.some((workload) => canProveProgress(target, workload))) {
    const defaultMs = runtime.simulates === true ? Math.max(SIM_PROGRESS_MS, 3 * values.operationTimeout) : 0;
    return checkRetryTime('progressLimit', plan) ?? defaultMs;
  }
  if (values.progressLimit === undefined) return 0;
  throw new UsageError(
    `--progress-limit: there is nothing to limit: ${target.name} must claim progress ` +
      '(a claim with the checker "progress"), ' +
      `and the workload ${workloads[0].name} must have a progressGenerator; remove the option`,
  );
}

/** Returns the limit. Within it, a client whose request went to an unreachable node must have time to try another. */
function checkRetryTime(
  name: 'progressLimit' | 'recoveryLimit',
  { options, values }: Pick<Plan, 'options' | 'values'>,
): number | undefined {
  if ((values[name] ?? Infinity) >= 2 * values.operationTimeout) return values[name];
  throw new UsageError(
    `${toFlag(name)}: expected at least twice the --operation-timeout of ${options.operationTimeout}, ` +
      `got "${options[name]}"`,
  );
}
