/**
 * Wrong on purpose: a cache server takes a value from any client, without checking the token.
 *
 * A client can be slow between reading the store and filling in the value. If the key is written and invalidated in
 * between, the client puts the old value back, and no further invalidation removes it.
 */
import { Entries, type Lease } from '../entries.ts';
import { cacheProgram } from '../program.ts';

class NoLease extends Entries {
  protected override validLease(_name: string, token: string): Lease {
    return { token, since: this.now() };
  }
}

export const node = cacheProgram({ Entries: NoLease });
