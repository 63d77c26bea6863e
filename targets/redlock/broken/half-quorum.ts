/**
 * Wrong on purpose: floor(N/2) servers count as a majority.
 *
 * With five servers, two clients can each have two. This is the off-by-one error of writing floor(N/2) + 1 from memory.
 */
import { lockClient } from '../../lib/guarded-resource/lock-client.ts';
import { Redlock } from '../service.ts';

class HalfQuorum extends Redlock {
  protected override quorum(servers: number): number {
    return Math.floor(servers / 2);
  }
}

export const client = lockClient((context) => new HalfQuorum(context));
