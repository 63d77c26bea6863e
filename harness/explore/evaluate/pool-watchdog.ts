/**
 * Notices when a worker process takes too long for one scenario. There are two limits, both in real time:
 *
 * - The process is *silent* if it has reported no progress for a while, as in an endless loop. Each report restarts
 *   this limit.
 * - The process is *overdue* if the caller has limited the whole run, and that time is over. The process should then
 *   cut the run short by itself, so it gets some overtime. Reports do not extend the overtime.
 *
 * A busy machine may give the process only a part of a core. So a process that is still computing when a limit ends
 * lives on until it has also used that much CPU time.
 */
import { timerMs } from '../../base/time.ts';

/** The extra time for a new process. On a busy machine, a slow start must not count as a scenario that hangs. */
const LOAD_MS = 60_000;
/** A process that uses `cpuMs` of CPU time within `withinMs` is still computing, and not blocked. */
const BUSY = { cpuMs: 20, withinMs: 2000 } as const;
/** The time beyond `realLimitMs` for ending and checking a run. The process's own guard reports a loop within it. */
const OVERTIME_MS = 8000;

interface WatchdogOptions {
  readonly silenceLimitMs: number;
  /** The limit for the whole run, without the time for loading. Undefined if there is none. */
  readonly realLimitMs: number | undefined;
  /** Returns the CPU time that the process has used since its start. */
  readonly readCpuMs: () => number;
  /** Must end the process. `limitMs` is the limit that has run out. */
  readonly onTimeout: (kind: 'silent' | 'overdue', limitMs: number) => void;
}

export class Watchdog {
  readonly #options: WatchdogOptions;
  #timeoutTimer: NodeJS.Timeout | undefined;
  #overdueTimer: NodeJS.Timeout | undefined;
  #isOverdue = false;

  constructor(options: WatchdogOptions) {
    this.#options = options;
  }

  /** Call this if the process must load its modules before it can begin the run. */
  noteLoading(): void {
    this.#restartTimeout(this.#options.silenceLimitMs + LOAD_MS);
  }

  /** Call this when the process begins the run, and whenever it reports progress. */
  noteProgress(): void {
    if (this.#isOverdue) return;
    const { silenceLimitMs, realLimitMs } = this.#options;
    this.#restartTimeout(silenceLimitMs);
    if (realLimitMs === undefined) return;
    this.#overdueTimer ??= setTimeout(() => {
      this.#isOverdue = true;
      this.#restartTimeout(OVERTIME_MS);
    }, timerMs(realLimitMs));
  }

  stop(): void {
    clearTimeout(this.#timeoutTimer);
    clearTimeout(this.#overdueTimer);
  }

  #restartTimeout(limitMs: number): void {
    const { readCpuMs, onTimeout } = this.#options;
    const startCpuMs = readCpuMs();
    const timeOutUnlessBusy = (previousCpuMs: number): void => {
      const cpuMs = readCpuMs();
      const isComputing = cpuMs - previousCpuMs >= BUSY.cpuMs;
      const hasCpuTimeLeft = cpuMs - startCpuMs < limitMs;
      if (isComputing && hasCpuTimeLeft)
        this.#timeoutTimer = setTimeout(timeOutUnlessBusy, BUSY.withinMs, cpuMs);
      else onTimeout(this.#isOverdue ? 'overdue' : 'silent', limitMs);
    };
    clearTimeout(this.#timeoutTimer);
    this.#timeoutTimer = setTimeout(timeOutUnlessBusy, timerMs(limitMs), startCpuMs);
  }
}
