/**
 * The data that the coordinator and the participants exchange. Messages are checked, because a damaged one must not
 * become a vote.
 */
import { defined, isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { isSteps, type Step } from './steps.ts';

export type Decision = 'commit' | 'abort';

export interface Attempt {
  readonly number: number;
  readonly age: number;
  readonly steps: readonly Step[];
  /** For an interactive transaction: the incarnation of each participant that has granted it locks. */
  readonly incarnations?: ReadonlyMap<NodeId, string>;
}

export type Branch = {
  /** The number of this attempt. Numbers only grow, and none is used twice. */
  readonly transaction: number;
  readonly age: number;
  /** All transactions with lower numbers have ended everywhere. */
  readonly settled: number;
  readonly participants: readonly NodeId[];
  readonly steps: readonly Step[];
  /** Present if an interactive transaction already holds locks here: the incarnation that granted them. */
  readonly incarnation?: string;
};

/** A yes promises to commit, and has what each step read. A no means that the participant has aborted. */
export type Vote =
  | { readonly vote: 'yes'; readonly results: readonly Json[] }
  | { readonly vote: 'no'; readonly reason: string };

const isNumber = (value: Json | undefined): value is number => Number.isSafeInteger(value);

const isNames = (value: Json | undefined): value is readonly string[] =>
  Array.isArray(value) && (value as readonly Json[]).every((name) => typeof name === 'string');

export function branchIn({ branch = null }: JsonObject): Branch | undefined {
  if (!isJsonObject(branch)) return undefined;
  const { transaction, age, settled, participants, steps, incarnation } = branch;
  const hasNumbers = isNumber(transaction) && isNumber(age) && isNumber(settled);
  if (!hasNumbers || !isNames(participants) || !isSteps(steps)) return undefined;
  const lockedBy = defined({ incarnation: typeof incarnation === 'string' ? incarnation : undefined });
  return { transaction, age, settled, participants, steps, ...lockedBy };
}

export function voteIn(answer: JsonObject | undefined): Vote | undefined {
  const { vote, results, reason } = answer ?? {};
  if (vote === 'yes' && Array.isArray(results)) return { vote, results: results as readonly Json[] };
  return vote === 'no' && typeof reason === 'string' ? { vote, reason } : undefined;
}

export function transactionIn({ transaction }: JsonObject): number | undefined {
  return isNumber(transaction) ? transaction : undefined;
}

export function decisionIn(message: JsonObject | undefined): Decision | undefined {
  const decision = message?.['decision'];
  return decision === 'commit' || decision === 'abort' ? decision : undefined;
}
