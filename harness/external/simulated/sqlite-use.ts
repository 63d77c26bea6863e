/**
 * What follows for a run when its nodes open SQLite files. SQLite works on real copies (simulator/builtins/sqlite),
 * which no fault of the simulated disk reaches, and which no two nodes can share.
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
const OUT_OF_REACH = listAbilities('disk').filter((ability) => ability !== 'crash-point');

export class SqliteUse {
  /** These are for all nodes, because a fault that begins at one node can go on to others. */
  lacks: Cluster['lacks'];
  /** By the paths that would be the same file for all real processes. */
  readonly #shared = new Map<string, { readonly nodes: Set<NodeId>; isWritten: boolean }>();

  /** Throws a refusal if real processes would share the file. */
  add(host: Host, { path, isReadOnly }: DatabaseUse, own: Pick<Placement, 'data' | 'config'>): void {
    const isInData = path.startsWith(`${own.data}/`);
    if (isInData || !isReadOnly) {
      const why = `simulated disk faults do not reach the SQLite database ${basename(path)}; use --runtime process`;
      this.lacks ??= explainLack(OUT_OF_REACH, why);
    }
    if (isInData || path.startsWith(`${own.config}/`)) return;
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
