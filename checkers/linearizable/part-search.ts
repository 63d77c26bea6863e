/**
 * Checks one part of a history. The outcome is plain data, so that it can go from one thread to another: the
 * verdict, the algorithm that gave it, and the evidence.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Validity } from '../../harness/history/checker.ts';
import { ModelError } from '../models/guard.ts';
import type { Model } from '../models/model.ts';
import { countObserving, Sample } from '../models/observing.ts';
import type { Calls } from './calls.ts';
import { Decider, type Limit, type MonitorFound, type SearchFound } from './decide.ts';
import { Explainer, NOTHING_EXPLAINED, type Explanation } from './explain/explain.ts';
import type { Algorithm, Reduction, SearchLimits } from './search.ts';
import { modelOfPart, type Part, type StartedModel } from './split.ts';
import { GAVE_UP } from './deadline.ts';
import { stepsSpent } from './explain/trials.ts';

export interface PartSettings {
  readonly algorithm: Algorithm;
  /** The initial state, from `--init`. Undefined for the model's own. */
  readonly init: Json | undefined;
  readonly memoryBytes: number;
  readonly witness: boolean;
  /** False: return only the verdict. */
  readonly explain: boolean;
  /** Minimum effort for an explanation, in milliseconds of an otherwise idle processor. */
  readonly explainMs: number;
  readonly without: readonly Reduction[];
}

/** The outcome for one part. Calls are named by their positions in the part. */
export interface PartOutcome extends Explanation {
  readonly valid: Validity;
  /** The monitor or search that gave the verdict. Empty if there is none. */
  readonly by: string;
  /** Why there is no verdict. Set if `valid` is `unknown`. */
  readonly why?: string;
  /** The limit that ended the search. Undefined if the search gave a verdict, or could not have given one. */
  readonly limit: Limit | undefined;
  readonly configurations: number;
  /** Number of completed calls whose results could have shown a violation. 0 if there is no verdict. */
  readonly judged: number;
}

/** Limits for the verdict in one time slice. The explanation may continue until the deadline. */
export interface TimeSlice {
  readonly steps: number;
  readonly remainingMs: () => number;
}

/** Approximate number of steps that an otherwise idle processor takes in a millisecond. */
const STEPS_PER_MS = 5000;
/** An explanation may take this many times the steps of the verdict. */
const EXPLANATION_STEPS_FACTOR = 5;

/** Counting `judged` needs a costly `Sample`. All parts of a check share it, as they do `settings`. */
const samples = new WeakMap<PartSettings, Sample>();

/** Decides one part, within one time slice if one is given. If the model has a bug, the outcome is `unknown`. */
export function searchPart(
  { key, calls }: Part,
  model: Model,
  settings: PartSettings,
  remainingMs: SearchLimits['remainingMs'],
  slice: TimeSlice = { steps: Infinity, remainingMs },
): PartOutcome {
  try {
    const started = modelOfPart({ model, init: settings.init }, { key, calls });
    const check = new PartCheck(calls, started, settings, remainingMs);
    const outcome = check.run(slice);
    const sample = getOrInsert(samples, settings, () => new Sample());
    const judged =
      outcome.valid === 'unknown' ? 0 : countObserving(started.model, started.init, calls, sample);
    return { ...outcome, judged };
  } catch (error) {
    if (!(error instanceof ModelError)) throw error;
    return emptyOutcome(error.message);
  }
}

export function emptyOutcome(why: string, limit?: Limit): PartOutcome {
  return { ...BLANK, why, limit };
}

/** Outcomes are copies of this one with some fields replaced, which is far cheaper than adding fields to a copy. */
const BLANK: PartOutcome = {
  ...NOTHING_EXPLAINED,
  valid: 'unknown',
  by: '',
  limit: undefined,
  configurations: 0,
  judged: 0,
};

class PartCheck {
  readonly #calls: Calls;
  readonly #settings: PartSettings;
  readonly #decider: Decider;
  readonly #remainingMs: SearchLimits['remainingMs'];

  constructor(calls: Calls, started: StartedModel, settings: PartSettings, remainingMs: () => number) {
    this.#calls = calls;
    this.#settings = settings;
    this.#decider = new Decider(started);
    this.#remainingMs = remainingMs;
  }

  run({ steps, remainingMs }: TimeSlice): PartOutcome {
    const { algorithm, memoryBytes, without, explain } = this.#settings;
    const options = {
      steps,
      remainingMs,
      algorithm,
      memoryBytes,
      without: new Set(without),
      verdictOnly: !explain,
    };
    const found = this.#decider.decide(this.#calls, options);
    if (found.kind === 'none') return emptyOutcome(found.why);
    return found.kind === 'monitor' ? this.#monitorOutcome(found) : this.#searchOutcome(found);
  }

  #monitorOutcome(found: MonitorFound): PartOutcome {
    const { by, verdict } = found;
    const base = { ...BLANK, by };
    if (!verdict.valid)
      return { ...base, valid: false, ...this.#explainer(found)?.failure(found, this.#settings.algorithm) };
    return { ...base, valid: true, order: this.#settings.witness ? this.#witness(verdict.order) : [] };
  }

  #searchOutcome(found: SearchFound): PartOutcome {
    const { by, decision, configurations, search } = found;
    const base = { ...BLANK, by, configurations };
    switch (decision) {
      case 'linearizable':
        return { ...base, valid: true, order: this.#settings.witness ? search.longest() : [] };
      case 'not-linearizable':
        return { ...base, valid: false, ...this.#explainer(found)?.failure(found, this.#settings.algorithm) };
      default: {
        const limit = decision === 'undecided' ? undefined : decision;
        const progress = this.#explainer(found)?.partialProgress(search);
        return { ...base, valid: 'unknown', why: GAVE_UP[decision], limit, ...progress };
      }
    }
  }

  /** The monitor's order or, if it gives none, an order found by a search. Empty if that search takes too long. */
  #witness(order: (() => readonly number[]) | undefined): readonly number[] {
    if (order !== undefined) return order();
    const { memoryBytes } = this.#settings;
    const options = { memoryBytes, remainingMs: this.#remainingMs, without: new Set<Reduction>() };
    const found = this.#decider.decide(this.#calls, { ...options, algorithm: 'frontier' });
    return found.kind === 'search' && found.decision === 'linearizable' ? found.search.longest() : [];
  }

  /** Undefined if the caller wants only the verdict. */
  #explainer(found: MonitorFound | SearchFound): Explainer | undefined {
    if (!this.#settings.explain) return undefined;
    const verdictSteps = stepsSpent(this.#calls, found);
    const { explainMs, memoryBytes } = this.#settings;
    const steps = Math.max(EXPLANATION_STEPS_FACTOR * verdictSteps, STEPS_PER_MS * explainMs);
    return new Explainer(this.#calls, this.#decider, { steps, memoryBytes, remainingMs: this.#remainingMs });
  }
}
