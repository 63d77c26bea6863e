/**
 * Wrong on purpose: a balancer spreads requests over the backends regardless of their keys.
 *
 * The loads are as even as they should be. But each backend sees all keys, so its cache helps much less.
 */
import { BoundedLoads } from '../../lib/rings/bounded-loads.ts';
import { loadBalancer } from '../program.ts';

class KeyIgnored extends BoundedLoads {
  #requests = 0;

  override assign(): string {
    return super.assign(`request/${++this.#requests}`);
  }
}

export const node = loadBalancer({ Loads: KeyIgnored });
