/**
 * What runs have reached in a node program, as plain data and sums. A search, a suite and `splitbrain merge` add up
 * with the same code. All counts are numbers of runs, so they do not depend on how the runs were spread over processes.
 */
import { assertionsIn, isDeclaration } from '../../history/assertions.ts';
import type { CheckContext } from '../../history/checker.ts';

export const POINT_KINDS = ['line', 'function', 'branch'] as const;
export type PointKind = (typeof POINT_KINDS)[number];

/** Code that a run can reach. A tuple, because a journal holds thousands. A whole line has the column 0. */
export type Point = [kind: PointKind, line: number, column: number, name: string];

export interface FilePoints {
  /** Relative to the working directory, if the file is below it. */
  readonly file: string;
  readonly points: Point[];
}

export interface FileCoverage {
  readonly file: string;
  /** In the order of the file. */
  readonly points: readonly { readonly point: Point; readonly runs: number }[];
}

/** A call of `sometimes` or `always`. */
export interface Assertion {
  /** The function that the program calls. */
  readonly kind: 'sometimes' | 'always';
  /** The name that the program passes to that function. */
  readonly name: string;
  /** The file and line of the call. Absent if the call is known only from the logs. */
  readonly at?: string | undefined;
}

/** The names of the `sometimes` that were true in a run, and of the `always` that it evaluated. */
export interface AssertionsReached extends Record<Assertion['kind'], string[]> {
  /** The other assertions that the logs of an external system name. Its source is not read. */
  readonly unreached?: Assertion[] | undefined;
}

export interface AssertionCount extends Assertion {
  /** The number of runs in which the `sometimes` was true, or in which the `always` was evaluated. */
  readonly runs: number;
}

/** Undefined if the logs have no assertion. */
export function assertedIn(logs: CheckContext['logs']): AssertionsReached | undefined {
  const [sometimes, always] = (['sometimes', 'always'] as const).map((kind) => [
    ...new Set(assertionsIn(logs, kind).map(({ entry }) => entry.name)),
  ]);
  const reached = { sometimes: new Set(sometimes), always: new Set(always) };
  const declared = Object.values(logs).flatMap((log) => log.filter(isDeclaration));
  const others = declared.filter(({ kind, name }) => !reached[kind].has(name));
  const unreached = [
    ...new Map(others.map(({ kind, name, at }) => [kind + name, { kind, name, at }])).values(),
  ];
  if (unreached.length > 0) return { sometimes, always, unreached };
  return sometimes.length + always.length === 0 ? undefined : { sometimes, always };
}

/** Packs one flag for each point of a program into a text. */
export function packed(flags: readonly boolean[]): string {
  const bytes = Buffer.alloc(Math.ceil(flags.length / 8));
  for (const [at, flag] of flags.entries()) if (flag) bytes[at >> 3] |= 1 << (at & 7);
  return bytes.toString('base64');
}

/** The part of an outcome, or of a journal's line, that says what its run has reached. */
export interface RunReach {
  readonly valid: boolean | 'unknown';
  readonly asserted?: AssertionsReached | undefined;
  /** From `packed`. */
  readonly covered?: string | undefined;
}

/** Adds up the runs of one program. */
export class Tally {
  readonly #points: number[] = [];
  readonly #names = { sometimes: new Map<string, number>(), always: new Map<string, number>() };
  readonly #declared = new Map<string, Assertion>();

  see({ valid, asserted, covered = '' }: RunReach): this {
    for (const [place, byte] of Buffer.from(covered, 'base64').entries())
      for (let bit = 0; bit < 8; bit++)
        this.#points[8 * place + bit] = (this.#points.at(8 * place + bit) ?? 0) + ((byte >> bit) & 1);
    for (const each of asserted?.unreached ?? []) this.#declared.set(each.kind + each.name, each);
    // A state that only a run without a verdict has reached was not tested.
    if (valid === 'unknown' || asserted === undefined) return this;
    for (const kind of ['sometimes', 'always'] as const)
      for (const name of asserted[kind]) this.#names[kind].set(name, (this.#names[kind].get(name) ?? 0) + 1);
    return this;
  }

  /** The written assertions, those that only logs have shown, and the required `sometimes`. The rarest come first. */
  assertions(written: readonly Assertion[], required: readonly string[] = []): AssertionCount[] {
    const declared = [...this.#declared].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each);
    const logged = (['sometimes', 'always'] as const).flatMap((kind) =>
      [...this.#names[kind].keys()].sort().map((name) => ({ kind, name })),
    );
    const asked = required.map((name) => ({ kind: 'sometimes', name }) as const);
    const all: Assertion[] = [...written, ...declared, ...logged, ...asked];
    const calls = Map.groupBy(all, ({ kind, name }) => kind + name);
    return [...calls.values()]
      .map(([first]) => ({ ...first, runs: this.#names[first.kind].get(first.name) ?? 0 }))
      .sort((left, right) => left.runs - right.runs);
  }

  coverage(files: readonly FilePoints[]): FileCoverage[] {
    let next = 0;
    return files.map(({ file, points }) => ({
      file,
      points: points.map((point) => ({ point, runs: this.#points.at(next++) ?? 0 })),
    }));
  }
}

export function keyOf([kind, line, column]: Point): string {
  return `${kind} ${line}:${column}`;
}

export function byPlace(left: Point, right: Point): number {
  return left[1] - right[1] || left[2] - right[2];
}

/** Joins the coverage of several programs, which may share files. */
export function joinCoverage(all: readonly FileCoverage[]): FileCoverage[] {
  return [...Map.groupBy(all, ({ file }) => file)].map(([file, parts]) => {
    const alike = Map.groupBy(
      parts.flatMap(({ points }) => points),
      ({ point }) => keyOf(point),
    );
    const points = [...alike.values()].map((same) => ({
      point: same[0].point,
      runs: same.reduce((sum, { runs }) => sum + runs, 0),
    }));
    return { file, points: points.sort((left, right) => byPlace(left.point, right.point)) };
  });
}

/** The required `sometimes` that were never true. */
export function unmet(counts: readonly AssertionCount[], required: readonly string[]): AssertionCount[] {
  return counts.filter(
    ({ kind, name, runs }) => kind === 'sometimes' && runs === 0 && required.includes(name),
  );
}

/** `"a snapshot arrives in pieces" (follower.ts:80)`. */
export function assertionWords({ name, at }: Assertion): string {
  return at === undefined ? `"${name}"` : `"${name}" (${at})`;
}
