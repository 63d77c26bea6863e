/** What a machine needs for guests, and which QEMU it has. */
import { existsSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import type { Availability } from '../../cluster/cluster.ts';
import type { Package } from '../../platform/apt.ts';
import { findOnPath } from '../../platform/executable.ts';
import { hashOf } from '../../platform/image/build.ts';
import { runCommand } from '../../platform/run-command.ts';
import { QEMU } from './guest/qemu.ts';
import { hashFile } from './images/squash.ts';

const PACKAGES = {
  [QEMU]: 'qemu-system-x86',
  mksquashfs: 'squashfs-tools',
  sqfstar: 'squashfs-tools',
  fakeroot: 'fakeroot',
  mmdebstrap: 'mmdebstrap',
  newuidmap: 'uidmap',
  setpriv: 'util-linux',
};
const KEYRING = { path: '/usr/share/keyrings/debian-archive-keyring.gpg', name: 'debian-archive-keyring' };
/** The guest runs these before its kernel. They come from other packages than QEMU. */
const FIRMWARE = ['bios-256k.bin', 'linuxboot_dma.bin', 'kvmvapic.bin'];
const ASK_MS = 10_000;

/** Why no package can help. */
export function findVmObstacle(): string | undefined {
  if (process.platform !== 'linux' || process.arch !== 'x64') return 'a guest needs Linux on x86-64';
  return isBuiltin('node:ffi')
    ? undefined
    : `this Node (${process.version}) lacks node:ffi; use the latest Node 26`;
}

export function listMissingPackages(): Package[] {
  const isNeeded = (program: string): boolean => program !== 'newuidmap' || process.getuid?.() !== 0;
  const missing = Object.entries(PACKAGES).filter(([program]) => isNeeded(program) && !findOnPath(program));
  const names = [...missing.map(([, name]) => name), ...(existsSync(KEYRING.path) ? [] : [KEYRING.name])];
  return [...new Set(names)].map((name) => ({ name }));
}

export async function probeMachine(): Promise<Availability> {
  const obstacle = findVmObstacle();
  if (obstacle !== undefined) return { available: false, detail: obstacle, remedy: 'use another runtime' };
  const missing = listMissingPackages().map(({ name }) => name);
  if (missing.length === 0) return { available: true, detail: `QEMU ${await describeQemu()}` };
  const detail = `the packages ${missing.join(', ')} are missing`;
  return { available: false, detail, remedy: 'run `npx splitbrain doctor --install --vm`' };
}

let described: Promise<string> | undefined;

/** Its version with that of its package, and a hash of its firmware. */
export function describeQemu(): Promise<string> {
  const ask = async (...flags: string[]): Promise<string[]> =>
    (await runCommand(QEMU, flags, { timeoutMs: ASK_MS })).output.split('\n');
  return (described ??= Promise.all([ask('--version'), ask('-L', 'help')]).then(
    async ([[version], directories]) => {
      const files = FIRMWARE.flatMap(
        (name) => directories.map((path) => join(path, name)).find(existsSync) ?? [],
      );
      return `${version.replace(/^.*?version /, '')} ${hashOf(await Promise.all(files.map(hashFile)))}`;
    },
  ));
}
