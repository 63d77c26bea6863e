/**
 * The roles in a cluster with transactions: the first node coordinates them, and each of the others stores a part of
 * the keys.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { inOrder } from '../node-order.ts';
import { crc32OfValue } from '../storage/checksum.ts';

export function coordinatorOf(nodes: readonly NodeId[]): NodeId {
  return nodes.toSorted(inOrder)[0];
}

export function participantsOf(nodes: readonly NodeId[]): NodeId[] {
  return nodes.toSorted(inOrder).slice(1);
}

export function homeOf(key: Json, participants: readonly NodeId[]): NodeId {
  return participants[crc32OfValue(key) % participants.length];
}
