/**
 * One pod of the job, as the submitter (`splitbrain suite --kubernetes`) sees it. Deleting a pod deletes its log, so
 * the log is read while the pod runs, and reopened whenever the connection breaks. At the end, an attempt says whether
 * results may have been lost. Lost results could hold a violation, so a replacement pod cannot make up for them.
 */
import { printable } from '../../../base/words.ts';
import { EXIT } from '../../../base/errors.ts';
import { FRAME_MARK } from './frames.ts';
import type { Kubectl } from '../../../platform/kubectl.ts';
import { CONTAINER, DISRUPTED } from './manifest.ts';
import { Receiver } from './receiver.ts';
import type { PodState } from './status.ts';

const READS_AFTER_END_MAX = 3;
/** A read of an ended pod's log counts as hung after this much silence. That happens when its node is gone. */
const SILENCE_MS_MAX = 20_000;
/** The longest delay before Kubernetes reports a pod's end. A log that closed earlier than that was cut off. */
const REPORT_DELAY_MS_MAX = 10_000;

export class Attempt {
  state: PodState;
  readonly receiver: Receiver;
  readonly #kubectl: Kubectl;
  #reading: { readonly stop: AbortController; lastLineAt: number } | undefined;
  #readsAfterEnd = 0;
  /** The last time when the log was known to be completely read. Undefined while it may have unread frames. */
  #caughtUpAt: number | undefined;
  #endedAt: number | undefined;
  #isGone = false;
  #error: Error | undefined;

  constructor(kubectl: Kubectl, state: PodState, store: string) {
    this.#kubectl = kubectl;
    this.state = state;
    this.receiver = new Receiver(store);
  }

  get isRunning(): boolean {
    return this.state.hasStarted && !this.#hasEnded;
  }

  get isWaiting(): boolean {
    return !this.state.hasStarted && !this.#hasEnded;
  }

  get #hasEnded(): boolean {
    return this.#endedAt !== undefined || this.receiver.isWhole;
  }

  /** Whether nothing more will come from this pod. */
  get isSettled(): boolean {
    if (this.receiver.isWhole) return true;
    if (this.#endedAt === undefined || this.#reading !== undefined) return false;
    const isRead =
      this.#readsAfterEnd >= READS_AFTER_END_MAX || (this.#readsAfterEnd > 0 && this.#wasKilledAndFullyRead);
    return isRead || this.#isGone || !this.state.hasStarted;
  }

  /** Whether the pod was ended from outside, so that Kubernetes starts another. */
  get isDisrupted(): boolean {
    const code = this.receiver.end?.code ?? this.state.exitCode;
    return code === undefined || code === DISRUPTED.stopped || code === DISRUPTED.killed;
  }

  /** A killed pod sends no last frame. Its results are all there if its log was read without a gap until it died. */
  get #wasKilledAndFullyRead(): boolean {
    if (this.#caughtUpAt === undefined || this.#endedAt === undefined) return false;
    return this.isDisrupted && this.#caughtUpAt >= this.#endedAt - REPORT_DELAY_MS_MAX;
  }

  /** Why this settled pod makes its shard fail, whatever other pods do: it ran out of memory or lost results. */
  get loss(): string | undefined {
    const { name, reason } = this.state;
    if (reason === 'OOMKilled' && this.isDisrupted)
      return `the pod ${name} ran out of memory. Give it more memory in --pod-template`;
    if (this.receiver.isWhole || this.#wasKilledAndFullyRead || this.#failedBeforeSending) return undefined;
    return `results of the pod ${name} were lost or corrupted in its log, which is how results are collected`;
  }

  /** Whether the pod failed before it sent any result. It is not replaced, so its shard counts as missing. */
  get #failedBeforeSending(): boolean {
    return !this.isDisrupted && this.state.exitCode !== EXIT.valid && this.receiver.counts.lines === 0;
  }

  /** The error that this settled pod reported. Undefined if its journal is complete. */
  get trouble(): string | undefined {
    const { end, plainLines, counts } = this.receiver;
    const { name, exitCode, message } = this.state;
    if (end?.trouble !== undefined) return printable(end.trouble);
    const code = end?.code ?? exitCode;
    if (this.isDisrupted || code === EXIT.valid || counts.ends > 0 || this.loss !== undefined)
      return undefined;
    const output = plainLines.length > 0 ? plainLines : [message ?? 'its log is empty'];
    return [`the pod ${name} exited with ${String(code)}:`, ...output.map(printable)].join('\n    ');
  }

  /** Takes the pod's newest state, or undefined if the pod is gone. Reads its log if that is due. */
  update(state: PodState | undefined): void {
    if (this.#error !== undefined) throw this.#error;
    const now = performance.now();
    if (state === undefined) {
      this.#isGone = true;
    } else {
      // A pod has no log before it starts, so nothing is unread until then.
      if (!state.hasStarted) this.#caughtUpAt = now;
      else if (!this.state.hasStarted) this.#caughtUpAt = undefined;
      this.state = state;
    }
    if (state === undefined || state.hasEnded) this.#endedAt ??= now;
    if (this.#reading === undefined) {
      if (this.state.hasStarted && !this.isSettled) void this.#read();
    } else if (this.#endedAt !== undefined) {
      const silentMs = now - Math.max(this.#reading.lastLineAt, this.#endedAt);
      if (silentMs > SILENCE_MS_MAX) this.#reading.stop.abort();
    }
  }

  /** Stops reading, and keeps what has arrived. */
  close(): void {
    this.#reading?.stop.abort();
    this.receiver.salvage();
  }

  async #read(): Promise<void> {
    const reading = { stop: new AbortController(), lastLineAt: performance.now() };
    this.#reading = reading;
    const onLine = (line: string): void => {
      reading.lastLineAt = performance.now();
      if (line.startsWith(FRAME_MARK)) this.#caughtUpAt = undefined;
      try {
        if (!reading.stop.signal.aborted) this.receiver.take(line);
      } catch (error) {
        this.#error ??= error as Error;
        reading.stop.abort();
      }
    };
    if (this.#endedAt !== undefined) this.#readsAfterEnd++;
    this.receiver.rewind();
    const args = ['logs', this.state.name, `--container=${CONTAINER}`, '--follow'];
    const { ok } = await this.#kubectl.follow(args, onLine, reading.stop.signal);
    if (ok && this.receiver.isCaughtUp) this.#caughtUpAt = performance.now();
    this.#reading = undefined;
  }
}
