/**
 * One configuration of a frontier search: which open calls have taken effect, the state of the object, and which
 * crashed calls were used. These reductions apply to it:
 *
 * - *eager*: a pure call that is allowed takes effect at once. It changes nothing, so it cannot be too early.
 * - *hiding*: when a blind call takes effect, every other open blind call may have taken effect just before it,
 *   unseen (unless its value was certainly read: look-ahead.ts). In the same way, a call that would change nothing
 *   now may take effect now, unseen. Such a call is *hidden*: it needs no effect of its own before it returns. So a
 *   search does not try all orders of writes that no read sees. No proof is published. The argument is that placing
 *   the call there changes no state that another call sees. The fuzz test compares the reduction with brute force.
 * - An *optional* call is hidden from the beginning: it may take effect until it returns, and need not.
 * - *dominance*: of two configurations with the same state, one can do everything the other can if it has used
 *   fewer calls that change the state, has satisfied more pure calls, and has used or hidden every call that the
 *   other has used or hidden. Calls that leave a value that is written once cost nothing: if such a call was used
 *   and its value has been overwritten, all calls that needed the value have seen it.
 *
 * The inner loops of the searches avoid `for…of` and array destructuring. A check is often over before V8 has optimized
 * them, and until then iterators cost more than the work itself.
 */
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import { NONE_USED, USED_UP, type CrashAccounts } from './crashes.ts';
import { clearBit, hasBit, setBit, type OpenCalls } from './open-calls.ts';

/** Words of a stored configuration before its masks: the state, and the account of crashed calls. */
const HEADER = 2;

export function storedWords(words: number): number {
  return HEADER + 2 * words;
}

export const INCOMPARABLE = 0;
export const WEAKER = 1;
export const STRONGER = 2;

export type Comparison = typeof INCOMPARABLE | typeof WEAKER | typeof STRONGER;

/** A search has one instance. It loads each stored configuration into it, changes it, and stores the result. */
export class Configuration {
  state: number;
  /** Account of the crashed calls that were used. */
  account = NONE_USED;
  /** Masks of the open calls that took effect, and of the hidden ones. */
  used: Int32Array;
  hidden: Int32Array;
  /** Whether the last change of state let other calls take effect eagerly, or hid them. Only `place` resets it. */
  hasSettledOthers = false;
  /** Called with the slot of each pure call that takes effect eagerly. Used to record orders. */
  onEager: ((slot: number) => void) | undefined;
  /** Called with the slot of each call that is hidden because it changes nothing. */
  onIdle: ((slot: number) => void) | undefined;
  readonly #machine: StateMachine;
  readonly #open: OpenCalls;
  readonly #accounts: CrashAccounts;

  constructor(machine: StateMachine, open: OpenCalls, accounts: CrashAccounts) {
    this.#machine = machine;
    this.#open = open;
    this.#accounts = accounts;
    this.state = machine.initial;
    this.used = new Int32Array(open.words);
    this.hidden = new Int32Array(open.words);
  }

  load(words: Int32Array, at: number): void {
    const { used, hidden } = this;
    this.state = words[at];
    this.account = words[at + 1];
    for (let word = 0; word < used.length; word++) {
      used[word] = words[at + HEADER + word];
      hidden[word] = words[at + HEADER + used.length + word];
    }
  }

  store(words: Int32Array, at: number): void {
    const { used, hidden } = this;
    words[at] = this.state;
    words[at + 1] = this.account;
    for (let word = 0; word < used.length; word++) {
      words[at + HEADER + word] = used[word];
      words[at + HEADER + used.length + word] = hidden[word];
    }
  }

  allows(slot: number): boolean {
    return this.#open.step(this.state, this.#open.classAt[slot]) !== ILLEGAL;
  }

  /** Lets the call in this slot take effect. The caller has checked `allows`. */
  place(slot: number): void {
    this.state = this.#machine.step(this.state, this.#open.classAt[slot]);
    this.hasSettledOthers = false;
    setBit(this.used, slot);
    clearBit(this.hidden, slot);
    if (hasBit(this.#open.blind, slot)) this.#hideOthers();
    this.#settleOpenCalls();
  }

  /**
   * Lets a crashed call of the class with this index take effect. Returns false and changes nothing if no call of
   * the class is left, or if it would not change the state.
   */
  placeCrashed(index: number): boolean {
    const invoked = this.#open.crashCounts[index];
    if (invoked === 0) return false;
    const operationClass = this.#open.crashClasses[index];
    const next = this.#open.step(this.state, operationClass);
    if (next === ILLEGAL || next === this.state) return false;
    const account = this.#accounts.use(this.account, index, invoked);
    if (account === USED_UP) return false;
    this.account = account;
    this.state = next;
    if (this.#open.hides(operationClass)) this.#hideOthers();
    this.#settleOpenCalls();
    return true;
  }

  /** Replaces the state by one that allows the same orders from here on. */
  normalize(): void {
    this.state = this.#open.normalize(this.state);
  }

  /**
   * Handles new invocations: pure calls take effect if they are allowed, and other calls are hidden if they are
   * optional or change nothing.
   */
  enter(slots: readonly number[]): void {
    for (let at = 0; at < slots.length; at++) {
      const slot = slots[at];
      if (hasBit(this.#open.optional, slot)) setBit(this.hidden, slot);
      else if (this.#open.isPure(slot)) this.#placeEagerly(slot);
      else this.#hideIfIdle(slot);
    }
  }

  /** Handles the return of the call in this slot, which has taken effect or is hidden. */
  pass(slot: number): void {
    clearBit(this.used, slot);
    clearBit(this.hidden, slot);
  }

  equals(words: Int32Array, at: number): boolean {
    const { used, hidden } = this;
    if (words[at] !== this.state || words[at + 1] !== this.account) return false;
    for (let word = 0; word < used.length; word++) {
      if (words[at + HEADER + word] !== used[word]) return false;
      if (words[at + HEADER + used.length + word] !== hidden[word]) return false;
    }
    return true;
  }

  /**
   * Compares this configuration with a stored one of the same state. WEAKER: the stored one can do everything that
   * this one can (also if both are equal). STRONGER: only this one can. INCOMPARABLE: neither can.
   */
  compare(words: Int32Array, at: number): Comparison {
    const { used, hidden } = this;
    let isWeaker = true;
    let isStronger = true;
    for (let word = 0; word < used.length; word++) {
      const theirUsed = words[at + HEADER + word];
      const theirHidden = words[at + HEADER + used.length + word];
      const ownUsed = used[word];
      const ownHidden = hidden[word];
      if (theirUsed === ownUsed && theirHidden === ownHidden) continue;
      isWeaker &&= this.#dominatesInWord(word, theirUsed, theirHidden, ownUsed, ownHidden);
      isStronger &&= this.#dominatesInWord(word, ownUsed, ownHidden, theirUsed, theirHidden);
      if (!isWeaker && !isStronger) return INCOMPARABLE;
    }
    const account = words[at + 1];
    // Comparing accounts can be most of a search's work, so it counts towards the time slice.
    if (account !== this.account) this.#machine.stepsTaken++;
    if (isWeaker && this.#accounts.dominates(account, this.account)) return WEAKER;
    return isStronger && this.#accounts.dominates(this.account, account) ? STRONGER : INCOMPARABLE;
  }

  /** Whether a configuration with masks `a` can do everything that one with masks `b` can. See *dominance* above. */
  #dominatesInWord(word: number, aUsed: number, aHidden: number, bUsed: number, bHidden: number): boolean {
    const pure = this.#open.pure[word];
    const writtenOnce = this.#open.writtenOnce[word];
    // `a` must not have spent a state change that `b` can still make.
    if ((aUsed & ~bUsed & ~pure & ~writtenOnce) !== 0) return false;
    // `a` must have satisfied every pure call that `b` has.
    if ((bUsed & ~aUsed & pure) !== 0) return false;
    // `a` must be able to pass the return of every other call that `b` can pass.
    return ((bUsed | bHidden) & ~(aUsed | aHidden) & ~pure) === 0;
  }

  #hideOthers(): void {
    const { used, hidden } = this;
    for (let word = 0; word < used.length; word++) {
      hidden[word] |= this.#open.hideable[word] & ~used[word];
    }
  }

  /** After a change of state: places the pure calls that it allows, and hides the calls that would not change it. */
  #settleOpenCalls(): void {
    const open = this.#open;
    for (let word = 0; word < this.used.length; word++) {
      let waiting = open.pure[word] & ~this.used[word];
      while (waiting !== 0) {
        // Take the highest bit that is set.
        const bit = 31 - Math.clz32(waiting);
        waiting &= ~(1 << bit);
        this.#placeEagerly(32 * word + bit);
      }
    }
    for (let place = 0; place < open.count; place++) this.#hideIfIdle(open.byReturn[place]);
  }

  #hideIfIdle(slot: number): void {
    if (!this.#open.isHiding || hasBit(this.used, slot) || hasBit(this.hidden, slot)) return;
    if (!this.#open.keeps(this.state, slot)) return;
    setBit(this.hidden, slot);
    this.hasSettledOthers = true;
    this.onIdle?.(slot);
  }

  /** Places a pure call eagerly, unless it is not allowed or would rule out some of several possible states. */
  #placeEagerly(slot: number): void {
    if (!this.#open.keeps(this.state, slot)) return;
    setBit(this.used, slot);
    this.hasSettledOthers = true;
    this.onEager?.(slot);
  }
}
