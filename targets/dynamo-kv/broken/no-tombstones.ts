/**
 * Wrong on purpose: a replica removes a deleted value, and keeps no tombstone.
 *
 * An owner that missed the delete still has the value. The others treat it as a write that they have missed.
 */
import { dynamoProgram } from '../program.ts';
import { Replica } from '../replica.ts';
import type { Version } from '../versions.ts';

class NoTombstones extends Replica {
  protected override isForgotten({ isTombstone = false }: Version): boolean {
    return isTombstone;
  }
}

export const node = dynamoProgram({ Replica: NoTombstones });
