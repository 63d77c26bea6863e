/**
 * Wrong on purpose: the store invalidates a key first, and writes the new value when the cache has heard of that.
 *
 * That looks safe, because no old value is in the cache when the write is acknowledged. But in between, a client can
 * read the old value from the store and put it into the cache, where it stays.
 */
import { pause } from '../../lib/calls.ts';
import type { Origin } from '../applied-writes.ts';
import type { Update } from '../messages.ts';
import { cacheProgram } from '../program.ts';
import { Store } from '../store.ts';

/** Pause between invalidation and write. It is usually long enough for the cache server to hear of the change. */
const HEARD_MS = 80;

class InvalidateFirst extends Store {
  protected override async change(update: Update, origin?: Origin): Promise<void> {
    this.recent.add(update.name, this.advance());
    await pause(this.context.timers, HEARD_MS);
    this.enter(update, origin);
    await this.durable();
  }
}

export const node = cacheProgram({ Store: InvalidateFirst });
