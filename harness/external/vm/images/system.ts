/**
 * The guest's own system: a kernel and a few tools from Debian's packages, this process's Node, and the agent.
 *
 * The packages are only unpacked, which needs no root. An installed kernel would change how this machine boots. They
 * are from one release of Debian on every machine, and stay in the cache, so that an upgrade of this machine changes no
 * run.
 */
import { copyFileSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { HarnessError, messageOf } from '../../../base/errors.ts';
import { moduleBeside } from '../../../base/module-url.ts';
import { bundleScript } from '../../../platform/bundle.ts';
import type { BuildWatch } from '../../../platform/image/build.ts';
import { INIT, MODULES, createSetup } from '../guest/layout.ts';
import { type Entry, type Recipe, provide } from './cache.ts';
import { addTree, listLibraries } from './host-files.ts';
import { type ImageFacts, type Members, fingerprint, hashFile, runTool, squashMembers } from './squash.ts';

export const SUITE = 'bookworm';
export const KERNEL_FILE = 'kernel';
export const INITRAMFS_FILE = 'initramfs';
const PACKAGES = ['linux-image-cloud-amd64', 'busybox-static', 'iproute2', 'e2fsprogs', 'dmsetup'];
/** What the scripts of layout.ts need from the packages, besides the modules. */
const TOOLS = ['bin/busybox', 'bin/ip', 'sbin/tc', 'sbin/mke2fs', 'sbin/dmsetup'];
const LIBRARY_DIRECTORIES = ['lib64', 'lib/x86_64-linux-gnu', 'usr/lib/x86_64-linux-gnu'];
/** With one thread, no garbage collector or compiler wakes up between the nodes' threads. */
const NODE_FLAGS = '--experimental-ffi --no-warnings --single-threaded --no-flush-bytecode';

interface PackageFacts {
  /** Its release and its hash. */
  readonly kernel: string;
}

export function providePackages(watch: BuildWatch): Promise<Entry<PackageFacts>> {
  const build = async (directory: string): Promise<PackageFacts> => {
    const root = join(directory, 'root');
    const flags = [`--mode=${process.getuid?.() === 0 ? 'root' : 'chrootless'}`, '--variant=extract'];
    await runTool(['mmdebstrap', ...flags, `--include=${PACKAGES.join()}`, SUITE, root], watch).catch(
      (error: unknown) => {
        throw new HarnessError(
          `cannot get the guest's kernel from Debian's package mirror: ${messageOf(error)}`,
        );
      },
    );
    const [kernel] = globSync('boot/vmlinuz-*', { cwd: root }).map((path) => join(root, path));
    copyFileSync(kernel, join(directory, KERNEL_FILE));
    for (const unused of ['boot', 'usr/share', 'var']) rmSync(join(root, unused), { recursive: true });
    return {
      kernel: `${basename(kernel).replace('vmlinuz-', '')} ${await hashFile(join(directory, KERNEL_FILE))}`,
    };
  };
  return provide(
    { kind: 'packages', inputs: [SUITE, PACKAGES], doing: "downloading the guest's kernel (once)", build },
    watch,
  );
}

export async function provideSystem(packages: string, watch: BuildWatch): Promise<Entry<ImageFacts>> {
  const root = join(packages, 'root');
  const members: Members = new Map();
  for (const name of ['dev', 'proc', 'sys', 'run']) members.set(`/${name}`, { type: 'directory' });
  members.set('/var/run', { type: 'link', to: '/run' });
  for (const path of [...TOOLS, ...LIBRARY_DIRECTORIES])
    addTree(members, join(root, path), `/${path}`, { keepsLinks: true });
  // Node gets the libraries and the dynamic linker of this machine, which may be newer than those of the packages.
  const libraries = listLibraries([process.execPath]).found;
  for (const path of libraries) addTree(members, path, `/node/${basename(path)}`);
  addTree(members, process.execPath, '/node/node');
  const linker = `/node/ld-linux-x86-64.so.2 --library-path /node`;
  const bundle = await bundleScript(moduleBeside(import.meta.url, '../guest/agent-main'));
  // Its comments have the paths of this installation.
  members.set('/agent.mjs', { type: 'text', text: bundle.replaceAll(/^\/\/.*\n/gm, '') });
  members.set('/setup', { type: 'text', text: createSetup(`${linker} /node/node ${NODE_FLAGS} /agent.mjs`) });
  const recipe: Recipe<ImageFacts> = {
    kind: 'system',
    inputs: [packages, INIT, fingerprint(members)],
    doing: "building the guest's system (once)",
    async build(directory) {
      const initramfs = join(directory, INITRAMFS_FILE);
      writeFileSync(initramfs, createInitramfs(root));
      const { hash, windowBytes } = await squashMembers(members, directory, watch.signal);
      return { hash: `${hash} ${await hashFile(initramfs)}`, windowBytes };
    },
  };
  return provide(recipe, watch);
}

const MODE = { program: 0o100755, directory: 0o40755 };

function createInitramfs(root: string): Buffer {
  const paths = new Map(globSync('lib/modules/**/*.ko', { cwd: root }).map((path) => [basename(path), path]));
  const modules = MODULES.map((module) => `${module.split(' ')[0]}.ko`).map((name) => {
    const path = paths.get(name);
    if (path === undefined) throw new HarnessError(`Debian's kernel has no module ${name}`);
    return packCpioEntry(name, MODE.program, readFileSync(join(root, path)));
  });
  return Buffer.concat([
    packCpioEntry('init', MODE.program, Buffer.from(INIT)),
    packCpioEntry('busybox', MODE.program, readFileSync(join(root, 'bin/busybox'))),
    ...['dev', 'root'].map((name) => packCpioEntry(name, MODE.directory)),
    ...modules,
    packCpioEntry('TRAILER!!!', 0),
  ]);
}

/** The kernel's format "newc", with zeros for the inode, the owner, the time and the devices. */
function packCpioEntry(name: string, mode: number, content = Buffer.alloc(0)): Buffer {
  const fields = [0, mode, 0, 0, 1, 0, content.length, 0, 0, 0, 0, name.length + 1, 0];
  const header = `070701${fields.map((field) => field.toString(16).padStart(8, '0')).join('')}${name}\0`;
  const pad = (bytes: Buffer): Buffer => Buffer.concat([bytes], Math.ceil(bytes.length / 4) * 4);
  return Buffer.concat([pad(Buffer.from(header)), pad(content)]);
}
