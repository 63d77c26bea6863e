/**
 * Finds the assertions and the points of a node program without running it. The program is the code that the `node`
 * export of its module can reach. The harness and installed packages are no part of it.
 *
 * In built-in targets, a function that only a client called also counts as reached.
 */
import { createHash } from 'node:crypto';
import { dirname, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { AnyNode, CallExpression } from 'acorn';
import type { Plugin } from 'esbuild';
import { getOrInsert } from '../../base/collections.ts';
import { UsageError, didYouMean, messageOf } from '../../base/errors.ts';
import { createDerivedCache } from '../../base/loading/cache.ts';
import { keepLocations } from '../../base/loading/compile.ts';
import { STOCK, isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { fromHere } from '../../base/shell.ts';
import { type Target, findProgram, findSystem } from '../../run/target/target.ts';
import type { Testbed } from '../../run/testbed.ts';
import { AS_NODE_LOADS, leavingOutside } from './bundling.ts';
import type { Bundle, ProbedPoint } from './syntax.ts';
import { type Assertion, type FilePoints, byPlace, keyOf } from './tally.ts';

/** Names a program and its points. The flags of a run mean something only for the same points. */
export interface Counted {
  /** For an application, the target's module. */
  readonly nodeModule: string;
  /** The files at which an application starts. */
  readonly entries?: readonly string[];
  readonly digest: string;
}

export interface ScannedProgram {
  readonly assertions: Assertion[];
  /** Places of the calls of `sometimes` whose name is computed. */
  readonly unnamed: readonly string[];
  /** True for an external system, whose assertions only its runs show. */
  readonly isExternal?: boolean;
  /** Empty unless asked for. */
  readonly files: FilePoints[];
  /** The points of `files` in the same order, with their probes. */
  readonly probed: readonly ProbedPoint[];
  readonly counted: Counted;
  /** The files of a node program that the scan has read. */
  readonly inputs: readonly string[];
}

const KINDS = ['sometimes', 'always'] as const;
const NOTHING: ScannedProgram = {
  assertions: [],
  unnamed: [],
  files: [],
  probed: [],
  counted: { nodeModule: '', digest: '' },
  inputs: [],
};

const scans = new Map<string, Promise<ScannedProgram>>();
const written = new Map<string, Promise<Assertion[]>>();

/** Rejects with a UsageError if the program cannot be read. */
export function scanProgram(nodeModule: string | undefined, withPoints = false): Promise<ScannedProgram> {
  if (nodeModule === undefined) return Promise.resolve(NOTHING);
  return getOrInsert(scans, `${String(withPoints)} ${nodeModule}`, () =>
    scan(nodeModule, withPoints).catch((cause: unknown) => {
      throw new UsageError(`The node program ${nodeModule} cannot be read: ${messageOf(cause)}`, { cause });
    }),
  );
}

/** Like `scanProgram`, for a target that may be an external system. */
export async function scanTarget(
  { target, modules }: Testbed,
  variant: string | undefined,
  withPoints: boolean,
): Promise<ScannedProgram> {
  const system = findSystem(target, variant);
  if (system === undefined) return scanProgram(findProgram(target, variant), withPoints);
  if ((system.kind !== 'roles' && system.kind !== 'service') || !withPoints)
    return { ...NOTHING, isExternal: true };
  const { findEntries } = await import('./application.ts');
  const entries = findEntries(system, modules.targetModule);
  return { ...(await scanApplication(modules.targetModule, entries)), isExternal: true };
}

/** Rejects with a UsageError if the program cannot be read. */
export async function scanApplication(
  nodeModule: string,
  entries: readonly string[],
): Promise<ScannedProgram> {
  const { findPoints } = await import('./application.ts');
  return { ...NOTHING, ...arrangePoints(await findPoints(entries), { nodeModule, entries }) };
}

/**
 * For lists that only inform. If the program cannot be loaded, its runs say why. The result is cached on disk, because
 * the scan takes a sixth of a short test.
 */
export async function writtenAssertions(target: Target, variant: string | undefined): Promise<Assertion[]> {
  const nodeModule = findProgram(target, variant);
  if (nodeModule === undefined) return [];
  // Places are relative to the working directory.
  const cache = createDerivedCache<Assertion[]>([import.meta.url, nodeModule, process.cwd()]);
  return getOrInsert(
    written,
    nodeModule,
    async () =>
      cache.read() ??
      scan(nodeModule, false).then(
        ({ assertions, inputs }) => cache.write(assertions, [fileURLToPath(import.meta.url), ...inputs]),
        () => [],
      ),
  );
}

/** The names of the `sometimes` that are required: the given ones, or all. Throws a UsageError. */
export function requiredOf(
  { assertions, unnamed, isExternal }: ScannedProgram,
  asked: true | readonly string[],
): string[] {
  const refuse = (words: string): never => {
    throw new UsageError(`--require-sometimes: ${words}`);
  };
  if (isExternal === true)
    return asked === true
      ? refuse('name the assertions, because an external system may not list those that it has not reached')
      : [...asked];
  const names = assertions.filter(({ kind }) => kind === 'sometimes').map(({ name }) => name);
  if (asked === true && unnamed.length > 0)
    refuse(
      `the call at ${unnamed[0]} computes its name; write a plain string there, or name the required assertions`,
    );
  if (asked === true && names.length === 0)
    refuse("the node program has no sometimes(condition, 'name'); add one, or omit this option");
  const absent = asked === true ? undefined : asked.find((name) => !names.includes(name));
  if (absent !== undefined)
    refuse(
      `the node program has no sometimes named "${absent}"${didYouMean(absent, names)}; ` +
        'give the name as the call has it, in a plain string',
    );
  return asked === true ? names : [...asked];
}

async function scan(nodeModule: string, withPoints: boolean): Promise<ScannedProgram> {
  const file = fileURLToPath(nodeModule);
  const { text, inputs } = await bundled(file);
  if (!withPoints && !/\b(sometimes|always)(\d*\(| as )/.test(text)) return { ...NOTHING, inputs };
  const { Bundle, allIn } = await import('./syntax.ts');
  const bundle = new Bundle(text, nodeModule);
  const code = bundle.reachable();
  const found = withPoints
    ? bundle.pointsIn(code).filter(({ probe }) => !probe.file.endsWith('<stdin>'))
    : [];
  if (withPoints && found.length === 0) throw new Error('all its code is in packages, so it has no coverage');
  const nodes = code.flatMap((node) => allIn(node));
  return { ...assertionsIn(bundle, nodes), ...arrangePoints(found, { nodeModule }), inputs };
}

function arrangePoints(
  found: readonly ProbedPoint[],
  program: Omit<Counted, 'digest'>,
): Pick<ScannedProgram, 'files' | 'probed' | 'counted'> {
  const byFile = [...Map.groupBy(found, ({ probe }) => probe.file)].map(([path, all]) => ({
    file: fromHere(path),
    own: [...Map.groupBy(all, ({ point }) => keyOf(point)).values()]
      .map(([first]) => first)
      .sort((left, right) => byPlace(left.point, right.point)),
  }));
  const probed = byFile.flatMap(({ own }) => own);
  return {
    files: byFile.map(({ file, own }) => ({ file, points: own.map(({ point }) => point) })),
    probed,
    counted: {
      ...program,
      digest: createHash('sha256')
        .update(JSON.stringify(probed.map(({ point }) => point)))
        .digest('hex'),
    },
  };
}

async function bundled(file: string): Promise<{ text: string; inputs: string[] }> {
  const { build } = await import('esbuild');
  const { outputFiles, metafile } = await build({
    ...AS_NODE_LOADS,
    stdin: {
      contents: `import { node } from ${JSON.stringify(file)}; start(node);`,
      resolveDir: dirname(file),
    },
    metafile: true,
    absWorkingDir: dirname(file),
    outfile: `${file}.js`,
    plugins: [foreignOutside(file), keepLocations],
  });
  const inputs = Object.keys(metafile.inputs).filter((path) => path !== '<stdin>');
  return { text: outputFiles[0].text, inputs: inputs.map((path) => resolve(dirname(file), path)) };
}

/** An installed splitbrain has its targets in node_modules. They count only for a program that is one of them. */
function foreignOutside(program: string): Plugin {
  return leavingOutside((file) =>
    file.startsWith(STOCK) ? !program.startsWith(STOCK) : file !== program && !isOfProgram(file),
  );
}

/** Whether the file is a user's, or part of a stock target. */
export function isOfProgram(file: string): boolean {
  return file.startsWith(STOCK) || !(isSplitbrainFile(file) || file.includes(`${sep}node_modules${sep}`));
}

function assertionsIn(
  bundle: Bundle,
  nodes: readonly AnyNode[],
): Pick<ScannedProgram, 'assertions' | 'unnamed'> {
  const kindOf = kindsIn(bundle);
  const calls = nodes
    .filter((node) => node.type === 'CallExpression')
    .flatMap((call) => {
      const kind = kindOf(call);
      const place = kind && bundle.placeOf(call);
      if (kind === undefined || place === undefined) return [];
      const given = call.arguments.at(1);
      const name = given?.type === 'Literal' && typeof given.value === 'string' ? given.value : undefined;
      return [{ kind, name, at: `${fromHere(place.file)}:${place.line}` }];
    });
  return {
    assertions: calls.flatMap(({ kind, name, at }) => (name === undefined ? [] : [{ kind, name, at }])),
    unnamed: calls.filter(({ kind, name }) => kind === 'sometimes' && name === undefined).map(({ at }) => at),
  };
}

/** Tells which of splitbrain's functions a call is of, under whatever name the bundle has imported it. */
function kindsIn({ program }: Bundle): (call: CallExpression) => Assertion['kind'] | undefined {
  const imported = new Map<string, unknown>();
  for (const node of program.body) {
    if (
      node.type !== 'ImportDeclaration' ||
      !/\/harness\/(index|node\/assertions)\.[jt]s$/.test(String(node.source.value))
    )
      continue;
    for (const one of node.specifiers)
      imported.set(one.local.name, one.type === 'ImportSpecifier' ? nameOf(one.imported) : '*');
  }
  return ({ callee }) => {
    const isMember = callee.type === 'MemberExpression' && imported.get(nameOf(callee.object)) === '*';
    const name = isMember ? nameOf(callee.property) : imported.get(nameOf(callee));
    return KINDS.find((kind) => kind === name);
  };
}

function nameOf(node: AnyNode): string {
  return node.type === 'Identifier' ? node.name : '';
}
