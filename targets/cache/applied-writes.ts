/**
 * Recognises repeated writes from cache servers. The network can deliver a copy of a write after a later write to the
 * same key, and the copy must not undo the later write.
 *
 * Writes are tracked by server and not by key, because keys move between servers and a deleted key leaves no record. A
 * write that is older than all writes for which its server still waits is rejected, so it can be forgotten.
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

  add({ server, session, write, oldest: reportedOldest }: Origin): void {
    const known = this.#sessions.get(server);
    const before = known?.session === session ? known : { oldest: 0, writes: [] };
    const oldest = Math.max(before.oldest, reportedOldest);
    const writes = [...before.writes.filter((number) => number >= oldest), write];
    this.#sessions.set(server, { session, oldest, writes });
    const isRejected = (number: number): boolean => !this.isNew({ server, session, write: number, oldest });
    const earlierWrites = [...before.writes.slice(-CHECKED_WRITES), write, before.oldest - 1];
    always(earlierWrites.every(isRejected), 'a write is never new again');
    always(session >= (known?.session ?? 0), 'the sessions of a server only grow');
    const isOvertaken = before.writes.some((number) => number > write);
    sometimes(isOvertaken, 'writes of a server arrive out of order');
  }

  all(): Origin[] {
    return [...this.#sessions].flatMap(([server, { session, oldest, writes }]) =>
      writes.map((write) => ({ server, session, write, oldest })),
    );
  }
}
