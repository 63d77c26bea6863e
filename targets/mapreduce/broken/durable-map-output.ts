/**
 * Broken: map output is thought to be durable. So the master never runs a completed map task again, and a worker that
 * finds no output concludes that there were no records. After a restart of a worker, the result lacks its share.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { Commits, type Commit } from '../../batch/commits.ts';
import { MapOutputs } from '../../batch/map-outputs.ts';
import { WithBytes } from '../../lib/calls.ts';
import { examples } from '../../lib/batch-jobs/index.ts';
import { mapReduceNode } from '../node.ts';

class NeverRevoked extends Commits {
  override revoke(): Commit[] {
    return [];
  }
}

class NeverLost extends MapOutputs {
  override async read(...piece: Parameters<MapOutputs['read']>): Promise<WithBytes> {
    return (await super.read(...piece)) ?? new WithBytes({ length: 0, checksum: 0 });
  }
}

export const node: NodeProgram = mapReduceNode(examples, { Commits: NeverRevoked, MapOutputs: NeverLost });
