/**
 * Changes the pace and the mix of any workload. Neither combinator drops, adds or reorders the steps of a client, so
 * every result is one that the workload could have given by itself.
 */
import { createRandom } from '../base/random.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Habits } from '../history/habits.ts';
import { StreamContext } from './context.ts';
import type { Generator } from './generator.ts';
import { isOperation } from './step.ts';
import { intercept } from './wrapper.ts';

const NEGLECTED_CHANCE = 0.05;
/** A generator may have no other functions, so after this many tries its operation is taken in any case. */
const REDRAWS_MAX = 8;

/** Adds the mix and the bursts of these habits. The generator must have its rate already, to catch up after a rest. */
export function withHabits({ mixMs, bursts, untilMs }: Habits, generator: Generator): Generator {
  const mixed = mixMs === undefined ? generator : withUnevenMix(generator, mixMs, untilMs);
  return bursts === undefined ? mixed : withBursts(mixed, bursts, untilMs);
}

/** In each period, about half of the functions are *neglected*: their operations are mostly replaced by new picks. */
function withUnevenMix(generator: Generator, everyMs: number, untilMs: number): Generator {
  return intercept(generator, (inner, context) => {
    let step = inner.next(context);
    const nowMs = context.time / NANOS_PER_MS;
    // An operation that is not due will be asked for again, so drawing it anew would only cost time.
    if (!isOperation(step) || step.operation.time > context.time || nowMs >= untilMs) return step;
    const period = `${context.seed}/mix/${Math.floor(nowMs / everyMs)}`;
    for (let redraws = 0; redraws < REDRAWS_MAX; redraws++) {
      const isFavoured = createRandom(`${period}/${step.operation.f}`).chance(0.5);
      if (isFavoured || context.random.chance(NEGLECTED_CHANCE)) break;
      const other = inner.next(new StreamContext(context, `${context.seed}/${context.random.next()}`, 0));
      if (isOperation(other) && other.operation.time <= context.time) step = other;
    }
    return step;
  });
}

function withBursts(generator: Generator, bursts: NonNullable<Habits['bursts']>, untilMs: number): Generator {
  return intercept(generator, (inner, context) => {
    const step = inner.next(context);
    if (!isOperation(step)) return step;
    const { workMs, restMs } = bursts;
    const cycleMs = workMs + restMs;
    const atMs = Math.max(context.time, step.operation.time) / NANOS_PER_MS;
    const endMs = (Math.floor(atMs / cycleMs) + 1) * cycleMs;
    // The operations that a rest delays need time afterwards, so there is no rest near the end.
    const isResting = atMs % cycleMs >= workMs && endMs + workMs < untilMs;
    return isResting ? { until: endMs * NANOS_PER_MS } : step;
  });
}
