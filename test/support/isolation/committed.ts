/** The committed transactions of a small history, for the oracles. */
import type { KnownOrder } from '../../../checkers/isolation/levels.ts';
import { pairCalls, type Call, type History, type Operation } from '../../../harness/history/operation.ts';
import type { Json } from '../../../harness/base/json.ts';

/** An `append`, `w`, `insert` or `delete` of a key, an `r` of a key, or an `rp` of a predicate. */
export type Step = readonly [f: string, key: Json, value: Json];

export const isRead = ([f]: Step): boolean => f === 'r' || f === 'rp';
export const isWrite = (step: Step): boolean => !isRead(step);
export const stepsIn = ({ f, value }: Operation): readonly Step[] => (f === 'init' ? [] : (value as Step[]));

export interface Transaction {
  readonly process: unknown;
  readonly invoked: number;
  /** Infinity if the outcome is unknown. */
  readonly returned: number;
  /** Without reads if the outcome is unknown, because their results are. */
  readonly steps: readonly Step[];
}

function transactionOf({ invoke, completion }: Call): Transaction {
  const { process, index: invoked, value } = invoke;
  if (completion?.type === 'ok')
    return { process, invoked, returned: completion.index, steps: completion.value as Step[] };
  const writes = (value as Step[]).filter(isWrite);
  return { process, invoked, returned: Infinity, steps: writes };
}

/** Each set of transactions that may have committed, in order of completion. `init` is not among them. */
export function listOutcomes(history: History): Transaction[][] {
  const transactions = pairCalls(history)
    .filter(({ invoke, completion }) => invoke.f !== 'init' && completion?.type !== 'fail')
    .map(transactionOf)
    .sort((one, other) => one.returned - other.returned || 0);
  let outcomes = [transactions.filter(({ returned }) => returned < Infinity)];
  for (const crashed of transactions.filter(({ returned }) => returned === Infinity))
    outcomes = outcomes.flatMap((outcome) => [outcome, [...outcome, crashed]]);
  return outcomes;
}

/** Whether a read shows a value that no transaction tried to write to its key. Even a dirty read cannot. */
export function inventsValue(history: History): boolean {
  const stepsOf = (type: string) => history.filter((entry) => entry.type === type).flatMap(stepsIn);
  const written = [
    ...stepsOf('invoke')
      .filter(isWrite)
      .map(([, key, value]) => [key, value]),
    ...history.flatMap(({ f, value }) => (f === 'init' ? Object.entries(value as object) : [])),
  ];
  const read = stepsOf('ok')
    .filter(isRead)
    .flatMap(([f, key, value]) =>
      f === 'rp' ? Object.entries(value as object) : [value ?? []].flat().map((element) => [key, element]),
    );
  return read.some(([key, element]) => !written.some(([other, value]) => other === key && value === element));
}

/** Whether the known order has one transaction before the other. */
export function isKnownBefore(first: Transaction, second: Transaction, order: KnownOrder): boolean {
  if (order === 'none' || first.returned > second.invoked) return false;
  return order === 'real-time' || first.process === second.process;
}
