/**
 * The nodes' disks: one volume for each node, which can be reached whatever the node is doing, and is removed with
 * everything else of its run.
 */
import type Docker from 'dockerode';
import type { NodeId } from '../../node/program.ts';
import type { DockerEngine } from './engine.ts';
import { labelsFor } from './labels.ts';

export interface Volume {
  readonly name: string;
  readonly labels: Record<string, string>;
  /** Puts the volume into memory, with this size. It loses its files when no running container mounts it. */
  readonly sizeMiB?: number;
}

export function volumeOf(runId: string, node: NodeId): Volume {
  return { name: `splitbrain-${runId}-${node}`, labels: labelsFor(runId, node) };
}

/** Creates the volume on a directory of the engine's machine. Removing the volume leaves that directory alone. */
export async function createVolumeAt(
  engine: DockerEngine,
  { name, labels }: Volume,
  path: string,
): Promise<void> {
  const options = { type: 'none', o: 'bind', device: path };
  await engine.ask(`create the volume ${name}`, (docker) =>
    docker.createVolume({ Name: name, Labels: labels, Driver: 'local', DriverOpts: options }),
  );
}

/** The mount for a container. Unless the volume exists, the engine creates it when it is first used. */
export function volumeMount({ name, labels, sizeMiB }: Volume, path: string): Docker.MountSettings {
  const options =
    sizeMiB === undefined
      ? {}
      : { type: 'tmpfs', device: 'tmpfs', o: `size=${Math.ceil(sizeMiB)}m,mode=0755` };
  return {
    Type: 'volume',
    Source: name,
    Target: path,
    VolumeOptions: { NoCopy: true, Labels: labels, DriverConfig: { Name: 'local', Options: options } },
  };
}
