/**
 * Adds up the points and assertions that many runs have reached in the code under test.
 *
 * The types here are plain data, because journals store them and reports show them. All counts are numbers of runs, and
 * not of executions, so they do not depend on how the runs were spread over processes.
 */
import { sum } from '../../base/collections.ts';
import { listAssertions, isDeclaration } from '../../history/assertions.ts';
import type { CheckContext } from '../../history/checker.ts';
import { unpackFlags } from './flags.ts';

export const POINT_KINDS = ['line', 'function', 'branch'] as const;
export type PointKind = (typeof POINT_KINDS)[number];
export const ASSERTION_KINDS = ['sometimes', 'always'] as const;

/**
 * A piece of code that a run can reach. It is a tuple because a journal holds thousands. A line has the column 0 and an
 * empty name. A function has its own name, and a branch has a name such as `else`.
 */
export type Point = [kind: PointKind, line: number, column: number, name: string];

export interface FilePoints {
  /** The path, which is relative to the working directory if the file is below it. */
  readonly file: string;
  readonly points: Point[];
}

export interface FileCoverage {
  readonly file: string;
  readonly points: readonly { readonly point: Point; readonly runs: number }[];
}

export interface Assertion {
  /** The function that the program calls. */
  readonly kind: 'sometimes' | 'always';
  /** The name that the program passes to that function. */
  readonly name: string;
  /** The file and line of the call. Absent if the call is known only from the logs. */
  readonly at?: string | undefined;
}

/** The names of the `sometimes` assertions that were true in a run, and of the `always` assertions it evaluated. */
export interface AssertionsReached extends Record<Assertion['kind'], string[]> {
  /** The assertions that an external system has declared in its logs, and that the run has not reached. */
  readonly unreached?: Assertion[] | undefined;
}

export interface AssertionCount extends Assertion {
  /** The number of runs in which the `sometimes` was true, or in which the `always` was evaluated. */
  readonly runs: number;
}

/** Reads from the nodes' logs which assertions a run has reached. Undefined if the logs mention no assertion. */
export function findReachedAssertions(logs: CheckContext['logs']): AssertionsReached | undefined {
  const collectNames = (kind: Assertion['kind']): Set<string> =>
    new Set(listAssertions(logs, kind).map(({ entry }) => entry.name));
  const names = { sometimes: collectNames('sometimes'), always: collectNames('always') };
  const unreached = new Map<string, Assertion>();
  for (const { kind, name, at } of Object.values(logs).flatMap((log) => log.filter(isDeclaration)))
    if (!names[kind].has(name)) unreached.set(createAssertionKey({ kind, name }), { kind, name, at });
  const reached = { sometimes: [...names.sometimes], always: [...names.always] };
  if (unreached.size > 0) return { ...reached, unreached: [...unreached.values()] };
  return names.sometimes.size + names.always.size === 0 ? undefined : reached;
}

export interface ReachedByRun {
  readonly valid: boolean | 'unknown';
  readonly asserted?: AssertionsReached | undefined;
  /** The points that the run has reached, as flags.ts encodes them. Undefined if coverage was not measured. */
  readonly covered?: string | undefined;
}

export class CoverageTally {
  readonly #runsByPoint: number[] = [];
  readonly #runsByAssertion = { sometimes: new Map<string, number>(), always: new Map<string, number>() };
  readonly #declared = new Map<string, Assertion>();

  add({ valid, asserted, covered }: ReachedByRun): this {
    const reachedPoints = covered === undefined ? [] : unpackFlags(covered);
    for (const [index, isReached] of reachedPoints.entries())
      this.#runsByPoint[index] = (this.#runsByPoint.at(index) ?? 0) + Number(isReached);
    for (const assertion of asserted?.unreached ?? [])
      this.#declared.set(createAssertionKey(assertion), assertion);
    // A state that only runs with an unknown verdict have reached was not tested.
    if (valid === 'unknown' || asserted === undefined) return this;
    for (const kind of ASSERTION_KINDS) {
      const runsByName = this.#runsByAssertion[kind];
      for (const name of asserted[kind]) runsByName.set(name, (runsByName.get(name) ?? 0) + 1);
    }
    return this;
  }

  /**
   * Every known assertion with its number of runs, the rarest first.
   *
   * @param inSource the assertions that a scan of the source has found
   * @param requiredNames the `sometimes` assertions that the user requires. Each is listed, even if it is unknown.
   */
  countAssertions(inSource: readonly Assertion[], requiredNames: readonly string[] = []): AssertionCount[] {
    // Runs end in any order, so what comes from their logs is sorted.
    const declared = [...this.#declared]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, assertion]) => assertion);
    const reached = ASSERTION_KINDS.flatMap((kind) =>
      [...this.#runsByAssertion[kind].keys()].sort().map((name) => ({ kind, name })),
    );
    const required = requiredNames.map((name) => ({ kind: 'sometimes', name }) as const);
    // Of several mentions of an assertion, the first is kept. Those that know the file and line come first.
    const mentions: Assertion[] = [...inSource, ...declared, ...reached, ...required];
    return [...Map.groupBy(mentions, createAssertionKey).values()]
      .map(([first]) => ({ ...first, runs: this.#runsByAssertion[first.kind].get(first.name) ?? 0 }))
      .sort((a, b) => a.runs - b.runs);
  }

  /** Adds the number of runs to each point. `files` must be the points that the runs have measured, in their order. */
  countCoverage(files: readonly FilePoints[]): FileCoverage[] {
    let pointIndex = 0;
    return files.map(({ file, points }) => ({
      file,
      points: points.map((point) => ({ point, runs: this.#runsByPoint.at(pointIndex++) ?? 0 })),
    }));
  }
}

function createAssertionKey({ kind, name }: Assertion): string {
  return `${kind} ${name}`;
}

export function createPointKey([kind, line, column]: Point): string {
  return `${kind} ${line}:${column}`;
}

export function comparePoints([, lineA, columnA]: Point, [, lineB, columnB]: Point): number {
  return lineA - lineB || columnA - columnB;
}

/** Joins the coverage of several programs. If they share a file, the runs of its points are added up. */
export function joinCoverage(coverages: readonly FileCoverage[]): FileCoverage[] {
  return [...Map.groupBy(coverages, ({ file }) => file)].map(([file, fileCoverages]) => {
    const countedPoints = fileCoverages.flatMap(({ points }) => points);
    const countsByPoint = Map.groupBy(countedPoints, ({ point }) => createPointKey(point));
    const points = [...countsByPoint.values()].map((counts) => ({
      point: counts[0].point,
      runs: sum(counts.map(({ runs }) => runs)),
    }));
    return { file, points: points.sort((a, b) => comparePoints(a.point, b.point)) };
  });
}

export function listUnmetAssertions(
  counts: readonly AssertionCount[],
  requiredNames: readonly string[],
): AssertionCount[] {
  const required = counts.filter(({ kind, name }) => kind === 'sometimes' && requiredNames.includes(name));
  return required.filter(({ runs }) => runs === 0);
}

/** An assertion for a message: `"a snapshot arrives in pieces" (follower.ts:80)`. */
export function formatAssertionName({ name, at }: Assertion): string {
  return at === undefined ? `"${name}"` : `"${name}" (${at})`;
}
