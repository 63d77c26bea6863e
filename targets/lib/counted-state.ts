/** Durable state that counts its records, so that a node can assert that an answer has waited for the disk. */
import type { Json } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import { DurableState } from './storage/durable-state.ts';

/** The default of the option `journalBytes`: a journal is rewritten once it has doubled, and grown by this much. */
export const JOURNAL_BYTES = 8 * 2 ** 20;

export class CountedState extends DurableState {
  #recorded = 0;
  #synced = 0;

  /** The number of records since the node started. */
  get recorded(): number {
    return this.#recorded;
  }

  override record(record: Json): void {
    super.record(record);
    const number = ++this.#recorded;
    void this.durable().then(() => (this.#synced = number));
  }

  /** Whether this many records are on disk. */
  hasSynced(records: number): boolean {
    return this.#synced >= records;
  }

  assertSynced(records: number): void {
    always(this.hasSynced(records), 'an answer leaves only after what it says is on disk');
  }

  /** Passes the answer on, and asserts that it has waited for everything recorded before this call. */
  async checked<Answer>(answer: Promise<Answer>): Promise<Answer> {
    const records = this.#recorded;
    const given = await answer;
    this.assertSynced(records);
    return given;
  }
}
