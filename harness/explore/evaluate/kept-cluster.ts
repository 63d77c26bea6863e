/**
 * Keeps a real cluster of an external system running from one run to the next, because its start may take longer than a
 * run. `KeptCluster` wraps a runtime. A run starts and stops its cluster as usual, but gets a stand-in that leaves the
 * nodes running, and that gives the run its own part of the logs.
 *
 * A run must not see the data of earlier runs. On a server, each run therefore gets a new prefix for its keys. An
 * application's invariants read all data, so its data is restored instead (snapshot.ts). Neither is certain to work: a
 * client may ignore the prefix, and an instance keeps its memory. So a search first tests the client
 * (cluster-reuse.ts), and shrinking confirms each failure on a fresh cluster (shrink/tries.ts).
 */
import { appendFileSync, cpSync, existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import { type Ability, listAbilities } from '../../cluster/abilities.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Cluster, ClusterPlan, Runtime } from '../../cluster/cluster.ts';
import { findFunctions } from '../../external/clients/client.ts';
import { OutputLog } from '../../external/output-log.ts';
import { isClient } from '../../history/operation.ts';
import { RECOVERY } from '../../history/recovery.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import { type Target, findSystem } from '../../run/target/target.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { collectWithDisks } from '../../store/stored-disks.ts';
import { type Snapshot, takeSnapshot } from './snapshot.ts';

/**
 * An *ability* is something that a cluster must be able to do for a fault. A cluster with one of these abilities serves
 * only one run. Their faults destroy data or replace nodes, or they need the program on a small disk or under
 * libfaketime.
 */
export const SINGLE_USE_ABILITIES: readonly Ability[] = [
  ...listAbilities('files', 'reshaping'),
  'disk-full',
  'clock',
];
/** A cluster gets these abilities only for a run that needs them, never in advance. Proxies slow the clients down. */
export const ON_DEMAND_ABILITIES: readonly Ability[] = [...SINGLE_USE_ABILITIES, 'client-proxy'];

const REUSE_NOTE = 'The run reused the cluster of earlier runs, with new keys.';
/** Matches the lines of a node's log which say that an `always` assertion has held. */
const HELD_ALWAYS_LINES = /^\{"time":\d+,"level":"debug","event":"always",.*\n/gm;

interface RunningCluster {
  readonly cluster: Cluster;
  /** The plan names a scratch directory, because the cluster outlives the directory of any one run. */
  readonly plan: ClusterPlan;
  /** By node: how many bytes of its log belong to earlier runs. */
  readonly copiedLogBytes: Map<string, number>;
  /** The number of runs that the cluster has been given to, including the current run. */
  runs: number;
  /** An application's state after its start. Undefined for a server, and if the application cannot be restored. */
  snapshot?: Snapshot | undefined;
}

type Closer = () => Promise<unknown>;

/** Whether runs can share this server. splitbrain must start its nodes, and be able to prefix the client's keys. */
export function canShareServer(target: Target, variant = ''): boolean {
  const { client, variants, invariants } = target;
  // Invariants read all data, including the keys of earlier runs.
  if (invariants !== undefined) return false;
  const system = findSystem(target, variant);
  // Such a Compose project is an application, whose database drivers remember the faults of earlier runs.
  if (system?.kind === 'compose' && system.protocols !== undefined) return false;
  const isStartedByHarness = system !== undefined && ['service', 'roles', 'compose'].includes(system.kind);
  const canPrefixKeys = findFunctions(variants?.[variant]?.client ?? client) !== undefined;
  return isStartedByHarness && canPrefixKeys;
}

/** Whether a snapshot can replace a new start of this application for this scenario. */
export function canRestoreApplication(
  target: Target,
  { variant, workload, startTrouble }: Scenario,
): boolean {
  // Faults during the start need a start.
  if (startTrouble !== undefined) return false;
  const kind = findSystem(target, variant)?.kind;
  const isStartedByHarness = kind === 'roles' || kind === 'compose';
  // Background work would go on changing the data between two runs.
  return isStartedByHarness && findWorkload(target, workload).background === undefined;
}

/** An operation without a key gets no prefix, so it may touch data that later runs see. */
export function hasOnlyKeyedOperations({ history }: Pick<RunRecord, 'history'>): boolean {
  return history.every((entry) => !isClient(entry) || entry.key !== undefined);
}

/** Whether all faults of the run were healed, the system recovered, and neither harness nor nodes reported an error. */
export function hasLeftClusterHealthy({ results, logs }: Omit<RunRecord, 'plan'>): boolean {
  return (
    results.harnessProblems.length === 0 &&
    results.faults.every(({ healed }) => healed) &&
    results.checks.every(({ checker, valid }) => checker !== RECOVERY || valid === true) &&
    Object.values(logs).every((log) => log.every(({ level }) => level !== 'error'))
  );
}

export class KeptCluster {
  /** The runtime to give to runs. Its cluster stays up when a run ends, until `release` is called. */
  readonly runtime: Runtime;
  readonly #realRuntime: Runtime;
  readonly #scratchDirectory: string;
  readonly #extraAbilities: readonly Ability[];
  #current: RunningCluster | undefined;
  /** A cluster that does not suit the next run. `create` cannot wait, so the successor's `start` stops this cluster. */
  #replaced: RunningCluster | undefined;
  /** The progress callback of the run that has the cluster now. */
  #reportProgress: ClusterPlan['progress'] = () => undefined;

  /**
   * @param scratchDirectory holds the clusters' own files
   * @param extraAbilities are prepared in every cluster, because later runs may need them
   */
  constructor(runtime: Runtime, scratchDirectory: string, extraAbilities: readonly Ability[] = []) {
    this.#realRuntime = runtime;
    this.#scratchDirectory = scratchDirectory;
    this.#extraAbilities = extraAbilities;
    this.runtime = {
      ...runtime,
      // A cluster that only tests whether the system can start (run/start.ts) is never kept.
      create: (plan) => (plan.startAttempt === undefined ? this.#lend(plan) : runtime.create(plan)),
    };
  }

  /** The number of runs that the current cluster has served, including the latest. 0 if there is no cluster. */
  get runs(): number {
    return this.#current?.runs ?? 0;
  }

  /** Takes an application back to its start, and returns what `Snapshot.restore` does. Undefined without a snapshot. */
  async restore(): Promise<string[] | undefined> {
    return this.#current?.snapshot?.restore();
  }

  /** Copies the nodes' data into the directory of the latest run. Only a run that did not pass is worth that time. */
  async saveDisks(runDirectory: string): Promise<void> {
    if (this.#current !== undefined) await saveDisks(this.#current, runDirectory);
  }

  /** Stops the cluster, so that the next run gets a fresh cluster. */
  async release(): Promise<void> {
    const clusters = [this.#replaced, this.#current];
    this.#current = this.#replaced = undefined;
    for (const running of clusters) await stopAndRemove(running);
  }

  /** Returns the stand-in that one run sees. */
  #lend(runPlan: ClusterPlan): Cluster {
    if (this.#current !== undefined && !canServe(this.#current.plan, runPlan)) {
      this.#replaced = this.#current;
      this.#current = undefined;
    }
    this.#reportProgress = runPlan.progress;
    const running = (this.#current ??= this.#create(runPlan));
    const { cluster } = running;
    const isReused = ++running.runs > 1;
    const closers: Closer[] = [];
    const server = cluster.system?.application === undefined ? cluster.system : undefined;
    let hasStarted = false;
    return withOverrides(cluster, {
      start: async () => {
        await (isReused ? assertReady(cluster) : this.#start(running));
        hasStarted = true;
      },
      collect: async () => {
        await cluster.collect({ disks: false });
        copyNewLogLines(running, runPlan.directory);
        if (!hasStarted) await saveDisks(running, runPlan.directory);
      },
      stop: async () => {
        this.#reportProgress = () => undefined;
        await Promise.allSettled(closers.map((close) => close()));
        // A cluster that did not start may hold ports that the next cluster needs.
        if (!hasStarted) await this.release();
      },
      get notes() {
        return [...(cluster.notes ?? []), ...(isReused ? [REUSE_NOTE] : [])];
      },
      ...(server && { system: lendServer(server, running.runs, closers) }),
    });
  }

  #create(runPlan: ClusterPlan): RunningCluster {
    const plan = {
      ...runPlan,
      directory: mkdtempSync(join(this.#scratchDirectory, 'cluster-')),
      progress: (line: string) => this.#reportProgress(line),
      abilities: new Set([...(runPlan.abilities ?? []), ...this.#extraAbilities]),
    };
    return { cluster: this.#realRuntime.create(plan), plan, copiedLogBytes: new Map(), runs: 0 };
  }

  async #start(running: RunningCluster): Promise<void> {
    const replaced = this.#replaced;
    this.#replaced = undefined;
    await stopAndRemove(replaced);
    // An interruption may have released the cluster meanwhile. If it started now, nothing would ever stop it.
    if (this.#current !== running) return;
    await running.cluster.start();
    const { system } = running.cluster;
    if (system?.application !== undefined) running.snapshot = await takeSnapshot(system);
  }
}

/** A view of the cluster with some members replaced. Methods are bound to the cluster, which has private fields. */
function withOverrides(cluster: Cluster, overrides: Partial<Cluster>): Cluster {
  return new Proxy(cluster, {
    get(_, name) {
      const value: unknown = Reflect.get(Object.hasOwn(overrides, name) ? overrides : cluster, name);
      return typeof value === 'function' ? (value.bind(cluster) as unknown) : value;
    },
  });
}

/**
 * A server as one run sees it, with a key prefix for that run. What the run's clients register with `onStop` goes into
 * `closers`, so that their connections close with the run, and do not pile up until the cluster stops.
 */
function lendServer(server: SystemAccess, runNumber: number, closers: Closer[]): SystemAccess {
  const keyPrefix = runNumber === 1 ? server.keyPrefix : `run${runNumber}-`;
  return { ...server, keyPrefix, onStop: (close) => closers.push(close) };
}

/** A cluster gets its nodes and abilities at its start, so it can serve only a run that asks for no others. */
function canServe({ abilities = new Set(), nodes }: ClusterPlan, runPlan: ClusterPlan): boolean {
  if (SINGLE_USE_ABILITIES.some((ability) => abilities.has(ability))) return false;
  // The proxies for database statements run whether or not the plan asks for them.
  const isAvailable = (ability: Ability): boolean => abilities.has(ability) || ability === 'statements';
  return nodes.join() === runPlan.nodes.join() && [...(runPlan.abilities ?? [])].every(isAvailable);
}

async function assertReady(cluster: Cluster): Promise<void> {
  const whyNotReady = await cluster.awaitReady?.(new AbortController().signal);
  if (whyNotReady !== undefined) throw new HarnessError(whyNotReady);
}

/** Copies what each node has logged since the previous run into the directory of the current run. */
function copyNewLogLines({ plan, copiedLogBytes, runs }: RunningCluster, runDirectory: string): void {
  for (const node of listStoredNodes(plan)) {
    const source = join(plan.directory, 'nodes', node, 'node.log');
    if (!existsSync(source)) continue;
    const log = readFileSync(source);
    const oldBytes = copiedLogBytes.get(node) ?? 0;
    // Without this line, a silent program would leave an empty log, on which the checker of logs gives no verdict.
    new OutputLog(runDirectory, node).event('info', 'kept', { runs });
    const destination = join(runDirectory, 'nodes', node, 'node.log');
    // A process logs an `always` assertion only the first time that it holds, but goes on testing it in later runs.
    const heldAssertions = log.toString('utf8', 0, oldBytes).match(HELD_ALWAYS_LINES) ?? [];
    appendFileSync(destination, heldAssertions.join(''));
    appendFileSync(destination, log.subarray(oldBytes));
    copiedLogBytes.set(node, log.length);
  }
}

async function saveDisks({ cluster, plan }: RunningCluster, runDirectory: string): Promise<void> {
  await collectWithDisks(cluster, plan);
  for (const node of listStoredNodes(plan)) {
    const source = join(plan.directory, 'nodes', node, 'data');
    const destination = join(runDirectory, 'nodes', node, 'data');
    if (!existsSync(source)) continue;
    try {
      renameSync(source, destination);
    } catch {
      // The store is on another file system.
      cpSync(source, destination, { recursive: true });
    }
  }
}

/** Every process that has a directory. Unlike the plan's `nodes`, this list includes mocks and migrations. */
function listStoredNodes({ directory }: ClusterPlan): string[] {
  const nodesDirectory = join(directory, 'nodes');
  return existsSync(nodesDirectory) ? readdirSync(nodesDirectory) : [];
}

async function stopAndRemove(running: RunningCluster | undefined): Promise<void> {
  if (running === undefined) return;
  await running.snapshot?.close();
  await running.cluster.stop();
  rmSync(running.plan.directory, { recursive: true, force: true });
}
