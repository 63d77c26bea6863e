/** What runs have reached in a node program: as lcov for editors and CI services, as a list, and as a few lines. */
import {
  type AssertionCount,
  type FileCoverage,
  type PointKind,
  formatAssertionName,
} from '../harness/explore/coverage/tally.ts';
import { formatCount, plural, printable } from '../harness/base/words.ts';
import { compact } from './compact.ts';
import { labelled, wrap } from './terminal/layout.ts';

interface Share {
  readonly reached: number;
  readonly all: number;
}

interface Shares {
  /** How many lines some run has reached, and how many lines there are. */
  readonly lines: Share;
  /** How many functions some run has called, and how many functions there are. */
  readonly functions: Share;
  /** How many branches some run has taken, and how many branches there are. */
  readonly branches: Share;
}

interface Unreached {
  readonly kind: PointKind;
  readonly line: number;
  /** Absent for a line. */
  readonly column?: number;
  /** The function's name, or the kind of branch: `then`, `else`, `case`, `catch`, `&&`, `||`, `??`. */
  readonly name?: string;
}

export interface CoverageReport extends Shares {
  /** The coverage of each file. The file with the most unreached lines comes first. */
  readonly files: readonly (Shares & { readonly file: string; readonly unreached: readonly Unreached[] })[];
  /** The paths of the written files. Absent if they could not be written. */
  readonly written?: { readonly lcov: string; readonly list: string };
}

const NAMED_MAX = 3;

function countShares(points: FileCoverage['points']): Shares {
  const countKind = (kind: PointKind): Share => {
    const ofKind = points.filter(({ point }) => point[0] === kind);
    return { reached: ofKind.filter(({ runs }) => runs > 0).length, all: ofKind.length };
  };
  return { lines: countKind('line'), functions: countKind('function'), branches: countKind('branch') };
}

export function coverageReport(coverage: readonly FileCoverage[]): CoverageReport {
  const files = coverage.map(({ file, points }) => ({
    file,
    ...countShares(points),
    unreached: points
      .filter(({ runs }) => runs === 0)
      .map(({ point: [kind, line, column, name] }) =>
        kind === 'line' ? { kind, line } : { kind, line, column, name },
      ),
  }));
  return {
    ...countShares(coverage.flatMap(({ points }) => points)),
    files: files.sort((left, right) => countMissed(right.lines) - countMissed(left.lines)),
  };
}

function countMissed({ reached, all }: Share): number {
  return all - reached;
}

/** The tracefile of lcov. Its counts are runs. */
export function lcovText(coverage: readonly FileCoverage[]): string {
  return coverage
    .flatMap(formatLcovRecord)
    .map((line) => `${line}\n`)
    .join('');
}

function formatLcovRecord({ file, points }: FileCoverage): string[] {
  // A point is a tuple of its kind, line, column and name.
  const { function: defined = [], line = [], branch = [] } = Object.groupBy(points, ({ point }) => point[0]);
  const byName = Map.groupBy(defined, ({ point }) => point[3]);
  // Readers know a function by its name, so the name must be unique in its file.
  const functions = defined.map(({ point: [, number, column, name], runs }) => ({
    number,
    runs,
    name: byName.get(name)?.length === 1 ? name : `${name}@${number}:${column}`,
  }));
  // genhtml requires a line record for every branch, also on a line without other code, such as `} else {`.
  const lines = [...Map.groupBy([...line, ...branch], ({ point }) => point[1])].map(([number, onLine]) => ({
    number,
    runs: Math.max(...onLine.map(({ runs }) => runs)),
    taken: onLine.filter(({ point }) => point[0] === 'branch').map(({ runs }) => runs),
  }));
  const branches = lines.flatMap(({ number, runs, taken }) => {
    // genhtml also requires that a line that ran took a branch. If it took no written one, it took the implicit `else`.
    const counted = runs > 0 && Math.max(...taken) === 0 ? [...taken, runs] : taken;
    return counted.map((count, index) => ({ number, index, runs: count }));
  });
  const totals = (prefix: string, counted: readonly { readonly runs: number }[]): string[] => [
    `${prefix}F:${counted.length}`,
    `${prefix}H:${counted.filter(({ runs }) => runs > 0).length}`,
  ];
  return [
    'TN:',
    `SF:${file}`,
    ...functions.map(({ number, name }) => `FN:${number},${name}`),
    ...functions.map(({ runs, name }) => `FNDA:${runs},${name}`),
    ...totals('FN', functions),
    ...branches.map(({ number, index, runs }) => `BRDA:${number},0,${index},${runs}`),
    ...totals('BR', branches),
    ...lines.map(({ number, runs }) => `DA:${number},${runs}`),
    ...totals('L', lines),
    'end_of_record',
  ];
}

/** Every unreached place on a line of its own, in the form that editors follow. */
export function unreachedText({ files }: CoverageReport): string {
  return files
    .flatMap(({ file, unreached }) => unreached.map((point) => `${placeWords(file, point)}\n`))
    .join('');
}

function placeWords(file: string, { kind, line, column, name = '' }: Unreached): string {
  return column === undefined ? `${file}:${line}: line` : `${file}:${line}:${column}: ${kind} ${name}`;
}

/** `93.1% of 1,204 lines, 97.0% of 301 functions, 88.4% of 512 branches`. */
export function sharesWords({ lines, functions, branches }: Shares): string {
  // Rounds down, so that 100% means that nothing was missed.
  const describe = ({ reached, all }: Share, noun: string, nouns?: string): string | false =>
    all > 0 && `${(Math.floor((1000 * reached) / all) / 10).toFixed(1)}% of ${plural(all, noun, nouns)}`;
  return compact([
    describe(lines, 'line'),
    describe(functions, 'function'),
    describe(branches, 'branch', 'branches'),
  ]).join(', ');
}

/** Paths are not cut, so that editors can follow them. */
export function coverageLines(report: CoverageReport | undefined, room: number): string[] {
  if (report === undefined) return [];
  const { files } = report;
  const worst = files
    .filter(({ lines }) => countMissed(lines) > 0)
    .slice(0, NAMED_MAX)
    .map(
      ({ file, lines }) => `${formatCount(countMissed(lines))} of ${plural(lines.all, 'line')} in ${file}`,
    );
  const places = (['function', 'branch'] as const).flatMap((wanted) =>
    files.flatMap(({ file, unreached }) =>
      unreached.filter(({ kind }) => kind === wanted).map((point) => placeWords(file, point)),
    ),
  );
  return [
    ...labelled('Coverage', wrap(sharesWords(report), room, 2)),
    ...labelled('Unreached', [...worst, ...places.slice(0, NAMED_MAX)].map(printable)),
    ...labelled('Written', report.written && `${report.written.lcov}, ${report.written.list}`),
  ];
}

export function assertionLines(counts: readonly AssertionCount[], room: number): string[] {
  return Object.entries({ sometimes: 'Never true', always: 'Never ran' }).flatMap(([wanted, label]) => {
    const ofKind = counts.filter(({ kind }) => kind === wanted);
    const never = ofKind.filter(({ runs }) => runs === 0).map(formatAssertionName);
    const words = `${never.length} of ${ofKind.length} ${wanted}: ${never.join(', ')}`;
    return labelled(label, never.length === 0 ? [] : wrap(words, room, NAMED_MAX));
  });
}
