/**
 * Durable state that knows which of its records are on disk. With it, a node can assert that an answer shows nothing
 * that a crash could undo, without relying on the wait that is meant to ensure this.
 */
import type { Json } from '../../harness/base/json.ts';
import { DurableState } from './storage/durable-state.ts';

export class WatchedState extends DurableState {
  #recorded = 0;
  #onDisk = 0;

  override record(record: Json): void {
    super.record(record);
    const count = ++this.#recorded;
    void this.durable().then(() => (this.#onDisk = count));
  }

  /** Returns a function that tells whether the records made before this call are on disk. */
  mark(): () => boolean {
    const count = this.#recorded;
    return () => this.#onDisk >= count;
  }
}
