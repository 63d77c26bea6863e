/**
 * Changes the pace and the mix of any workload. Neither combinator drops, adds or reorders the steps of a client, so
 * every result is one that the workload could have given by itself.
 */
import { createRandom } from '../base/random.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Habits } from '../history/habits.ts';
import { StreamContext } from './context.ts';
import type { Generator, GeneratorContext, Step } from './generator.ts';
import { isOperation } from './step.ts';
import { Wrapper } from './wrapper.ts';

/** The probability that an operation of a neglected function is taken although others could be drawn. */
const NEGLECTED = 0.05;
/** A generator may have nothing else to give, so the last draw is always taken. */
const REDRAWS_MAX = 8;

/** Adds the mix and the bursts of these habits. The generator must have its rate already, to catch up after a rest. */
export function withHabits({ mixMs, bursts, untilMs }: Habits, generator: Generator): Generator {
  const mixed = mixMs === undefined ? generator : new Uneven(generator, mixMs, untilMs);
  return bursts === undefined ? mixed : new Bursts(mixed, bursts, untilMs);
}

/** Neglects half of the functions at a time. For an operation of one of them, it asks again with other random draws. */
class Uneven extends Wrapper {
  readonly #everyMs: number;
  readonly #untilMs: number;

  constructor(inner: Generator, everyMs: number, untilMs: number) {
    super(inner);
    this.#everyMs = everyMs;
    this.#untilMs = untilMs;
  }

  next(context: GeneratorContext): Step {
    let step = this.inner.next(context);
    const nowMs = context.time / NANOS_PER_MS;
    // An operation that is not due will be asked for again, so drawing it anew would only cost time.
    if (!isOperation(step) || step.operation.time > context.time || nowMs >= this.#untilMs)
      return this.rewrap(step);
    const period = `${context.seed}/mix/${Math.floor(nowMs / this.#everyMs)}`;
    for (let redraws = 0; redraws < REDRAWS_MAX; redraws++) {
      if (createRandom(`${period}/${step.operation.f}`).chance(0.5) || context.random.chance(NEGLECTED))
        break;
      const other = this.inner.next(
        new StreamContext(context, `${context.seed}/${context.random.next()}`, 0),
      );
      if (isOperation(other) && other.operation.time <= context.time) step = other;
    }
    return this.rewrap(step);
  }

  protected around(inner: Generator): Generator {
    return new Uneven(inner, this.#everyMs, this.#untilMs);
  }
}

/** Begins no operation during a rest. */
class Bursts extends Wrapper {
  readonly #bursts: NonNullable<Habits['bursts']>;
  readonly #untilMs: number;

  constructor(inner: Generator, bursts: NonNullable<Habits['bursts']>, untilMs: number) {
    super(inner);
    this.#bursts = bursts;
    this.#untilMs = untilMs;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    const { workMs, restMs } = this.#bursts;
    const cycleMs = workMs + restMs;
    const atMs = Math.max(context.time, step.operation.time) / NANOS_PER_MS;
    const endMs = (Math.floor(atMs / cycleMs) + 1) * cycleMs;
    // The operations of a rest need time afterwards, so no rest reaches the end.
    const rests = atMs % cycleMs >= workMs && endMs + workMs < this.#untilMs;
    return rests ? { until: endMs * NANOS_PER_MS } : this.rewrap(step);
  }

  protected around(inner: Generator): Generator {
    return new Bursts(inner, this.#bursts, this.#untilMs);
  }
}
