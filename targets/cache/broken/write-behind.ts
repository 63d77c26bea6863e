/**
 * Wrong on purpose: a cache server acknowledges a write at once, and passes it on to the store a moment later.
 *
 * Writes become much faster, and reads find the new value in the cache. But a cache server has nothing on disk. If it
 * dies in that moment, the write is lost.
 */
import { pause } from '../../lib/calls.ts';
import type { Row, Update } from '../messages.ts';
import { cacheProgram } from '../program.ts';
import { CacheServer } from '../server.ts';

const BEHIND_MS = 200;

class WriteBehind extends CacheServer {
  protected override writeToStore(update: Update): Promise<Row> {
    void pause(this.context.timers, BEHIND_MS).then(() => super.writeToStore(update, Infinity));
    return Promise.resolve({ value: update.value ?? null, version: 0 });
  }
}

export const node = cacheProgram({ Server: WriteBehind });
