/** Catches a node program that is woken by another node, or by something that builtins/ does not simulate. */
import { UsageError } from '../../base/errors.ts';
import { isOfHarness, isOfNode, placeName, stackHere } from '../../base/stack.ts';
import { currentOwner, type EventOwner } from './blame.ts';

/**
 * Whether the running event belongs to this node. If not, a real timer, a real socket or another node has woken the
 * program, and the simulation ends with an error.
 */
export function isInEventOf(node: EventOwner): boolean {
  const owner = currentOwner();
  if (owner === node) return true;
  const place = placeName(
    stackHere().find((frame) => frame.file !== '' && !isOfNode(frame) && !isOfHarness(frame)),
  );
  const why =
    owner === undefined
      ? "outside the simulator's control: it awaited something that is not simulated (a file, a socket, a " +
        "thread), so the run is not repeatable. Use only the APIs of the node's context"
      : `during an event of ${owner.id}: the two nodes share a promise or a callback, for example through a ` +
        'global variable. Create all state inside start()';
  node.refuse(new UsageError(`${place}: ${node.id} resumed ${why}.`));
  return false;
}
