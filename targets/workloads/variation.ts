/**
 * Varies how a run uses its keys. Some bugs need fresh keys, and others many clients on an old one. The simulator can
 * afford a run for each setting. An external system gets few runs, so each of them goes through many, in phases.
 */
import {
  type Generator,
  type GeneratorContext,
  type Step,
  Wrapper,
  isOperation,
} from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import { defineWorkload, getSignatures, listRepeatable } from '../../harness/run/target/define-workload.ts';
import type { Workload, WorkloadOptions } from '../../harness/run/target/workload.ts';
import { requireOptions } from './messages/common.ts';

/** How a workload uses its keys. With an external system, a setting that you omit varies within each run. */
export interface KeySettings {
  /** Multiplies the number of clients per key, by 0.1 to 10. Built-in workloads put at most 8 clients on a key. */
  readonly contention?: number | undefined;
  /** A multiplier for the number of operations per key, from 0.1 to 10. */
  readonly keyLife?: number | undefined;
}

const FACTOR = { least: 0.1, most: 10 };
export const KEY_SETTINGS = { contention: FACTOR, keyLife: FACTOR };

/** Phases take these in turn. The lengths have no common factor, so every pair occurs. */
const CONTENTIONS = [1, 2, 1, 0.5];
const KEY_LIVES = [1, 0.1, 3, 0.1, 0.3];
/** A phase counts operations and not time, so that a stalled system keeps its keys until it responds again. */
const PHASE_OPERATIONS_PER_CLIENT = 90;

/** The user's settings take precedence over those of a search. */
export function applySettings(options: WorkloadOptions, settings: KeySettings): WorkloadOptions {
  const { contention = options.contention, keyLife = options.keyLife } = settings;
  return { ...options, contention, keyLife };
}

interface PhasePlan {
  readonly options: WorkloadOptions;
  readonly numberOf: (key: Json) => number;
  /** Returns endless operations on keys whose numbers begin at `firstKey`. */
  readonly build: (options: WorkloadOptions, firstKey: number) => Generator;
}

class Phases extends Wrapper {
  readonly #plan: PhasePlan;
  readonly #operationCount: number;
  readonly #unusedKey: number;

  constructor(inner: Generator, plan: PhasePlan, operationCount: number, unusedKey: number) {
    super(inner);
    this.#plan = plan;
    this.#operationCount = operationCount;
    this.#unusedKey = unusedKey;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    const { options, numberOf, build } = this.#plan;
    const operationCount = this.#operationCount + 1;
    // Values are unique only within one use of a key, so a phase never returns to the keys of another.
    const unusedKey = Math.max(this.#unusedKey, numberOf(step.operation.key as Json) + 1);
    const phaseLength = PHASE_OPERATIONS_PER_CLIENT * options.concurrency * Math.ceil(options.keyLife ?? 1);
    const isPhaseOver = operationCount % phaseLength === 0;
    const inner = isPhaseOver
      ? build(fillSettings(options, operationCount / phaseLength), unusedKey)
      : step.next;
    return { operation: step.operation, next: new Phases(inner, this.#plan, operationCount, unusedKey) };
  }

  protected around(inner: Generator): Generator {
    return new Phases(inner, this.#plan, this.#operationCount, this.#unusedKey);
  }
}

function fillSettings(options: WorkloadOptions, phase: number): WorkloadOptions {
  const { contention = CONTENTIONS[phase % CONTENTIONS.length] } = options;
  const { keyLife = KEY_LIVES[phase % KEY_LIVES.length] } = options;
  return { ...options, contention, keyLife };
}

/** Begins with the given options. If the run varies, each later phase changes the settings that they leave open. */
export function varyByPhase(plan: PhasePlan): Generator {
  const { varies = false, contention, keyLife } = plan.options;
  const first = plan.build(plan.options, 0);
  const hasOpenSetting = contention === undefined || keyLife === undefined;
  return varies && hasOpenSetting ? new Phases(first, plan, 0, 0) : first;
}

// This is not a method of the built-in workloads. Users keep those in one list with their own, and the compiler would
// then require the method of each.
/**
 * Returns a copy of the workload with a fixed `contention` or `keyLife`. Throws a UsageError if a setting is invalid.
 *
 * @example withKeys(register, { keyLife: 0.1, contention: 2 })
 */
export function withKeys<Given extends Workload>(
  workload: Given,
  settings: KeySettings,
): Omit<Given, 'with'> {
  requireOptions(workload.name, settings, KEY_SETTINGS);
  // `with` would return a workload without the settings.
  const { with: _with, ...rest } = workload as Workload & { readonly with?: unknown };
  const copy: Workload = {
    ...rest,
    generator: (options) => workload.generator(applySettings(options, settings)),
    repeatable: [...listRepeatable(workload)],
  };
  const operations = getSignatures(workload);
  return (operations === undefined ? copy : defineWorkload({ ...copy, operations })) as Given;
}
