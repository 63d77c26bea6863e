/**
 * Finds the sets of updates whose amounts add up to a given difference. Open calls cost nothing, because they must take
 * effect anyway, and the number of crashed calls is limited.
 *
 * The search picks a number that is still too low or too high, and tries each update that moves it in the right
 * direction, since every solution has such an update. An update that was tried is barred from the later branches, so
 * each set comes up once. Equal updates are counted and not told apart.
 */

/** The available updates with the same amounts. */
export interface Supply {
  readonly values: readonly number[];
  /** Number of open calls. They are used first: a crashed call can stand in for them later, but not the reverse. */
  readonly open: number;
  readonly crashed: number;
}

export interface Effort {
  /** Largest number of crashed calls in a set. */
  readonly crashed: number;
  /** Largest numbers of partial sets to try, and of solutions to report. */
  readonly tries: number;
  readonly solutions: number;
  /** Whether solutions are extended by further updates whose sum is zero. */
  readonly withDetours: boolean;
}

/** Counts steps of work. Returns false if the work must stop. */
export type Spend = (steps: number) => boolean;

/** With at least this many crashed calls left to choose, sorting the branches pays. */
const SORTED_FROM = 3;
/** In place of the index of a number: every number has reached its goal. */
const ALL_FIT = -1;

/** The index for changes of this number in the direction of `amount`. Increases and decreases are summed apart. */
function sideOf(place: number, amount: number): number {
  return amount > 0 ? 2 * place : 2 * place + 1;
}

export class SubsetSum {
  readonly #supplies: readonly Supply[];
  readonly #effort: Effort;
  readonly #spend: Spend;
  /** For each supply, the number of its calls in the current set, and whether more are barred. */
  readonly #taken: number[];
  readonly #isBarred: boolean[];
  /** How far the open and the crashed calls that are still available can move each number, by `sideOf`. */
  readonly #openRoom: number[];
  readonly #crashedRoom: number[];
  /** The largest amount of a crashed call, and the largest count of numbers that such a call changes. */
  #amountMax = 0;
  #changedNumbersMax = 0;
  /** For each number of the state, what the current set still has to add. */
  #missing: number[] = [];
  #report: (taken: readonly number[], crashed: number) => void = () => {};
  #triesLeft = 0;
  #solutionsLeft = 0;
  #isComplete = true;

  constructor(supplies: readonly Supply[], numbers: number, effort: Effort, spend: Spend) {
    this.#supplies = supplies;
    this.#effort = effort;
    this.#spend = spend;
    this.#taken = supplies.map(() => 0);
    this.#isBarred = supplies.map(() => false);
    this.#openRoom = new Array<number>(2 * numbers).fill(0);
    this.#crashedRoom = new Array<number>(2 * numbers).fill(0);
    for (const { values, open, crashed } of supplies) {
      this.#addRoom(values, open, crashed);
      if (crashed === 0) continue;
      let changedNumbers = 0;
      for (let place = 0; place < numbers; place++) {
        if (values[place] !== 0) changedNumbers++;
        this.#amountMax = Math.max(this.#amountMax, Math.abs(values[place]));
      }
      this.#changedNumbersMax = Math.max(this.#changedNumbersMax, changedNumbers);
    }
  }

  /**
   * Reports each solution as the number of calls from each supply, and the number of crashed calls among them. Returns
   * false if the effort may have left some out.
   */
  solve(difference: number[], report: (taken: readonly number[], crashed: number) => void): boolean {
    this.#missing = difference;
    this.#report = report;
    this.#triesLeft = this.#effort.tries;
    this.#solutionsLeft = this.#effort.solutions;
    this.#isComplete = true;
    this.#extend(this.#effort.crashed);
    return this.#isComplete;
  }

  /** Extends the current set in every way that can lead to a solution, with at most `crashedLeft` crashed calls. */
  #extend(crashedLeft: number): void {
    const missing = this.#missing;
    // The number that is furthest from its goal. The search branches on it.
    let furthest = ALL_FIT;
    let changesNeeded = 0;
    for (let place = 0; place < missing.length; place++) {
      if (missing[place] === 0) continue;
      const side = sideOf(place, missing[place]);
      const beyondOpen = Math.abs(missing[place]) - this.#openRoom[side];
      // All remaining updates together cannot make up this number.
      if (beyondOpen > this.#crashedRoom[side]) return;
      if (beyondOpen > 0) changesNeeded += Math.ceil(beyondOpen / this.#amountMax);
      if (furthest === ALL_FIT || Math.abs(missing[place]) > Math.abs(missing[furthest])) furthest = place;
    }
    // Crashed calls must make `changesNeeded` changes, and each changes at most `#changedNumbersMax` numbers.
    if (changesNeeded > crashedLeft * this.#changedNumbersMax) {
      this.#isComplete = false;
      return;
    }
    if (furthest === ALL_FIT) {
      this.#solutionsLeft--;
      this.#report(this.#taken, this.#effort.crashed - crashedLeft);
      if (!this.#effort.withDetours) return;
    }
    this.#tryEach(this.#listBranches(furthest, crashedLeft), crashedLeft);
  }

  /** The supplies that move the number `furthest` in the right direction, or all for ALL_FIT. The best come first. */
  #listBranches(furthest: number, crashedLeft: number): number[] {
    const supplies = this.#supplies;
    const branches: number[] = [];
    for (let index = 0; index < supplies.length; index++) {
      const { values, open, crashed } = supplies[index];
      if (furthest !== ALL_FIT && values[furthest] * this.#missing[furthest] <= 0) continue;
      if (this.#isBarred[index] || this.#taken[index] === open + crashed) continue;
      const isWithinEffort = crashedLeft > 0 || this.#taken[index] < open;
      if (isWithinEffort) branches.push(index);
      else this.#isComplete = false;
    }
    if (crashedLeft < SORTED_FROM) return branches;
    const rated = branches.map((index) => ({ index, distance: this.#distanceAfter(index) }));
    return rated.sort((a, b) => a.distance - b.distance).map(({ index }) => index);
  }

  /** How far the set is from a solution with one more call of this supply. An open call gets a bonus. */
  #distanceAfter(index: number): number {
    const { values, open } = this.#supplies[index];
    let distance = this.#taken[index] < open ? -this.#amountMax : 0;
    for (let place = 0; place < this.#missing.length; place++)
      distance += Math.abs(this.#missing[place] - values[place]);
    return distance;
  }

  #tryEach(branches: readonly number[], crashedLeft: number): void {
    let tried = 0;
    for (; tried < branches.length; tried++) {
      if (this.#triesLeft <= 0 || this.#solutionsLeft <= 0 || !this.#spend(1)) {
        this.#isComplete = false;
        break;
      }
      this.#triesLeft--;
      const index = branches[tried];
      const isOpen = this.#taken[index] < this.#supplies[index].open;
      this.#take(index, isOpen, 1);
      this.#extend(isOpen ? crashedLeft : crashedLeft - 1);
      this.#take(index, isOpen, -1);
      this.#setBarred(index, true);
    }
    while (tried > 0) this.#setBarred(branches[--tried], false);
  }

  /** Adds a call to the set, or takes it back if `count` is -1. */
  #take(index: number, isOpen: boolean, count: number): void {
    const { values } = this.#supplies[index];
    this.#taken[index] += count;
    for (let place = 0; place < this.#missing.length; place++) this.#missing[place] -= count * values[place];
    this.#addRoom(values, isOpen ? -count : 0, isOpen ? 0 : -count);
  }

  #setBarred(index: number, isBarred: boolean): void {
    const { values, open, crashed } = this.#supplies[index];
    const openLeft = Math.max(0, open - this.#taken[index]);
    const crashedLeft = open + crashed - this.#taken[index] - openLeft;
    const sign = isBarred ? -1 : 1;
    this.#isBarred[index] = isBarred;
    this.#addRoom(values, sign * openLeft, sign * crashedLeft);
  }

  #addRoom(values: readonly number[], open: number, crashed: number): void {
    for (let place = 0; place < values.length; place++) {
      if (values[place] === 0) continue;
      const side = sideOf(place, values[place]);
      this.#openRoom[side] += open * Math.abs(values[place]);
      this.#crashedRoom[side] += crashed * Math.abs(values[place]);
    }
  }
}
