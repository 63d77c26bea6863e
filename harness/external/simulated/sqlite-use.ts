/**
 * Tracks the SQLite files that simulated nodes open. SQLite works on real copies (simulator/builtins/sqlite), so faults
 * of the simulated disk do not reach them, and two nodes cannot share one.
 */
import { basename } from 'node:path';
import { getOrInsert } from '../../base/collections.ts';
import { UsageError } from '../../base/errors.ts';
import { explainLack, listAbilities } from '../../cluster/abilities.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import { describeCaller } from '../../simulator/builtins/replace.ts';
import type { DatabaseUse } from '../../simulator/builtins/sqlite/working-copies.ts';
import type { Host } from '../../simulator/guard/host.ts';
import type { Placement } from '../system.ts';

/** A crash point counts only if the node dies at it, and most of them are not at SQLite's files. */
const UNSUPPORTED_ABILITIES = listAbilities('disk').filter((ability) => ability !== 'crash-point');

export class SqliteUse {
  /** The disk faults that this run cannot inject. It applies to all nodes, because one fault can affect several. */
  lacks: Cluster['lacks'];
  /** By the paths that would be the same file for all real processes. */
  readonly #shared = new Map<string, { readonly nodes: Set<NodeId>; isWritten: boolean }>();

  /** Throws a refusal if real processes would share the file. */
  add(host: Host, { path, isReadOnly }: DatabaseUse, directories: Pick<Placement, 'data' | 'config'>): void {
    const isInData = path.startsWith(`${directories.data}/`);
    if (isInData || !isReadOnly) {
      const why = `simulated disk faults do not reach the SQLite database ${basename(path)}; use --runtime process`;
      this.lacks ??= explainLack(UNSUPPORTED_ABILITIES, why);
    }
    if (isInData || path.startsWith(`${directories.config}/`)) return;
    const users = getOrInsert(this.#shared, path, () => ({ nodes: new Set<NodeId>(), isWritten: false }));
    users.nodes.add(host.id);
    users.isWritten ||= !isReadOnly;
    if (users.nodes.size === 1 || !users.isWritten) return;
    const error = new UsageError(
      `${describeCaller()}: ${[...users.nodes].sort().join(' and ')} open the SQLite database ${path}, but simulated ` +
        'nodes cannot share a file: give each node its own path, run one node (`instances: 1` in an app), or use ' +
        '--runtime process.',
    );
    host.refuse(error);
    throw error;
  }
}
