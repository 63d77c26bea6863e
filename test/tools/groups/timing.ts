/** Where the time of a group goes: its slowest files, and how much of the machine it leaves idle. */
import { cpus } from 'node:os';

const SLOWEST = 10;

const readIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;

export class GroupTiming {
  readonly #begunMs = performance.now();
  readonly #idleMs = readIdleMs();
  readonly #endsMs = new Map<string, number>();

  /** A worker reports all events of a file together, when the file has ended. */
  noteEnd(file: string): void {
    this.#endsMs.set(file, performance.now() - this.#begunMs);
  }

  get endedFiles(): number {
    return this.#endsMs.size;
  }

  /** The first `jobs` files have started at once, and each later one when another ended. */
  describe(files: readonly string[], jobs: number): string[] {
    const startsMs = [...Array.from({ length: jobs }, () => 0), ...this.#endsMs.values()];
    const slowest = files
      .map((file, at) => ({ file, ms: this.#endsMs.get(file) - startsMs[at] }))
      .filter(({ ms }) => ms >= 0)
      .sort((a, b) => b.ms - a.ms)
      .slice(0, SLOWEST);
    const idle = (readIdleMs() - this.#idleMs) / (performance.now() - this.#begunMs);
    return [
      `  CPUs ${Math.round(100 * idle)}% idle; slowest files:`,
      ...slowest.map(({ file, ms }) => `${(ms / 1000).toFixed(0).padStart(7)} s  ${file}`),
    ];
  }
}
