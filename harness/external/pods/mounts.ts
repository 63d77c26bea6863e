/** The mounts of a pod in the engine's terms. Every volume carries the run's label, and is removed with the run. */
import type Docker from 'dockerode';
import { labelsFor } from '../../platform/docker/labels.ts';
import { volumeMount, describeNodeVolume, type Volume } from '../../platform/docker/volumes.ts';
import { isFile } from './copy.ts';
import type { Mount, PodSpec } from './spec.ts';

export function findDataVolume({ id, data, mounts = [] }: PodSpec, runId: string): Volume | undefined {
  if (data === undefined) return undefined;
  const given = mounts.find(({ target }) => target === data);
  if (given === undefined) return describeNodeVolume(runId, id);
  return 'name' in given ? sharedVolume(runId, given.name) : undefined;
}

export function listMounts({ id, data, mounts = [] }: PodSpec, runId: string): Docker.MountSettings[] {
  const given = mounts.flatMap((mount) => translateMount(mount, runId) ?? []);
  if (data === undefined || given.some(({ Target }) => Target === data)) return given;
  return [withImageFiles(volumeMount(describeNodeVolume(runId, id), data)), ...given];
}

function translateMount(mount: Mount, runId: string): Docker.MountSettings | undefined {
  const { target } = mount;
  switch (mount.type) {
    case 'volume':
      return {
        ...withImageFiles(volumeMount(sharedVolume(runId, mount.name), target)),
        ReadOnly: mount.readOnly,
      };
    case 'copy':
      return isFile(mount.source) ? undefined : volumeMount(sharedVolume(runId, mount.name), target);
    case 'bind':
      return { Type: 'bind', Source: mount.source, Target: target, ReadOnly: true };
  }
}

function sharedVolume(runId: string, name: string): Volume {
  return { name: `splitbrain-${runId}.shared-${name}`, labels: labelsFor(runId) };
}

function withImageFiles(mount: Docker.MountSettings): Docker.MountSettings {
  return { ...mount, VolumeOptions: mount.VolumeOptions && { ...mount.VolumeOptions, NoCopy: false } };
}
