/**
 * The frontier search, depth first. It follows one configuration along the timeline, branches only at the return of
 * a call that has not taken effect, and goes back when no move is left. It is fast if an order exists, because it
 * looks for one order and not for all.
 *
 * A configuration is not entered if another one at the same position dominates it (configuration.ts).
 *
 * If crashed calls build on each other, as additions do, each subset of them leads to another state. After one wrong
 * move, a plain search tries all these subsets before it goes back. A *thrifty* search makes the same moves in another
 * order: it continues with the configuration that got furthest for the fewest crashed calls.
 */
import type { Calls } from '../calls.ts';
import { PriceQueue } from '../price-queue.ts';
import { throttled, type Decision, type Search } from '../search.ts';
import type { StateMachine } from '../state-machine.ts';
import { StepTable, NOT_STORED } from '../step-table.ts';
import { Configuration, STRONGER, WEAKER } from './configuration.ts';
import { ExactAccounts, RelaxedAccounts, type CountingAccounts } from './crashes.ts';
import { Entries, NO_ENTRY } from './entries.ts';
import { isCallMove, isCrashMove, Moves, NO_SLOT, PASSED_UNSEEN, type Via } from './moves.ts';
import { hasBit } from './open-calls.ts';
import { moveOptions, timelineOptions, type FrontierOptions } from './options.ts';
import { replayMoves } from './order.ts';
import { NO_CALL, Timeline } from './timeline.ts';

/**
 * A thrifty search goes back this many returns to save one crashed call. With a higher price, it would stay at the
 * beginning of a history in which a quarter of the calls crashed.
 */
const CRASHED_PRICE = 3;
const BRANCH_BYTES = 64;
const FIRST_ENTRY = 0;

/** An entry from which not all moves have been tried. */
interface Branch {
  readonly entry: number;
  /** The number of moves that led here, and the number of crashed calls among them. */
  readonly moves: number;
  readonly crashed: number;
  nextMove: number;
}

export class DepthFirst implements Search {
  readonly name: string;
  readonly #calls: Calls;
  readonly #machine: StateMachine;
  readonly #options: FrontierOptions;
  readonly #timeline: Timeline;
  readonly #accounts: CountingAccounts;
  readonly #moves: Moves;
  readonly #configuration: Configuration;
  readonly #entries: Entries;
  /** Entries with the same position and state form a linked list. This table has the newest entry of each list. */
  readonly #listHeads = new StepTable();
  readonly #dominance: boolean;
  readonly #isThrifty: boolean;
  /** The entries that have moves left. Without thrift, all have the same price, which makes the queue a stack. */
  readonly #queue: PriceQueue<Branch>;
  #furthest = NO_ENTRY;
  #furthestMoves = 0;
  #decision: Decision | undefined;

  constructor(calls: Calls, machine: StateMachine, options: FrontierOptions) {
    this.name = options.relaxed ? 'frontier (crashes relaxed)' : 'frontier';
    this.#calls = calls;
    this.#machine = machine;
    this.#options = options;
    this.#dominance = !options.without.has('dominance');
    this.#isThrifty = options.thrifty === true;
    this.#timeline = new Timeline(calls, machine, timelineOptions(options));
    this.#moves = new Moves(this.#timeline.open, machine, moveOptions(options, machine));
    this.#accounts = options.relaxed ? new RelaxedAccounts(options.scarce) : new ExactAccounts();
    this.#configuration = new Configuration(machine, this.#timeline.open, this.#accounts);
    this.#entries = new Entries(this.#timeline.open.words);
    this.#configuration.enter(this.#timeline.entered);
    this.#queue = new PriceQueue(this.#isThrifty ? -this.#timeline.returns : 0);
    // The first entry has no parent, and its move is a placeholder that neither `moves` nor `longest` counts.
    this.#enter({ entry: NO_ENTRY, moves: -1, crashed: 0, nextMove: 0 }, PASSED_UNSEEN);
  }

  get configurations(): number {
    return this.#entries.count;
  }

  get position(): number {
    return this.#entries.position[this.#furthest];
  }

  get bytes(): number {
    return this.#entries.bytes + this.#listHeads.bytes + BRANCH_BYTES * this.#queue.size;
  }

  get isKnownToFail(): boolean {
    return this.#timeline.ahead.barrier !== Infinity;
  }

  get failedAt(): number | undefined {
    // A relaxed search may get past returns that no order gets past.
    if (this.#decision !== 'not-linearizable' || this.#options.relaxed) return undefined;
    this.#timeline.moveTo(this.#entries.position[this.#furthest]);
    return this.#timeline.returning;
  }

  longest(): readonly number[] {
    const vias: Via[] = [];
    const { parent, via } = this.#entries;
    for (let entry = this.#furthest; entry > FIRST_ENTRY; entry = parent[entry]) vias.push(via[entry]);
    return replayMoves(vias.reverse(), this.#calls, this.#machine, timelineOptions(this.#options));
  }

  advance(paused: () => boolean): Decision | undefined {
    const isPaused = throttled(this.#machine, paused);
    while (this.#decision === undefined) {
      if (isPaused()) return undefined;
      const branch = this.#queue.pop();
      if (branch === undefined) this.#decision = 'not-linearizable';
      else this.#makeNextMove(branch);
    }
    return this.#decision;
  }

  /** Makes the entry's next move, or leaves the entry if it has none. */
  #makeNextMove(branch: Branch): void {
    const { entry } = branch;
    const entries = this.#entries;
    const timeline = this.#timeline;
    const configuration = this.#configuration;
    const moves = this.#moves;
    timeline.moveTo(entries.position[entry]);
    configuration.load(entries.words, entry * entries.stride);
    const last = entries.last[entry];
    const first = branch.nextMove;
    for (let move = first; move < moves.count; move++) {
      if (this.#isThrifty && moves.isCrash(move) && !moves.isCrash(first)) {
        // Crashed calls have a higher price, so other branches may come first.
        this.#schedule(branch, move);
        return;
      }
      const via = moves.make(move, configuration, timeline.slot, last);
      if (via === undefined) continue;
      this.#schedule(branch, move + 1);
      if (via === PASSED_UNSEEN) this.#passReturn();
      this.#enter(branch, via);
      return;
    }
  }

  #schedule(branch: Branch, next: number): void {
    branch.nextMove = next;
    this.#queue.push(branch, this.#isThrifty ? this.#price(branch) : 0);
  }

  #price({ crashed, nextMove }: Branch): number {
    return CRASHED_PRICE * (crashed + (this.#moves.isCrash(nextMove) ? 1 : 0)) - this.#timeline.position;
  }

  /** Passes all returns of calls that have taken effect, then enters the configuration unless it can be pruned. */
  #enter(from: Branch, via: Via): void {
    const parent = from.entry;
    const timeline = this.#timeline;
    const configuration = this.#configuration;
    const entries = this.#entries;
    while (timeline.returning !== NO_CALL && hasBit(configuration.used, timeline.slot)) this.#passReturn();
    const { position } = timeline;
    if (timeline.returning === NO_CALL && this.#accounts.overdrawn(configuration.account).length > 0) {
      // A relaxed order reaches the end, so this pass cannot refute the history. The order is no witness either.
      this.#decision = 'undecided';
      return;
    }
    configuration.normalize();
    if (!this.#admit(position)) return;
    // The reduction `commuting` applies only if an open call moved, passed no return, and settled no other call.
    const mayCommute =
      isCallMove(via) && position === entries.position[parent] && !configuration.hasSettledOthers;
    const last = mayCommute ? timeline.slotOf(via) : NO_SLOT;
    const entry = entries.add(configuration, { position, parent, via, last });
    entries.linkTo(entry, this.#listHeads);
    const moves = from.moves + 1;
    this.#noteFurthest(entry, position, moves);
    if (position >= timeline.ahead.barrier) this.#decision = 'not-linearizable';
    if (timeline.returning === NO_CALL) this.#decision = 'linearizable';
    const crashed = from.crashed + (isCrashMove(via) ? 1 : 0);
    this.#schedule({ entry, moves, crashed, nextMove: 0 }, 0);
  }

  /** An entry is further if it has passed more returns or, with equally many, made more moves. */
  #noteFurthest(entry: number, position: number, moves: number): void {
    const furthest = this.#furthest === NO_ENTRY ? -1 : this.position;
    if (position < furthest || (position === furthest && moves <= this.#furthestMoves)) return;
    this.#furthest = entry;
    this.#furthestMoves = moves;
  }

  #passReturn(): void {
    this.#configuration.pass(this.#timeline.slot);
    this.#timeline.forward();
    this.#configuration.enter(this.#timeline.entered);
  }

  /** False if an entry at this position dominates the configuration. Removes dominated entries from the list. */
  #admit(position: number): boolean {
    const entries = this.#entries;
    const configuration = this.#configuration;
    const head = this.#listHeads.get(position, configuration.state);
    if (head === NOT_STORED) return true;
    let before = NO_ENTRY;
    for (let entry = head; entry !== NO_ENTRY; entry = entries.next[entry]) {
      const at = entry * entries.stride;
      if (!this.#dominance) {
        if (configuration.equals(entries.words, at)) return false;
        continue;
      }
      const comparison = configuration.compare(entries.words, at);
      if (comparison === WEAKER) return false;
      // The head of the list stays even if it is dominated, because `#listHeads` points to it.
      if (comparison === STRONGER && before !== NO_ENTRY) entries.next[before] = entries.next[entry];
      else before = entry;
    }
    return true;
  }
}
