/**
 * Finds the points of a simulated external system without running it: all code in the user's files that its start
 * leads to by `import` or `require`. A file that is loaded only under a computed name is not found.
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
import { findRole, isBystander, listPeers, placeRoles } from '../../external/roles.ts';
import { parseNodeCommand } from '../../external/simulated/command.ts';
import type { Roles, Service } from '../../external/system.ts';
import type { NodeId } from '../../node/program.ts';
import { AS_NODE_LOADS, leavingOutside } from './bundling.ts';
import { Bundle, type ProbedPoint } from './syntax.ts';

/** The files at which the nodes start. Throws a UsageError if their command does not start Node. */
export function findEntries(system: Service | Roles, targetModule: string): string[] {
  const target = fileURLToPath(targetModule);
  const roles = placeRoles(system);
  // The script may depend on the node, but not on its addresses.
  const reach = (peer: NodeId): Addresses => {
    const names = portNames(findRole(roles, peer)?.spec ?? { ports: [] });
    return Object.fromEntries(names.map((name) => [name, '127.0.0.1:1']));
  };
  const own = roles.filter(({ spec }) => spec.findServer === undefined && !isBystander(spec));
  const entries = own.flatMap(({ nodes, spec }) => {
    if (spec.start !== undefined) return [target];
    return nodes.flatMap((id) => {
      const peers = listPeers(roles, id, reach);
      const { args = [], env } = launchOf(spec, { ...peers, listen: peers.reach, data: '', config: '' });
      const { script, requires, preloads, cwd } = parseNodeCommand([spec.command ?? '', ...args], {
        env,
        cwd: dirname(target),
      });
      const local = [...requires, ...preloads].filter((path) => /^[./]/.test(path));
      return [...local.map((path) => resolve(cwd, path)), script];
    });
  });
  return [...new Set(entries)];
}

/** Rejects with a UsageError if the files cannot be read, or if none is the user's. */
export async function findPoints(entries: readonly string[]): Promise<ProbedPoint[]> {
  const refuse = (why: unknown): never => {
    throw new UsageError(`The program ${entries.join(', ')} has no coverage: ${messageOf(why)}`);
  };
  const points = (await listFiles(entries).catch(refuse)).flatMap((file) => {
    const compiled = compileModule(file)?.source;
    const code = new Bundle(
      compiled ?? readFileSync(file, 'utf8'),
      pathToFileURL(file).href,
      compiled !== undefined,
    );
    return code.pointsIn(code.statements);
  });
  return points.length > 0 ? points : refuse('all its code is in packages; search without coverage');
}

async function listFiles(entries: readonly string[]): Promise<string[]> {
  const { metafile } = await build({
    ...AS_NODE_LOADS,
    stdin: { contents: entries.map((file) => `import ${JSON.stringify(file)};`).join(''), resolveDir: '/' },
    absWorkingDir: '/',
    sourcemap: false,
    metafile: true,
    plugins: [
      leavingOutside((file) => isOfPackage({ file }) || isSplitbrainFile(file) || !SCRIPT.test(file)),
    ],
  });
  return Object.keys(metafile.inputs)
    .filter((path) => SCRIPT.test(path))
    .map((path) => join('/', path))
    .sort();
}
