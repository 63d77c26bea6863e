/**
 * The moves of a configuration at a position. They are numbered, so that a search can try them one after another
 * and remember its progress as one number.
 *
 * The most promising moves come first: passing the return unseen, then the open calls, in rounds given by the
 * look-ahead (look-ahead.ts) and in order of their returns within a round, and crashed calls last. Two reductions
 * concern moves. *Symmetry*: of equal open calls, only the first to return moves. *Commuting*: two calls whose
 * order does not matter move only in the order of their returns, provided that no pure call took effect between
 * them.
 */
import type { StateMachine } from '../state-machine.ts';
import type { Configuration } from './configuration.ts';
import { hasBit, type OpenCalls } from './open-calls.ts';

/** A move as one integer: a call's number (0 or more), PASSED_UNSEEN (-1), or a class of crashed calls (below -1). */
export type Via = number;
/** The returning call took effect unseen, because another call overwrote it at once. */
export const PASSED_UNSEEN = -1;

export function viaCrash(index: number): Via {
  return -2 - index;
}

export function isCallMove(via: Via): boolean {
  return via > PASSED_UNSEEN;
}

export function isCrashMove(via: Via): boolean {
  return via < PASSED_UNSEEN;
}

/** The inverse of `viaCrash`. */
export function crashOf(via: Via): number {
  return -2 - via;
}

export interface MoveOptions {
  readonly symmetry: boolean;
  readonly commuting: boolean;
}

/** No slot: the next move does not depend on the last one. */
export const NO_SLOT = -1;

/**
 * The moves up to the next return. With `n` as `#openMoves`, move 0 passes the return unseen, and moves 1 to `n` place
 * open calls. One move for each class of crashed calls follows. If the model is not deterministic, one move for each
 * slot comes last, and places a pure call that rules out some of the possible states.
 */
export class Moves {
  readonly #open: OpenCalls;
  readonly #machine: StateMachine;
  readonly #options: MoveOptions;

  constructor(open: OpenCalls, machine: StateMachine, options: MoveOptions) {
    this.#open = open;
    this.#machine = machine;
    this.#options = options;
  }

  /** Number of moves. Some of them turn out to be impossible. */
  get count(): number {
    const { crashClassCount, words } = this.#open;
    return 1 + this.#openMoves + crashClassCount + (this.#machine.hasChoices ? 32 * words : 0);
  }

  /** Number of moves for open calls: one for each call and round. A call can move in only one of its rounds. */
  get #openMoves(): number {
    return this.#open.rounds * this.#open.count;
  }

  isCrash(move: number): boolean {
    return move > this.#openMoves && move <= this.#openMoves + this.#open.crashClassCount;
  }

  /** The slot of the call that makes this move, or NO_SLOT. */
  slotOf(move: number): number {
    return move > 0 && move <= this.#openMoves ? this.#open.byReturn[(move - 1) % this.#open.count] : NO_SLOT;
  }

  /**
   * Makes the move with this number and returns what it was. Returns undefined and leaves the configuration
   * unchanged if the move is impossible.
   *
   * @param slot the slot of the call that returns next
   * @param last the slot of the call that moved directly before, for the same return, and let no other call take
   * effect; otherwise NO_SLOT
   */
  make(move: number, configuration: Configuration, slot: number, last: number): Via | undefined {
    const open = this.#open;
    if (move === 0) return hasBit(configuration.hidden, slot) ? PASSED_UNSEEN : undefined;
    const index = move - 1 - this.#openMoves;
    if (index < 0) return this.#placeInRound(move - 1, configuration, slot, last);
    if (index < open.crashClassCount) return configuration.placeCrashed(index) ? viaCrash(index) : undefined;
    return this.#placeNarrowing(index - open.crashClassCount, configuration);
  }

  #placeInRound(
    openMove: number,
    configuration: Configuration,
    returning: number,
    last: number,
  ): Via | undefined {
    const open = this.#open;
    const place = openMove % open.count;
    const slot = open.byReturn[place];
    if (hasBit(configuration.used, slot)) return undefined;
    const round = (openMove - place) / open.count;
    if (open.roundOf(slot, returning) !== round) return undefined;
    return this.#placeOpen(place, slot, configuration, last);
  }

  #placeOpen(place: number, slot: number, configuration: Configuration, last: number): Via | undefined {
    const open = this.#open;
    if (!configuration.allows(slot)) return undefined;
    if (this.#options.symmetry && open.hasEqualCallBefore(place, configuration.used)) return undefined;
    if (last !== NO_SLOT && this.#shouldPrecede(slot, last)) return undefined;
    configuration.place(slot);
    return open.callAt[slot];
  }

  /** Whether the call in the slot commutes with the last one and should have moved before it. */
  #shouldPrecede(slot: number, last: number): boolean {
    const open = this.#open;
    if (!this.#options.commuting || hasBit(open.blind, slot)) return false;
    if (!open.returnsBefore(slot, last)) return false;
    return this.#machine.commute(open.classAt[slot], open.classAt[last]);
  }

  /** Places a pure call that rules out some of several possible states. */
  #placeNarrowing(slot: number, configuration: Configuration): Via | undefined {
    const open = this.#open;
    if (!open.isPure(slot) || hasBit(configuration.used, slot) || !configuration.allows(slot))
      return undefined;
    configuration.place(slot);
    return open.callAt[slot];
  }
}
