/** Where the time of a group goes: its slowest files, and how much of the machine it leaves idle. */
import { cpus } from 'node:os';

const SLOWEST = 10;

const readIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;

export class GroupTiming {
  readonly #begunMs = performance.now();
  readonly #idleMs = readIdleMs();
  readonly #ended: { file: string; ms: number }[] = [];

  noteEnd(file: string, ms: number): void {
    this.#ended.push({ file, ms });
  }

  get endedFiles(): number {
    return this.#ended.length;
  }

  describe(): string[] {
    const slowest = this.#ended.toSorted((a, b) => b.ms - a.ms).slice(0, SLOWEST);
    const idle = (readIdleMs() - this.#idleMs) / (performance.now() - this.#begunMs);
    return [
      `  CPUs ${Math.round(100 * idle)}% idle; slowest files:`,
      ...slowest.map(({ file, ms }) => `${(ms / 1000).toFixed(0).padStart(7)} s  ${file}`),
    ];
  }
}
