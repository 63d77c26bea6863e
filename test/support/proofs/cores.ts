/**
 * Checks the evidence against linearizability. Real time and the model must allow the longest order. The core, a few
 * operations that contradict each other, must be in the history as stated, and be impossible. Unless a monitor gave a
 * reason that rests on the other operations, it must be so whichever of these took effect. The failing prefix must be
 * impossible too.
 */
import type { KeyResult } from '../../../checkers/linearizable/result.ts';
import { Choice, describeState, type Model } from '../../../checkers/models/model.ts';
import { canonical, equal, type Json } from '../../../harness/base/json.ts';
import { pairCalls, type Call, type History } from '../../../harness/history/operation.ts';

/** A search that needs more tries proves nothing. */
const TRIES_MAX = 2000;

export interface Specification {
  readonly model: Model;
  readonly init?: Json;
}

const returnOf = ({ completion }: Call): number => (completion?.type === 'ok' ? completion.index : Infinity);

function toOperation(call: Call, hasResult: boolean) {
  const { f, value, key = call.completion?.key } = call.invoke;
  const result = hasResult && returnOf(call) < Infinity ? call.completion?.value : undefined;
  return { f, argument: value, result, ...(key !== undefined && { key }) };
}

function statesAfter(model: Model, state: unknown, call: Call, hasResult: boolean): readonly unknown[] {
  const after = model.step(state, toOperation(call, hasResult));
  if (after instanceof Choice) return after.states as readonly unknown[];
  return after === undefined ? [] : [after];
}

/**
 * Whether an order of the required calls was found. The others may take effect in their time, with any result, unless
 * their own result shows that they changed nothing.
 */
function findsOrder(
  { model, init }: Specification,
  calls: readonly Call[],
  required: readonly Call[],
): boolean {
  const tried = new Set<string>();
  const goesOn = (state: unknown, left: readonly Call[], waiting: readonly Call[]): boolean => {
    if (waiting.length === 0) return true;
    const id = `${left.map(({ invoke }) => invoke.index).join()} ${model.key?.(state) ?? canonical(state)}`;
    if (tried.has(id) || tried.size > TRIES_MAX) return false;
    tried.add(id);
    const deadline = Math.min(...waiting.map(returnOf));
    return left.some((call) => {
      if (call.invoke.index > deadline) return false;
      const isRequired = waiting.includes(call);
      const states = statesAfter(model, state, call, isRequired).filter(
        (after) => isRequired || after !== state,
      );
      const later = (others: readonly Call[]) =>
        others.filter((other) => other !== call && returnOf(other) > call.invoke.index);
      return states.some((after) => goesOn(after, later(left), later(waiting)));
    });
  };
  const effective = calls.filter(
    (call) => required.includes(call) || model.pure?.(toOperation(call, true)) !== true,
  );
  return goesOn(
    model.init(init),
    effective,
    required.filter((call) => returnOf(call) < Infinity),
  );
}

/** Follows the longest order, which must lead to the stated state. That state must reject the stuck calls. */
function findFalseStep(
  { model, init }: Specification,
  calls: ReadonlyMap<number, Call>,
  result: KeyResult,
): string | undefined {
  let states: readonly unknown[] = [model.init(init)];
  let latest = -1;
  for (const [place, invoked] of result.linearization.entries()) {
    const call = calls.get(invoked);
    if (call === undefined || result.linearization.indexOf(invoked) !== place)
      return `call ${place} is made up`;
    if (returnOf(call) < latest) return `call ${place} returned before one that it follows`;
    latest = Math.max(latest, invoked);
    states = states.flatMap((state) => statesAfter(model, state, call, true));
    if (states.length === 0) return `call ${place} is not allowed there`;
  }
  const rejected = result.stuck.filter(({ why }) => why.startsWith('not allowed'));
  const allowed = rejected.find(({ invoked }) =>
    states.every((state) => statesAfter(model, state, calls.get(invoked), true).length > 0),
  );
  if (allowed !== undefined) return `operation ${allowed.invoked} could follow it`;
  const numbersIn = (text: string): string[] => text.match(/\d+/g) ?? [];
  const numbers = numbersIn(states.map((state) => describeState(model, state)).join(' '));
  // The middle of a long state is left out.
  const isStated =
    result.state.includes('…') || numbersIn(result.state).every((number) => numbers.includes(number));
  return rejected.length === 0 || isStated ? undefined : `it does not lead to the state ${result.state}`;
}

/** Says what is wrong with the evidence on these keys. */
export function findFalseCores(
  history: History,
  keys: readonly KeyResult[],
  specification: Specification,
): string[] {
  const all = pairCalls(history).filter(({ completion }) => completion?.type !== 'fail');
  const calls = new Map(all.map((call) => [call.invoke.index, call]));
  return keys.flatMap((result) => {
    const { key, linearization, core, stuck, last, prefix } = result;
    const misquoted = [...core, ...stuck, ...last].find(({ process, invoked, returned }) => {
      const call = calls.get(invoked);
      return call?.invoke.process !== process || returnOf(call) !== (returned ?? Infinity);
    });
    if (misquoted !== undefined) return [`operation ${misquoted.invoked} is not in the history as stated`];
    const wrong = findFalseStep(specification, calls, result);
    if (wrong !== undefined) return [`its order ${linearization.join(', ')} is none: ${wrong}`];
    const own = all.filter(({ invoke }) => key === null || equal(invoke.key ?? key, key));
    const members = core.map(({ invoked }) => calls.get(invoked));
    // The search with the other calls may give up, so the core is also tried alone.
    const settings = result.reason === null ? [members, own] : [members];
    if (core.length > 0 && settings.some((some) => findsOrder(specification, some, members)))
      return [`its core ${core.map(({ invoked }) => invoked).join(', ')} is linearizable`];
    const returned = own.filter((call) => returnOf(call) <= (prefix?.end ?? -1));
    const open = own.filter((call) => !returned.includes(call)).map(({ invoke }) => ({ invoke }));
    if (prefix !== null && findsOrder(specification, [...returned, ...open], returned))
      return [`its failing prefix, up to ${prefix.end}, is linearizable`];
    return [];
  });
}
