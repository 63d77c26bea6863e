/**
 * The frontier search, breadth first: all configurations of one moment, then all of the next. It ends at the first
 * return that no order gets past, and it drops configurations that another one dominates. So it is better than the
 * depth-first search if no order exists, or if many orders look promising for a long time.
 */
import { grown } from '../../../harness/base/collections.ts';
import type { Calls } from '../calls.ts';
import { throttled, type Decision, type Search } from '../search.ts';
import type { StateMachine } from '../state-machine.ts';
import { type CountingAccounts, ExactAccounts, RelaxedAccounts } from './crashes.ts';
import { moveOptions, timelineOptions, type FrontierOptions } from './options.ts';
import { Frontier, NO_TRAIL, type Trails } from './frontier.ts';
import { isCallMove, type Via } from './moves.ts';
import { replayMoves } from './order.ts';
import { NO_CALL, Timeline } from './timeline.ts';

const INITIAL_TRAILS = 1 << 8;

/** Stores each trail as an earlier trail and one more move, so that trails share their beginnings. */
class TrailTree implements Trails {
  #count = NO_TRAIL + 1;
  #before = new Int32Array(INITIAL_TRAILS);
  #via = new Int32Array(INITIAL_TRAILS);

  get bytes(): number {
    return 2 * this.#via.byteLength;
  }

  extend(trail: number, via: Via): number {
    if (this.#count === this.#via.length) {
      this.#before = grown(this.#before);
      this.#via = grown(this.#via);
    }
    this.#before[this.#count] = trail;
    this.#via[this.#count] = via;
    return this.#count++;
  }

  callsOn(trails: readonly number[]): ReadonlySet<number> {
    const calls = new Set<number>();
    const seen = new Set([NO_TRAIL]);
    for (const trail of trails) {
      for (let at = trail; !seen.has(at); at = this.#before[at]) {
        seen.add(at);
        const via = this.#via[at];
        if (isCallMove(via)) calls.add(via);
      }
    }
    return calls;
  }

  moves(trail: number): Via[] {
    const moves: Via[] = [];
    for (let at = trail; at !== NO_TRAIL; at = this.#before[at]) moves.push(this.#via[at]);
    return moves.reverse();
  }
}

export class BreadthFirst implements Search {
  readonly name: string;
  /** After the decision `undecided`: the classes of crashed calls that the best order used too often. */
  overdrawn: readonly number[] = [];
  readonly #calls: Calls;
  readonly #machine: StateMachine;
  readonly #options: FrontierOptions;
  readonly #timeline: Timeline;
  readonly #accounts: CountingAccounts;
  readonly #frontier: Frontier;
  readonly #trails = new TrailTree();
  /** A trail to the current position, or to the end of the search. */
  #longest = NO_TRAIL;
  #decision: Decision | undefined;

  constructor(calls: Calls, machine: StateMachine, options: FrontierOptions) {
    this.name = options.relaxed ? 'stream (crashes relaxed)' : 'stream';
    this.#calls = calls;
    this.#machine = machine;
    this.#options = options;
    this.#timeline = new Timeline(calls, machine, timelineOptions(options));
    this.#accounts = options.relaxed ? new RelaxedAccounts(options.scarce) : new ExactAccounts();
    const moves = { ...moveOptions(options, machine), dominance: !options.without.has('dominance') };
    this.#frontier = new Frontier(machine, this.#timeline.open, this.#accounts, moves, this.#trails);
    this.#frontier.enter(this.#timeline.entered);
  }

  get configurations(): number {
    return this.#frontier.reached;
  }

  get position(): number {
    return this.#timeline.position;
  }

  get bytes(): number {
    return this.#frontier.bytes + this.#trails.bytes;
  }

  get failedAt(): number | undefined {
    // A relaxed search may get past returns that no order gets past.
    const isKnown = this.#decision === 'not-linearizable' && !this.#options.relaxed;
    return isKnown ? this.#timeline.returning : undefined;
  }

  /** The calls, except crashed ones, whose effects led to any of the current configurations. */
  effectiveCalls(): ReadonlySet<number> {
    const trails: number[] = [];
    this.#frontier.each((_, trail) => trails.push(trail));
    return this.#trails.callsOn(trails);
  }

  longest(): readonly number[] {
    const moves = this.#trails.moves(this.#longest);
    return replayMoves(moves, this.#calls, this.#machine, timelineOptions(this.#options));
  }

  advance(paused: () => boolean): Decision | undefined {
    if (this.#decision !== undefined) return this.#decision;
    const isPaused = throttled(this.#machine, paused);
    const timeline = this.#timeline;
    while (timeline.returning !== NO_CALL) {
      this.#longest = this.#frontier.trail;
      if (timeline.position >= timeline.ahead.barrier) return this.#finish('not-linearizable');
      if (isPaused() || !this.#frontier.pass(timeline.slot, isPaused)) return undefined;
      if (this.#frontier.size === 0) return this.#finish('not-linearizable');
      timeline.forward();
      this.#frontier.enter(timeline.entered);
    }
    return this.#finish(this.#decideAtEnd());
  }

  #finish(decision: Decision): Decision {
    this.#decision = decision;
    return decision;
  }

  /** Every completed call has taken effect. Decides whether some order uses each crashed call at most once. */
  #decideAtEnd(): Decision {
    const ends: { readonly overdrawn: readonly number[]; readonly trail: number }[] = [];
    this.#frontier.each(({ account }, trail) =>
      ends.push({ overdrawn: this.#accounts.overdrawn(account), trail }),
    );
    const [{ overdrawn, trail }] = ends.sort((a, b) => a.overdrawn.length - b.overdrawn.length);
    this.overdrawn = overdrawn;
    if (overdrawn.length > 0) return 'undecided';
    this.#longest = trail;
    return 'linearizable';
  }
}
