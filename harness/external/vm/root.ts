/**
 * A node's root directory, which is laid out as in a container: its image with a writable layer on top, its disk at the
 * data directory, its volumes and its files.
 */
import { posix } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import type { GuestDisk } from './disk.ts';
import type { GuestFiles, Owner } from './guest/files.ts';
import type { Guest } from './guest/guest.ts';
import { NODE_DEVICES } from './guest/layout.ts';
import type { NodeImage } from './images/machine.ts';

const MOUNT = { bind: 4096 };

export interface Account extends Owner {
  readonly groups: readonly number[];
  readonly home: string;
}

export interface RootPlan {
  /** A directory of the guest that does not exist yet. */
  readonly directory: string;
  readonly image: NodeImage;
  /** Returns the directory at which the window with this number is mounted. */
  readonly mountWindow: (window: number) => string;
  readonly disk: GuestDisk;
  readonly data: string;
  /** The content of /etc/hosts. */
  readonly hosts: string;
}

export class NodeRoot {
  readonly account: Account;
  /** As the agent sees it. */
  readonly path: string;
  readonly #guest: Guest;
  readonly #files: GuestFiles;
  readonly #plan: RootPlan;

  constructor(guest: Guest, files: GuestFiles, plan: RootPlan) {
    const { directory, image, mountWindow } = plan;
    this.#guest = guest;
    this.#files = files;
    this.#plan = plan;
    this.path = `${directory}/root`;
    for (const name of ['root', 'upper', 'work']) files.makeDirectory(`${directory}/${name}`);
    const layers = `lowerdir=${mountWindow(image.window)},upperdir=${directory}/upper,workdir=${directory}/work`;
    guest.call('mount', 'overlay', this.path, 'overlay', 0, layers);
    this.account = this.enter(() => this.#findAccount());
    this.enter(() => {
      for (const path of ['/etc', '/proc', '/sys', '/dev', image.workingDirectory]) files.makeDirectory(path);
      guest.tryCall('unlink', '/etc/hosts');
      files.write('/etc/hosts', plan.hosts);
      if (!files.exists('/tmp')) files.makeDirectory('/tmp');
      guest.call('chmod', '/tmp', 0o1777);
      for (const path of ['/proc', '/sys']) this.#bind(path, path);
      this.#bind(NODE_DEVICES, '/dev');
      guest.call('mount', 'shm', '/dev/shm', 'tmpfs', 0, 0);
    });
    this.attachDisk();
  }

  /**
   * The agent's absolute paths in `work` begin at the node's root, where the image's links lead to the right places.
   * Relative paths still begin at the guest's root.
   */
  enter<T>(work: () => T): T {
    const outside = this.#files.open('/');
    this.#guest.call('chroot', this.path);
    try {
      return work();
    } finally {
      this.#guest.tryCall('fchdir', outside);
      this.#guest.tryCall('chroot', '.');
      this.#guest.tryCall('close', outside);
    }
  }

  /** Turns a path of the agent into the node's own. Undefined if it lies outside this root. */
  findInside(path: string): string | undefined {
    return `${path}/`.startsWith(`${this.path}/`) ? path.slice(this.path.length) || '/' : undefined;
  }

  /** Also mounts the volumes, which may lie inside the data directory. */
  attachDisk(): void {
    const { disk, data, image, mountWindow } = this.#plan;
    this.#files.makeDirectory(disk.data, this.account);
    const volumes = image.volumes.map((volume) => ({
      ...volume,
      source: mountWindow(volume.window) + volume.source,
    }));
    this.enter(() => {
      this.#files.makeDirectory(data);
      this.#bind(disk.data, data);
      for (const { source, target, isDirectory } of volumes) {
        this.#files.makeDirectory(isDirectory ? target : posix.dirname(target));
        if (!this.#files.exists(target)) this.#files.write(target, '');
        this.#bind(source, target);
      }
    });
  }

  detachDisk(): void {
    const { data, image } = this.#plan;
    const targets = [data, ...image.volumes.map(({ target }) => target)];
    this.enter(() => targets.reverse().forEach((target) => this.#guest.call('umount', target, 0)));
  }

  /** @param files by absolute path */
  writeFiles(files: Readonly<Record<string, string | Uint8Array>>): void {
    this.enter(() => {
      for (const [path, content] of Object.entries(files)) {
        this.#files.makeDirectory(posix.dirname(path), this.account);
        this.#files.write(path, content);
        this.#files.changeOwner(path, this.account);
        const isScript = Buffer.from(content.slice(0, 2)).toString() === '#!';
        if (isScript) this.#guest.call('chmod', path, 0o755);
      }
    });
  }

  /** Call within `enter`. The source is made relative, so that it is a path of the guest and not of the node. */
  #bind(source: string, target: string): void {
    this.#guest.call('mount', `.${source}`, target, 0, MOUNT.bind, 0);
  }

  /** Resolves `user` or `user:group` as Docker does. */
  #findAccount(): Account {
    const { user: given } = this.#plan.image;
    if (given === '') return { uid: 0, gid: 0, groups: [], home: '/root' };
    const readRows = (path: string): string[][] => {
      const lines = this.#files.exists(path) ? this.#files.readText(path).split('\n') : [];
      return lines.map((line) => line.split(':'));
    };
    const find = (rows: string[][], key: string): string[] | undefined =>
      rows.find(([name, , number]) => name === key || number === key);
    const [user, group = ''] = given.split(':');
    const groupRows = readRows('/etc/group');
    // The columns of /etc/passwd are name, password, uid, gid, comment and home.
    const [name = '', , uid = user, ownGid = '0', , home = '/'] = find(readRows('/etc/passwd'), user) ?? [];
    const gid = group === '' ? ownGid : (find(groupRows, group)?.[2] ?? group);
    if (!/^\d+:\d+$/.test(`${uid}:${gid}`))
      throw new UsageError(
        `system.user: the image has no user or group ${JSON.stringify(given)}; give numbers instead`,
      );
    const memberships = groupRows.filter(
      ([, , , members = '']) => name !== '' && members.split(',').includes(name),
    );
    return { uid: Number(uid), gid: Number(gid), groups: memberships.map(([, , id]) => Number(id)), home };
  }
}
