/** Reports what a node has just done to the files on its disk (fanotify(7)). */
import { posix } from 'node:path';
import type { GuestFiles } from '../guest/files.ts';
import type { Guest } from '../guest/guest.ts';
import { EPOLL, OPEN } from '../guest/linux.ts';

const VERBS = { created: 0x100, wrote: 0x2, renamed: 0x80, removed: 0x200 };
const ON_DIRECTORIES = 0x4000_0000;
/** FAN_CLOEXEC, FAN_NONBLOCK and FAN_REPORT_DFID_NAME */
const GROUP_FLAGS = 0xc03;
const MARK = { add: 0x101, remove: 0x102 };
/** `struct fanotify_event_metadata`, then a header, the id of the file system and a `struct file_handle` */
const EVENT = { mask: 8, pid: 20, handle: 36, handleHeaderBytes: 8 };
const AGENT_PID = 1;

export type FileVerb = keyof typeof VERBS;

export class FileEvents {
  readonly #guest: Guest;
  readonly #files: GuestFiles;
  readonly #data: string;
  readonly #group: number;
  /** By their handles. */
  readonly #directories = new Map<string, string>();
  #reportsWrites = false;
  #isOn = false;

  /** @param onEvent gets the file relative to `data`; of a rename, it gets the new name */
  constructor(
    guest: Guest,
    files: GuestFiles,
    data: string,
    onEvent: (verb: FileVerb, file: string) => void,
  ) {
    this.#guest = guest;
    this.#files = files;
    this.#data = data;
    this.#group = guest.call('fanotify_init', GROUP_FLAGS, OPEN.read);
    guest.watch(this.#group, EPOLL.in, () => {
      const events = guest.read(this.#group);
      if (typeof events === 'number' || !this.#isOn) return;
      for (let at = 0; at < events.length; at += events.readUInt32LE(at)) {
        const event = events.subarray(at);
        if (event.readInt32LE(EVENT.pid) === AGENT_PID) continue;
        const has = (bits: number): boolean => (event.readUInt32LE(EVENT.mask) & bits) === bits;
        // A directory keeps its handle under a new name.
        if (has(VERBS.renamed | ON_DIRECTORIES)) this.#directories.clear();
        const file = this.#findFile(event);
        for (const [verb, bit] of Object.entries(VERBS)) if (has(bit)) onEvent(verb as FileVerb, file);
      }
    });
  }

  /** Call before each start of the node, because a power loss mounts the disk anew. */
  begin(): void {
    this.#isOn = true;
    this.#directories.clear();
    const writes = this.#reportsWrites ? VERBS.wrote : 0;
    this.#mark(MARK.add, VERBS.created | VERBS.renamed | VERBS.removed | ON_DIRECTORIES | writes);
  }

  /** Call before the disk is held, because a look at a directory could then wait for ever. */
  end(): void {
    this.#isOn = false;
  }

  /** Writes are many, and each report costs time. */
  reportWrites(isWanted: boolean): void {
    if (isWanted !== this.#reportsWrites) this.#mark(isWanted ? MARK.add : MARK.remove, VERBS.wrote);
    this.#reportsWrites = isWanted;
  }

  #mark(change: number, mask: number): void {
    this.#guest.tryCall('fanotify_mark', this.#group, change, mask, 0, this.#data);
  }

  #findFile(event: Buffer): string {
    const nameOffset = EVENT.handle + EVENT.handleHeaderBytes + event.readUInt32LE(EVENT.handle);
    const handle = event.subarray(EVENT.handle, nameOffset);
    const directory = this.#directories.getOrInsertComputed(handle.toString('hex'), () =>
      this.#findDirectory(handle),
    );
    return posix.join(directory, event.toString('utf8', nameOffset, event.indexOf(0, nameOffset)));
  }

  /** Empty if the directory is gone. */
  #findDirectory(handle: Buffer): string {
    const directory = this.#files.withFile(this.#data, OPEN.read, (mount) =>
      this.#guest.tryCall('open_by_handle_at', mount, handle, OPEN.cloexec),
    );
    if (directory < 0) return '';
    const path = this.#files.readLink(`/proc/self/fd/${directory}`);
    this.#guest.tryCall('close', directory);
    return posix.relative(this.#data, path);
  }
}
