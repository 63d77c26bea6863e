/**
 * The messages between Multi-Paxos nodes. The names are those of "The Part-Time Parliament" and "Paxos Made
 * Simple"; "Paxos Made Moderately Complex" calls them p1a, p1b, p2a and p2b.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { messageCheck, natural } from '../lib/replicated-log/messages.ts';
import { PIECE_FIELDS, type Piece } from '../lib/replicated-log/promises.ts';
import {
  CHUNK_FIELDS,
  PART_FIELDS,
  type SnapshotChunk,
  type SnapshotPart,
} from '../lib/replicated-log/snapshots.ts';
import { isCommand, type Command } from '../lib/replicated-log/state-machine.ts';
import type { Accepted } from './log.ts';

/** The command that an acceptor accepted in one slot. */
export type Report = readonly [slot: number, ballot: Ballot, command: Command | null];

/** Phase 1a, for all slots from `from` on. */
export type Prepare = Pick<Piece, 'after'> & {
  readonly type: 'prepare';
  readonly ballot: Ballot;
  readonly from: number;
};

/**
 * Phase 1b: the acceptor ignores lower ballots from now on, and reports what it has accepted from the slot `from` on.
 * It has compacted the slots up to `base`.
 */
export type Promise = Piece & {
  readonly type: 'promise';
  readonly ballot: Ballot;
  readonly from: number;
  readonly base: number;
  readonly accepted: readonly Report[];
};

/**
 * Phase 2a for the slots from `from` on; a heartbeat if there are no commands. All slots up to `chosen` are
 * chosen: if the acceptor accepted a command there in this ballot, that command is the chosen one. `delays`
 * is a measurement, not part of the algorithm: the message delays between the clients' requests and the
 * receipt of this message.
 */
export type Accept = {
  readonly type: 'accept';
  readonly ballot: Ballot;
  readonly from: number;
  readonly commands: readonly (Command | null)[];
  readonly chosen: number;
  readonly round: number;
  readonly delays: number;
};

/**
 * Phase 2b: the acceptor has `count` commands from that slot on disk; none for a heartbeat. `round` repeats
 * that of the Accept message, and `delays` is one higher.
 */
export type AcceptReply = {
  readonly type: 'accept-reply';
  readonly ballot: Ballot;
  readonly from: number;
  readonly count: number;
  readonly round: number;
  readonly delays: number;
};

/** Answer to a prepare or accept message of this ballot: the acceptor has promised a higher one. */
export type Nack = { readonly type: 'nack'; readonly ballot: Ballot; readonly promised: Ballot };

/** Requests the chosen commands from this slot on, and says which part of a snapshot the sender already has. */
export type Learn = SnapshotPart & { readonly type: 'learn'; readonly from: number };

/** Chosen commands from this slot on. */
export type Chosen = {
  readonly type: 'chosen';
  readonly from: number;
  readonly entries: readonly Accepted[];
  /** The last slot that the sender has applied. */
  readonly chosen: number;
};

export type Message = Prepare | Promise | Accept | AcceptReply | Nack | Learn | Chosen | SnapshotChunk;

const isValue = (value: Json | undefined): boolean => value === null || isCommand(value);
const listOf =
  (check: (item: Json) => boolean) =>
  (value: Json | undefined): boolean =>
    Array.isArray(value) && value.every(check);

function isReport(item: Json): boolean {
  if (!Array.isArray(item) || item.length !== 3) return false;
  const [slot, ballot, command] = item as readonly Json[];
  return natural(slot) && natural(ballot) && isValue(command);
}

export function areEntries(value: Json | undefined): value is readonly Accepted[] {
  return listOf((item) => isJsonObject(item) && natural(item.ballot) && isValue(item.command))(value);
}

export const isMessage = messageCheck<Message>({
  prepare: { ballot: natural, from: natural, after: PIECE_FIELDS.after },
  promise: { ballot: natural, from: natural, base: natural, accepted: listOf(isReport), ...PIECE_FIELDS },
  accept: {
    ballot: natural,
    from: natural,
    commands: listOf(isValue),
    chosen: natural,
    round: natural,
    delays: natural,
  },
  'accept-reply': { ballot: natural, from: natural, count: natural, round: natural, delays: natural },
  nack: { ballot: natural, promised: natural },
  learn: { from: natural, ...PART_FIELDS },
  chosen: { from: natural, entries: areEntries, chosen: natural },
  'snapshot-chunk': CHUNK_FIELDS,
});
