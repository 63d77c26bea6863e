/**
 * Wrong on purpose: a chunk server serves what it reads from its disk, without verifying the checksums.
 *
 * A disk can return wrong bytes and report no error. The two intact replicas do not help, because the reader has no
 * reason to ask for them.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { startFileSystem } from '../node.ts';
import { Replicas } from '../replicas.ts';

class Unchecked extends Replicas {
  protected override isIntact(): boolean {
    return true;
  }
}

export const node: NodeProgram = { start: (context) => startFileSystem(context, { Replicas: Unchecked }) };
