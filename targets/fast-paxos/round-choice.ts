/**
 * The coordinator's choice between fast and classic rounds. A fast round begins when a fast quorum has responded for
 * long enough (section 3.4.1 of "Fast Paxos"), and ends when that quorum is lost.
 *
 * If requests often overtake each other, entries that lose one slot collide again in the next one. Classic rounds are
 * then faster (section 3.4.3). Fast rounds get another chance after `restMs`. All times are on the monotonic clock.
 */
import { sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { FastPaxosOptions } from './options.ts';
import type { Quorums } from './quorums.ts';

/** An acceptor that has not answered for this many heartbeats does not count towards a fast quorum. */
const SILENT_HEARTBEATS = 4;

interface Progress {
  readonly collisions: number;
  readonly applied: number;
}

export class RoundChoice {
  readonly #options: FastPaxosOptions;
  readonly #quorums: Quorums;
  readonly #heardAt = new Map<NodeId, number>();
  /** Since when a fast quorum has responded in this ballot without a break. */
  #quorumSince: number | null = null;
  /** The progress at the start of the current measurement. */
  #counted: Progress = { collisions: 0, applied: 0 };
  /** No fast round begins before this time, because the last one had too many collisions. */
  #restUntil = -Infinity;

  constructor(options: FastPaxosOptions, quorums: Quorums) {
    this.#options = options;
    this.#quorums = quorums;
  }

  heard(acceptor: NodeId, now: number): void {
    this.#heardAt.set(acceptor, now);
  }

  newBallot(): void {
    this.#quorumSince = null;
  }

  /** Call at each heartbeat of a classic round. */
  beginsFastRound(now: number, progress: Progress): boolean {
    const { fastRounds, fastAfterMs } = this.#options;
    this.#quorumSince = this.#hasQuorum(now) ? (this.#quorumSince ?? now) : null;
    const isSteady = this.#quorumSince !== null && now - this.#quorumSince >= fastAfterMs;
    if (!fastRounds || !isSteady || now < this.#restUntil) return false;
    this.#counted = progress;
    return true;
  }

  /** Call at each heartbeat of a fast round. */
  endsFastRound(now: number, progress: Progress): boolean {
    if (!this.#hasQuorum(now)) return true;
    const { countedSlots, collisionsMax, restMs } = this.#options;
    const slots = progress.applied - this.#counted.applied;
    if (slots < countedSlots) return false;
    const tooOften = progress.collisions - this.#counted.collisions > collisionsMax * slots;
    sometimes(tooOften, 'too many collisions end a fast round');
    if (tooOften) this.#restUntil = now + restMs;
    this.#counted = progress;
    return tooOften;
  }

  #hasQuorum(now: number): boolean {
    const since = now - SILENT_HEARTBEATS * this.#options.heartbeatMs;
    return [...this.#heardAt.values()].filter((at) => at >= since).length >= this.#quorums.fast;
  }
}
