/** Puts into a node's log what one start of its program prints, and what it writes with an SDK of Antithesis. */
import type { OutputLog } from '../output-log.ts';
import type { GuestFiles } from './guest/files.ts';
import type { Guest, Watch } from './guest/guest.ts';
import { EPOLL, OPEN } from './guest/linux.ts';
import type { NodeRoot } from './root.ts';

/** It must be a regular file, because the SDK for Go accepts nothing else. */
export const SDK_FILE = '/.splitbrain-assertions.jsonl';
const FILE_MODIFIED = 2;

export class ProgramOutput {
  readonly #guest: Guest;
  readonly #files: GuestFiles;
  readonly #log: OutputLog;
  readonly #lines: ReturnType<OutputLog['createReader']>;
  readonly #sdkFile: number;
  readonly #watches: Watch[] = [];
  #pipe = -1;
  #sdkOffset = 0;

  /** Call before the program starts. */
  constructor(guest: Guest, files: GuestFiles, root: NodeRoot, log: OutputLog) {
    this.#guest = guest;
    this.#files = files;
    this.#log = log;
    this.#lines = log.createReader();
    const changes = guest.call('inotify_init', OPEN.nonblock | OPEN.cloexec);
    this.#sdkFile = root.enter(() => {
      const file = files.open(SDK_FILE, OPEN.create);
      guest.call('chmod', SDK_FILE, 0o666);
      guest.call('inotify_add_watch', changes, SDK_FILE, FILE_MODIFIED);
      return file;
    });
    log.assertions.follow((hasExited) => this.#takeAssertions(hasExited), false);
    const readAssertions = (): void => {
      guest.read(changes);
      void log.assertions.read(false);
    };
    this.#watches.push(guest.watch(changes, EPOLL.in, readAssertions));
  }

  follow(pipe: number): void {
    this.#pipe = pipe;
    const watch = this.#guest.watch(pipe, EPOLL.in, () => {
      // A program may close its output, and go on.
      if (this.#readOutput() === 0) watch.close();
    });
    this.#watches.push(watch);
  }

  /** Call when all processes are gone. */
  close(): void {
    while (this.#readOutput() > 0);
    this.#lines.end();
    void this.#log.assertions.read(true);
    for (const watch of this.#watches) watch.close();
    this.#guest.tryCall('close', this.#sdkFile);
  }

  /** Returns the number of bytes, or a negative error number. */
  #readOutput(): number {
    const bytes = this.#guest.read(this.#pipe);
    if (typeof bytes === 'number') return bytes;
    if (bytes.length === 0) this.#pipe = -1;
    this.#lines.write(bytes);
    return bytes.length;
  }

  #takeAssertions(hasExited: boolean): string[] {
    // A second process of the node has emptied the file.
    if (this.#files.readSize(this.#sdkFile) < this.#sdkOffset) this.#sdkOffset = 0;
    const bytes = this.#files.readFrom(this.#sdkFile, this.#sdkOffset);
    const end = hasExited ? bytes.length : bytes.lastIndexOf('\n') + 1;
    this.#sdkOffset += end;
    return bytes.toString('utf8', 0, end).split('\n');
  }
}
