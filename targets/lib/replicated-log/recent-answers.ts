/**
 * The answers that a replica keeps for retries. They are limited by number and by bytes, because one answer can have
 * megabytes. The oldest are evicted first. Eviction is deterministic, so all replicas of a log keep the same answers.
 */
import { bytesOf, isLarge, PIECE_BYTES_MAX } from '../sizes.ts';
import type { Outcome } from './state-machine.ts';

const BYTES_MAX = 2 * PIECE_BYTES_MAX;

/** Small answers are limited by their number alone. */
const weightOf = (outcome: Outcome): number => (isLarge(outcome) ? bytesOf(outcome) : 0);

export class RecentAnswers<Id, Answer extends { readonly outcome: Outcome }> {
  readonly #countMax: number;
  /** Oldest first. */
  readonly #answers = new Map<Id, Answer>();
  #bytes = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  has(id: Id): boolean {
    return this.#answers.has(id);
  }

  get(id: Id): Answer | undefined {
    return this.#answers.get(id);
  }

  /** Keeps this answer as the newest, and forgets old ones until the rest are within the limits. */
  set(id: Id, answer: Answer): void {
    this.#forget(id);
    this.#answers.set(id, answer);
    this.#bytes += weightOf(answer.outcome);
    for (const oldest of this.#answers.keys()) {
      if (this.#answers.size <= this.#countMax && this.#bytes <= BYTES_MAX) return;
      this.#forget(oldest);
    }
  }

  #forget(id: Id): void {
    const answer = this.#answers.get(id);
    if (answer !== undefined) this.#bytes -= weightOf(answer.outcome);
    this.#answers.delete(id);
  }

  save(): [Id, Answer][] {
    return [...this.#answers];
  }

  restore(saved: readonly (readonly [Id, Answer])[]): void {
    this.#answers.clear();
    this.#bytes = 0;
    for (const [id, answer] of saved) this.set(id, answer);
  }
}
