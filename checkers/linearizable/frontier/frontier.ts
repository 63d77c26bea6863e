/**
 * The frontier: all configurations that are possible at one moment. It processes calls as they come, so its memory
 * depends on the open calls and not on the length of the history. The return that empties it ends the shortest
 * prefix that has no order.
 *
 * If no call is open, a configuration is only a state, and there is usually just one. Then a call costs little more
 * than the model's step.
 */
import type { StateMachine } from '../state-machine.ts';
import { StepTable, NOT_STORED } from '../step-table.ts';
import { Configuration, STRONGER, WEAKER } from './configuration.ts';
import type { CrashAccounts } from './crashes.ts';
import { Entries, NO_ENTRY } from './entries.ts';
import { NO_SLOT, PASSED_UNSEEN, type MoveOptions, Moves, type Via } from './moves.ts';
import { hasBit, type OpenCalls } from './open-calls.ts';

const NOT_PASSING = -1;
/** `#listHeads` is emptied at this many bytes. Its keys contain the generation, so older keys are never read again. */
const LISTS_BYTES_MAX = 1 << 20;

/** Records the moves that led to each configuration. Entries keep the number of their trail in `parent`. */
export interface Trails {
  extend(trail: number, via: Via): number;
}

/** A trail without moves. It also stands for every trail if none are recorded. */
export const NO_TRAIL = 0;

/** A set of configurations in which none dominates another. Each `clear` starts a new generation. */
class ConfigurationSet {
  readonly entries: Entries;
  /** For each entry, whether a later one dominates it. */
  readonly isDominated: boolean[] = [];
  /** Entries with the same state form a linked list. This table has its head, by generation and state. */
  readonly #listHeads = new StepTable();
  readonly #dominance: boolean;
  #generation = 0;

  constructor(words: number, dominance: boolean) {
    this.entries = new Entries(words);
    this.#dominance = dominance;
  }

  clear(): void {
    this.entries.clear();
    this.isDominated.length = 0;
    this.#generation++;
    if (this.#listHeads.bytes > LISTS_BYTES_MAX) this.#listHeads.clear();
  }

  /** Adds the configuration unless an existing one dominates it. `last` is the slot that moved last, or NO_SLOT. */
  add(configuration: Configuration, trail: number, last: number): void {
    const { entries } = this;
    const head = this.#listHeads.get(this.#generation, configuration.state);
    for (let entry = head === NOT_STORED ? NO_ENTRY : head; entry !== NO_ENTRY; entry = entries.next[entry]) {
      if (this.isDominated[entry]) continue;
      const at = entry * entries.stride;
      if (!this.#dominance) {
        if (configuration.equals(entries.words, at)) return;
        continue;
      }
      const comparison = configuration.compare(entries.words, at);
      if (comparison === WEAKER) return;
      if (comparison === STRONGER) this.isDominated[entry] = true;
    }
    // `linkTo` finds the list by `position`. No entry needs its `via`, because the trail has the moves.
    entries.add(configuration, { position: this.#generation, parent: trail, via: PASSED_UNSEEN, last });
    this.isDominated.push(false);
    entries.linkTo(entries.count - 1, this.#listHeads);
  }
}

export interface SavedConfiguration {
  readonly state: number;
  readonly account: number;
  readonly used: ArrayLike<number>;
  readonly hidden: ArrayLike<number>;
}

/** The frontier of one object. The caller opens calls and reports their returns. */
export class Frontier {
  /** Number of configurations reached for all returns passed so far. */
  #reachedEarlier = 1;
  /** Number of configurations expanded for the return that is being passed, or NOT_PASSING. */
  #expanded = NOT_PASSING;
  readonly #machine: StateMachine;
  readonly #open: OpenCalls;
  readonly #moves: Moves;
  readonly #trails: Trails | undefined;
  readonly #configuration: Configuration;
  /** The configurations before the return that is being passed, and those after it. */
  #current: ConfigurationSet;
  #next: ConfigurationSet;
  /** The work list of `pass`: configurations in which the returning call has not taken effect yet. */
  readonly #unplaced: ConfigurationSet;

  constructor(
    machine: StateMachine,
    open: OpenCalls,
    accounts: CrashAccounts,
    options: MoveOptions & { readonly dominance: boolean },
    trails?: Trails,
  ) {
    this.#machine = machine;
    this.#open = open;
    this.#moves = new Moves(open, machine, options);
    this.#trails = trails;
    this.#configuration = new Configuration(machine, open, accounts);
    this.#current = new ConfigurationSet(open.words, options.dominance);
    this.#next = new ConfigurationSet(open.words, options.dominance);
    this.#unplaced = new ConfigurationSet(open.words, options.dominance);
    this.#current.add(this.#configuration, NO_TRAIL, NO_SLOT);
  }

  /** Number of configurations reached so far, at all moments. */
  get reached(): number {
    return this.#reachedEarlier + (this.#expanded === NOT_PASSING ? 0 : this.#unplaced.entries.count);
  }

  /** Number of current configurations. 0 if no order is left. */
  get size(): number {
    return this.#current.entries.count;
  }

  /** The trail of one of the current configurations. */
  get trail(): number {
    return this.#current.entries.parent[0];
  }

  /** Number of configurations reached so far for the return that is being passed. */
  get pending(): number {
    return this.#unplaced.entries.count + this.#next.entries.count;
  }

  get bytes(): number {
    return this.#current.entries.bytes + this.#next.entries.bytes + this.#unplaced.entries.bytes;
  }

  /** Handles new calls in these slots. */
  enter(slots: readonly number[]): void {
    if (slots.length === 0) return;
    const { entries } = this.#current;
    for (let entry = 0; entry < entries.count; entry++) {
      this.#configuration.load(entries.words, entry * entries.stride);
      this.#configuration.enter(slots);
      this.#configuration.store(entries.words, entry * entries.stride);
    }
  }

  /**
   * Handles the return of the call in this slot. Only configurations in which the call has taken effect remain. Returns
   * false if `paused` interrupted the work. Call `pass` again with the same slot to continue.
   */
  pass(slot: number, paused: () => boolean): boolean {
    if (this.#expanded === NOT_PASSING) {
      if (this.#passSingleConfiguration(slot)) return true;
      this.#next.clear();
      this.#unplaced.clear();
      this.#classifyAll(slot);
      this.#expanded = 0;
    }
    const { entries, isDominated } = this.#unplaced;
    for (; this.#expanded < entries.count; this.#expanded++) {
      if (paused()) return false;
      if (!isDominated[this.#expanded]) this.#expand(this.#expanded, slot);
    }
    this.#expanded = NOT_PASSING;
    this.#reachedEarlier += entries.count;
    // Swap the two sets, to reuse their memory.
    const passed = this.#current;
    this.#current = this.#next;
    this.#next = passed;
    this.#dropDominated();
    return true;
  }

  /** Replaces the current configurations by these. Their masks may be shorter than the current ones. */
  resume(configurations: readonly SavedConfiguration[]): void {
    this.#current.clear();
    const configuration = this.#configuration;
    for (const { state, account, used, hidden } of configurations) {
      configuration.state = state;
      configuration.account = account;
      configuration.used.fill(0);
      configuration.used.set(used);
      configuration.hidden.fill(0);
      configuration.hidden.set(hidden);
      this.#current.add(configuration, NO_TRAIL, NO_SLOT);
    }
    this.#dropDominated();
  }

  save(): SavedConfiguration[] {
    const kept: SavedConfiguration[] = [];
    this.each(({ state, account, used, hidden }) => {
      kept.push({ state, account, used: used.slice(), hidden: hidden.slice() });
    });
    return kept;
  }

  each(visit: (configuration: Configuration, trail: number) => void): void {
    const { entries } = this.#current;
    for (let entry = 0; entry < entries.count; entry++) {
      this.#configuration.load(entries.words, entry * entries.stride);
      visit(this.#configuration, entries.parent[entry]);
    }
  }

  /** A fast path for a single configuration in which the call has only one way to pass. False if it does not apply. */
  #passSingleConfiguration(slot: number): boolean {
    const { entries } = this.#current;
    if (entries.count !== 1) return false;
    const configuration = this.#configuration;
    configuration.load(entries.words, 0);
    let trail = entries.parent[0];
    if (!hasBit(configuration.used, slot)) {
      const isOnlyMove =
        this.#open.count === 1 && this.#open.crashClassCount === 0 && !this.#machine.hasChoices;
      if (!isOnlyMove || this.#open.isPure(slot) || hasBit(configuration.hidden, slot)) return false;
      this.#reachedEarlier++;
      if (!configuration.allows(slot)) {
        this.#current.clear();
        return true;
      }
      configuration.place(slot);
      trail = this.#extendTrail(trail, this.#open.callAt[slot]);
    }
    configuration.pass(slot);
    configuration.store(entries.words, 0);
    entries.parent[0] = trail;
    return true;
  }

  #classifyAll(slot: number): void {
    const { entries } = this.#current;
    for (let entry = 0; entry < entries.count; entry++) {
      this.#configuration.load(entries.words, entry * entries.stride);
      this.#classify(slot, entries.parent[entry], NO_SLOT);
    }
  }

  #expand(entry: number, slot: number): void {
    const { entries } = this.#unplaced;
    const trail = entries.parent[entry];
    const last = entries.last[entry];
    this.#configuration.load(entries.words, entry * entries.stride);
    // Move 0 passes the return of a hidden call. `#classify` does that, so the loop starts at 1.
    for (let move = 1; move < this.#moves.count; move++) {
      const via = this.#moves.make(move, this.#configuration, slot, last);
      if (via === undefined) continue;
      // The reduction `commuting` (moves.ts) applies only if the move has settled no other call.
      const moved = this.#configuration.hasSettledOthers ? NO_SLOT : this.#moves.slotOf(move);
      this.#classify(slot, this.#extendTrail(trail, via), moved);
      // Stop if the new configuration dominates the one that it came from.
      if (this.#unplaced.isDominated[entry]) return;
      this.#configuration.load(entries.words, entry * entries.stride);
    }
  }

  /**
   * Puts the loaded configuration into `#next` if it can pass the return, and into `#unplaced` if the returning call
   * has not taken effect. A hidden call allows both: it may pass unseen, or still take effect.
   */
  #classify(slot: number, trail: number, last: number): void {
    const configuration = this.#configuration;
    const used = hasBit(configuration.used, slot);
    configuration.normalize();
    if (!used) this.#unplaced.add(configuration, trail, last);
    if (!used && !hasBit(configuration.hidden, slot)) return;
    configuration.pass(slot);
    this.#next.add(configuration, used ? trail : this.#extendTrail(trail, PASSED_UNSEEN), NO_SLOT);
  }

  #extendTrail(trail: number, via: Via): number {
    return this.#trails === undefined ? NO_TRAIL : this.#trails.extend(trail, via);
  }

  #dropDominated(): void {
    const { entries, isDominated } = this.#current;
    if (!isDominated.includes(true)) return;
    let kept = 0;
    for (let entry = 0; entry < entries.count; entry++) {
      if (isDominated[entry]) continue;
      entries.words.copyWithin(kept * entries.stride, entry * entries.stride, (entry + 1) * entries.stride);
      entries.parent[kept++] = entries.parent[entry];
    }
    entries.count = kept;
    isDominated.length = kept;
    isDominated.fill(false);
  }
}
