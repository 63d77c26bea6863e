/** The first node is the store. A hash ring assigns keys to the other members, which are the cache servers. */
import type { NodeId } from '../../harness/node/program.ts';
import { HashRing } from '../lib/rings/ring.ts';

export const STORE: NodeId = 'n1';

export class Placement {
  readonly #ring: HashRing;

  /** @param members with or without the store */
  constructor(members: readonly NodeId[]) {
    this.#ring = new HashRing(members.filter((node) => node !== STORE));
  }

  /** The cache server of a key, which is given as canonical JSON. */
  serverOf(name: string): NodeId {
    return this.#ring.ownerOf(name);
  }
}
