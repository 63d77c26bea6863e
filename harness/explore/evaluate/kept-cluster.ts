/**
 * Keeps a started cluster of an external system from one short run to the next, because its start takes longer than
 * such a run. Each run gets its own part of the logs. On a server it gets keys of its own. An application is restored
 * instead (snapshot.ts), because its invariants read all data.
 *
 * Nothing can prove that earlier runs are harmless: a client may ignore its key, and an instance has its memory. So a
 * failure on a used cluster is only a hint, and the caller must see it again on a fresh one.
 */
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import type { Ability, Cluster, ClusterPlan, Runtime } from '../../cluster/cluster.ts';
import { isClient } from '../../history/operation.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { operationsOf } from '../../external/client.ts';
import { OutputLog } from '../../external/output-log.ts';
import { findWorkload } from '../../run/load-target.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Target, findSystem } from '../../run/target.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { type Snapshot, takeSnapshot } from './snapshot.ts';

/** Faults with these abilities may leave damage that healing does not undo. */
export const DAMAGING: readonly Ability[] = [
  'power',
  'memory',
  'clock',
  'disk-full',
  'disk-failing',
  'sync-error',
  'bit-flip',
  'truncate',
  'swap',
  'rollback',
];

interface Kept {
  readonly cluster: Cluster;
  /** Its directory outlives those of the runs. */
  readonly plan: ClusterPlan;
  /** How many bytes of each node's log belong to earlier runs. */
  readonly logged: Map<string, number>;
  runs: number;
  snapshot?: Snapshot | undefined;
}

/** Whether splitbrain starts the system's nodes, and hands the keys to its client. */
export function mayKeep(target: Target, variant = ''): boolean {
  const { client, variants, invariants } = target;
  const own = findSystem(target, variant);
  const { kind } = own ?? {};
  // Invariants read all data, and an application's drivers remember the faults of earlier runs.
  if (invariants !== undefined || (own?.kind === 'compose' && own.protocols !== undefined)) return false;
  const hasPrefix = operationsOf(variants?.[variant]?.client ?? client) !== undefined;
  return hasPrefix && (kind === 'service' || kind === 'compose');
}

/** Whether splitbrain starts the application's services, and nothing works on their data between the requests. */
export function mayRestore(target: Target, { variant, workload }: Scenario): boolean {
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
  #kept: Kept | undefined;
  #replaced: Kept | undefined;

  /** @param scratch a directory for the clusters' own files */
  constructor(runtime: Runtime, scratch: string) {
    this.#inner = runtime;
    this.#scratch = scratch;
    this.runtime = {
      ...runtime,
      create: (plan) => (plan.trial === undefined ? this.#lend(plan) : runtime.create(plan)),
    };
  }

  /** Whether the latest run had a cluster that had served another run before. */
  get wasUsed(): boolean {
    return (this.#kept?.runs ?? 0) > 1;
  }

  /** Takes an application back to its start. See `Snapshot.restore`. */
  async restore(): Promise<string[] | undefined> {
    return this.#kept?.snapshot?.restore();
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
    const kept = (this.#kept ??= this.#create(plan));
    const { cluster } = kept;
    const isUsed = ++kept.runs > 1;
    let isUp = false;
    const own: Partial<Cluster> = {
      start: async () => {
        await (isUsed ? requireReady(cluster) : this.#start(kept));
        isUp = true;
      },
      collect: async () => {
        await cluster.collect({ disks: false });
        copyLogs(kept, plan.directory);
      },
      // A cluster that did not start may hold ports for which the next one waits.
      stop: () => (isUp ? Promise.resolve() : this.release()),
      ...(isUsed &&
        !kept.snapshot &&
        cluster.system && { system: { ...cluster.system, keyPrefix: `try${kept.runs}-` } }),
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
      progress: () => undefined,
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

/** A runtime prepares a cluster for the faults of its first run only. The proxies of statements are always there. */
function fits({ abilities = new Set(), nodes }: ClusterPlan, next: ClusterPlan): boolean {
  return (
    nodes.join() === next.nodes.join() &&
    [...(next.abilities ?? [])].every((ability) => abilities.has(ability) || ability === 'statements') &&
    !abilities.has('upgrade') &&
    !DAMAGING.some((ability) => abilities.has(ability))
  );
}

async function requireReady(cluster: Cluster): Promise<void> {
  const flaw = await cluster.awaitReady?.(new AbortController().signal);
  if (flaw !== undefined) throw new HarnessError(flaw);
}

function copyLogs({ plan, logged, runs }: Kept, directory: string): void {
  for (const node of plan.nodes) {
    const from = join(plan.directory, 'nodes', node, 'node.log');
    if (!existsSync(from)) continue;
    const log = readFileSync(from);
    // A silent program would leave an empty log, which gives the check of the logs no verdict.
    new OutputLog(directory, node).event('info', 'kept', { runs });
    appendFileSync(join(directory, 'nodes', node, 'node.log'), log.subarray(logged.get(node)));
    logged.set(node, log.length);
  }
}

async function stop(kept: Kept | undefined): Promise<void> {
  if (kept === undefined) return;
  await kept.snapshot?.close();
  await kept.cluster.stop();
  rmSync(kept.plan.directory, { recursive: true, force: true });
}
