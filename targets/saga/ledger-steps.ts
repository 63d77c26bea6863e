/**
 * The built-in steps, each of which changes an amount in the ledger of a service, and the rules for their plans. The
 * rules make sure that every saga can end, and that no amount becomes negative.
 *
 * A compensation cannot be refused. So an amount that a step adds must still be there when the step is compensated: no
 * other saga, and no parallel part of the same saga, may be able to take it. A later part of a sequence may, because it
 * is compensated first. After the pivot, no step may take anything, because the amount could be too low forever.
 */
import {
  isTransaction,
  partsOf,
  transactionsOf,
  type Plan,
  type Transaction,
} from '../../checkers/commit/saga/plan.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { rarely } from '../../harness/node/assertions.ts';
import { Refusal } from '../../harness/node/program.ts';
import type { Calls } from '../lib/calls.ts';
import { malformed } from '../lib/requests.ts';
import type { InnerCall, Participants } from './execution.ts';
import type { Entry } from './ledger.ts';
import type { Command, Header } from './messages.ts';
import { nameOf, sagaRequest, stepsAfterPivot, type Grammar, type SagaRequest } from './request.ts';
import { SERVICES } from './roles.ts';
import { TIMED_OUT, type SagaStep } from './steps.ts';

/** If a service does not answer within this time, the saga is compensated. */
const STEP_MS = 1000;
/** Sums stay exact up to 2^53, which takes thousands of such steps. */
const ADD_MAX = 1e12;

export function ledgerParticipants(calls: Calls): Participants {
  /** A search sometimes drops a response, but only once for each step, because the pauses between attempts grow. */
  const hasDropped = new WeakSet<Header>();
  const ask = async (command: Command, { step, header, limitMs, saw }: InnerCall): Promise<Entry> => {
    const entry = (await calls.ask(SERVICES[step.at], command, limitMs)) as Entry | undefined;
    if (entry === undefined) throw TIMED_OUT;
    if (!hasDropped.has(header) && rarely('lose the answer to a step')) {
      hasDropped.add(header);
      throw new Error('the answer was dropped');
    }
    saw(entry.clock);
    return entry;
  };
  const functions: SagaStep<InnerCall> = {
    timeoutMs: STEP_MS,
    async run(_input, call) {
      const { header, step, isolated, sure } = call;
      const command = { f: 'do', ...header, transaction: step as Transaction, isolated, sure } as const;
      const { kind, left, why = kind } = await ask(command, call);
      if (kind !== 'done') throw new Refusal(why);
      return left;
    },
    compensate: (_input, _result, call) =>
      ask({ f: 'undo', ...call.header, transaction: call.step as Transaction, why: call.why }, call),
  };
  return {
    steps: new Map(Object.keys(SERVICES).map((name) => [name, functions])),
    keepsTime: true,
    unlock: (service, name) => calls.ask(SERVICES[service], { f: 'unlock', ...name }),
  };
}

const GRAMMAR: Grammar = {
  names: Object.keys(SERVICES),
  argumentsOf({ item = null, add = null }, field) {
    if (typeof add !== 'number' || !Number.isInteger(add) || Math.abs(add) > ADD_MAX)
      throw malformed(`${field}.add`, `must be an integer from -${ADD_MAX} to ${ADD_MAX}`);
    return { item: nameOf(item, `${field}.item`), add };
  },
};

export function ledgerRequest(body: JsonObject): SagaRequest {
  const request = sagaRequest(body, GRAMMAR);
  const plan = request.plan as Plan;
  const afterPivot = stepsAfterPivot(plan);
  for (const { step, add } of transactionsOf(plan)) {
    if (afterPivot.has(step) && add < 0)
      throw malformed('plan', `takes something in "${step}", after the pivot, and that may never succeed`);
    if (!afterPivot.has(step) && add > 0 && !request.isolated)
      throw malformed(
        'plan',
        `gives something in "${step}" that others can spend before the saga is certain`,
      );
  }
  requireNoRace(plan);
  return request;
}

/** Refuses parallel parts of which one gives an item that another takes. */
function requireNoRace(plan: Plan): void {
  if (isTransaction(plan)) return;
  for (const part of partsOf(plan)) requireNoRace(part);
  if (!('parallel' in plan)) return;
  const steps = plan.parallel.flatMap((part, branch) =>
    transactionsOf(part).map((step) => ({ ...step, branch })),
  );
  for (const { step, at, item, branch } of steps.filter(({ add }) => add > 0)) {
    const taker = steps.find(
      (other) => other.add < 0 && other.branch !== branch && other.at === at && other.item === item,
    );
    if (taker === undefined) continue;
    throw malformed(
      'plan',
      `gives ${item} in "${step}" while "${taker.step}" takes it in parallel; put them in a sequence`,
    );
  }
}
