/**
 * TCP keep-alive of one end. A probe that succeeds changes nothing, so probes are events only from a fault on, until
 * one gets a response. Idle connections then cost no time.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { KeepAliveOptions } from '../builtins/network/stream-end.ts';

export interface ProbedConnection {
  readonly clock: { readonly now: number };
  after(ms: number, run: () => void): void;
  /** Linux sends no probe while it has bytes to send again, which is `busy`. */
  probe(): 'done' | 'silent' | 'busy';
  timeOut(): void;
}

export class KeepAlive {
  readonly options: KeepAliveOptions;
  readonly #connection: ProbedConnection;
  #heardNs: number;
  #silentProbes = 0;
  #isProbing = false;

  constructor(options: KeepAliveOptions, connection: ProbedConnection) {
    this.options = options;
    this.#connection = connection;
    this.#heardNs = connection.clock.now;
  }

  /** Call when the peer has sent or acknowledged something. */
  hear(): void {
    this.#heardNs = this.#connection.clock.now;
    this.#silentProbes = 0;
  }

  /** Call when the next probe may fail. */
  watch(): void {
    if (this.#isProbing) return;
    const { idleMs } = this.options;
    const quietMs = (this.#connection.clock.now - this.#heardNs) / NANOS_PER_MS;
    this.#probeAfter(idleMs - (quietMs % idleMs));
  }

  #probeAfter(ms: number): void {
    const heardNs = this.#heardNs;
    this.#isProbing = true;
    this.#connection.after(ms, () => {
      this.#isProbing = false;
      if (heardNs === this.#heardNs) this.#probe();
      else this.watch();
    });
  }

  #probe(): void {
    const { idleMs, intervalMs, count } = this.options;
    const outcome = this.#connection.probe();
    if (outcome === 'done') this.hear();
    else if (outcome === 'busy') this.#probeAfter(idleMs);
    else if (this.#silentProbes++ < count) this.#probeAfter(intervalMs);
    else this.#connection.timeOut();
  }
}
