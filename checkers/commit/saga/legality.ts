/**
 * Decides whether the effects of one saga are legal. Each effect must happen once. In the end, the plan must be done as
 * a whole, or nothing of it. And whenever a step was done or undone, its neighbours in the plan must have been in the
 * right state:
 *
 * - A part of a sequence is done after all parts before it, and undone after all parts behind it.
 * - An alternative is done after all earlier ones were undone.
 * - A pivot that is done is never undone.
 *
 * Garcia-Molina and Salem define the same orders in "Sagas" (T1 … Tn, or T1 … Tj Cj … C1), and for parallel sagas in
 * section 8. The logical clocks of the ledgers tell the state of a part at each moment.
 */
import { formatList } from '../../../harness/base/words.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';
import type { Effect } from './evidence.ts';
import { isTransaction, partsOf, transactionsOf, type Plan, type Transaction } from './plan.ts';

export interface Saga {
  readonly id: string;
  readonly plan: Plan;
  /** The request to show in a report, and all requests whose responses are about this saga. */
  readonly call: Call;
  readonly calls: readonly Call[];
  /** The effects of each step, in their order. */
  readonly effects: ReadonlyMap<string, readonly Effect[]>;
}

/** Whether all, none or only some of a plan's transactions are in effect. */
type State = 'done' | 'undone' | 'half';

/** The kinds of flaws, each with the words that complete a sentence about the saga. */
export const FLAWS = {
  'with a strange effect': 'has an effect that is not in its plan',
  'with a compensated pivot': 'undid its pivot, the step that must stay done',
  'half done': 'was left half done',
  'with a repeated effect': 'has a repeated effect',
  'in a wrong order': 'ran in the wrong order',
  'reported wrongly': 'was reported wrongly',
} as const;

export interface Flaw {
  readonly kind: keyof typeof FLAWS;
  /** What is wrong, in a sentence or two. */
  readonly text: string;
  /** The flaw in one clause, which names at most two steps. */
  readonly clause: string;
  /** The effects that contradict the plan or each other. */
  readonly wrong: readonly Effect[];
  /** A step that had to be done, and never was. */
  readonly absent?: string;
  /** The request that got a wrong response. */
  readonly call?: Call;
}

/** The first flaw of a saga. Each check may assume that those before it have passed. */
export function findFlaw(saga: Saga): Flaw | undefined {
  const transactions = transactionsOf(saga.plan);
  const wrongEffect =
    findUnplannedEffect(saga, transactions) ??
    transactions.map((transaction) => findRepetition(saga, transaction)).find((flaw) => flaw !== undefined);
  if (wrongEffect !== undefined) return wrongEffect;
  const state = stateOf(saga, saga.plan);
  if (state === 'half') return explainHalfDone(saga);
  return (
    findDisorder(saga, saga.plan) ?? findCompensatedPivot(saga, transactions) ?? findMisreport(saga, state)
  );
}

const hasAlternatives = (plan: Plan): boolean => 'first' in plan;
const describeStep = ({ step, at }: Transaction | Effect): string => `"${step}" (at ${at})`;
const describeSteps = (transactions: readonly Transaction[]): string =>
  formatList(transactions.map(describeStep));

const effectsOf = ({ effects }: Saga, { step }: Transaction): readonly Effect[] => effects.get(step) ?? [];

function findUnplannedEffect({ effects }: Saga, transactions: readonly Transaction[]): Flaw | undefined {
  const unplanned = [...effects.values()].flat().find(({ kind, at, step, item, add }) => {
    const planned = transactions.find((transaction) => transaction.step === step);
    const addWhenDone = kind === 'done' ? add : -add;
    return planned?.at !== at || planned.item !== item || planned.add !== addWhenDone;
  });
  if (unplanned === undefined) return undefined;
  const { at, step, item, add } = unplanned;
  return {
    kind: 'with a strange effect',
    text: `Its step "${step}" has added ${add} to ${item} at ${at}. The plan in its request says something else.`,
    clause: `"${step}" added ${add} to ${item} at ${at}`,
    wrong: [unplanned],
  };
}

/** A step may be done once, and then undone once. */
function findRepetition(saga: Saga, transaction: Transaction): Flaw | undefined {
  const effects = effectsOf(saga, transaction);
  const { done = [], undone = [] } = Object.groupBy(effects, ({ kind }) => kind);
  const flaw = (wrong: readonly Effect[], words: string): Flaw => ({
    kind: 'with a repeated effect',
    text: `Saga step ${describeStep(transaction)} ${words}. A request that is sent again must have no effect.`,
    clause: `"${transaction.step}" ${words}`,
    wrong,
  });
  if (done.length > 1) return flaw(done, `took effect ${done.length} times`);
  if (undone.length > 1)
    return flaw(undone, `was compensated ${undone.length} times, but was done only once`);
  return undone.length > done.length ? flaw(undone, 'was compensated, but was never done') : undefined;
}

function findCompensatedPivot(saga: Saga, transactions: readonly Transaction[]): Flaw | undefined {
  const undone = transactions
    .flatMap((transaction) => (transaction.pivot === true ? effectsOf(saga, transaction) : []))
    .find(({ kind }) => kind === 'undone');
  if (undone === undefined) return undefined;
  return {
    kind: 'with a compensated pivot',
    text: `The saga's pivot ${describeStep(undone)} was done and then compensated. A pivot step must never be undone.`,
    clause: `"${undone.step}" was done and then compensated`,
    wrong: [undone],
  };
}

/** Whether the transaction was done, and not undone, before this logical time. */
function isInEffect(saga: Saga, transaction: Transaction, time: number): boolean {
  const before = effectsOf(saga, transaction).filter(({ clock }) => clock < time);
  return before.some(({ kind }) => kind === 'done') && !before.some(({ kind }) => kind === 'undone');
}

function stateOf(saga: Saga, plan: Plan, time = Infinity): State {
  if (isTransaction(plan)) return isInEffect(saga, plan, time) ? 'done' : 'undone';
  const states = partsOf(plan).map((part) => stateOf(saga, part, time));
  if (states.every((state) => state === 'undone')) return 'undone';
  const done = states.filter((state) => state === 'done').length;
  // Of alternatives, exactly one must be done. Of other parts, all.
  const isDone = hasAlternatives(plan) ? done === 1 && !states.includes('half') : done === states.length;
  return isDone ? 'done' : 'half';
}

function explainHalfDone(saga: Saga): Flaw {
  const done = transactionsOf(saga.plan).filter((transaction) => isInEffect(saga, transaction, Infinity));
  const missing = missingIn(saga, saga.plan);
  if (missing.length === 0) {
    return {
      kind: 'half done',
      text: `At the end, ${describeSteps(done)} were done, though some of these steps are mutually exclusive.`,
      clause: 'mutually exclusive steps stayed done',
      wrong: done.flatMap((transaction) => effectsOf(saga, transaction)),
    };
  }
  const [kept] = done;
  const [lacking] = missing;
  const compensation = effectsOf(saga, lacking).filter(({ kind }) => kind === 'undone');
  const isAbsent = compensation.length === 0;
  return {
    kind: 'half done',
    text:
      `At the end, the saga had done ${describeSteps(done)}, but not ${describeSteps(missing)}. ` +
      'A saga must be done or compensated as a whole.',
    clause: `"${kept.step}" stayed done, but "${lacking.step}" was ${isAbsent ? 'never done' : 'compensated'}`,
    wrong: [...effectsOf(saga, kept), ...compensation],
    ...(isAbsent ? { absent: lacking.step } : {}),
  };
}

/** The transactions that are still needed to complete the plan. */
function missingIn(saga: Saga, plan: Plan): readonly Transaction[] {
  if (isTransaction(plan)) return isInEffect(saga, plan, Infinity) ? [] : [plan];
  const missing = partsOf(plan).map((part) => missingIn(saga, part));
  const isAnyPartComplete = missing.some(({ length }) => length === 0);
  return hasAlternatives(plan) && isAnyPartComplete ? [] : missing.flat();
}

/** The first step that was done or undone while its neighbours in the plan were not ready for that. */
function findDisorder(saga: Saga, plan: Plan): Flaw | undefined {
  if (isTransaction(plan)) return undefined;
  const parts = partsOf(plan);
  const inside = parts.map((part) => findDisorder(saga, part)).find((flaw) => flaw !== undefined);
  if (inside !== undefined || 'parallel' in plan) return inside;
  const isAlternative = hasAlternatives(plan);
  for (const [at, part] of parts.entries()) {
    for (const effect of transactionsOf(part).flatMap((transaction) => effectsOf(saga, transaction))) {
      const isCompensation = effect.kind === 'undone';
      if (isCompensation && isAlternative) continue;
      // A step needs the parts before it done, or earlier alternatives undone. A compensation needs later parts undone.
      const neighbours = isCompensation ? parts.slice(at + 1) : parts.slice(0, at);
      const wanted = isCompensation || isAlternative ? 'undone' : 'done';
      const unready = neighbours.find((other) => stateOf(saga, other, effect.clock) !== wanted);
      if (unready !== undefined) return explainDisorder(saga, effect, unready, wanted);
    }
  }
  return undefined;
}

export const PARTICIPLES = { done: 'done', undone: 'compensated' };

function explainDisorder(saga: Saga, effect: Effect, other: Plan, wanted: Effect['kind']): Flaw {
  const { kind, step, clock } = effect;
  const rule =
    kind === 'done' ? 'The plan requires the opposite order.' : 'Compensations must run in reverse order.';
  const others = transactionsOf(other);
  const overtaken = others
    .flatMap((transaction) => effectsOf(saga, transaction))
    .find((late) => late.kind === wanted && late.clock >= clock);
  const before = (what: string): string =>
    `was ${PARTICIPLES[kind]} before ${what} was ${PARTICIPLES[wanted]}`;
  const when =
    overtaken === undefined ? `was ${PARTICIPLES[kind]} out of turn` : before(`"${overtaken.step}"`);
  return {
    kind: 'in a wrong order',
    text: `Saga step ${describeStep(effect)} ${before(describeSteps(others))}. ${rule}`,
    clause: `"${step}" ${when}`,
    wrong: overtaken === undefined ? [effect] : [effect, overtaken],
  };
}

/** Finds a response that contradicts the saga's final state, or the amount that one of its steps left. */
function findMisreport(saga: Saga, state: State): Flaw | undefined {
  const flaw = (call: Call, claimed: string, truth: string, longTruth = truth): Flaw => ({
    kind: 'reported wrongly',
    text: `The saga's client was told that ${claimed}, but ${longTruth}.`,
    clause: `its client was told that ${claimed}, but ${truth}`,
    wrong: [],
    call,
  });
  const oks = saga.calls.filter(({ completion }) => completion?.type === 'ok');
  const fails = saga.calls.filter(({ completion }) => completion?.type === 'fail');
  if (state === 'undone') {
    const fully = 'none of its steps is in the ledgers, or all were compensated';
    return oks.length > 0 ? flaw(oks[0], 'it is done', 'no step stayed done', fully) : undefined;
  }
  // A node may refuse to admit a request while a copy of it runs the saga. That is no excuse if all copies failed.
  const failed = fails.length === saga.calls.length ? fails.at(0) : fails.find(wasAdmitted);
  if (failed !== undefined) return flaw(failed, 'it failed', 'all of its steps are done');
  for (const call of oks) {
    const response = call.completion?.value;
    for (const [step, claimed] of Object.entries(isJsonObject(response) ? response : {})) {
      const effect = saga.effects.get(step)?.at(-1);
      if (effect === undefined || effect.left === null) continue;
      if (effect.kind === 'done' && effect.left === claimed) continue;
      const truth = effect.kind === 'done' ? `it left ${show(effect.left)}` : 'it was compensated';
      return flaw(call, `"${step}" left ${show(claimed)}`, truth);
    }
  }
  return undefined;
}

function wasAdmitted({ completion }: Call): boolean {
  return !isJsonObject(completion?.error) || !('notAdmitted' in completion.error);
}
