/**
 * The plan of a saga: which transactions it consists of, and in which order they run. A plan is data, so clients send
 * it, nodes store it, and the checker reads it from the history. All three share this file, and nothing else.
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';

/**
 * One transaction at one service: it changes the amount of an item, such as the free seats of a flight or the balance
 * of an account. A service never lets an amount become negative, so it refuses what is sold out. The compensation is
 * the opposite change.
 */
export type Transaction = {
  /** The transaction's name in the saga. This name and the saga's id form the idempotency key. */
  readonly step: string;
  readonly at: string;
  readonly item: string;
  /** The change of the amount. With 0, the transaction only reads it. */
  readonly add: number;
  /** Once this transaction is done, the saga can only go forward. */
  readonly pivot?: true;
};

/** What every kind of transaction has. A user's own steps have no item and no amount. */
type Named = { readonly step: string };

/** The steps of a saga: either one step, or a combination of smaller plans. */
export type Plan<Step extends Named = Transaction> = Step | Composite<Step>;

/** A plan that consists of smaller plans, its parts. */
type Composite<Step extends Named> =
  /** One part after another. */
  | { readonly sequence: readonly Plan<Step>[] }
  /** All parts at the same time. */
  | { readonly parallel: readonly Plan<Step>[] }
  /** One of the parts: the first that can be done. Each of the others is compensated before the next begins. */
  | { readonly first: readonly Plan<Step>[] };

export function isPlan(value: Json): value is Plan {
  if (!isJsonObject(value)) return false;
  const { step = null, at = null, item = null, add = null } = value;
  if (typeof add === 'number') return [step, at, item].every((text) => typeof text === 'string');
  const parts = value['sequence'] ?? value['parallel'] ?? value['first'] ?? null;
  return Array.isArray(parts) && (parts as readonly Json[]).every(isPlan);
}

export function isTransaction<Step extends Named>(plan: Plan<Step>): plan is Step {
  return 'step' in plan;
}

export function partsOf<Step extends Named>(plan: Composite<Step>): readonly Plan<Step>[] {
  if ('sequence' in plan) return plan.sequence;
  return 'parallel' in plan ? plan.parallel : plan.first;
}

/** All transactions of the plan, in the order in which it names them. */
export function transactionsOf<Step extends Named = Transaction>(plan: Plan<Step>): readonly Step[] {
  return isTransaction(plan) ? [plan] : partsOf(plan).flatMap((part) => transactionsOf<Step>(part));
}
