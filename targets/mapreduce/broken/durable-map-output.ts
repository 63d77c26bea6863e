/**
 * Wrong on purpose: the master assumes that map output is durable, and never runs a completed map task again. A worker
 * that finds no output concludes that there were no records. So after a worker restarts, the result lacks its records.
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
