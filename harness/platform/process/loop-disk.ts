/**
 * A disk that can lose power: ext4 on a loop device. The device's image has only what the kernel has written out, so a
 * copy of the image is the disk after a power failure. `cut` mounts that copy, which replays the journal as a reboot
 * would, and puts its files in place of the live ones. The *canary* is a file that shows whether unsynced writes were
 * lost.
 *
 * The live file system is never unmounted, so containers can keep it mounted, and no program sees an I/O error. The
 * directory must come from `RunMarks`, which unmounts it in the end.
 */
import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { eventually } from '../../base/polling.ts';
import { findOnPath } from '../executable.ts';
import { hasCapability } from '../process-table.ts';
import { RunMarks } from './marks.ts';

/** A smaller file system has no room for a journal. */
export const LOOP_MIB_MIN = 16;
/** The image is sparse, so nothing has to be zeroed. */
const FORMAT = '-q -F -b 4096 -I 256 -m 0 -J size=4 -E nodiscard,lazy_itable_init,lazy_journal_init'.split(
  ' ',
);
/** By default, ext4 commits every 5 s, and flushes a file that replaces another. No program may rely on either. */
const MOUNT = ['-t', 'ext4', '-o', 'loop,commit=3600,noauto_da_alloc,noinit_itable'];
const CANARY = 'canary';
const QUIET_MS_MAX = 60_000;
/** cron and `su` leave the administrator's programs out of PATH. */
const COMMAND = { env: { PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`, LC_ALL: 'C' } };

export class LoopDisk {
  /** The program's directory. `lost+found` and the canary lie beside it. */
  readonly data: string;
  readonly #directory: string;
  readonly #image: string;
  readonly #live: string;
  /** The kernel's counters of the loop device. */
  readonly #counters: string;
  /** The canary's content at the last flush. Empty before the first. */
  #syncedCanary = '';

  /** Makes and mounts the disk. Call `flush` before the first cut. */
  constructor(directory: string, sizeMiB: number) {
    this.#directory = directory;
    this.#image = join(directory, 'image');
    this.#live = join(directory, 'live');
    this.data = join(this.#live, 'data');
    const run = (command: string, ...args: string[]): string =>
      execFileSync(command, args, { ...COMMAND, stdio: 'pipe', encoding: 'utf8' });
    mkdirSync(this.#live);
    run('mkfs.ext4', ...FORMAT, this.#image, `${sizeMiB}M`);
    run('mount', ...MOUNT, this.#image, this.#live);
    mkdirSync(this.data);
    this.#counters = realpathSync(`/sys/dev/block/${run('mountpoint', '-d', this.#live).trim()}/stat`);
    // Mounting writes the superblock.
    if (this.#countWrites() === 0)
      throw new HarnessError('the kernel does not count the writes of loop devices');
  }

  get hasFiles(): boolean {
    return hasFile(this.data);
  }

  /** Makes everything on the disk durable. */
  async flush(): Promise<void> {
    await run('sync', '-f', this.#live);
    // The canary is synced now and not at the cut, where its commit would save the program's renames too.
    const flag = this.#syncedCanary === '' ? 'w' : 'r+';
    this.#syncedCanary = randomUUID();
    await writeFile(join(this.#live, CANARY), this.#syncedCanary, { flag, flush: true });
  }

  /**
   * Loses what was not synced. The probe is a canary: a synced file that is overwritten just before the kill. Returns
   * false if that write survives, which means that the kernel or a `sync` has flushed the disk meanwhile.
   *
   * @param kill ends all programs that write to the disk. That flushes nothing.
   */
  async cut(kill: () => Promise<void>): Promise<boolean> {
    const copy = join(this.#directory, 'copy');
    const recovered = join(this.#directory, 'after');
    const unsynced = randomUUID();
    await writeFile(join(this.#live, CANARY), unsynced, { flag: 'r+' });
    await kill();
    await this.#copyImage(copy);
    mkdirSync(recovered, { recursive: true });
    await run('mount', ...MOUNT, copy, recovered);
    try {
      removeLostFiles(this.#live, recovered);
      await run('cp', '-a', '--sparse=always', `${recovered}/.`, this.#live);
    } finally {
      await run('umount', '--lazy', recovered);
      await rm(copy);
    }
    const found = await readFile(join(this.#live, CANARY), 'utf8').catch(messageOf);
    if (found !== this.#syncedCanary && found !== unsynced)
      throw new HarnessError(
        `The disk in ${this.#directory} has lost a synced file, ` +
          'so it cannot simulate a power failure correctly. Try a different machine or kernel.',
      );
    await this.flush();
    return found !== unsynced;
  }

  /** A copy during which the kernel wrote would be a state that the disk never had, so it is repeated. */
  async #copyImage(copy: string): Promise<void> {
    const isCopied = async (): Promise<boolean> => {
      const before = this.#countWrites();
      if (before === undefined) return false;
      await run('cp', '--sparse=always', this.#image, copy);
      return this.#countWrites() === before;
    };
    if (!(await eventually(isCopied, { withinMs: QUIET_MS_MAX, everyMs: 20 })))
      throw new HarnessError(
        `A process still writes to ${this.data}, although its node is down. ` +
          'Check for background processes of the node.',
      );
  }

  /** The number of completed writes. Undefined while a request is under way. */
  #countWrites(): number | undefined {
    const [, , , , writes, , , , inFlight] = readFileSync(this.#counters, 'utf8').trim().split(/\s+/);
    return inFlight === '0' ? Number(writes) : undefined;
  }
}

async function run(command: string, ...args: string[]): Promise<void> {
  await promisify(execFile)(command, args, COMMAND).catch((error: unknown) => {
    throw new HarnessError(messageOf(error).trim(), { cause: error });
  });
}

/** Follows no link: one that a container has made could lead anywhere on this machine. */
function hasFile(directory: string): boolean {
  return readdirSync(directory, { withFileTypes: true }).some(
    (entry) => entry.isFile() || (entry.isDirectory() && hasFile(join(directory, entry.name))),
  );
}

/**
 * Removes each entry of `live` unless `recovered` has the same file or directory there. `cp` then overwrites the rest
 * in place, so files keep their identity, by which a flipped bit is found again (cluster/directory.ts).
 */
function removeLostFiles(live: string, recovered: string): void {
  for (const name of readdirSync(live)) {
    const [current, durable] = [live, recovered].map((root) =>
      lstatSync(join(root, name), { throwIfNoEntry: false }),
    );
    const isSame = current !== undefined && current.ino === durable?.ino;
    if (isSame && current.isDirectory() && durable.isDirectory())
      removeLostFiles(join(live, name), join(recovered, name));
    else if (!(isSame && current.isFile() && durable.isFile())) rmSync(join(live, name), { recursive: true });
  }
}

const MAY_MOUNT = 'run `modprobe loop`, or use a machine that allows mounting file systems';

/** Why this machine cannot make such a disk, and the remedy. Mounts nothing, so it misses rare obstacles. */
export function loopDiskObstacle(): string | undefined {
  if (process.platform !== 'linux') return 'it needs loop devices: run splitbrain on Linux, as root';
  // sudo has a PATH of its own, which often lacks the user's Node.js.
  if (process.geteuid?.() !== 0)
    return 'only root may mount a loop device: run sudo env "PATH=$PATH" npx splitbrain …';
  if (!hasCapability('SYS_ADMIN'))
    return (
      'this process is not allowed to mount file systems: ' +
      'run splitbrain outside a container, or in a privileged one'
    );
  if (!existsSync('/dev/loop-control')) return `there is no /dev/loop-control: ${MAY_MOUNT}`;
  const missing = ['mkfs.ext4', 'mount', 'mountpoint'].find((name) => !findOnPath(name, COMMAND.env.PATH));
  return missing && `there is no ${missing}: install e2fsprogs and util-linux`;
}

/** The reason and the remedy, for an error of the constructor of `LoopDisk`. */
export function explainLoopDiskFailure(error: unknown): string {
  const [reason] = ((error as { stderr?: string | null }).stderr ?? messageOf(error)).split('\n');
  return `a loop device could not be mounted (${reason}): ${MAY_MOUNT}`;
}

/** As `loopDiskObstacle`, but finds out for certain, by making a disk. */
export function tryLoopDisk(): string | undefined {
  const obstacle = loopDiskObstacle();
  if (obstacle !== undefined) return obstacle;
  let marks: RunMarks | undefined;
  try {
    marks = new RunMarks(`trial-${randomUUID()}`);
    new LoopDisk(marks.privateDirectory(), LOOP_MIB_MIN);
    return undefined;
  } catch (error) {
    return explainLoopDiskFailure(error);
  } finally {
    marks?.remove();
  }
}
