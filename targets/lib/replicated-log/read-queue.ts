/**
 * Linearizable reads without a log entry: ReadIndex from Ongaro's dissertation, section 6.4, which works for
 * Paxos too. A read waits for two things. First, a majority answers a round of messages that began after the
 * read arrived; that proves there was no later leader when the round began. Second, every entry committed
 * before the read is applied. One round serves all reads that arrived before it.
 */
import type { Waiting } from './requests.ts';
import type { Query, StateMachine } from './state-machine.ts';

interface WaitingRead extends Waiting {
  readonly query: Query;
  readonly index: number;
  readonly round: number;
}

export class ReadQueue {
  #reads: WaitingRead[] = [];

  get isEmpty(): boolean {
    return this.#reads.length === 0;
  }

  add(read: WaitingRead): void {
    this.#reads.push(read);
  }

  /** Answers all reads that need no round after `confirmed` and no entry after `applied`. */
  answer(machine: StateMachine, confirmed: number, applied: number): void {
    const mayAnswer = (read: WaitingRead): boolean => read.round <= confirmed && read.index <= applied;
    const ready = this.#reads.filter(mayAnswer);
    if (ready.length > 0) this.#reads = this.#reads.filter((read) => !mayAnswer(read));
    for (const { query, resolve } of ready) resolve(machine.read(query));
  }

  needsRoundAfter(round: number): boolean {
    return this.#reads.some((read) => read.round > round);
  }

  rejectAll(error: Error): void {
    for (const { reject } of this.#reads) reject(error);
    this.#reads = [];
  }
}
