/**
 * Keeps a started cluster of an external system from one run to the next, because its start may take longer than
 * a run. Each run gets its own part of the logs. On a server it gets keys of its own. An application is restored
 * instead (snapshot.ts), because its invariants read all data.
 *
 * Earlier runs may not be harmless: a client may ignore its key, and an instance has its memory. So shrinking must see
 * each failure again on a fresh cluster (shrink/tries.ts), and a search tests the client first (cluster-reuse.ts).
 */
import { appendFileSync, cpSync, existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import { type Ability, listAbilities } from '../../cluster/abilities.ts';
import type { Cluster, ClusterPlan, Runtime } from '../../cluster/cluster.ts';
import { isClient } from '../../history/operation.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { findFunctions } from '../../external/clients/client.ts';
import { OutputLog } from '../../external/output-log.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Target, findSystem } from '../../run/target/target.ts';
import { collectWithDisks } from '../../store/stored-disks.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { type Snapshot, takeSnapshot } from './snapshot.ts';

/**
 * A cluster with these abilities serves only one run. Their faults destroy data or replace nodes, or they need the
 * program on a small disk or under libfaketime.
 */
export const SINGLE_USE: readonly Ability[] = [...listAbilities('files', 'reshaping'), 'disk-full', 'clock'];
/** A cluster gets these abilities only for a run that needs them. Proxies slow the clients down. */
export const UNPREPARED: readonly Ability[] = [...SINGLE_USE, 'client-proxy'];

const USED = 'The run reused the cluster of earlier runs, with new keys.';

interface Kept {
  readonly cluster: Cluster;
  /** Its directory outlives those of the runs. */
  readonly plan: ClusterPlan;
  /** How many bytes of each node's log belong to earlier runs. */
  readonly logged: Map<string, number>;
  runs: number;
  snapshot?: Snapshot | undefined;
}

/** Whether splitbrain starts the server's nodes, and hands the keys to its client. */
export function mayKeep(target: Target, variant = ''): boolean {
  const { client, variants, invariants } = target;
  const own = findSystem(target, variant);
  const { kind } = own ?? {};
  // Invariants read all data, and an application's drivers remember the faults of earlier runs.
  if (invariants !== undefined || (own?.kind === 'compose' && own.protocols !== undefined)) return false;
  const hasPrefix = findFunctions(variants?.[variant]?.client ?? client) !== undefined;
  return hasPrefix && (kind === 'service' || kind === 'roles' || kind === 'compose');
}

/** Whether splitbrain starts the application's services, and nothing works on their data between the requests. */
export function mayRestore(target: Target, { variant, workload, startTrouble }: Scenario): boolean {
  if (startTrouble !== undefined) return false;
  const { kind } = findSystem(target, variant) ?? {};
  return (kind === 'roles' || kind === 'compose') && findWorkload(target, workload).background === undefined;
}

export function usedOnlyKeys({ history }: Pick<RunRecord, 'history'>): boolean {
  return history.every((entry) => !isClient(entry) || entry.key !== undefined);
}

/** Whether the run has left the cluster whole. */
export function leftClean({ results, logs }: Omit<RunRecord, 'plan'>): boolean {
  return (
    results.harnessProblems.length === 0 &&
    results.faults.every(({ healed }) => healed) &&
    results.checks.every(({ checker, valid }) => checker !== RECOVERY || valid === true) &&
    Object.values(logs).every((log) => log.every(({ level }) => level !== 'error'))
  );
}

export class KeptCluster {
  /** Its clusters stay up when their run ends, until `release`. */
  readonly runtime: Runtime;
  readonly #inner: Runtime;
  readonly #scratch: string;
  readonly #prepared: readonly Ability[];
  #kept: Kept | undefined;
  #replaced: Kept | undefined;
  /** That of the run which has the cluster now. */
  #progress: ClusterPlan['progress'] = () => undefined;

  /**
   * @param scratch a directory for the clusters' own files
   * @param prepared the abilities that later runs may need
   */
  constructor(runtime: Runtime, scratch: string, prepared: readonly Ability[] = []) {
    this.#prepared = prepared;
    this.#inner = runtime;
    this.#scratch = scratch;
    this.runtime = {
      ...runtime,
      create: (plan) => (plan.trial === undefined ? this.#lend(plan) : runtime.create(plan)),
    };
  }

  /** The number of runs that the cluster has served, including the latest. */
  get runs(): number {
    return this.#kept?.runs ?? 0;
  }

  /** Takes an application back to its start. See `Snapshot.restore`. */
  async restore(): Promise<string[] | undefined> {
    return this.#kept?.snapshot?.restore();
  }

  /** Copies the nodes' data into the directory of the latest run. Only a run that did not pass is worth that time. */
  async saveDisks(directory: string): Promise<void> {
    if (this.#kept !== undefined) await saveDisks(this.#kept, directory);
  }

  /** Stops the cluster, so that the next run gets a fresh one. */
  async release(): Promise<void> {
    const all = [this.#replaced, this.#kept];
    this.#kept = this.#replaced = undefined;
    for (const kept of all) await stop(kept);
  }

  #lend(plan: ClusterPlan): Cluster {
    if (this.#kept !== undefined && !fits(this.#kept.plan, plan))
      [this.#replaced, this.#kept] = [this.#kept, undefined];
    this.#progress = plan.progress;
    const kept = (this.#kept ??= this.#create(plan));
    const { cluster } = kept;
    const isUsed = ++kept.runs > 1;
    const closers: (() => Promise<unknown>)[] = [];
    let isUp = false;
    const own: Partial<Cluster> = {
      start: async () => {
        await (isUsed ? requireReady(cluster) : this.#start(kept));
        isUp = true;
      },
      collect: async () => {
        await cluster.collect({ disks: false });
        copyLogs(kept, plan.directory);
        if (!isUp) await saveDisks(kept, plan.directory);
      },
      stop: async () => {
        this.#progress = () => undefined;
        await Promise.allSettled(closers.map((close) => close()));
        // A cluster that did not start may hold ports for which the next one waits.
        if (!isUp) await this.release();
      },
      get notes() {
        return [...(cluster.notes ?? []), ...(isUsed ? [USED] : [])];
      },
      ...(cluster.system !== undefined &&
        cluster.system.application === undefined && {
          system: lendSystem(cluster.system, kept.runs, closers),
        }),
    };
    return new Proxy(cluster, {
      get(_, name) {
        const value: unknown = Reflect.get(Object.hasOwn(own, name) ? own : cluster, name);
        return typeof value === 'function' ? (value.bind(cluster) as unknown) : value;
      },
    });
  }

  #create(wanted: ClusterPlan): Kept {
    const plan = {
      ...wanted,
      directory: mkdtempSync(join(this.#scratch, 'cluster-')),
      progress: (line: string) => this.#progress(line),
      abilities: new Set([...(wanted.abilities ?? []), ...this.#prepared]),
    };
    return { cluster: this.#inner.create(plan), plan, logged: new Map(), runs: 0 };
  }

  async #start(kept: Kept): Promise<void> {
    const replaced = this.#replaced;
    this.#replaced = undefined;
    await stop(replaced);
    // An interruption may have released the cluster meanwhile. Nothing would stop it then.
    if (this.#kept !== kept) return;
    await kept.cluster.start();
    const { system } = kept.cluster;
    if (system?.application !== undefined) kept.snapshot = await takeSnapshot(system);
  }
}

/** A server as one run sees it. Its `onStop` closes the connections of the run, which would add up otherwise. */
function lendSystem(system: SystemAccess, run: number, closers: (() => Promise<unknown>)[]): SystemAccess {
  const keyPrefix = run === 1 ? system.keyPrefix : `run${run}-`;
  return { ...system, keyPrefix, onStop: (close) => closers.push(close) };
}

/** A runtime prepares a cluster for its faults at the start. The proxies of statements are always there. */
function fits({ abilities = new Set(), nodes }: ClusterPlan, next: ClusterPlan): boolean {
  return (
    nodes.join() === next.nodes.join() &&
    [...(next.abilities ?? [])].every((ability) => abilities.has(ability) || ability === 'statements') &&
    !SINGLE_USE.some((ability) => abilities.has(ability))
  );
}

async function requireReady(cluster: Cluster): Promise<void> {
  const flaw = await cluster.awaitReady?.(new AbortController().signal);
  if (flaw !== undefined) throw new HarnessError(flaw);
}

const HELD_ALWAYS = /^\{"time":\d+,"level":"debug","event":"always",.*\n/gm;

function copyLogs({ plan, logged, runs }: Kept, directory: string): void {
  for (const node of listStoredNodes(plan)) {
    const from = join(plan.directory, 'nodes', node, 'node.log');
    if (!existsSync(from)) continue;
    const log = readFileSync(from);
    // A silent program would leave an empty log, which gives the check of the logs no verdict.
    new OutputLog(directory, node).event('info', 'kept', { runs });
    const to = join(directory, 'nodes', node, 'node.log');
    // A process logs only the first time that an `always` holds, and goes on testing it in later runs.
    const held = log.toString('utf8', 0, logged.get(node) ?? 0).match(HELD_ALWAYS) ?? [];
    appendFileSync(to, held.join(''));
    appendFileSync(to, log.subarray(logged.get(node)));
    logged.set(node, log.length);
  }
}

async function saveDisks({ cluster, plan }: Kept, directory: string): Promise<void> {
  await collectWithDisks(cluster, plan);
  for (const node of listStoredNodes(plan)) {
    const from = join(plan.directory, 'nodes', node, 'data');
    const to = join(directory, 'nodes', node, 'data');
    if (!existsSync(from)) continue;
    try {
      renameSync(from, to);
    } catch {
      // The store is on another file system.
      cpSync(from, to, { recursive: true });
    }
  }
}

/** Unlike the plan's `nodes`, this list includes the bystanders. */
function listStoredNodes({ directory }: ClusterPlan): string[] {
  const nodes = join(directory, 'nodes');
  return existsSync(nodes) ? readdirSync(nodes) : [];
}

async function stop(kept: Kept | undefined): Promise<void> {
  if (kept === undefined) return;
  await kept.snapshot?.close();
  await kept.cluster.stop();
  rmSync(kept.plan.directory, { recursive: true, force: true });
}
