/**
 * The keys that have changed last, from which the store makes its invalidations. The list is limited, so a cache server
 * that is away for long costs the store nothing. When that server is back, it must distrust all its values.
 */
import { always } from '../../harness/node/assertions.ts';
import { fits, PIECE_BYTES_MAX } from '../lib/sizes.ts';
import type { Changed } from './messages.ts';

export type SavedChanges = {
  readonly forgotten: number;
  readonly versions: readonly (readonly [name: string, version: number])[];
};

export class RecentChanges {
  readonly #keysMax: number;
  /** The version of each key's last change. The oldest comes first. */
  #versions = new Map<string, number>();
  /** The version of the latest change that is not in the list any more. */
  #forgotten = 0;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  add(name: string, version: number): void {
    this.#versions.delete(name);
    this.#versions.set(name, version);
    for (const [oldest, itsVersion] of this.#versions) {
      if (this.#versions.size <= this.#keysMax) return;
      this.#versions.delete(oldest);
      this.#forgotten = Math.max(this.#forgotten, itsVersion);
      const changed = this.after(itsVersion - 1, () => true);
      always(changed === 'all', 'a server that missed a forgotten change distrusts all');
    }
  }

  after(since: number, isWanted: (name: string) => boolean): Changed {
    if (since < this.#forgotten) return 'all';
    const changed: Record<string, number> = {};
    for (const [name, version] of this.#versions)
      if (version > since && isWanted(name)) changed[name] = version;
    return fits(changed, PIECE_BYTES_MAX) ? changed : 'all';
  }

  save(): SavedChanges {
    return { forgotten: this.#forgotten, versions: [...this.#versions] };
  }

  restore({ forgotten, versions }: SavedChanges): void {
    this.#forgotten = forgotten;
    this.#versions = new Map(versions);
  }
}
