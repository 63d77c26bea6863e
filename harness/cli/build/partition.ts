/**
 * Decides which modules share a chunk. Modules do if the same roots import them, so a root loads no module that it
 * would not load anyway. esbuild's own splitting cannot keep every module importable, nor leave some of them out.
 */
import { getOrInsert } from '../../base/collections.ts';

/** The static imports of each module. They have no cycles. */
export type Graph = ReadonlyMap<string, readonly string[]>;

export interface Chunk {
  readonly folder: string;
  readonly modules: string[];
}

/** The given modules, and all that they import. */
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
  const users = new Map<string, string>();
  for (const [index, root] of roots.entries())
    for (const module of listReachable(graph, root)) users.set(module, `${users.get(module) ?? ''} ${index}`);

  // An import leads to the same users or to more. So only a detour through another folder could close a cycle.
  const levels = new Map<string, number>();
  const findLevel = (module: string): number =>
    getOrInsert(levels, module, () => {
      const peers = (graph.get(module) ?? []).filter((other) => users.get(other) === users.get(module));
      return Math.max(
        0,
        ...peers.map((peer) => findLevel(peer) + Number(findFolder(peer) !== findFolder(module))),
      );
    });

  const chunks = new Map<string, Chunk>();
  for (const [module, used] of users) {
    const folder = findFolder(module);
    if (folder === undefined) continue;
    const key = [used, folder, findLevel(module)].join();
    getOrInsert(chunks, key, () => ({ folder, modules: [] })).modules.push(module);
  }
  return [...chunks.values()];
}
