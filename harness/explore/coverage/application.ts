/**
 * Finds the points of a simulated application without running it: all code in the user's files that its start leads to
 * by `import` or `require`. A file that is loaded only under a computed name is not found.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { UsageError, messageOf } from '../../base/errors.ts';
import { SCRIPT, compileModule } from '../../base/loading/compile.ts';
import { isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { isOfPackage } from '../../base/stack.ts';
import { INSTANCE_PORT } from '../../external/app/instance-protocol.ts';
import { launchOf } from '../../external/launch.ts';
import { parseNodeCommand } from '../../external/simulated/command.ts';
import type { Placement, Role } from '../../external/system.ts';
import { AS_NODE_LOADS, leavingOutside } from './bundling.ts';
import { Bundle, type ProbedPoint } from './syntax.ts';

/** The files at which the instances start. Throws a UsageError if their command does not start Node. */
export function findEntries(roles: Readonly<Record<string, Role>>, targetModule: string): string[] {
  const target = fileURLToPath(targetModule);
  const own = Object.entries(roles).filter(([, role]) => role.clients === true || role.runs === 'background');
  const entries = own.flatMap(([name, role]) => {
    if (role.start !== undefined) return [target];
    return inventPlacements(roles, name).flatMap((placement) => {
      const { args = [], env } = launchOf(role, placement);
      const { script, preloads, cwd } = parseNodeCommand([role.command ?? '', ...args], {
        env,
        cwd: dirname(target),
      });
      return [...preloads.filter((path) => /^[./]/.test(path)).map((path) => resolve(cwd, path)), script];
    });
  });
  return [...new Set(entries)];
}

/** The script may depend on the instance, but not on its addresses. */
function inventPlacements(roles: Readonly<Record<string, Role>>, own: string): Placement[] {
  const reach = { [INSTANCE_PORT]: '127.0.0.1:1' };
  const listNodes = (name: string): Placement['nodes'] =>
    Array.from({ length: roles[name].count ?? 1 }, (_, index) => ({
      id: `${name}-${index + 1}`,
      index,
      reach,
    }));
  const all = Object.fromEntries(Object.keys(roles).map((name) => [name, listNodes(name)]));
  return all[own].map((node) => ({
    ...node,
    listen: reach,
    data: '',
    config: '',
    nodes: all[own],
    roles: all,
  }));
}

/** Rejects with a UsageError if the files cannot be read, or if none is the user's. */
export async function findPoints(entries: readonly string[]): Promise<ProbedPoint[]> {
  const refuse = (why: unknown): never => {
    throw new UsageError(`The application ${entries.join(', ')} has no coverage: ${messageOf(why)}`);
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
