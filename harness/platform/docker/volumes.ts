/**
 * The nodes' disks: one volume for each node, which can be reached whatever the node is doing, and is removed with
 * everything else of its run.
 */
import type Docker from 'dockerode';
import type { NodeId } from '../../node/program.ts';
import { type DockerEngine, EngineError } from './engine.ts';
import { labelsFor } from './labels.ts';

export interface Volume {
  readonly name: string;
  readonly labels: Record<string, string>;
  /** Puts the volume into memory, with this size. It loses its files when no running container mounts it. */
  readonly sizeMiB?: number;
}

export function describeNodeVolume(runId: string, node: NodeId): Volume {
  return { name: `splitbrain-${runId}-${node}`, labels: labelsFor(runId, node) };
}

/** Creates the volume on a directory of the engine's machine. Removing the volume leaves that directory alone. */
export async function createVolumeAt(
  engine: DockerEngine,
  { name, labels }: Volume,
  path: string,
): Promise<void> {
  const DriverOpts = { type: 'none', o: 'bind', device: path };
  await createVolume(engine, { Name: name, Labels: labels, DriverOpts });
}

/**
 * Creates the missing volumes of a container's mounts. Engines do that themselves, but Podman then drops the labels and
 * the size, and no clean-up would find the volume.
 */
export async function createVolumes(engine: DockerEngine, mounts: Docker.MountConfig = []): Promise<void> {
  for (const { Source: Name, VolumeOptions: options } of mounts)
    if (options !== undefined)
      await createVolume(engine, { Name, Labels: options.Labels, DriverOpts: options.DriverConfig.Options });
}

/** Leaves an existing volume as it is. */
async function createVolume(engine: DockerEngine, volume: Docker.VolumeCreateOptions): Promise<void> {
  try {
    await engine.ask(`create the volume ${volume.Name}`, (docker) => docker.createVolume(volume));
  } catch (error) {
    // Podman refuses the slower of two requests that create the same volume at once.
    if (!(error instanceof EngineError && error.reason.includes('already exists'))) throw error;
  }
}

/** The mount for a container. `createVolumes` makes its volume. */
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
