/**
 * Wrong on purpose: a value counts as fresh until the cache server hears of a change.
 *
 * That is right while the store is reachable. A server that is cut off from it hears of no change, and returns old
 * values until the partition heals.
 */
import { Entries, type Copy } from '../entries.ts';
import { cacheProgram } from '../program.ts';

class SilenceIsFresh extends Entries {
  protected override latestAt(copy: Copy): number {
    return copy.isReplaced ? copy.latestAt : this.now();
  }
}

export const node = cacheProgram({ Entries: SilenceIsFresh });
