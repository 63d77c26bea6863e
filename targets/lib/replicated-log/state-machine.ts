/**
 * The interface between a replicated log and the service on top of it. A state machine is deterministic: its state
 * depends only on the applied commands and their order. So all replicas that have applied the same prefix of the log
 * have the same state (Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach", 1990).
 *
 * The log does not know what its commands mean. A command is any object with a name, and the handlers of
 * client requests validate it. So the same Raft carries a key-value store and the tree of `coordination`. The
 * price is that followers do not validate the commands they receive.
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';

/** A command in the log. `f` is its name; the state machine defines the other fields. */
export type Command = { readonly f: string; readonly [field: string]: Json };

/** The state machine's answer. `ok: false` means that the command changed nothing. */
export type Outcome =
  | { readonly ok: true; readonly value: Json }
  | { readonly ok: false; readonly error: string };

export type Query = { readonly f: string; readonly [field: string]: Json };

export interface StateMachine {
  /** Applies the command at this index; null is an entry without one. Called once for each index, in order. */
  apply(index: number, command: Command | null): Outcome;
  read(query: Query): Outcome;
  /** The whole state as text, for a snapshot. Equal states give equal texts. */
  save(): string;
  restore(text: string): void;
}

export const NOTHING: Outcome = { ok: true, value: null };

/** Checks the shape only. The state machine's own checks run when the command arrives from a client. */
export function isCommand(value: Json | undefined): value is Command {
  return isJsonObject(value) && typeof value.f === 'string';
}
