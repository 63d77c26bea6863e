/**
 * The messages between Multi-Paxos nodes. The names are those of "The Part-Time Parliament" and "Paxos Made
 * Simple"; "Paxos Made Moderately Complex" calls them p1a, p1b, p2a and p2b.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { messageCheck, natural, list, nullable, type InferMessage } from '../lib/replicated-log/messages.ts';
import { PIECE_FIELDS } from '../lib/replicated-log/promises.ts';
import { CHUNK_FIELDS, PART_FIELDS } from '../lib/replicated-log/snapshots.ts';
import { isCommand, type Command } from '../lib/replicated-log/state-machine.ts';
import type { Accepted } from './log.ts';

export type Report = readonly [slot: number, ballot: Ballot, command: Command | null];

const isValue = nullable(isCommand);

function isReport(item: Json | undefined): item is Report {
  if (!Array.isArray(item) || item.length !== 3) return false;
  const [slot, ballot, command] = item as readonly Json[];
  return natural(slot) && natural(ballot) && isValue(command);
}

export const areEntries = list(
  (item): item is Accepted => isJsonObject(item) && natural(item.ballot) && isValue(item.command),
);

const MESSAGES = {
  /** Phase 1a, for all slots from `from` on. */
  prepare: { ballot: natural, from: natural, after: PIECE_FIELDS.after },
  /**
   * Phase 1b: the acceptor ignores lower ballots from now on, and reports what it has accepted from the slot `from` on.
   * It has compacted the slots up to `base`.
   */
  promise: { ballot: natural, from: natural, base: natural, accepted: list(isReport), ...PIECE_FIELDS },
  /**
   * Phase 2a for the slots from `from` on; a heartbeat if there are no commands. All slots up to `chosen` are chosen:
   * if the acceptor accepted a command there in this ballot, that command is the chosen one. `delays` is a measurement,
   * not part of the algorithm: the message delays between the clients' requests and the receipt of this message.
   */
  accept: {
    ballot: natural,
    from: natural,
    commands: list(isValue),
    chosen: natural,
    round: natural,
    delays: natural,
  },
  /**
   * Phase 2b: the acceptor has `count` commands from that slot on disk; none for a heartbeat. `round` repeats
   * that of the Accept message, and `delays` is one higher.
   */
  'accept-reply': { ballot: natural, from: natural, count: natural, round: natural, delays: natural },
  /** Answer to a prepare or accept message of this ballot: the acceptor has promised a higher one. */
  nack: { ballot: natural, promised: natural },
  /** Requests the chosen commands from this slot on, and says which part of a snapshot the sender already has. */
  learn: { from: natural, ...PART_FIELDS },
  chosen: {
    from: natural,
    entries: areEntries,
    /** The last slot that the sender has applied. */
    chosen: natural,
  },
  'snapshot-chunk': CHUNK_FIELDS,
};

export const isMessage = messageCheck(MESSAGES);

export type Message = InferMessage<typeof MESSAGES>;
export type Prepare = InferMessage<typeof MESSAGES, 'prepare'>;
export type PromiseReply = InferMessage<typeof MESSAGES, 'promise'>;
export type Accept = InferMessage<typeof MESSAGES, 'accept'>;
export type AcceptReply = InferMessage<typeof MESSAGES, 'accept-reply'>;
export type Nack = InferMessage<typeof MESSAGES, 'nack'>;
export type Learn = InferMessage<typeof MESSAGES, 'learn'>;
export type Chosen = InferMessage<typeof MESSAGES, 'chosen'>;
