/**
 * Writes `trace.jsonl`, the list of all events of a simulated run, such as messages and timers.
 *
 * Each entry is serialised or copied at once, because the run may later mutate the messages in it. A write error is
 * reported only by `close`, because an observer must not throw into the run that it observes.
 */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { HarnessError, messageOf } from '../base/errors.ts';
import { hideInJson } from '../base/secrets/hide.ts';
import type { SimEntry, SimObserver } from '../simulator/observer.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { assertSimulated } from '../simulator/cluster.ts';

/** Text is buffered up to this length, so that a run with millions of events makes few system calls. */
const BUFFER_LENGTH_MAX = 64 * 1024;

export class TraceWriter implements SimObserver {
  readonly #path: string;
  readonly #descriptor: number;
  /**
   * The entries from while the nodes boot. They wait for `begin`, because times in the trace are relative to the start
   * of the test. Undefined after `begin`.
   */
  #bootEntries: SimEntry[] | undefined = [];
  #testStartNs = 0;
  #buffer = '';
  /** The message of the first write error. Nothing is written after an error. */
  #writeError: string | undefined;

  constructor(path: string) {
    this.#path = path;
    try {
      this.#descriptor = openSync(path, 'w');
    } catch (error) {
      throw new HarnessError(`cannot write ${path}: ${messageOf(error)}`, { cause: error });
    }
  }

  /** Call this before the cluster starts. */
  observe(cluster: Cluster): void {
    assertSimulated(cluster);
    cluster.world.observer = this;
  }

  note(entry: SimEntry): void {
    if (this.#bootEntries === undefined) this.#append(entry);
    else this.#bootEntries.push(structuredClone(entry));
  }

  /** Marks the start of the test. `nowNs`, by the cluster's clock, becomes time 0 of the trace. */
  begin(nowNs: number): void {
    this.#testStartNs = nowNs;
    const bootEntries = this.#bootEntries ?? [];
    this.#bootEntries = undefined;
    for (const entry of bootEntries) this.#append(entry);
  }

  close(): void {
    // If the test never began, the entries keep the times of the cluster's clock.
    if (this.#bootEntries !== undefined) this.begin(0);
    this.#flush();
    closeSync(this.#descriptor);
    if (this.#writeError !== undefined)
      throw new HarnessError(`cannot write ${this.#path}: ${this.#writeError}`);
  }

  #append({ time, ...entry }: SimEntry): void {
    this.#buffer += `${JSON.stringify({ time: time - this.#testStartNs, ...entry })}\n`;
    if (this.#buffer.length >= BUFFER_LENGTH_MAX) this.#flush();
  }

  #flush(): void {
    const text = this.#buffer;
    this.#buffer = '';
    if (this.#writeError !== undefined) return;
    try {
      writeFileSync(this.#descriptor, hideInJson(text));
    } catch (error) {
      this.#writeError = messageOf(error);
    }
  }
}
