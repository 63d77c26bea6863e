/**
 * Labels that mark what belongs to a run in the engine. Everything that splitbrain creates there carries its owner's
 * mark, and is removed by label: never by name, by pattern or by a prune.
 */
import { hostname } from 'node:os';
import type { NodeId } from '../../node/program.ts';
import { ownMark } from '../owner.ts';

export const LABEL = {
  run: 'splitbrain.run',
  /** Mark of the harness process (owner.ts). */
  owner: 'splitbrain.owner',
  /** Machine on which the owner's mark is valid: several machines may share one engine. */
  host: 'splitbrain.host',
  node: 'splitbrain.node',
  /** Hash of the recipe, on base images. */
  image: 'splitbrain.image',
  /** On the image of a user's Dockerfile: its tag, which the next build moves to the new image. */
  built: 'splitbrain.built',
} as const;

export function labelsFor(runId: string, node?: NodeId): Record<string, string> {
  const labels = { [LABEL.run]: runId, [LABEL.owner]: ownMark(), [LABEL.host]: hostname() };
  return node === undefined ? labels : { ...labels, [LABEL.node]: node };
}
