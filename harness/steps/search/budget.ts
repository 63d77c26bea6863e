/** Ends the steps of a slow run in time for its closing phase, because a run that is cut short has no verdict. */
import type { Scenario } from '../../repro/run/scenario.ts';

/** Bound at load time, before the simulator replaces `performance.now` with virtual clocks. */
const readRealMs = performance.now.bind(performance);
/** Closing restarts nodes and reads all keys. That takes about this many times as long as the start of the cluster. */
const STARTS_PER_CLOSING = 2;

export class StepBudget {
  readonly #begunMs = readRealMs();
  readonly #endMs: number;
  #closingMs: number | undefined;
  #stepsMax: number | undefined;

  /** Create it just before the cluster starts. */
  constructor(endMs = Infinity) {
    this.#endMs = endMs;
  }

  /** The first step is always taken, because a run without one tests no fault. */
  allowsStep(stepsTaken: number): boolean {
    this.#closingMs ??= STARTS_PER_CLOSING * (readRealMs() - this.#begunMs);
    if (stepsTaken > 0 && readRealMs() + this.#closingMs > this.#endMs) this.#stepsMax ??= stepsTaken;
    return this.#stepsMax === undefined;
  }

  /** The scenario that takes the same steps without a budget. */
  limit(scenario: Scenario): Scenario {
    const stepsMax = this.#stepsMax;
    return scenario.steps && stepsMax ? { ...scenario, steps: { ...scenario.steps, stepsMax } } : scenario;
  }
}
