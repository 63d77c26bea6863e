/**
 * Assigns numbers to clients that a history names by text, or by numbers that are too large. Each client gets a
 * number of its own, even if the file is a stream and names more clients later.
 */

/** Above the process numbers that recorders use, and below the largest that checkers support. */
const FREE_FROM = 2 ** 30;
const NUMBER_MAX = 2 ** 31 - 1;

export class ProcessNumbers {
  /** Numbers by the names in the file. The number 0 and the text "0" are different names. */
  readonly #numbers = new Map<number | string, number>();
  readonly #names = new Map<number, number | string>();
  readonly #isUsed: (process: number) => boolean;
  #free = FREE_FROM;
  #lowest = 0;

  /** @param isUsed whether a client already has this number, be it its own or an assigned one */
  constructor(isUsed: (process: number) => boolean) {
    this.#isUsed = isUsed;
  }

  /** Whether any client was renumbered, so that a number in the file may mean another client here. */
  get areChanged(): boolean {
    return this.#numbers.size > 0;
  }

  /** Whether a client with this name is known. A name that is a number always is. */
  has(name: string): boolean {
    return this.#numbers.has(name) || /^\d+$/.test(name);
  }

  /** The number of the client with this name in the file. */
  of(name: number | string): number {
    const known = this.areChanged ? this.#numbers.get(name) : undefined;
    if (known !== undefined) return known;
    const own = typeof name === 'string' && /^\d+$/.test(name) ? Number(name) : name;
    const isNumber = typeof own === 'number' && own >= 0 && own <= NUMBER_MAX;
    if (own === name && isNumber && (!this.areChanged || !this.#names.has(own))) return own;
    const wished = isNumber ? own : this.#numbers.size;
    const number = this.#names.has(wished) || this.#isUsed(wished) ? this.#free++ : wished;
    this.#numbers.set(name, number);
    this.#names.set(number, name);
    return number;
  }

  /** A further number for the client that has this one. All clients must be known by then. */
  another(process: number): number {
    while (this.#names.has(this.#lowest) || this.#isUsed(this.#lowest)) this.#lowest += 1;
    this.#names.set(this.#lowest, this.#names.get(process) ?? process);
    return this.#lowest;
  }

  /** The client's name in the file, as JSON. */
  nameOf(process: number): string {
    return JSON.stringify(this.#names.get(process) ?? process);
  }

  /** Names in the file by number, for the clients whose name and number differ. In order of appearance. */
  get renamed(): ReadonlyMap<number, string> {
    const others = [...this.#names].filter(([process, name]) => String(name) !== String(process));
    return new Map(others.map(([process]) => [process, this.nameOf(process)]));
  }
}
