/**
 * Puts the assertions of a program that uses an Antithesis SDK into its node's log. They come from the SDK's file, or
 * from the program's output where splitbrain cannot choose that file. They have no times, so the file is polled.
 */
import { UNREADABLE } from '../../history/assertions.ts';
import { isWhole } from './file.ts';
import { describeUnreadable, type SdkEntry, SdkTranslator } from './format.ts';

const POLL_MS = 100;

/**
 * Returns the new lines of the SDK's file. The last item is the text behind the last line break, which may come again.
 * `hasExited`: no further lines will come.
 */
export type AssertionSource = (hasExited: boolean) => readonly string[] | Promise<readonly string[]>;

export class AssertionReader {
  readonly #log: (entry: SdkEntry) => void;
  readonly #fail: (error: unknown) => void;
  /** What the current process has logged. A program may write the format itself, and repeat its lines. */
  readonly #logged = new Set<string>();
  #translator = new SdkTranslator();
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
    this.#translator = new SdkTranslator();
    this.#readAt = Date.now();
  }

  /**
   * Logs the assertions in a line of the program's output. Returns the text that is not from an SDK.
   *
   * @param since the earliest time at which the line may have been written, unless that is now
   */
  takeLine(line: string, since?: number): string {
    const { entries, rest } = this.#translator.translate(line);
    for (const entry of entries) this.#logOnce(entry, since);
    return rest;
  }

  /** Reads from the source until `read(true)`. Without `isPolled`, only each call of `read` does. */
  follow(source: AssertionSource, isPolled = true): void {
    this.#source = source;
    clearTimeout(this.#timer);
    const poll = async (): Promise<void> => {
      await this.#read({ hasExited: false, isFinal: false });
      if (this.#source === source) this.#timer?.refresh();
    };
    this.#timer = isPolled ? setTimeout(() => void poll(), POLL_MS).unref() : undefined;
  }

  /**
   * Reads at an exit or at the end of a run, when each record must be whole. If the source is synchronous, its lines
   * are in the log before this method returns. Never rejects.
   */
  read(hasExited: boolean): Promise<void> {
    return this.#read({ hasExited, isFinal: true });
  }

  async #read({ hasExited, isFinal }: Readonly<Record<'hasExited' | 'isFinal', boolean>>): Promise<void> {
    const source = this.#source;
    if (source === undefined) return;
    const since = this.#readAt;
    this.#readAt = Date.now();
    if (hasExited) this.#stop();
    try {
      const result = source(hasExited);
      const lines = result instanceof Promise ? await result : result;
      for (const [place, line] of lines.entries()) {
        const { entries, rest } = this.#translator.translate(line);
        // Only an SDK writes to this file, so any other text is what is left of a record.
        if (!isWhole(line) || !isWhole(rest)) entries.push(describeUnreadable(line));
        const mayGrow = !isFinal && place === lines.length - 1;
        for (const entry of entries) if (!mayGrow || entry.event !== UNREADABLE) this.#logOnce(entry, since);
      }
    } catch (error) {
      this.#stop();
      this.#fail(error);
    }
  }

  #logOnce(entry: SdkEntry, since: number | undefined): void {
    const { name, held } = entry.fields;
    const key = JSON.stringify([entry.event, name, held]);
    const fields = held === false && since !== undefined ? { ...entry.fields, since } : entry.fields;
    if (!this.#logged.has(key)) this.#log({ ...entry, fields });
    this.#logged.add(key);
  }

  #stop(): void {
    clearTimeout(this.#timer);
    this.#source = undefined;
  }
}
