/**
 * Wrong on purpose: the resource stores fencing tokens but does not check them.
 *
 * A lease ends while its holder is paused. Another client takes the lock and writes. Then the first one wakes up and
 * overwrites that value. Kleppmann's article on distributed locking describes this failure of locks without fencing.
 */
import { GuardedResource } from '../resource.ts';

export class TokenIgnored extends GuardedResource {
  protected override isStale(): boolean {
    return false;
  }
}
