/** A *machine* is what the guests of one target start from: its roles' images, a kernel, QEMU and a snapshot. */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute, join, posix, resolve } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { BUILD_TIMEOUT_MS, type BuildWatch, hashOf } from '../../../platform/image/build.ts';
import { FIRST_STAGE, type Stage, atStage } from '../../launch.ts';
import { locateImage } from '../../pods/service.ts';
import type { PlacedRole } from '../../roles.ts';
import type { Role } from '../../system.ts';
import { type Hardware, type Window, listFixedFlags } from '../guest/qemu.ts';
import { takeSnapshot } from '../guest/snapshot.ts';
import { listLaunches } from '../launch.ts';
import { describeQemu } from '../requirements.ts';
import { type Entry, provide } from './cache.ts';
import { provideCommandImage } from './command.ts';
import { provideDebianImage } from './debian.ts';
import { provideDockerImage } from './docker.ts';
import { addTree } from './host-files.ts';
import type { Defaults, ProgramFacts } from './program.ts';
import { IMAGE_FILE, type ImageFacts, type Members, fingerprint, squashMembers } from './squash.ts';
import { INITRAMFS_FILE, KERNEL_FILE, providePackages, provideSystem } from './system.ts';

/** The guest takes memory from this machine only as it uses it. */
const MEMORY_MIB = 4096;

type AssignWindow = (entry: Entry<ImageFacts>) => number;

export interface Volume {
  readonly window: number;
  /** Its path in the image of that window. */
  readonly source: string;
  readonly target: string;
  readonly isDirectory: boolean;
}

export interface NodeImage extends Defaults {
  readonly window: number;
  readonly volumes: readonly Volume[];
}

export interface Machine {
  readonly hardware: Hardware;
  /** The directory of the snapshot. */
  readonly snapshot: string;
  readonly setup: { readonly image: string; readonly kernel: string; readonly qemu: string };
  findImage(role: string, stage: Stage): NodeImage;
}

/**
 * @param roles with the target's usual number of nodes
 * @param base the directory at which relative paths start
 */
export async function provideMachine(
  roles: readonly PlacedRole<Role>[],
  base: string,
  watch: BuildWatch,
): Promise<Machine> {
  const packages = await providePackages(watch);
  const system = await provideSystem(packages.directory, watch);
  const entries = new Map<string, Entry<ImageFacts>>([[system.about.hash, system]]);
  // Equal images share a window, whose number is its position in `entries`.
  const assignWindow: AssignWindow = (entry) => {
    entries.getOrInsertComputed(entry.about.hash, () => entry);
    return [...entries.keys()].indexOf(entry.about.hash);
  };
  // For each role: its first image, and then its upgraded one if it has any.
  const images = new Map<string, NodeImage[]>();
  for (const role of roles)
    for (const isUpgraded of role.spec.upgrade === undefined ? [false] : [false, true]) {
      const image = await provideNodeImage({ roles, role, base, isUpgraded }, assignWindow, watch);
      images.getOrInsertComputed(role.name, () => []).push(image);
    }
  const hardware: Hardware = {
    kernel: join(packages.directory, KERNEL_FILE),
    initramfs: join(system.directory, INITRAMFS_FILE),
    memoryMiB: roles.reduce((sum, { spec, nodes }) => sum + (spec.memoryMiB ?? 0) * nodes.length, MEMORY_MIB),
    windows: [...entries.values()].map(({ directory, about }): Window => ({
      file: join(directory, IMAGE_FILE),
      bytes: about.windowBytes,
    })),
  };
  const { kernel } = packages.about;
  const qemu = await describeQemu();
  const boot = [system.about.hash, listFixedFlags(hardware), hardware.windows.map(({ bytes }) => bytes)];
  const build = async (directory: string): Promise<null> => {
    const signal = AbortSignal.any([watch.signal, AbortSignal.timeout(BUILD_TIMEOUT_MS)]);
    await takeSnapshot(hardware, directory, signal);
    return null;
  };
  const doing = 'booting the guest for its snapshot (once, about half a minute)';
  const snapshot = await provide({ kind: 'snapshot', inputs: [kernel, qemu, boot], doing, build }, watch);
  return {
    hardware,
    snapshot: snapshot.directory,
    setup: { image: hashOf([boot, [...entries.keys()], [...images]]), kernel, qemu },
    findImage: (role, { isUpgraded }) => (images.get(role) ?? [])[isUpgraded ? 1 : 0],
  };
}

interface RoleVersion {
  readonly roles: readonly PlacedRole<Role>[];
  readonly role: PlacedRole<Role>;
  readonly base: string;
  readonly isUpgraded: boolean;
}

async function provideNodeImage(
  { roles, role, base, isUpgraded }: RoleVersion,
  assignWindow: AssignWindow,
  watch: BuildWatch,
): Promise<NodeImage> {
  const stage = { ...FIRST_STAGE, isUpgraded };
  const spec = atStage(role.spec, stage);
  const { image, command, user } = spec;
  const field = role.name === '' ? 'system' : `${role.name}: system`;
  let program: Entry<ProgramFacts>;
  // A `command` replaces the entry point of an image, unless the image is built from that command.
  let overrides: Partial<Defaults> = command === undefined ? {} : { entrypoint: [command], args: [] };
  if (image === undefined || (command !== undefined && prefersCommand(spec, command, base))) {
    const words = listLaunches(roles, role, stage).flatMap(({ args = [], env = {} }) => [
      ...args,
      ...Object.values(env),
    ]);
    program = await provideCommandImage({ command: command ?? '', base, words, user, field }, watch);
    overrides = {};
  } else if (typeof image === 'object' && 'debian' in image)
    program = await provideDebianImage(image.debian, watch);
  else program = await provideDockerImage(locateImage(image, base), watch);
  const { defaults } = program.about;
  const window = assignWindow(program);
  const volumes = await provideVolumes(spec, base, field, assignWindow, watch);
  return { ...defaults, ...overrides, user: user ?? defaults.user, window, volumes };
}

/** A program beside the target needs no Docker. Any other command may have another version here than in the image. */
function prefersCommand({ image }: Role, command: string, base: string): boolean {
  const isDebian = typeof image === 'object' && 'debian' in image;
  return !isDebian && command.includes('/') && !isAbsolute(command) && existsSync(resolve(base, command));
}

async function provideVolumes(
  { volumes = {} }: Role,
  base: string,
  field: string,
  assignWindow: AssignWindow,
  watch: BuildWatch,
): Promise<Volume[]> {
  const members: Members = new Map();
  // An outer volume must be mounted before an inner one.
  const mounts = Object.keys(volumes)
    .sort()
    .map((target, at) => {
      const path = resolve(base, volumes[target]);
      if (!existsSync(path)) throw new UsageError(`${field}.volumes: ${path} does not exist`);
      addTree(members, path, `/${at}`, { keepsLinks: true });
      return {
        source: `/${at}`,
        target: posix.resolve('/', target),
        isDirectory: statSync(path).isDirectory(),
      };
    });
  if (mounts.length === 0) return [];
  const build = (directory: string): Promise<ImageFacts> => squashMembers(members, directory, watch.signal);
  const doing = 'building the image of the volumes';
  const image = await provide({ kind: 'volumes', inputs: fingerprint(members), doing, build }, watch);
  const window = assignWindow(image);
  return mounts.map((mount) => ({ ...mount, window }));
}
