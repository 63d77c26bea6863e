/**
 * Measures the code coverage of simulated runs, inside a process that makes them (evaluate/pool-worker.ts). The code
 * has *points*: lines, functions and branches (program.ts). Each point has a *probe*, which is a position in the code
 * whose execution shows that the point was reached. This file reads V8's block counters and looks up each probe.
 *
 * The counters are read after each run, so a process that is killed loses only the run that had not ended. V8 still
 * optimises while it counts blocks, and optimised and inlined code keeps its counters. But code that was compiled
 * earlier, or comes from Node's compile cache, has none. So counting must start before a target is loaded.
 */
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { getOrInsert } from '../../base/collections.ts';
import { UsageError } from '../../base/errors.ts';
import { getCompiledSource } from '../../base/loading/loader.ts';
import { realPath } from '../../base/loading/parameters.ts';
import { pathOf } from '../../base/stack.ts';
import { hasSimulatedTwin } from '../../simulator/builtins/modules/scripts.ts';
import { loadProgram, startsSimulations } from '../../simulator/instances.ts';
import { type CoverageSubject, type ScannedProgram, scanApplication, scanProgram } from './program.ts';
import { ParsedScript, type ProbedPoint } from './syntax.ts';
import { createPointKey, packFlags } from './tally.ts';

/** Everything that ends a line in JavaScript. */
const LINE_BREAK = /\r\n|[\n\r\u2028\u2029]/g;

interface ScriptProbe {
  /** The index of the probe's character in the script as V8 runs it. */
  readonly offset: number;
  /** The index of the probe's point among all points of the program. */
  readonly pointIndex: number;
}

/** Returns the probes in the script with this URL, sorted by offset. Empty for a script that is not measured. */
type FindProbes = (url: string) => readonly ScriptProbe[];

interface PreparedProgram {
  readonly findProbes: FindProbes;
  /** For each point, whether loading the program has reached it. That counts for every run, as on a real node. */
  readonly reachedByLoading: readonly boolean[];
}

export class CoverageCounters {
  readonly #session = new Session();
  /** The key is the description of the program as JSON. */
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

  async #prepare(program: CoverageSubject): Promise<PreparedProgram> {
    const { noun, scan, isClientScript } = await loadAndScan(program);
    this.#loadingCounts.push(...(await this.#takeCounts()));
    if (scan.counted.digest !== program.digest)
      throw new UsageError(
        `The ${noun} ${program.nodeModule} has changed during the search; restart the search`,
      );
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
  /** What an error message calls the program, before its URL. */
  readonly noun: string;
  readonly scan: ScannedProgram;
  /** Whether only clients run the script with this URL. What clients run does not count as coverage. */
  readonly isClientScript: (url: string) => boolean;
}

/**
 * Simulated nodes get their own copies of the user's modules. If a module has such a *twin*, only the clients run the
 * harness's copy. In built-in targets, a function that only a client has called also counts as reached.
 */
async function loadAndScan({ nodeModule, entries }: CoverageSubject): Promise<LoadedProgram> {
  if (entries !== undefined) {
    const targetFile = realPath(nodeModule);
    // A target with a `start` function has its clients in the same file, and so among its points. They must count.
    const isClientScript = (url: string): boolean => hasSimulatedTwin(url) && pathOf(url) !== targetFile;
    return { noun: 'application of', scan: await scanApplication(nodeModule, entries), isClientScript };
  }
  await loadProgram(nodeModule);
  // A program whose files start simulations, as a test does, is not copied for each node.
  const isClientScript = startsSimulations(nodeModule) ? () => false : hasSimulatedTwin;
  return { noun: 'node program', scan: await scanProgram(nodeModule, true), isClientScript };
}

/** The probes of a script are located when V8 first reports it, since a program may load a script late. */
function createProbeFinder(
  points: readonly ProbedPoint[],
  isClientScript: (url: string) => boolean,
): FindProbes {
  const pointsByFile = Map.groupBy(points.entries(), ([, { probe }]) => probe.file);
  const probesByUrl = new Map<string, readonly ScriptProbe[]>();
  const locateProbes: FindProbes = (url) => {
    const filePoints = pointsByFile.get(pathOf(url));
    if (filePoints === undefined) return [];
    const findOffset = createOffsetFinder(url);
    const probes = filePoints.flatMap(([pointIndex, point]) => {
      const offset = findOffset(point);
      return offset === undefined ? [] : [{ offset, pointIndex }];
    });
    return probes.sort((a, b) => a.offset - b.offset);
  };
  return (url) => (isClientScript(url) ? [] : getOrInsert(probesByUrl, url, () => locateProbes(url)));
}

/** Returns a function that finds a point's probe in the script as V8 runs it, or undefined if the script lacks it. */
function createOffsetFinder(url: string): (point: ProbedPoint) => number | undefined {
  const compiled = getCompiledSource(url);
  if (compiled === undefined) {
    // The lines and columns of the source apply, because Node.js moves no character when it strips types.
    const lineBreaks = [...readFileSync(new URL(url), 'utf8').matchAll(LINE_BREAK)];
    const lineStarts = [0, ...lineBreaks.map((match) => match.index + match[0].length)];
    return ({ probe }) => lineStarts[probe.line - 1] + probe.column - 1;
  }
  // The compiled text differs from the text that was scanned, so its points are found anew and matched by position.
  const script = new ParsedScript(compiled, url);
  const createKey = ({ point, probe }: ProbedPoint): string => `${probe.file} ${createPointKey(point)}`;
  const scriptPoints = Map.groupBy(script.findPoints(script.program.body), createKey);
  return (point) => scriptPoints.get(createKey(point))?.[0].probe.offset;
}

/** A copy of `alreadyReached`, in which each point is also true whose probe has run according to these counts. */
function markReached(
  scripts: readonly Profiler.ScriptCoverage[],
  findProbes: FindProbes,
  alreadyReached: readonly boolean[],
): boolean[] {
  const reached = [...alreadyReached];
  for (const { url, functions } of scripts) {
    const probes = findProbes(url);
    if (probes.length === 0) continue;
    // This has a 1 for each character that has run, up to the last probe. V8 lists outer ranges before inner ranges, so
    // the innermost range around a character writes last, and decides.
    const hasRun = new Uint8Array(probes[probes.length - 1].offset + 1);
    for (const { ranges } of functions) {
      for (const [rangeIndex, { startOffset, endOffset, count }] of ranges.entries()) {
        // The first range is the whole function. Its first character belongs to the code that defines the function.
        const skipsFirstCharacter = rangeIndex === 0 && startOffset > 0;
        hasRun.fill(count > 0 ? 1 : 0, skipsFirstCharacter ? startOffset + 1 : startOffset, endOffset);
      }
    }
    for (const { offset, pointIndex } of probes) reached[pointIndex] ||= hasRun[offset] === 1;
  }
  return reached;
}
