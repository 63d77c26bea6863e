/**
 * TCP keep-alive of one end of a connection. A successful probe changes nothing, so probes are simulated only from the
 * start of a fault until one gets a response. Idle connections therefore cost no events.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { KeepAliveOptions } from '../builtins/network/stream-end.ts';

export interface ProbedConnection {
  readonly clock: { readonly now: number };
  after(ms: number, run: () => void): void;
  /** Returns `busy` if no probe is sent, because the connection still has bytes to retransmit. */
  probe(): 'done' | 'silent' | 'busy';
  timeOut(): void;
}

export class KeepAlive {
  readonly options: KeepAliveOptions;
  readonly #connection: ProbedConnection;
  #lastHeardNs: number;
  #silentProbes = 0;
  #isProbing = false;

  constructor(options: KeepAliveOptions, connection: ProbedConnection) {
    this.options = options;
    this.#connection = connection;
    this.#lastHeardNs = connection.clock.now;
  }

  /** Call when the peer has sent or acknowledged something. */
  hear(): void {
    this.#lastHeardNs = this.#connection.clock.now;
    this.#silentProbes = 0;
  }

  /** Call when the next probe may fail. */
  watch(): void {
    if (this.#isProbing) return;
    const { idleMs } = this.options;
    const quietMs = (this.#connection.clock.now - this.#lastHeardNs) / NANOS_PER_MS;
    // The probes that were not simulated have succeeded every `idleMs`, so the next one follows that rhythm.
    this.#probeAfter(idleMs - (quietMs % idleMs));
  }

  #probeAfter(ms: number): void {
    const heardNs = this.#lastHeardNs;
    this.#isProbing = true;
    this.#connection.after(ms, () => {
      this.#isProbing = false;
      if (heardNs === this.#lastHeardNs) this.#probe();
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
