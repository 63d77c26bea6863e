/**
 * Wrong on purpose: a master starts without the leases that earlier masters granted.
 *
 * That looks safe, because the next lease has a new version, which stops the old primary. But the master does not
 * know that the chunk has grown. Readers miss the records of the old primary, and the next one writes over them.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { Namespace } from '../master/namespace.ts';
import { startFileSystem } from '../node.ts';

class Forgetful extends Namespace {
  override async recover(): Promise<void> {
    await super.recover();
    for (const { lease, ...chunk } of this.chunks.values()) if (lease !== undefined) this.log({ chunk });
  }
}

export const node: NodeProgram = { start: (context) => startFileSystem(context, { Namespace: Forgetful }) };
