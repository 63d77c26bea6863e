/** Parses the request for a saga. The rules for the amounts in ledgers are in ledger-steps.ts. */
import { isTransaction, transactionsOf, type Plan } from '../../checkers/commit/saga/plan.ts';
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { malformed } from '../lib/requests.ts';
import { fits, KEY_BYTES_MAX } from '../lib/sizes.ts';
import { isTimeout, TIMEOUT_RULE } from './steps.ts';

/** A step of a saga's plan. `at` selects its functions, which receive `input`, or otherwise `item` and `add`. */
export type Step = {
  /** The step's name, which must be unique in the saga. */
  readonly step: string;
  /** Selects the functions that perform the step, by their name in `sagaNode`. */
  readonly at: string;
  /** The argument that the step's functions receive. */
  readonly input?: Json;
  /** For the built-in ledger steps: the item whose amount changes, such as the free seats of a flight. */
  readonly item?: string;
  /** For the built-in ledger steps: the change of the amount. With 0, the step only reads the amount. */
  readonly add?: number;
  /** Marks the point of no return. After this step is done, the saga is never compensated. */
  readonly pivot?: true;
  /** How long the step is retried before the saga is compensated, in milliseconds. */
  readonly timeoutMs?: number;
};

export type SagaPlan = Plan<Step>;

export type SagaRequest = {
  /** Unique. A request that is sent again with the same id and plan gets the same answer. */
  readonly id: string;
  readonly plan: SagaPlan;
  /** Semantic locks: no other saga touches an item until this saga is over. */
  readonly isolated: boolean;
};

export interface Grammar {
  readonly names: readonly string[];
  /** Parses what a step passes to its functions. */
  readonly argumentsOf: (given: JsonObject, field: string) => Pick<Step, 'input' | 'item' | 'add'>;
}

const DEPTH_MAX = 8;
const TRANSACTIONS_MAX = 100;
/** Each event of a choreographed saga carries the whole plan. */
const PLAN_BYTES_MAX = 64 * 1024;
const FORMS = ['sequence', 'parallel', 'first'];

export function sagaRequest(body: JsonObject, grammar: Grammar): SagaRequest {
  const { id = null, plan = null, isolated = false } = body;
  const name = nameOf(id, 'id');
  if (typeof isolated !== 'boolean') throw malformed('isolated', 'must be true or false');
  if (!fits(plan, PLAN_BYTES_MAX))
    throw malformed('plan', `must have at most ${PLAN_BYTES_MAX} bytes as JSON`);
  const parsed = parsePlan(plan, 'plan', 1, grammar);
  const steps = transactionsOf(parsed);
  if (steps.length > TRANSACTIONS_MAX) throw malformed('plan', `has more than ${TRANSACTIONS_MAX} steps`);
  const duplicate = steps.find(({ step }, at) => steps.findIndex((other) => other.step === step) < at);
  if (duplicate !== undefined) throw malformed('plan', `has two steps with the name "${duplicate.step}"`);
  requirePivot(parsed, isolated);
  return { id: name, plan: parsed, isolated };
}

export function nameOf(given: Json, field: string): string {
  if (typeof given === 'string' && given !== '' && fits(given, KEY_BYTES_MAX)) return given;
  throw malformed(field, `must be a non-empty string of at most ${KEY_BYTES_MAX} bytes`);
}

function parsePlan(given: Json, field: string, depth: number, grammar: Grammar): SagaPlan {
  if (!isJsonObject(given)) throw malformed(field, 'must be an object');
  if ('step' in given) return parseStep(given, field, grammar);
  const [form = '', ...others] = Object.keys(given);
  const parts = given[form] ?? null;
  if (!FORMS.includes(form) || others.length > 0 || !Array.isArray(parts) || parts.length === 0) {
    throw malformed(
      field,
      'must be a transaction with a "step", or a list "sequence", "parallel" or "first"',
    );
  }
  if (depth === DEPTH_MAX) throw malformed(field, `is nested more than ${DEPTH_MAX} levels deep`);
  const plans = (parts as readonly Json[]).map((part, at) =>
    parsePlan(part, `${field}.${form}[${at}]`, depth + 1, grammar),
  );
  return { [form]: plans } as unknown as SagaPlan;
}

function parseStep(given: JsonObject, field: string, { names, argumentsOf }: Grammar): Step {
  const step = nameOf(given['step'], `${field}.step`);
  const { at = step, pivot = false, timeoutMs = null } = given;
  if (typeof at !== 'string' || !names.includes(at))
    throw malformed(`${field}.at`, `must be one of ${names.join(', ')}; its default is the name in "step"`);
  if (typeof pivot !== 'boolean') throw malformed(`${field}.pivot`, 'must be true or false');
  if (timeoutMs !== null && !isTimeout(timeoutMs)) throw malformed(`${field}.timeoutMs`, TIMEOUT_RULE);
  const optional = { ...(pivot && { pivot }), ...(timeoutMs !== null && { timeoutMs }) };
  return { step, at, ...argumentsOf(given, field), ...optional };
}

/** The pivot must be in the outermost sequence: a part that runs in parallel could still fail after it is done. */
function requirePivot(plan: SagaPlan, isolated: boolean): void {
  const pivots = transactionsOf(plan).filter((transaction) => transaction.pivot === true);
  if (pivots.length === 0) return;
  if (pivots.length > 1) throw malformed('plan', `has ${pivots.length} pivots, and can have one`);
  const [{ step }] = pivots;
  const isOnTopLevel =
    'sequence' in plan && plan.sequence.some((part) => isTransaction(part) && part.step === step);
  if (!isOnTopLevel && !isTransaction(plan)) {
    throw malformed('plan', `must be a sequence with the pivot "${step}" as a part`);
  }
  if (isolated) throw malformed('plan', 'has a pivot, but isolated sagas would wait for each other after it');
}

/** The names of the steps that must not be refused, because the saga can no longer be compensated when they run. */
export function stepsAfterPivot(plan: SagaPlan): ReadonlySet<string> {
  const steps = transactionsOf(plan);
  const pivot = steps.findIndex((transaction) => transaction.pivot === true);
  return new Set(pivot === -1 ? [] : steps.slice(pivot + 1).map(({ step }) => step));
}
