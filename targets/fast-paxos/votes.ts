/**
 * Rounds and votes. A coordinator owns a ballot, which is a sequence of rounds called steps. No round of
 * another coordinator lies between them:
 *
 * - Step 0 is classic. It proposes the values that phase 1 found.
 * - Step 1 is classic. It proposes commands while too few acceptors respond for a fast quorum.
 * - Step 2 is fast. Acceptors vote for entries from clients, in slots in which the earlier steps proposed
 *   nothing.
 * - Later steps recover from collisions (section 3.2). A vote in round i serves as a promise for round i + 1.
 *   That is safe only because no round lies between the two.
 *
 * A round says itself whether it is fast, so that every learner knows which quorum it needs.
 */
import { canonical, equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { flag, natural } from '../lib/replicated-log/messages.ts';
import { isEntry, type Entry } from './entry.ts';

export const FOUND_STEP = 0;
export const CLASSIC_STEP = 1;
export const FAST_STEP = 2;

export type Round = { readonly ballot: Ballot; readonly step: number; readonly fast: boolean };

/** An acceptor's vote in a slot, or a coordinator's proposal for it. */
export type Vote = {
  readonly slot: number;
  readonly round: Round;
  readonly entry: Entry;
  readonly delays: number;
};

/** The kind of round in which a slot was decided. `recovered`: after a collision or the failure of a coordinator. */
export type Kind = 'fast' | 'classic' | 'recovered';

export function kindOf({ step }: Round): Kind {
  if (step === FAST_STEP) return 'fast';
  return step === CLASSIC_STEP ? 'classic' : 'recovered';
}

export function compareRounds(a: Round, b: Round): number {
  return a.ballot - b.ballot || a.step - b.step;
}

/** Compares the content, because every message brings its own copy of an entry. */
export function sameEntry(a: Entry, b: Entry): boolean {
  return a === b || (a.id === b.id && equal(a, b));
}

/** Caches the canonical texts of entries, because an entry is counted several times. */
const texts = new WeakMap<Entry, string>();

export function textOfEntry(entry: Entry): string {
  return texts.getOrInsertComputed(entry, () => canonical(entry));
}

function isRound(value: Json | undefined): value is Round {
  return isJsonObject(value) && natural(value.ballot) && natural(value.step) && flag(value.fast);
}

export function isVote(value: Json | undefined): value is Vote {
  return (
    isJsonObject(value) &&
    natural(value.slot) &&
    isRound(value.round) &&
    isEntry(value.entry) &&
    natural(value.delays)
  );
}
