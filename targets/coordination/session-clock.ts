/**
 * Detects sessions that have timed out. Only the leader receives heartbeats, so it measures the time on its monotonic
 * clock. It expires a session by a command in the log, so that all replicas agree.
 *
 * A new leader does not know which heartbeats its predecessor received. So, as in ZooKeeper, it gives each session its
 * full timeout from the moment when it "takes office": when it has applied its first own entry, and knows all sessions.
 */

export class SessionClock {
  /** Undefined until the leader takes office. */
  #tookOffice: number | undefined;
  #heard = new Map<number, number>();
  /** Sessions whose end is in the log, but may not be applied yet. */
  #ending = new Set<number>();

  /** Call this when the node wins an election, before `takeOffice`. */
  reset(): void {
    this.#tookOffice = undefined;
    this.#heard = new Map();
    this.#ending = new Set();
  }

  takeOffice(now: number): void {
    this.#tookOffice = now;
  }

  heard(session: number, now: number): void {
    this.#heard.set(session, now);
  }

  isEnding(session: number): boolean {
    return this.#ending.has(session);
  }

  /** Returns the sessions that were silent for longer than their timeout. Each session is returned only once. */
  overdue(sessions: readonly (readonly [id: number, ttlMs: number])[], now: number): number[] {
    const began = this.assumedLastHeartbeat();
    const silent = sessions.filter(
      ([id, ttlMs]) => now - Math.max(began, this.#heard.get(id) ?? began) >= ttlMs,
    );
    const overdue = silent.map(([id]) => id).filter((id) => !this.#ending.has(id));
    for (const id of overdue) this.#ending.add(id);
    return overdue;
  }

  ended(session: number): void {
    this.#heard.delete(session);
    this.#ending.delete(session);
  }

  /** For a session that this leader has not heard from. Infinity keeps all sessions alive until it takes office. */
  protected assumedLastHeartbeat(): number {
    return this.#tookOffice ?? Infinity;
  }
}
