/**
 * Limits a process to a share of a processor by stopping and continuing it in short cycles. If the harness's timers are
 * late in one cycle, the next compensates, so the share is right on average.
 */

/** Length of a cycle: much shorter than election timeouts, much longer than the precision of timers. */
const PERIOD_MS = 50;
/** Limit of `#owedMs`, in cycles. If the harness's timers are later than that, the rest is not made up for. */
const OWED_PERIODS_MAX = 4;

type Send = (signal: 'SIGSTOP' | 'SIGCONT') => void;

export class DutyCycle {
  readonly #send: Send;
  readonly #share: number;
  #owedMs = 0;
  #since = performance.now();
  #timer: NodeJS.Timeout;

  /** @param share of a processor, above 0 and below 1 */
  constructor(share: number, send: Send) {
    this.#share = share;
    this.#send = send;
    this.#timer = setTimeout(() => this.#stop(), share * PERIOD_MS);
  }

  /** Leaves the process as it is now, running or stopped. */
  end(): void {
    clearTimeout(this.#timer);
  }

  #stop(): void {
    const ranMs = this.#elapsedMs();
    this.#owedMs += (ranMs * (1 - this.#share)) / this.#share;
    this.#owedMs = Math.min(this.#owedMs, Math.max(OWED_PERIODS_MAX, 1 / this.#share) * PERIOD_MS);
    this.#send('SIGSTOP');
    // A process that was stopped for too long gets a shorter stop in the next cycle.
    this.#timer = setTimeout(() => this.#continue(), Math.max(0, this.#owedMs));
  }

  #continue(): void {
    this.#owedMs -= this.#elapsedMs();
    this.#send('SIGCONT');
    this.#timer = setTimeout(() => this.#stop(), this.#share * PERIOD_MS);
  }

  #elapsedMs(): number {
    const now = performance.now();
    const elapsed = now - this.#since;
    this.#since = now;
    return elapsed;
  }
}
