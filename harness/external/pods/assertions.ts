/**
 * Where a container writes its assertions. The file is on a volume, because the image may be read-only or have no
 * directory for it. The pod's agent reads the file: Docker's archives would lock the container, and delay its faults.
 */
import type Docker from 'dockerode';
import type { NodeId } from '../../node/program.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import { volumeMount } from '../../platform/docker/volumes.ts';

const DIRECTORY = '/.splitbrain';

export function locateAssertions(node: NodeId): string {
  return `${DIRECTORY}/${node}.jsonl`;
}

/** For the holder and for the user's container. All pods of a run share the volume. */
export function mountAssertions(runId: string): Docker.MountSettings {
  return volumeMount({ name: `splitbrain-${runId}.assertions`, labels: labelsFor(runId) }, DIRECTORY);
}
