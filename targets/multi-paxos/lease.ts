/**
 * A leader's lease for reads (PML 5.2). An acceptor that answered a round ignores other candidates for the
 * shortest election timeout (acceptor.ts). So a leader that a majority answered is the only leader for that
 * time, counted from when the round *began*, less a margin for clocks that run at different rates.
 */

/** The lease lasts this share of the time for which acceptors ignore candidates. So clock rates may differ by 10%. */
const LEASE_SHARE = 0.9;

export class ReadLease {
  readonly #lengthMs: number;
  /** Start times of the rounds that no majority has answered yet, on the monotonic clock. */
  readonly #began = new Map<number, number>();
  #until = -Infinity;

  /** @param silenceMs how long acceptors ignore other candidates */
  constructor(silenceMs: number) {
    this.#lengthMs = silenceMs * LEASE_SHARE;
  }

  holds(now: number): boolean {
    return now < this.#until;
  }

  roundBegan(round: number, now: number): void {
    this.#began.set(round, now);
  }

  /** A majority answered this round, which confirms all earlier rounds too. */
  roundConfirmed(confirmed: number): void {
    for (const [round, began] of this.#began) {
      if (round > confirmed) break;
      this.#until = Math.max(this.#until, began + this.#lengthMs);
      this.#began.delete(round);
    }
  }

  end(): void {
    this.#began.clear();
    this.#until = -Infinity;
  }
}
