/**
 * Scans the source of the code under test without running it, so that tests, searches and suites can report what their
 * runs have never reached. A scan finds two things:
 *
 * - the *assertions*, which are the calls of `sometimes` and `always` (assertion-calls.ts);
 * - on request, the *points* of code coverage, which are its lines, functions and branches (syntax.ts).
 *
 * A node program is the code that the `node` export of its module can reach, without splitbrain and installed packages.
 * application.ts finds the points of an external system. esbuild and the parser are imported only when a scan needs
 * them, because they slow down the start of every command.
 */
import { createHash } from 'node:crypto';
import { dirname, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getOrInsert } from '../../base/collections.ts';
import { UsageError, didYouMean, messageOf } from '../../base/errors.ts';
import { createDerivedCache } from '../../base/loading/cache.ts';
import { keepLocations } from '../../base/loading/compile.ts';
import { STOCK, isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { fromHere } from '../../base/shell.ts';
import { type Target, findProgram, findSystem } from '../../run/target/target.ts';
import type { Testbed } from '../../run/testbed.ts';
import { type AssertionCalls, findAssertionCalls, mayHaveAssertions } from './assertion-calls.ts';
import { NODE_LIKE_OPTIONS, excludeFiles } from './bundling.ts';
import type { ProbedPoint } from './syntax.ts';
import { type Assertion, type FilePoints, comparePoints, createPointKey } from './tally.ts';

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
  /** The points of each file. Empty unless the scan was asked for points. */
  readonly files: FilePoints[];
  /** The points of `files` in the same order, each with the position whose execution shows that it was reached. */
  readonly probed: readonly ProbedPoint[];
  readonly counted: CoverageSubject;
  /** The absolute paths of the node program's files that the scan has read. */
  readonly inputs: readonly string[];
}

const EMPTY_SCAN: ScannedProgram = {
  assertions: [],
  unnamed: [],
  files: [],
  probed: [],
  counted: { nodeModule: '', digest: '' },
  inputs: [],
};

/** The name that esbuild gives to the entry code which `bundleProgram` passes as text. */
const GENERATED_ENTRY = '<stdin>';

/** The results of `scanProgram`, by its two arguments. */
const scans = new Map<string, Promise<ScannedProgram>>();
/** The results of `listSourceAssertions`, by the URL of the node program. */
const assertionsByModule = new Map<string, Promise<Assertion[]>>();

/** Scans a node program, once for each process. Rejects with a UsageError if the program cannot be read. */
export function scanProgram(nodeModule: string | undefined, withPoints = false): Promise<ScannedProgram> {
  if (nodeModule === undefined) return Promise.resolve(EMPTY_SCAN);
  return getOrInsert(scans, `${String(withPoints)} ${nodeModule}`, () =>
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
  if (system === undefined) return scanProgram(findProgram(target, variant), withPoints);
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
  return {
    ...EMPTY_SCAN,
    ...arrangePoints(await findPoints(entries), { nodeModule: targetModule, entries }),
  };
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
  const scanAndCache = (): Promise<Assertion[]> =>
    scanUncached(nodeModule, { withPoints: false }).then(
      ({ assertions, inputs }) => cache.write(assertions, [fileURLToPath(import.meta.url), ...inputs]),
      () => [],
    );
  return getOrInsert(assertionsByModule, nodeModule, async () => cache.read() ?? scanAndCache());
}

/**
 * The names of the `sometimes` assertions that must become true for a pass. Throws a UsageError if the option does not
 * fit the program.
 *
 * @param option the value of `--require-sometimes`: some names, or true for all assertions in the source
 */
export function listRequiredAssertions(
  { assertions, unnamed, isExternal }: ScannedProgram,
  option: true | readonly string[],
): string[] {
  const refuse = (reason: string): never => {
    throw new UsageError(`--require-sometimes: ${reason}`);
  };
  const names = assertions.filter(({ kind }) => kind === 'sometimes').map(({ name }) => name);
  if (option === true) {
    if (isExternal === true)
      refuse('name the assertions, because an external system may not list those that it has not reached');
    if (unnamed.length > 0)
      refuse(
        `the call at ${unnamed[0]} computes its name; write a plain string there, or name the required assertions`,
      );
    if (names.length === 0)
      refuse("the node program has no sometimes(condition, 'name'); add one, or omit this option");
    return names;
  }
  const unknownName = isExternal === true ? undefined : option.find((name) => !names.includes(name));
  if (unknownName !== undefined)
    refuse(
      `the node program has no sometimes named "${unknownName}"${didYouMean(unknownName, names)}; ` +
        'give the name as the call has it, in a plain string',
    );
  return [...option];
}

async function scanUncached(
  nodeModule: string,
  { withPoints }: { withPoints: boolean },
): Promise<ScannedProgram> {
  const { text, inputs } = await bundleProgram(fileURLToPath(nodeModule));
  if (!withPoints && !mayHaveAssertions(text)) return { ...EMPTY_SCAN, inputs };
  const { ParsedScript, listAllNodes } = await import('./syntax.ts');
  const bundle = new ParsedScript(text, nodeModule);
  const reachable = bundle.listReachable();
  const points = withPoints
    ? bundle.findPoints(reachable).filter(({ probe }) => !probe.file.endsWith(GENERATED_ENTRY))
    : [];
  if (withPoints && points.length === 0)
    throw new Error('all its code is in packages, so it has no coverage');
  const calls = findAssertionCalls(bundle, reachable.flatMap(listAllNodes));
  return { ...calls, ...arrangePoints(points, { nodeModule }), inputs };
}

/** Groups the points by file, keeps the first of any duplicates, sorts them, and computes their digest. */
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

/** Bundles the `node` export of this file. Returns the bundle, and the absolute paths of the files in it. */
async function bundleProgram(programFile: string): Promise<{ text: string; inputs: string[] }> {
  const { build } = await import('esbuild');
  const directory = dirname(programFile);
  const { outputFiles, metafile } = await build({
    ...NODE_LIKE_OPTIONS,
    // The bundle never runs, so `start` need not exist. The call only makes `node` count as used.
    stdin: {
      contents: `import { node } from ${JSON.stringify(programFile)}; start(node);`,
      resolveDir: directory,
    },
    metafile: true,
    absWorkingDir: directory,
    // Nothing is written. This makes the paths in the source map relative to the program's directory.
    outfile: `${programFile}.js`,
    plugins: [excludeFiles((file) => !belongsInBundle(file, programFile)), keepLocations],
  });
  const inputs = Object.keys(metafile.inputs).filter((path) => path !== GENERATED_ENTRY);
  return { text: outputFiles[0].text, inputs: inputs.map((path) => resolve(directory, path)) };
}

/** The files of the built-in targets (`STOCK`) are part of a program only if that program is itself built in. */
function belongsInBundle(file: string, programFile: string): boolean {
  if (file.startsWith(STOCK)) return programFile.startsWith(STOCK);
  return file === programFile || isProgramFile(file);
}

/** Whether the file is the user's, or part of a built-in target. An installed splitbrain has those in node_modules. */
export function isProgramFile(file: string): boolean {
  const isLibrary = isSplitbrainFile(file) || file.includes(`${sep}node_modules${sep}`);
  return file.startsWith(STOCK) || !isLibrary;
}
