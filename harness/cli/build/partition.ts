/**
 * Decides which modules share a chunk. A *root* is a set of modules that are loaded together, such as a command.
 * Modules share a chunk if the same roots reach them, so no root loads a module that it does not need. esbuild's own
 * splitting can neither keep every module importable nor leave some out.
 */
// An installation from git runs the build, perhaps on a Node that lacks `Map.prototype.getOrInsert`.
import { getOrInsert } from '../../base/collections.ts';

/** The static imports of each module. They have no cycles. */
export type Graph = ReadonlyMap<string, readonly string[]>;

export interface Chunk {
  readonly folder: string;
  readonly modules: string[];
}

export function listReachable(graph: Graph, starts: readonly string[]): Set<string> {
  const reached = new Set(starts);
  // The loop also visits what it adds.
  for (const module of reached) for (const imported of graph.get(module) ?? []) reached.add(imported);
  return reached;
}

/**
 * The chunks import each other without cycles, also by way of the modules that are left out.
 *
 * @param findFolder where the code of a module must lie; undefined leaves the module out
 */
export function partition(
  graph: Graph,
  roots: readonly (readonly string[])[],
  findFolder: (module: string) => string | undefined,
): Chunk[] {
  // The indices of the roots are joined to a string, so that two sets of roots can be compared.
  const rootsByModule = new Map<string, string>();
  for (const [index, root] of roots.entries())
    for (const module of listReachable(graph, root))
      rootsByModule.set(module, `${rootsByModule.get(module) ?? ''} ${index}`);

  // An imported module is reached by the same roots as its importer, or by more. So a cycle between chunks can only
  // arise among modules with the same roots, when imports leave a folder and return to it. A module's level counts such
  // changes of folder, and modules of different levels get different chunks.
  const levels = new Map<string, number>();
  const findLevel = (module: string): number =>
    getOrInsert(levels, module, () => {
      const peers = (graph.get(module) ?? []).filter(
        (other) => rootsByModule.get(other) === rootsByModule.get(module),
      );
      return Math.max(
        0,
        ...peers.map((peer) => findLevel(peer) + Number(findFolder(peer) !== findFolder(module))),
      );
    });

  const chunks = new Map<string, Chunk>();
  for (const [module, rootIds] of rootsByModule) {
    const folder = findFolder(module);
    if (folder === undefined) continue;
    const key = [rootIds, folder, findLevel(module)].join();
    getOrInsert(chunks, key, () => ({ folder, modules: [] })).modules.push(module);
  }
  return [...chunks.values()];
}
