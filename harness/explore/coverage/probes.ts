/**
 * Turns V8's block counters into the reached points of a program.
 *
 * A scan knows a probe by its line and column in the user's file. V8 reports ranges of character offsets in the script
 * that it runs, which may be compiled. So each probe's offset is found first, and then looked up in the ranges.
 */
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { getCompiledSource } from '../../base/loading/loader.ts';
import { pathOf } from '../../base/stack.ts';
import { type ProbedPoint, findScriptPoints } from './find-points.ts';
import { createPointKey } from './tally.ts';
import { ParsedScript } from './syntax.ts';

const LINE_BREAK = /\r\n|[\n\r\u2028\u2029]/g;

interface ScriptProbe {
  readonly offset: number;
  readonly pointIndex: number;
}

/** Returns the probes in the script with this URL, sorted by offset. Empty for a script that is not measured. */
export type FindProbes = (url: string) => readonly ScriptProbe[];

/** The probes of a script are located when V8 first reports it, since a program may load a script late. */
export function createProbeFinder(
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
  return (url) => (isClientScript(url) ? [] : probesByUrl.getOrInsertComputed(url, locateProbes));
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
  const scriptPoints = Map.groupBy(findScriptPoints(script, script.program.body), createKey);
  return (point) => scriptPoints.get(createKey(point))?.[0].probe.offset;
}

export function markReached(
  scripts: readonly Profiler.ScriptCoverage[],
  findProbes: FindProbes,
  alreadyReached: readonly boolean[],
): boolean[] {
  const reached = [...alreadyReached];
  for (const { url, functions } of scripts) {
    const probes = findProbes(url);
    if (probes.length === 0) continue;
    const lastOffset = probes[probes.length - 1].offset;
    const hasRun = markExecutedCharacters(functions, lastOffset + 1);
    for (const { offset, pointIndex } of probes) reached[pointIndex] ||= hasRun[offset] === 1;
  }
  return reached;
}

function markExecutedCharacters(functions: readonly Profiler.FunctionCoverage[], length: number): Uint8Array {
  const hasRun = new Uint8Array(length);
  // V8 lists outer ranges before inner ranges, so the innermost range around a character writes last, and decides.
  for (const { ranges } of functions) {
    for (const [rangeIndex, { startOffset, endOffset, count }] of ranges.entries()) {
      // The first range is the whole function, or at offset 0 the whole script. A function's first character keeps the
      // count of the enclosing code, because a statement that begins with an uncalled function has still run.
      const skipsFirstCharacter = rangeIndex === 0 && startOffset > 0;
      hasRun.fill(count > 0 ? 1 : 0, skipsFirstCharacter ? startOffset + 1 : startOffset, endOffset);
    }
  }
  return hasRun;
}
