/**
 * Counts the operations whose results could have shown a violation. A write fits everywhere, so a history of writes
 * alone has an order whatever the system did. A read, a compare-and-set, a dequeue or an acquire can be refused.
 *
 * A user's model need not say which operations can be refused, so this file finds out by trial. An operation observes
 * if the model refuses it in one of a few states, or refuses it with another result. Operations that the model declares
 * `pure` or `blind` need no more trials. A trial costs more than a monitor spends on an operation, so the trials of a
 * function `f` stop if the first ones all agree. The count of a long history is therefore an estimate.
 */
import type { Examined } from '../../harness/history/checker.ts';
import type { Json } from '../../harness/base/json.ts';
import { errorOfModel } from './guard.ts';
import { isBuiltIn } from './index.ts';
import { Choice, type Model, Rejection } from './model.ts';
import type { ModelOperation } from './operation.ts';

/** The operations on one object, in order of invocation. */
interface Operations {
  readonly length: number;
  operation(place: number): ModelOperation;
}

/** The states for the trials come from replaying at most this many operations. */
const WALKED_MAX = 64;
/** After this many trials that agree, a function needs no more. */
const AGREED_MIN = 32;
/** A result that no object gives. It is a list, because models of collections accept nothing else. */
const WRONG_RESULT: Json = ['never written'];

/** What trials have shown so far. The parts of one history can share it. */
export class Sample {
  /** For each function, the outcome of its first trial, how many trials there were, and whether all agreed. */
  readonly trials = new Map<string, { readonly observes: boolean; count: number; allAgree: boolean }>();
  count = 0;
}

/** Number of completed operations that observe the object. Throws a ModelError. */
export function countObserving(
  model: Model,
  init: Json | undefined,
  operations: Operations,
  sample = new Sample(),
): number {
  let states: readonly unknown[] | undefined;
  const getStates = (): readonly unknown[] => (states ??= listTrialStates(model, init, operations));
  const { trials, count: before } = sample;
  for (let place = 0; place < operations.length; place++) {
    const operation = operations.operation(place);
    if (operation.result === undefined || isDeclared(model, 'blind', operation)) continue;
    if (isDeclared(model, 'pure', operation)) {
      // A model that rejects nothing may declare its reads pure all the same, so the first read needs a trial.
      if (sample.count > 0 || !allowsAnyResult(model, getStates(), operation)) sample.count++;
      continue;
    }
    const known = trials.get(operation.f);
    // A count of zero makes the verdict `unknown`, so it must never rest on a sample.
    const canSkipTrial =
      known !== undefined && known.allAgree && known.count >= AGREED_MIN && sample.count > 0;
    const observes = canSkipTrial ? known.observes : canBeRefused(model, getStates(), operation);
    if (known === undefined) trials.set(operation.f, { observes, count: 1, allAgree: true });
    else if (observes === known.observes) known.count++;
    else known.allAgree = false;
    if (observes) sample.count++;
  }
  return sample.count - before;
}

export function examinedAnswers(judged: number, model: Model): Examined {
  const reads = 'reads, or other operations that observe the state, complete with `ok`';
  const remedy = isBuiltIn(model)
    ? `Writes alone cannot show a violation. Make sure that ${reads}.`
    : `The model ${model.name} rejected nothing, not even the wrong results that splitbrain tried. Make its step ` +
      `return undefined or reject('why') for an impossible result, and make sure that ${reads}.`;
  return { judged, what: 'responses', remedy };
}

function isDeclared(model: Model, property: 'blind' | 'pure', operation: ModelOperation): boolean {
  try {
    return (property === 'blind' ? model.blind?.(operation) : model.pure?.(operation)) === true;
  } catch (error) {
    throw errorOfModel(model, property, operation, error);
  }
}

/** The initial state, and one more for each function that can change it. */
function listTrialStates(model: Model, init: Json | undefined, operations: Operations): readonly unknown[] {
  const states = [model.init(init)];
  const used = new Set<string>();
  for (let place = 0; place < Math.min(operations.length, WALKED_MAX); place++) {
    const operation = operations.operation(place);
    if (used.has(operation.f)) continue;
    const next = tryStep(model, states.at(-1), operation);
    if (next === undefined || next === states.at(-1)) continue;
    used.add(operation.f);
    states.push(next);
  }
  return states;
}

function canBeRefused(model: Model, states: readonly unknown[], operation: ModelOperation): boolean {
  for (const state of states) if (tryStep(model, state, operation) === undefined) return true;
  return tryStep(model, states[0], { ...operation, result: makeWrongResult(operation) }) === undefined;
}

/** False unless the result is a number or a string. Only for those types is a wrong result easy to make. */
function allowsAnyResult(model: Model, states: readonly unknown[], operation: ModelOperation): boolean {
  const { result } = operation;
  if (typeof result !== 'number' && typeof result !== 'string') return false;
  const wrong = { ...operation, result: typeof result === 'number' ? -result - 1 : `${result}?` };
  return !canBeRefused(model, states, operation) && !canBeRefused(model, states, wrong);
}

/** A wrong result for a trial. In a transaction's result, only nil and empty lists are replaced, to keep the steps. */
function makeWrongResult({ result }: ModelOperation): Json {
  const isSteps = Array.isArray(result) && result.length > 0 && result.every((step) => Array.isArray(step));
  if (!isSteps) return WRONG_RESULT;
  const isEmpty = (value: Json): boolean => value === null || (Array.isArray(value) && value.length === 0);
  return (result as Json[][]).map((step) => step.map((value) => (isEmpty(value) ? WRONG_RESULT : value)));
}

/** A state after the operation, or undefined if the model refuses it. */
function tryStep(model: Model, state: unknown, operation: ModelOperation): unknown {
  try {
    const next = model.step(state, operation);
    if (next instanceof Rejection) return undefined;
    return next instanceof Choice ? next.states.at(0) : next;
  } catch {
    // The history may never take this step, so the model need not be ready for it.
    return state;
  }
}
