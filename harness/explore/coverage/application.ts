/**
 * Lists the points of a simulated application or server without running it.
 *
 * The *entries* are the files at which the nodes start. The code is that of all the user's files which the entries lead
 * to by `import` or `require`. Packages are left out, and a file that is loaded only by a computed name is not found.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { UsageError, messageOf } from '../../base/errors.ts';
import { SCRIPT, compileModule } from '../../base/loading/compile.ts';
import { isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { isOfPackage } from '../../base/stack.ts';
import type { Addresses } from '../../cluster/access.ts';
import { launchOf, portNames } from '../../external/launch.ts';
import { type PlacedRole, findRole, isBystander, listPeers, placeRoles } from '../../external/roles.ts';
import { parseNodeCommand } from '../../external/simulated/command.ts';
import type { Role, Roles, Service } from '../../external/system.ts';
import type { NodeId } from '../../node/program.ts';
import { NODE_LIKE_OPTIONS, excludeFiles } from './bundling.ts';
import { ParsedScript } from './syntax.ts';
import { type ProbedPoint, findScriptPoints } from './find-points.ts';

/** Building a node's command needs addresses. The script in that command does not depend on them, so any will do. */
const PLACEHOLDER_ADDRESS = '127.0.0.1:1';
const FILE_PATH = /^[./]/;

/** The files at which the nodes start, without duplicates. Throws a UsageError if a command does not start Node. */
export function findEntries(system: Service | Roles, targetModule: string): string[] {
  const targetFile = fileURLToPath(targetModule);
  const roles = placeRoles(system);
  // Database servers (which have `findServer`), mocks and migrations are not the code under test.
  const testedRoles = roles.filter(({ spec }) => spec.findServer === undefined && !isBystander(spec));
  const entries = testedRoles.flatMap(({ nodes, spec }) => {
    // A role with a `start` function has that function in the target's own file.
    if (spec.start !== undefined) return [targetFile];
    return nodes.flatMap((node) => listCommandFiles(node, spec, roles, dirname(targetFile)));
  });
  return [...new Set(entries)];
}

/** Builds the command that would start this node, and returns the files that it tells Node.js to load. */
function listCommandFiles(
  node: NodeId,
  spec: Role,
  roles: readonly PlacedRole<Role>[],
  cwd: string,
): string[] {
  const createAddresses = (peer: NodeId): Addresses => {
    const names = portNames(findRole(roles, peer)?.spec ?? { ports: [] });
    return Object.fromEntries(names.map((name) => [name, PLACEHOLDER_ADDRESS]));
  };
  const peers = listPeers(roles, node, createAddresses);
  // The command never runs, so the node needs no directories for its data and its configuration.
  const { args = [], env } = launchOf(spec, { ...peers, listen: peers.reach, data: '', config: '' });
  const command = parseNodeCommand([spec.command ?? '', ...args], { env, cwd });
  // Options such as `--require ./setup.js` load further files before the script.
  const preloadedFiles = [...command.requires, ...command.preloads].filter((path) => FILE_PATH.test(path));
  return [...preloadedFiles.map((path) => resolve(command.cwd, path)), command.script];
}

/** The points of all files that the entries load. Rejects with a UsageError if that fails, or if there are none. */
export async function findPoints(entries: readonly string[]): Promise<ProbedPoint[]> {
  const refuse = (reason: unknown): never => {
    throw new UsageError(`The program ${entries.join(', ')} has no coverage: ${messageOf(reason)}`);
  };
  const files = await listLoadedFiles(entries).catch(refuse);
  const points = files.flatMap(findPointsInFile);
  return points.length > 0 ? points : refuse('all its code is in packages; search without coverage');
}

function findPointsInFile(file: string): ProbedPoint[] {
  // Undefined for a file that Node.js runs as it is.
  const compiled = compileModule(file)?.source;
  const script = new ParsedScript(compiled ?? readFileSync(file, 'utf8'), pathToFileURL(file).href, {
    hasSourceMap: compiled !== undefined,
  });
  return findScriptPoints(script, script.statements);
}

/** The absolute paths of the user's scripts that the entries load. The bundle is only built for its list of inputs. */
async function listLoadedFiles(entries: readonly string[]): Promise<string[]> {
  const isUserScript = (file: string): boolean =>
    SCRIPT.test(file) && !isOfPackage({ file }) && !isSplitbrainFile(file);
  const { metafile } = await build({
    ...NODE_LIKE_OPTIONS,
    stdin: { contents: entries.map((file) => `import ${JSON.stringify(file)};`).join(''), resolveDir: '/' },
    // esbuild lists its inputs relative to this directory.
    absWorkingDir: '/',
    sourcemap: false,
    metafile: true,
    plugins: [excludeFiles((file) => !isUserScript(file))],
  });
  return Object.keys(metafile.inputs)
    .filter((path) => SCRIPT.test(path))
    .map((path) => join('/', path))
    .sort();
}
