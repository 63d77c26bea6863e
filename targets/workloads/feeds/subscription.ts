/**
 * An open subscription. It reads in the background, and polls collect what it has read. So a poll never times out, and
 * a subscriber stays on its node through any partition. When it stops reading, the server's buffers fill up.
 */
import type { RecordedEvent } from '../../../checkers/feeds/changes.ts';
import type { JsonObject } from '../../../harness/base/json.ts';
import { Bell, sleep } from '../../../harness/base/time.ts';

/** How a subscriber behaves. Positions are relative, so that a shrunk run can use the same plans. */
export interface SubscriptionPlan extends JsonObject {
  /** Starts after the newest event that any subscriber got, at the latest write, or at the compaction point. */
  readonly start: 'resume' | 'latest' | 'compaction';
  /** Moves the start back by this many writes. */
  readonly back: number;
  readonly subscribers: number;
  /** After its first event, the subscriber reads nothing until this time has passed. */
  readonly lagMs: number;
  /** The least time for which the subscriber stays after its lag. */
  readonly lastsMs: number;
}

/** Reading stops while this many events wait for a poll. */
const BUFFERED_MAX = 2000;

export class Subscription {
  readonly id: number;
  readonly from: number;
  readonly plan: SubscriptionPlan;
  readonly openedMs: number;
  reached: number;
  /** When a poll last got an event, or 0 if none has. */
  heardMs = 0;
  /** The write that the subscription must deliver next, and since when. */
  awaited: { readonly position: number; readonly sinceMs: number } | undefined;
  failure: { readonly error: unknown } | undefined;
  readonly #closed = new AbortController();
  readonly #lagOver = new Bell();
  readonly #events: RecordedEvent[] = [];
  #taken = new Bell();

  constructor(id: number, from: number, plan: SubscriptionPlan, nowMs: number) {
    this.id = id;
    this.from = from;
    this.plan = plan;
    this.openedMs = nowMs;
    this.reached = from - 1;
  }

  get isOpen(): boolean {
    return !this.#closed.signal.aborted;
  }

  /** Reads until the feed, the subscription or its client ends. Never rejects. */
  async read(
    subscribe: (signal: AbortSignal) => AsyncIterable<RecordedEvent>,
    client: AbortSignal,
  ): Promise<void> {
    const { signal } = this.#closed;
    const close = (): void => this.close();
    client.addEventListener('abort', close);
    try {
      for await (const event of subscribe(signal)) {
        if (signal.aborted) break;
        this.#events.push(event);
        this.reached = event[0];
        if (!this.#lagOver.aborted) await sleep(Infinity, this.#lagOver);
        if (this.#events.length >= BUFFERED_MAX) {
          this.#taken = new Bell();
          await sleep(Infinity, this.#taken);
        }
      }
    } catch (error) {
      if (this.isOpen) this.failure = { error };
    }
    client.removeEventListener('abort', close);
    close();
  }

  take(): RecordedEvent[] {
    this.#taken.ring();
    return this.#events.splice(0);
  }

  endLag(): void {
    this.#lagOver.ring();
  }

  close(): void {
    this.#closed.abort();
    this.endLag();
    this.#taken.ring();
  }
}
