/**
 * Scans the source of the code under test without running it, so that tests, searches and suites can report what their
 * runs have never reached. A scan finds the assertions, and on request the points of code coverage.
 *
 * esbuild and the parser are imported only when a scan needs them, because they slow down the start of every command.
 */
import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { UsageError, messageOf } from '../../base/errors.ts';
import { createDerivedCache } from '../../base/loading/cache.ts';
import { fromHere } from '../../base/shell.ts';
import { type Target, findProgram, findSystem } from '../../run/target/target.ts';
import type { Testbed } from '../../run/testbed.ts';
import { type AssertionCalls, mayHaveAssertions } from './assertion-calls.ts';
import { type Assertion, type FilePoints, comparePoints, createPointKey } from './tally.ts';
import { bundleProgram } from './bundle-program.ts';
import type { ProbedPoint } from './find-points.ts';

/** Tells a process that makes runs which code to measure (counters.ts). That process scans the code again. */
export interface CoverageSubject {
  /** The URL of the node program's module. For an external system, it is the URL of the target's module. */
  readonly nodeModule: string;
  /** The files at which an external system starts. Absent for a node program. */
  readonly entries?: readonly string[];
  /** A hash of the points. A run reports one bit for each point, so both scans must have found the same points. */
  readonly digest: string;
}

export interface ScannedProgram extends AssertionCalls {
  /** True for an external system. Its assertions are not scanned, and are known only from the logs of its runs. */
  readonly isExternal?: boolean;
  readonly files: FilePoints[];
  /** The points of `files` in the same order, each with the position whose execution shows that it was reached. */
  readonly probed: readonly ProbedPoint[];
  /** What to pass to the runs as `EvaluateOptions.counted`, so that they measure these points. */
  readonly counted: CoverageSubject;
  /** The source files of a node program. */
  readonly inputs: readonly string[];
}

interface ScanOptions {
  readonly withPoints: boolean;
}

/** The result if there is no code to scan. It has no points, so its `counted` names no module. */
const EMPTY_SCAN: ScannedProgram = {
  assertions: [],
  unnamed: [],
  files: [],
  probed: [],
  counted: { nodeModule: '', digest: '' },
  inputs: [],
};

const scans = new Map<string, Promise<ScannedProgram>>();
const assertionsByModule = new Map<string, Promise<Assertion[]>>();

/** Scans a node program, once for each process. Rejects with a UsageError if the program cannot be read. */
export function scanProgram(nodeModule: string, { withPoints }: ScanOptions): Promise<ScannedProgram> {
  return scans.getOrInsertComputed(`${String(withPoints)} ${nodeModule}`, () =>
    scanUncached(nodeModule, { withPoints }).catch((cause: unknown) => {
      throw new UsageError(`The node program ${nodeModule} cannot be read: ${messageOf(cause)}`, { cause });
    }),
  );
}

/** Scans the node program or the external system of a target. Rejects with a UsageError if it cannot be read. */
export async function scanTarget(
  { target, modules }: Testbed,
  variant: string | undefined,
  withPoints: boolean,
): Promise<ScannedProgram> {
  const system = findSystem(target, variant);
  if (system === undefined) {
    const nodeModule = findProgram(target, variant);
    return nodeModule === undefined ? EMPTY_SCAN : scanProgram(nodeModule, { withPoints });
  }
  // Only these kinds of external systems can run in the simulator, where coverage is measured.
  const canBeSimulated = system.kind === 'roles' || system.kind === 'service';
  if (!canBeSimulated || !withPoints) return { ...EMPTY_SCAN, isExternal: true };
  const { findEntries } = await import('./application.ts');
  const entries = findEntries(system, modules.targetModule);
  return { ...(await scanApplication(modules.targetModule, entries)), isExternal: true };
}

/** Finds the points of an external system that starts at these files. Rejects with a UsageError if that fails. */
export async function scanApplication(
  targetModule: string,
  entries: readonly string[],
): Promise<ScannedProgram> {
  const { findPoints } = await import('./application.ts');
  const points = await findPoints(entries);
  return { ...EMPTY_SCAN, ...arrangePoints(points, { nodeModule: targetModule, entries }) };
}

/**
 * The assertions in the source of the target's node program, for lists that only inform the user. Empty for an external
 * system, and if the scan fails: the runs of such a program will say what is wrong. The result is cached on disk,
 * because the scan takes a sixth of a short test.
 */
export async function listSourceAssertions(
  target: Target,
  variant: string | undefined,
): Promise<Assertion[]> {
  const nodeModule = findProgram(target, variant);
  if (nodeModule === undefined) return [];
  // The working directory is part of the key, because the results have relative paths.
  const cache = createDerivedCache<Assertion[]>([import.meta.url, nodeModule, process.cwd()]);
  // The cached result is dropped when this file or a file of the program changes.
  const scanAndCache = (): Promise<Assertion[]> =>
    scanUncached(nodeModule, { withPoints: false }).then(
      ({ assertions, inputs }) => cache.write(assertions, [fileURLToPath(import.meta.url), ...inputs]),
      () => [],
    );
  return assertionsByModule.getOrInsertComputed(nodeModule, async () => cache.read() ?? scanAndCache());
}

async function scanUncached(nodeModule: string, { withPoints }: ScanOptions): Promise<ScannedProgram> {
  const { text, inputs } = await bundleProgram(fileURLToPath(nodeModule));
  if (!withPoints && !mayHaveAssertions(text)) return { ...EMPTY_SCAN, inputs };
  const { scanBundle } = await import('./scan-bundle.ts');
  const { calls, points } = scanBundle(text, nodeModule, { withPoints });
  return { ...calls, ...arrangePoints(points, { nodeModule }), inputs };
}

/** Sorts the points by file and position, without duplicates. A run reports its bits in this order. */
function arrangePoints(
  points: readonly ProbedPoint[],
  program: Omit<CoverageSubject, 'digest'>,
): Pick<ScannedProgram, 'files' | 'probed' | 'counted'> {
  const files: FilePoints[] = [];
  let probed: ProbedPoint[] = [];
  for (const [path, filePoints] of Map.groupBy(points, ({ probe }) => probe.file)) {
    const duplicates = Map.groupBy(filePoints, ({ point }) => createPointKey(point));
    const distinct = [...duplicates.values()].map(([first]) => first);
    distinct.sort((a, b) => comparePoints(a.point, b.point));
    files.push({ file: fromHere(path), points: distinct.map(({ point }) => point) });
    probed = probed.concat(distinct);
  }
  const digest = createHash('sha256')
    .update(JSON.stringify(probed.map(({ point }) => point)))
    .digest('hex');
  return { files, probed, counted: { ...program, digest } };
}
