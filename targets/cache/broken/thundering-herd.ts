/**
 * Wrong on purpose: every client that misses a key gets its token, and none is told to wait.
 *
 * The token still keeps old values out. But when a popular value expires, all its readers go to the store at once.
 */
import { Entries, type Found, type Lease } from '../entries.ts';
import { cacheProgram } from '../program.ts';

class ThunderingHerd extends Entries {
  protected override duringLease({ token }: Lease): Found {
    return { token };
  }
}

export const node = cacheProgram({ Entries: ThunderingHerd });
