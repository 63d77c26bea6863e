/**
 * Measures the code coverage of simulated runs with V8's block counters, inside the process that makes the runs.
 *
 * The counters are read after each run, so a process that is killed loses only the run that had not ended. V8 still
 * optimises while it counts blocks, and optimised and inlined code keeps its counters. But code that was compiled
 * earlier, or comes from Node's compile cache, has none. So counting must start before a target is loaded.
 */
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { UsageError } from '../../base/errors.ts';
import { realPath } from '../../base/loading/parameters.ts';
import { pathOf } from '../../base/stack.ts';
import { hasSimulatedTwin } from '../../simulator/builtins/modules/scripts.ts';
import { loadProgram, startsSimulations } from '../../simulator/instances.ts';
import { packFlags } from './flags.ts';
import { type FindProbes, createProbeFinder, markReached } from './probes.ts';
import { type CoverageSubject, type ScannedProgram, scanApplication, scanProgram } from './program.ts';

interface PreparedProgram {
  readonly findProbes: FindProbes;
  /** For each point, whether loading the program has reached it. That counts for every run, as on a real node. */
  readonly reachedByLoading: readonly boolean[];
}

export class CoverageCounters {
  readonly #session = new Session();
  readonly #programs = new Map<string, PreparedProgram>();
  /** The counts from loading all programs so far. A module is loaded once, but may belong to several programs. */
  readonly #loadingCounts: Profiler.ScriptCoverage[] = [];

  async start(): Promise<this> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
    return this;
  }

  /** Makes a run, and adds `covered` to its result: one bit for each point of the program, in base64. */
  async measureRun<T>(
    program: CoverageSubject,
    run: () => Promise<T>,
  ): Promise<T & { readonly covered: string }> {
    const key = JSON.stringify(program);
    const prepared = this.#programs.get(key) ?? (await this.#prepare(program));
    this.#programs.set(key, prepared);
    const result = await run().catch(async (error: unknown) => {
      // Otherwise the next run would get these counts.
      await this.#takeCounts();
      throw error;
    });
    const reached = markReached(await this.#takeCounts(), prepared.findProbes, prepared.reachedByLoading);
    return { ...result, covered: packFlags(reached) };
  }

  /** Loads the program, and takes the counts of that. Throws a UsageError if its points differ from the search's. */
  async #prepare({ nodeModule, entries, digest }: CoverageSubject): Promise<PreparedProgram> {
    const { description, scan, isClientScript } =
      entries === undefined ? await loadNodeProgram(nodeModule) : await loadApplication(nodeModule, entries);
    this.#loadingCounts.push(...(await this.#takeCounts()));
    if (scan.counted.digest !== digest)
      throw new UsageError(`The ${description} has changed during the search; restart the search`);
    const findProbes = createProbeFinder(scan.probed, isClientScript);
    const noneReached = scan.probed.map(() => false);
    return { findProbes, reachedByLoading: markReached(this.#loadingCounts, findProbes, noneReached) };
  }

  /** Returns the counts since the last call, and resets them. */
  async #takeCounts(): Promise<Profiler.ScriptCoverage[]> {
    return (await this.#session.post('Profiler.takePreciseCoverage')).result;
  }
}

interface LoadedProgram {
  readonly description: string;
  readonly scan: ScannedProgram;
  /**
   * Whether only clients run the script with this URL. What clients run does not count as coverage.
   *
   * Simulated nodes get their own copies of the user's modules. If a module has a copy (a *twin*), only the clients
   * run the original. Built-in targets have no twins, so there a function that only a client called counts as reached.
   */
  readonly isClientScript: (url: string) => boolean;
}

async function loadNodeProgram(nodeModule: string): Promise<LoadedProgram> {
  await loadProgram(nodeModule);
  // A program whose files start simulations, as a test does, is not copied for each node.
  const isClientScript = startsSimulations(nodeModule) ? () => false : hasSimulatedTwin;
  const scan = await scanProgram(nodeModule, { withPoints: true });
  return { description: `node program ${nodeModule}`, scan, isClientScript };
}

/** An application is only scanned here. Its nodes load their files in each run. */
async function loadApplication(targetModule: string, entries: readonly string[]): Promise<LoadedProgram> {
  const targetFile = realPath(targetModule);
  // A target with a `start` function has its clients in the same file, and so among its points. They must count.
  const isClientScript = (url: string): boolean => hasSimulatedTwin(url) && pathOf(url) !== targetFile;
  const scan = await scanApplication(targetModule, entries);
  return { description: `application of ${targetModule}`, scan, isClientScript };
}
