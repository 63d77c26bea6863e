/**
 * Puts the assertions of a program that uses an Antithesis SDK into its node's log. They come from the SDK's file, or
 * from the program's output where splitbrain cannot choose that file. They have no times, so the file is polled.
 */
import { type SdkEntry, translateSdkLine } from './format.ts';

const POLL_MS = 100;

/** Returns the new lines of the SDK's file. `hasExited`: no further lines will come. */
export type AssertionSource = (hasExited: boolean) => readonly string[] | Promise<readonly string[]>;

export class AssertionReader {
  readonly #log: (entry: SdkEntry) => void;
  readonly #fail: (error: unknown) => void;
  /** What the current process has logged. A program may write the format itself, and repeat its lines. */
  readonly #logged = new Set<string>();
  #source: AssertionSource | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** When the source was last read, or else the program was started. */
  #readAt = 0;

  /** @param fail gets an error of the source, after which a violation may be missing */
  constructor(log: (entry: SdkEntry) => void, fail: (error: unknown) => void) {
    this.#log = log;
    this.#fail = fail;
  }

  /** Call at each start of the program. */
  reset(): void {
    this.#logged.clear();
    this.#readAt = Date.now();
  }

  /**
   * Logs the assertion in this line, if it has one. Returns false unless an SDK has written the line.
   *
   * @param since the earliest time at which the line may have been written, unless that is now
   */
  takeLine(line: string, since?: number): boolean {
    const entries = translateSdkLine(line);
    for (const entry of entries ?? []) {
      const { name, held } = entry.fields;
      const key = JSON.stringify([entry.event, name, held]);
      const fields = held === false && since !== undefined ? { ...entry.fields, since } : entry.fields;
      if (!this.#logged.has(key)) this.#log({ ...entry, fields });
      this.#logged.add(key);
    }
    return entries !== undefined;
  }

  /** Reads from the source until `read(true)`. Without `isPolled`, only each call of `read` does. */
  follow(source: AssertionSource, isPolled = true): void {
    this.#source = source;
    clearTimeout(this.#timer);
    const poll = async (): Promise<void> => {
      await this.read(false);
      if (this.#source === source) this.#timer?.refresh();
    };
    this.#timer = isPolled ? setTimeout(() => void poll(), POLL_MS).unref() : undefined;
  }

  /** If the source is synchronous, its lines are in the log before this method returns. Never rejects. */
  async read(hasExited: boolean): Promise<void> {
    const source = this.#source;
    if (source === undefined) return;
    const since = this.#readAt;
    this.#readAt = Date.now();
    if (hasExited) this.#stop();
    try {
      const lines = source(hasExited);
      for (const line of lines instanceof Promise ? await lines : lines) this.takeLine(line, since);
    } catch (error) {
      this.#stop();
      this.#fail(error);
    }
  }

  #stop(): void {
    clearTimeout(this.#timer);
    this.#source = undefined;
  }
}
