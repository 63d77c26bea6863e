/**
 * Works on the volume of one node, inside the helper container for disks (disks.ts).
 *
 * A disk is filled with "ballast": a file without a name, which the program can neither see nor remove. The ballast
 * grows into any space that the program frees later.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, constants, mkdirSync, openSync, statfsSync, writeSync } from 'node:fs';
import { messageOf } from '../../base/errors.ts';
import { Directory } from '../../cluster/directory.ts';
import type { DiskProbe } from '../../cluster/probe.ts';
import { serve } from './agent.ts';

/** Linux's O_TMPFILE, for which Node has no constant. */
const NAMELESS = 0o20000000 | constants.O_DIRECTORY | constants.O_WRONLY;
const [PATH, SIZE_MIB] = process.argv.slice(2);
const BALLAST = Buffer.alloc(2 ** 20);
const BLOCK_BYTES = 4096;
const REFILL_MS = 20;
const COPY_ATTEMPTS = 5;

class Disk extends Directory {
  #ballast: { readonly file: number; readonly refill: NodeJS.Timeout } | undefined;

  save(id: number): void {
    mkdirSync(`/saved/${id}`, { recursive: true });
    copy(this.path, `/saved/${id}`);
  }

  load(id: number): void {
    this.withRoom(() => copy(`/saved/${id}`, this.path));
  }

  wipe(): void {
    emptyDirectory(this.path);
  }

  setFull(isFull: boolean): void {
    if (isFull) this.#ballast ??= this.#fill();
    else if (this.#ballast !== undefined) {
      clearInterval(this.#ballast.refill);
      closeSync(this.#ballast.file);
      this.#ballast = undefined;
    }
  }

  tryWrite(): DiskProbe {
    const start = performance.now();
    const file = openSync(this.path, NAMELESS);
    try {
      writeSync(file, 'probe');
      return { written: true, ms: performance.now() - start };
    } catch (error) {
      return { written: false, ms: performance.now() - start, error: messageOf(error) };
    } finally {
      closeSync(file);
    }
  }

  protected override withRoom(write: () => void): void {
    const isFull = this.#ballast !== undefined;
    this.setFull(false);
    try {
      write();
    } finally {
      this.setFull(isFull);
    }
  }

  #fill(): { file: number; refill: NodeJS.Timeout } {
    const { blocks, bsize } = statfsSync(this.path);
    if (blocks * bsize > Math.ceil(Number(SIZE_MIB)) * 2 ** 20)
      throw new Error(
        "cannot fill the node's volume: it has no size limit, so the host's disk would fill up too",
      );
    const file = openSync(this.path, NAMELESS);
    const fill = (): void => {
      // ext4 may refuse a large write although some blocks are free.
      for (const bytes of [BALLAST.length, BLOCK_BYTES]) {
        try {
          for (;;) writeSync(file, BALLAST, 0, bytes);
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
        }
      }
    };
    fill();
    return { file, refill: setInterval(fill, REFILL_MS) };
  }
}

/** Unlike Node's own copy, cp keeps owners and hard links, and needs no space for zeros. */
function copy(from: string, to: string): void {
  for (let attempt = 1; ; attempt++) {
    emptyDirectory(to);
    const { status, stderr } = spawnSync('cp', ['-a', '--sparse=always', `${from}/.`, to], {
      encoding: 'utf8',
    });
    // A running program may remove a file during the copy, which does no harm. If the program replaces a file, cp skips
    // it, so the copy is repeated.
    const errors = stderr.trim().split('\n');
    if (status === 0 || errors.every((line) => line.endsWith('No such file or directory'))) return;
    if (attempt === COPY_ATTEMPTS) throw new Error(errors.join('; '));
  }
}

function emptyDirectory(directory: string): void {
  execFileSync('find', [directory, '-mindepth', '1', '-delete'], { stdio: 'pipe' });
}

export type { Disk };

await serve(new Disk(PATH));
