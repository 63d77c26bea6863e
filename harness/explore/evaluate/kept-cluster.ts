/**
 * Keeps a real cluster of an external system running from one run to the next, because its start may take longer than a
 * run. A run starts and stops its cluster as usual, but gets a stand-in that leaves the nodes running, and that gives
 * the run its own part of the logs (kept-files.ts).
 *
 * A run must not see the data of earlier runs. On a server, each run therefore gets a new prefix for its keys. An
 * application's invariants read all data, so its data is restored instead (snapshot.ts). Neither is certain to work: a
 * client may ignore the prefix, and an instance keeps its memory. So a search first tests the client
 * (cluster-reuse.ts), and shrinking confirms each failure on a fresh cluster (shrink/runner.ts).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import type { Ability } from '../../cluster/abilities.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Cluster, ClusterPlan, Runtime } from '../../cluster/cluster.ts';
import { type KeptFiles, copyNewLogLines, moveDisks } from './kept-files.ts';
import { canServe } from './sharing-rules.ts';
import { type Snapshot, takeSnapshot } from './snapshot.ts';

const REUSE_NOTE = 'The run reused the cluster of earlier runs, with new keys.';

interface RunningCluster extends KeptFiles {
  readonly cluster: Cluster;
  /** An application's state after its start. Undefined for a server, and if the application cannot be restored. */
  snapshot?: Snapshot | undefined;
}

type Closer = () => Promise<unknown>;

export class KeptCluster {
  /** The runtime to give to runs. Its cluster stays up when a run ends, until `release` is called. */
  readonly runtime: Runtime;
  readonly #realRuntime: Runtime;
  readonly #scratchDirectory: string;
  readonly #extraAbilities: readonly Ability[];
  #current: RunningCluster | undefined;
  /**
   * The previous cluster, if it did not suit the next run and is still running. `Runtime.create` is synchronous and
   * cannot stop it, so the start of the new cluster does that.
   */
  #replaced: RunningCluster | undefined;
  #reportProgress: ClusterPlan['progress'] = () => undefined;

  /** @param extraAbilities what every cluster must be able to do for the faults of later runs */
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

  get runs(): number {
    return this.#current?.runs ?? 0;
  }

  /** Takes an application back to its start, and returns a label for each changed row. Undefined if that failed. */
  async restore(): Promise<string[] | undefined> {
    return this.#current?.snapshot?.restore();
  }

  /** Moves the nodes' data into the directory of the latest run. Only a run that did not pass is worth that time. */
  async saveDisks(runDirectory: string): Promise<void> {
    if (this.#current !== undefined) await moveDisks(this.#current.cluster, this.#current.plan, runDirectory);
  }

  /** Stops the cluster, so that the next run gets a fresh cluster. */
  async release(): Promise<void> {
    const clusters = [this.#replaced, this.#current];
    this.#current = this.#replaced = undefined;
    for (const running of clusters) await stopAndRemove(running);
  }

  /** Ignores errors, so that the caller keeps its result. The next start of splitbrain removes what is left running. */
  releaseQuietly(): Promise<void> {
    return this.release().catch(() => undefined);
  }

  #lend(runPlan: ClusterPlan): Cluster {
    if (this.#current !== undefined && !canServe(this.#current.plan, runPlan)) {
      this.#replaced = this.#current;
      this.#current = undefined;
    }
    this.#reportProgress = runPlan.progress;
    this.#current ??= this.#create(runPlan);
    this.#current.runs++;
    return this.#createStandIn(this.#current, runPlan.directory);
  }

  /** The cluster as one run sees it. Only the first run really starts it. `stop` leaves it running if it started. */
  #createStandIn(running: RunningCluster, runDirectory: string): Cluster {
    const { cluster, plan } = running;
    const isReused = running.runs > 1;
    const closers: Closer[] = [];
    // Only a server needs a key prefix. An application's data is restored.
    const isApplication = cluster.system?.application !== undefined;
    const server = isApplication ? undefined : cluster.system;
    let hasStarted = false;
    return withOverrides(cluster, {
      start: async () => {
        await (isReused ? assertReady(cluster) : this.#start(running));
        hasStarted = true;
      },
      collect: async () => {
        await cluster.collect({ disks: false });
        copyNewLogLines(running, runDirectory);
        // `stop` is about to remove a cluster that did not start, so this is the last chance to save its data.
        if (!hasStarted) await moveDisks(cluster, plan, runDirectory);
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

async function assertReady(cluster: Cluster): Promise<void> {
  const whyNotReady = await cluster.awaitReady?.(new AbortController().signal);
  if (whyNotReady !== undefined) throw new HarnessError(whyNotReady);
}

async function stopAndRemove(running: RunningCluster | undefined): Promise<void> {
  if (running === undefined) return;
  await running.snapshot?.close();
  await running.cluster.stop();
  rmSync(running.plan.directory, { recursive: true, force: true });
}
