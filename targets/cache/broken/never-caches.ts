/**
 * Wrong on purpose: a cache server says that it has taken a value, but does not keep it.
 *
 * No read is ever stale, and no write is lost. But every read reaches the store, so the cache only makes reads slower.
 */
import { Entries } from '../entries.ts';
import type { Row } from '../messages.ts';
import { cacheProgram } from '../program.ts';

class NeverCaches extends Entries {
  override fill(name: string, token: string, row: Row): boolean {
    return super.fill(name, token, row, 0);
  }
}

export const node = cacheProgram({ Entries: NeverCaches });
