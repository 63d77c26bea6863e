/**
 * Writes the trace of a simulated run as it happens. Each entry becomes text at once, because the messages in it belong
 * to the run and change later. A write error is reported when the trace is closed: an observer must not throw into the
 * run that it observes.
 */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { HarnessError, messageOf } from '../base/errors.ts';
import type { SimEntry, SimObserver } from '../simulator/observer.ts';

const CHUNK = 1 << 16;

export class TraceWriter implements SimObserver {
  readonly #path: string;
  readonly #file: number;
  /** Entries from before the test. They wait until its start is known, because times are relative to it. */
  #early: SimEntry[] | undefined = [];
  #zero = 0;
  #text = '';
  #failure: string | undefined;

  /** Throws a HarnessError when the file cannot be created. */
  constructor(path: string) {
    this.#path = path;
    try {
      this.#file = openSync(path, 'w');
    } catch (error) {
      throw new HarnessError(`cannot write ${path}: ${messageOf(error)}`, { cause: error });
    }
  }

  note(entry: SimEntry): void {
    if (this.#early === undefined) this.#append(entry);
    else this.#early.push(structuredClone(entry));
  }

  /** The test begins at that time of the cluster, which is time 0 of the trace. */
  begin(now: number): void {
    this.#zero = now;
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const entry of early) this.#append(entry);
  }

  /** Throws a HarnessError when not all of the trace could be written. */
  close(): void {
    if (this.#early !== undefined) this.begin(0);
    this.#flush();
    closeSync(this.#file);
    if (this.#failure !== undefined) throw new HarnessError(`cannot write ${this.#path}: ${this.#failure}`);
  }

  #append({ time, ...entry }: SimEntry): void {
    this.#text += `${JSON.stringify({ time: time - this.#zero, ...entry })}\n`;
    if (this.#text.length >= CHUNK) this.#flush();
  }

  #flush(): void {
    const text = this.#text;
    this.#text = '';
    if (this.#failure !== undefined) return;
    try {
      writeFileSync(this.#file, text);
    } catch (error) {
      this.#failure = messageOf(error);
    }
  }
}
