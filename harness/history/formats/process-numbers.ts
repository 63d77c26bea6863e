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
  #nextHighNumber = FREE_FROM;
  #lowestUnused = 0;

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

  of(name: number | string): number {
    const known = this.areChanged ? this.#numbers.get(name) : undefined;
    if (known !== undefined) return known;
    const asNumber = typeof name === 'string' && /^\d+$/.test(name) ? Number(name) : name;
    const isNumber = typeof asNumber === 'number' && asNumber >= 0 && asNumber <= NUMBER_MAX;
    // A number in the file stays as it is, unless it was assigned to another client.
    if (asNumber === name && isNumber && (!this.areChanged || !this.#names.has(asNumber))) return asNumber;
    const preferred = isNumber ? asNumber : this.#numbers.size;
    const number = this.#names.has(preferred) || this.#isUsed(preferred) ? this.#nextHighNumber++ : preferred;
    this.#numbers.set(name, number);
    this.#names.set(number, name);
    return number;
  }

  /** A further number for the client that has this one. All clients must be known by then. */
  another(process: number): number {
    while (this.#names.has(this.#lowestUnused) || this.#isUsed(this.#lowestUnused)) this.#lowestUnused += 1;
    this.#names.set(this.#lowestUnused, this.#names.get(process) ?? process);
    return this.#lowestUnused;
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
