/**
 * A version of splitbrain in a directory, as the simulator's benchmark drives it. The version's own pool starts its
 * process, so that the process has the flags and does the work that it has in a search of that version.
 */
import { type ChildProcess, execFileSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { findTestbed } from '../../../../harness/stock/testbed.ts';
import type { prepareExploration } from '../../../../harness/tasks/search/plan.ts';
import { processorMsOf } from '../../../../harness/platform/process-table.ts';
import type { Evaluator, EvaluateOptions, Outcome } from '../../../../harness/explore/evaluate/evaluate.ts';
import type { WorkerRequest } from '../../../../harness/explore/evaluate/pool-worker.ts';
import type { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import type { drawScenario } from '../../../../harness/explore/strategies/swarm.ts';
import type { TestbedModules } from '../../../../harness/run/testbed.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
import { ROOT } from '../../../support/e2e/cli.ts';

interface Functions {
  readonly findTestbed: typeof findTestbed;
  readonly prepareExploration: typeof prepareExploration;
  readonly drawScenario: typeof drawScenario;
  readonly poolEvaluator: typeof poolEvaluator;
}

/** Where each function is under harness/: today, and in the release if it has moved since. */
const FILES: Readonly<Record<keyof Functions, readonly string[]>> = {
  findTestbed: ['stock/testbed.ts', 'explore/testbed.ts'],
  prepareExploration: ['tasks/search/plan.ts', 'cli/explore-plan.ts'],
  drawScenario: ['explore/strategies/swarm.ts', 'explore/swarm.ts'],
  poolEvaluator: ['explore/evaluate/pool.ts', 'explore/pool.ts'],
};

/** Writes the sources of a commit into the directory. They use the packages of this checkout. */
export function unpackRelease(commit: string, directory: string): string {
  const archive = join(directory, 'release.tar');
  execFileSync('git', ['archive', '--output', archive, commit], { cwd: ROOT });
  execFileSync('tar', ['-xf', archive], { cwd: directory });
  symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
  return directory;
}

/** Imports a function from the version in this directory. */
export async function functionIn<Name extends keyof Functions>(
  root: string,
  name: Name,
): Promise<Functions[Name]> {
  const file = FILES[name].map((path) => join(root, 'harness', path)).find((path) => existsSync(path));
  if (file === undefined)
    throw new Error(`${root} has no harness/${FILES[name][0]}: name the root of a checkout of splitbrain`);
  return ((await import(pathToFileURL(file).href)) as Functions)[name];
}

/** The only process of a version's pool. It lives through all targets, so that the harness's code is warm. */
export class Contender {
  readonly #root: string;
  readonly #pool: Evaluator;
  readonly #child: ChildProcess;
  #modules: TestbedModules;

  private constructor(root: string, pool: Evaluator, child: ChildProcess, modules: TestbedModules) {
    this.#root = root;
    this.#pool = pool;
    this.#child = child;
    this.#modules = modules;
  }

  static async start(root: string, target: string): Promise<Contender> {
    const modules = await modulesIn(root, target);
    const startPool = await functionIn(root, 'poolEvaluator');
    // A pool does not name its processes, but Node.js announces each new one.
    const children: ChildProcess[] = [];
    const note = (message: unknown): void =>
      void children.push((message as { process: ChildProcess }).process);
    subscribe('child_process', note);
    const pool = startPool(modules, { jobs: 1 });
    unsubscribe('child_process', note);
    if (children.length === 1) return new Contender(root, pool, children[0], modules);
    await pool.close();
    throw new Error(`the pool of ${root} started ${children.length} processes instead of one`);
  }

  /** Processor time of all threads of the process so far, in steps of 10 ms. */
  get usedMs(): number {
    const ms = processorMsOf(this.#child.pid ?? 0);
    if (ms === 0) throw new Error(`the process of ${this.#root} has ended, or this machine has no /proc`);
    return ms;
  }

  async turnTo(target: string): Promise<void> {
    this.#modules = await modulesIn(this.#root, target);
    // The release's pool knows one target only. Its process takes another with this message.
    this.#child.send({ kind: 'load', modules: this.#modules } satisfies WorkerRequest);
  }

  evaluate(scenario: Scenario, extras: EvaluateOptions): Promise<Outcome> {
    return this.#pool.evaluate(scenario, { ...extras, modules: this.#modules });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool.close();
  }
}

async function modulesIn(root: string, target: string): Promise<TestbedModules> {
  return (await (await functionIn(root, 'findTestbed'))(target)).modules;
}
