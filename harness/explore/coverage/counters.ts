/**
 * Reads V8's counters in a process of a pool, after each run. So a process that is killed takes with it only the run
 * that had not ended.
 *
 * V8 counts blocks here. In that mode it still optimises, and optimised and inlined code keeps its counters. Code that
 * was compiled earlier, or comes from Node's compile cache, has none: so counting starts before a target is loaded.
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
import { type Counted, type ScannedProgram, scanApplication, scanProgram } from './program.ts';
import { Bundle, type ProbedPoint } from './syntax.ts';
import { keyOf, packed } from './tally.ts';

/** The offsets that stand for points in the script with this URL, the lowest first. */
type Probes = (url: string) => readonly { readonly offset: number; readonly index: number }[];

/** Finds the offset of a point in a script as V8 runs it. */
type Locator = (point: ProbedPoint) => number | undefined;

interface Prepared {
  readonly probes: Probes;
  /** The points that loading has reached. A real node loads its program in every run. */
  readonly loaded: readonly boolean[];
}

export class Counters {
  readonly #session = new Session();
  readonly #programs = new Map<string, Prepared>();
  /** A module is loaded once, but may belong to several programs. */
  readonly #loads: Profiler.ScriptCoverage[] = [];

  async start(): Promise<this> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
    return this;
  }

  /** Makes a run, and adds the points that it has reached to its result. */
  async during<T>(counted: Counted, run: () => Promise<T>): Promise<T & { readonly covered: string }> {
    const { probes, loaded } = this.#programs.get(JSON.stringify(counted)) ?? (await this.#prepare(counted));
    const result = await run().catch(async (error: unknown) => {
      // Otherwise the next run would get these counts.
      await this.#take();
      throw error;
    });
    return { ...result, covered: packed(reachedIn(await this.#take(), probes, loaded)) };
  }

  async #prepare(counted: Counted): Promise<Prepared> {
    const { what, program, isOfClients } = await loadCode(counted);
    this.#loads.push(...(await this.#take()));
    if (program.counted.digest !== counted.digest)
      throw new UsageError(
        `The ${what} ${counted.nodeModule} has changed during the search; restart the search`,
      );
    const probes = locateProbes(program.probed, isOfClients);
    const prepared = {
      probes,
      loaded: reachedIn(
        this.#loads,
        probes,
        program.probed.map(() => false),
      ),
    };
    this.#programs.set(JSON.stringify(counted), prepared);
    return prepared;
  }

  /** The counts since the last call. */
  async #take(): Promise<Profiler.ScriptCoverage[]> {
    return (await this.#session.post('Profiler.takePreciseCoverage')).result;
  }
}

interface LoadedCode {
  readonly what: string;
  readonly program: ScannedProgram;
  readonly isOfClients: (url: string) => boolean;
}

/** What clients run does not count. But the file with an application's `start` also has the points of its clients. */
async function loadCode({ nodeModule, entries }: Counted): Promise<LoadedCode> {
  if (entries !== undefined) {
    const target = realPath(nodeModule);
    const isOfClients = (url: string): boolean => hasSimulatedTwin(url) && pathOf(url) !== target;
    return { what: 'application of', program: await scanApplication(nodeModule, entries), isOfClients };
  }
  await loadProgram(nodeModule);
  const isOfClients = startsSimulations(nodeModule) ? () => false : hasSimulatedTwin;
  return { what: 'node program', program: await scanProgram(nodeModule, true), isOfClients };
}

/** A script is located when it first runs, since a program may load it late. */
function locateProbes(points: readonly ProbedPoint[], isOfClients: LoadedCode['isOfClients']): Probes {
  const byFile = Map.groupBy(points.entries(), ([, { probe }]) => probe.file);
  const byUrl = new Map<string, ReturnType<Probes>>();
  const locate: Probes = (url) => {
    const own = byFile.get(pathOf(url));
    if (own === undefined) return [];
    const findOffset = createLocator(url);
    const probes = own.flatMap(([index, point]) => {
      const offset = findOffset(point);
      return offset === undefined ? [] : [{ offset, index }];
    });
    return probes.sort((left, right) => left.offset - right.offset);
  };
  return (url) => (isOfClients(url) ? [] : getOrInsert(byUrl, url, () => locate(url)));
}

function createLocator(url: string): Locator {
  const compiled = getCompiledSource(url);
  if (compiled === undefined) {
    // The file runs as it is, because stripping types moves no character.
    const breaks = readFileSync(new URL(url), 'utf8').matchAll(/\r\n|[\n\r\u2028\u2029]/g);
    const starts = [0, ...[...breaks].map((found) => found.index + found[0].length)];
    return ({ probe }) => starts[probe.line - 1] + probe.column - 1;
  }
  const script = new Bundle(compiled, url);
  const identify = ({ point, probe }: ProbedPoint): string => `${probe.file} ${keyOf(point)}`;
  const inScript = Map.groupBy(script.pointsIn(script.program.body), identify);
  return (point) => inScript.get(identify(point))?.[0].probe.offset;
}

/** V8 lists outer ranges before inner ones, and the innermost range has the count of an offset. */
function reachedIn(
  scripts: readonly Profiler.ScriptCoverage[],
  probes: Probes,
  before: readonly boolean[],
): boolean[] {
  const reached = [...before];
  for (const { url, functions } of scripts) {
    const own = probes(url);
    if (own.length === 0) continue;
    const ran = new Uint8Array(own[own.length - 1].offset + 1);
    for (const { ranges } of functions) {
      for (const [place, { startOffset, endOffset, count }] of ranges.entries()) {
        // The first character of a function belongs to the code that defines it.
        const start = place === 0 && startOffset > 0 ? startOffset + 1 : startOffset;
        ran.fill(Math.min(count, 1), start, endOffset);
      }
    }
    for (const { offset, index } of own) reached[index] ||= ran[offset] === 1;
  }
  return reached;
}
