/**
 * The store's memory of the writes that came through cache servers. The network can deliver a copy of a write after a
 * later write to its key, and the copy must not undo that one.
 *
 * The memory is kept for each server and not for each key, because keys change their servers, and a deleted key leaves
 * nothing behind. It stays small: a write for which its server has stopped waiting is never applied again, so it is
 * forgotten.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { WriteId } from './messages.ts';

/** An assertion looks up this many of the latest writes. */
const CHECKED_WRITES = 8;

export type Origin = WriteId & { readonly server: NodeId };

interface Session {
  readonly session: number;
  readonly oldest: number;
  readonly writes: readonly number[];
}

export class AppliedWrites {
  readonly #sessions = new Map<NodeId, Session>();

  /** False for a write that was applied, or that its server has given up. */
  isNew({ server, session, write }: Origin): boolean {
    const known = this.#sessions.get(server);
    if (known === undefined || session > known.session) return true;
    return session === known.session && write >= known.oldest && !known.writes.includes(write);
  }

  /** Remembers a new write. */
  add({ server, session, write, oldest: told }: Origin): void {
    const known = this.#sessions.get(server);
    const before = known?.session === session ? known : { oldest: 0, writes: [] };
    const oldest = Math.max(before.oldest, told);
    const writes = [...before.writes.filter((each) => each >= oldest), write];
    this.#sessions.set(server, { session, oldest, writes });
    const isSpent = (each: number): boolean => !this.isNew({ server, session, write: each, oldest });
    always(
      [...before.writes.slice(-CHECKED_WRITES), write, before.oldest - 1].every(isSpent),
      'a write is never new again',
    );
    always(session >= (known?.session ?? 0), 'the sessions of a server only grow');
    sometimes(
      before.writes.some((each) => each > write),
      'writes of a server arrive out of order',
    );
  }

  /** The writes that rebuild this memory. */
  all(): Origin[] {
    return [...this.#sessions].flatMap(([server, { session, oldest, writes }]) =>
      writes.map((write) => ({ server, session, write, oldest })),
    );
  }
}
