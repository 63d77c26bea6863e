/** Where the time of a group goes: its slowest files and tests, and how much of the machine it leaves idle. */
import { cpus } from 'node:os';
import type { CpuTimes } from './cpu-times.ts';

const SLOWEST = 10;

const readIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;

const formatRow = (ms: number, what: string): string => `${(ms / 1000).toFixed(0).padStart(7)} s  ${what}`;

export class GroupTiming {
  readonly #begunMs = performance.now();
  readonly #idleMs = readIdleMs();
  readonly #ended: { file: string; ms: number; cpuMs: number }[] = [];
  #slowestTest: { title: string; ms: number } | undefined;

  noteEnd(file: string, ms: number, cpuMs: number): void {
    this.#ended.push({ file, ms, cpuMs });
  }

  /** Takes a test or a hook. The slowest one shows how much room the timeout leaves. */
  noteTest(title: string, ms = 0): void {
    if (ms >= (this.#slowestTest?.ms ?? 0)) this.#slowestTest = { title, ms };
  }

  get endedFiles(): number {
    return this.#ended.length;
  }

  get cpuTimes(): CpuTimes {
    return Object.fromEntries(this.#ended.map(({ file, cpuMs }) => [file, cpuMs]));
  }

  describe(): string[] {
    const slowest = this.#ended.toSorted((a, b) => b.ms - a.ms).slice(0, SLOWEST);
    const idle = (readIdleMs() - this.#idleMs) / (performance.now() - this.#begunMs);
    const test = this.#slowestTest;
    return [
      `  CPUs ${Math.round(100 * idle)}% idle; slowest files:`,
      ...slowest.map(({ file, ms, cpuMs }) =>
        formatRow(ms, `${file} (${Math.round(cpuMs / 1000)} s of CPU time)`),
      ),
      ...(test === undefined ? [] : ['  slowest test or hook:', formatRow(test.ms, test.title)]),
    ];
  }
}
