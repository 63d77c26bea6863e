/**
 * Decides which worker runs which test file. Loading and optimising the tested code takes much of a unit test's time.
 * So a worker stays with one folder of test/unit, such as `checkers`. Other files start in the given order.
 */

/** The files of an area may share a process. */
export const findArea = (file: string): string => /^test\/unit\/[^/]+\//.exec(file)?.[0] ?? file;

export class FileQueue {
  /** The files that have not started, by area. */
  readonly #waiting: Map<string, string[]>;
  /** By worker. */
  readonly #areas = new Map<number, string>();

  constructor(files: readonly string[]) {
    this.#waiting = Map.groupBy(files, findArea);
  }

  /** Undefined if all files have started. */
  take(worker: number): string | undefined {
    const open = [...this.#waiting].filter(([, files]) => files.length > 0);
    const taken = new Set(this.#areas.values());
    const own =
      open.find(([area]) => area === this.#areas.get(worker)) ?? open.find(([area]) => !taken.has(area));
    // A worker that helps another begins at the far end, where the files test other code.
    if (own === undefined) return open.at(-1)?.[1].pop();
    this.#areas.set(worker, own[0]);
    return own[1].shift();
  }
}
