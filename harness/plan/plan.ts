/**
 * The planner. It checks the options against the target and the runtime before anything starts, and works out what all
 * runs with these options share. The faults and the clients are left to test.ts, which takes them as given, to
 * search.ts, which picks them at random, and to cap.ts, which measures one fault at a time.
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

export interface Subject {
  /** The target's name or path, as the user gave it. */
  readonly reference: string;
  readonly testbed: Testbed;
  readonly runtime: Runtime;
}

export interface Plan extends Subject {
  readonly kind: Kind;
  /** The options as the user has written them, with the defaults added. `values` has them parsed. */
  readonly options: RunOptions;
  readonly values: RunValues;
  readonly nodes: readonly NodeId[];
  /** Only a search has more than one. A run without clients has none. */
  readonly workloads: readonly Workload[];
  /** Whether a workload treats the instances of an application as devices, which keep their own data. */
  readonly hasDevices: boolean;
  readonly defaultNemesis: string | undefined;
  readonly settings: JsonObject;
  readonly fixed: FixedFields;
  readonly invocation: Invocation;
}

/** A plan with a run for each seed. */
export interface Runs extends Plan {
  readonly createScenario: (seed: string) => Scenario;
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

/** Throws a UsageError that names the flag. `variables` adds to the environment variables of the target. */
export function createPlan<In extends Mode>(
  subject: Subject,
  given: RunOptions,
  mode: In,
  { hasClients = true, variables = [] }: { hasClients?: boolean; variables?: readonly string[] } = {},
): Plan & { readonly values: RunValues<In> } {
  const { runtime } = subject;
  const { target, families } = subject.testbed;
  // The default time limit depends on these options, so all options are parsed again once it is known.
  const { variant, workload, sim } = parseOptions<Mode>(given, mode);
  assertClaimedFaultsExist(target, families);
  requireVariant(target, variant);
  const workloads = hasClients ? selectWorkloads(target, workload, mode) : [];
  for (const selected of workloads) assertClientHasOperations(target, selected, variant);
  if (sim !== undefined) requireSimulator('--sim:', subject);
  const kind = findKind(target, runtime);
  const devices = workloads.flatMap(({ background }) => background?.devices ?? []);
  const deviceNemesis = planDeviceFaults(devices, runtime);
  const hasDevices = deviceNemesis !== undefined;
  const defaultNemesis = target.nemesis ?? deviceNemesis ?? runtime.nemesis;
  const options = { ...given, timeLimit: given.timeLimit ?? chooseTimeLimit(kind, hasDevices, mode) };
  const values = parseOptions<Mode>(options, mode);
  const nodes = planNodes(values.nodes, target, runtime);
  // This call throws if there are too many clients, which is better now than in the first run.
  values.concurrency?.(nodes.length);
  const plan = {
    ...subject,
    kind,
    options: withDefaults(options, mode),
    values,
    nodes,
    workloads,
    hasDevices,
    defaultNemesis,
  };
  const fixed = planFixedFields(plan, { mode, hasClients, variables, devices });
  const settings = planSettings(sim, plan);
  const flags = { failFast: fixed.failFast === true, schedule: values.schedule !== undefined };
  const invocation = { name: mode === 'real' ? 'explore' : mode, ...flags };
  return { ...plan, values: values as RunValues & RunValues<In>, settings, fixed, invocation };
}

type PartialPlan = Omit<Plan, 'fixed' | 'settings' | 'invocation'>;

/** The fields that all scenarios of the plan share. */
function planFixedFields(
  plan: PartialPlan,
  context: { mode: Mode; hasClients: boolean; variables: readonly string[]; devices: readonly Devices[] },
): FixedFields {
  const { reference, testbed, runtime, values, hasDevices } = plan;
  const { mode, hasClients, variables, devices } = context;
  const { variant, param, claims } = values;
  const recoveryLimitMs = planRecoveryLimit(plan, devices);
  const audit = planAudit({
    limitMs: recoveryLimitMs ?? 0,
    isSimulatedSearch: mode === 'explore',
    hasFixedFaults: values.schedule !== undefined,
    isUnrestrictedRealSearch: mode === 'real' && values.nemesis === undefined,
  });
  // Devices need no audit, because their workload ends with its own wait for agreement.
  const hasAudit = hasClients && !hasDevices && mode !== 'cap';
  const targetVariables = isPath(reference) ? listTargetVariables(testbed) : [];
  const environment = readEnvironment([...targetVariables, ...(runtime.variables ?? []), ...variables]);
  return {
    // An absolute path, so that a run can be repeated from any directory.
    target: isPath(reference) ? resolve(reference) : reference,
    ...defined({ variant, param, claims, finalTimeoutMs: values.finalTimeout }),
    ...(Object.keys(environment).length > 0 && { environment }),
    timeLimitMs: values.timeLimit,
    operationTimeoutMs: values.operationTimeout,
    progressLimitMs: planProgressLimit(plan),
    ...defined({ recoveryLimitMs }),
    ...(hasAudit && { audit }),
    ...(values.failFast && { failFast: true }),
    final: true,
  };
}

function selectWorkloads(target: Target, name: string | undefined, mode: Mode): readonly Workload[] {
  assertHasWorkloads(target);
  const usesAll = name === undefined && (mode === 'explore' || mode === 'real');
  return usesAll ? target.workloads : [findWorkload(target, name)];
}

/** The default `--nemesis` that suits all workloads with devices. Undefined if there is no such workload. */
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

/** Throws a UsageError for an option that acts inside simulated nodes, if the runtime's nodes are in a guest. */
export function assertSeesNodes(option: string, { isOpaque, name }: Runtime): void {
  if (isOpaque === true)
    throw new UsageError(
      `${option} does not work with --runtime ${name}, whose nodes are not simulated; omit it`,
    );
}

/** Throws a UsageError if the target's system fixes its nodes, and `count` differs from their number. */
export function planNodes(count: number | undefined, target: Target, runtime: Runtime): readonly NodeId[] {
  if (count === undefined) return listNodesOnRuntime(runtime, target.nodes);
  const nodes = listNodesOnRuntime(runtime, wholeNumber('--nodes', String(count), target.nodesMin ?? 1));
  if (count === nodes.length) return nodes;
  throw new UsageError(
    `--nodes: the system of ${target.name} has the nodes ${nodes.join(' ')}; remove the option`,
  );
}

/** The time in which the system must serve again after all faults. Undefined if the user has disabled that check. */
function planRecoveryLimit(plan: PartialPlan, devices: readonly Devices[]): number | undefined {
  const { values, testbed } = plan;
  if (values.recoveryLimit === 0) return undefined;
  assertLeavesTimeToRetry('recoveryLimit', plan);
  if (values.recoveryLimit !== undefined) return values.recoveryLimit;
  // A system that may take minutes to start gets as long after a restart, and devices get their time to sync.
  const startsMs = listSettings(testbed.target.system).map(({ readyTimeoutMs = 0 }) => readyTimeoutMs);
  const settlesMs = devices.map(({ settleMs }) => settleMs);
  return Math.max(defaultRecoveryMs(values.operationTimeout), ...startsMs, ...settlesMs);
}

/** The time in which a healthy majority must make progress. 0 means that the run does not test progress. */
function planProgressLimit(plan: PartialPlan): number {
  const { values, workloads, runtime } = plan;
  const { target } = plan.testbed;
  if (values.progressLimit === 0) return 0;
  if (!workloads.some((workload) => canProveProgress(target, workload))) {
    if (values.progressLimit === undefined) return 0;
    throw new UsageError(
      `--progress-limit: there is nothing to limit: ${target.name} must claim progress ` +
        '(a claim with the checker "progress"), ' +
        `and the workload ${workloads[0].name} must have a progressGenerator; remove the option`,
    );
  }
  assertLeavesTimeToRetry('progressLimit', plan);
  if (values.progressLimit !== undefined) return values.progressLimit;
  return runtime.simulates === true ? Math.max(SIM_PROGRESS_MS, 3 * values.operationTimeout) : 0;
}

/** Within a limit that the user has set, a client whose request has timed out must have time to try another node. */
function assertLeavesTimeToRetry(
  name: 'progressLimit' | 'recoveryLimit',
  { options, values }: PartialPlan,
): void {
  const limitMs = values[name];
  if (limitMs === undefined || limitMs >= 2 * values.operationTimeout) return;
  throw new UsageError(
    `${toFlag(name)}: expected at least twice the --operation-timeout of ${options.operationTimeout}, ` +
      `got "${options[name]}"`,
  );
}
