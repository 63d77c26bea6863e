/**
 * Looks for signs that the user's client has caused a violation. Checkers believe what the client's functions report,
 * so a `write` that ignores a status 500 looks just like a server that has lost the write. The rules in
 * outcome-rules.ts and data-rules.ts compare what a function has reported with its exchanges.
 *
 * A sign proves nothing, because splitbrain does not know the server's API, so the verdict stands and the problem only
 * gets a hint. A wrong hint misleads the user, so no rule fires if a correct client could have done the same.
 */
import { atFunction } from '../../../base/mistake.ts';
import type { Signatures } from '../../../client/signature.ts';
import { type OperationExchanges, withoutRedirects } from '../../../history/external/exchange.ts';
import { type History, type Operation, callsAt } from '../../../history/operation.ts';
import { withoutFinalMark } from '../../../history/reads.ts';
import type { CheckResult } from '../../../store/results.ts';
import {
  type RecordedCall,
  type RuleContext,
  type Rule,
  hasIndex,
  isWrite,
  haveSameKey,
} from './hint-rule.ts';
import { OUTCOME_RULES } from './outcome-rules.ts';
import { DATA_RULES } from './data-rules.ts';

/** A poll returns what a subscription has received in the background, so its exchanges say nothing about its result. */
const POLL = 'poll';

export interface ClientCode {
  /** The client's functions by operation name. A hint names the line at which the function is defined. */
  readonly functions: Readonly<Record<string, unknown>>;
  readonly signatures: Signatures;
}

/** Gives the first problem of each failed check a `clientHint`, if there is a `client` and a rule finds a sign. */
export function addClientHints(
  checks: readonly CheckResult[],
  history: History,
  keptExchanges: readonly OperationExchanges[],
  client: ClientCode | undefined,
): readonly CheckResult[] {
  if (client === undefined || checks.every(({ valid }) => valid !== false)) return checks;
  const { functions, signatures } = client;
  const exchangesByInvocation = new Map(
    keptExchanges.map(({ operation, exchanges }) => [operation, withoutRedirects(exchanges)]),
  );
  const calls = callsAt([...exchangesByInvocation.keys()], history).flatMap(({ invoke, completion }) => {
    const exchanges = exchangesByInvocation.get(invoke.index) ?? [];
    if (completion === undefined || invoke.f === POLL) return [];
    return { invoke: unmark(invoke), completion: unmark(completion), exchanges };
  });
  const callsByFunction = Map.groupBy(calls, ({ invoke }) => invoke.f);
  return checks.map((check) => {
    const problem = check.problems.at(0);
    if (check.valid !== false || problem === undefined) return check;
    const sign = findSign({ problem, signatures, calls, callsByFunction });
    if (sign === undefined) return check;
    const { functionName, text } = sign;
    const location = atFunction(functions[functionName]);
    const clientHint = `Check the client first: function "${functionName}"${location} ${text}`;
    return { ...check, problems: check.problems.with(0, { ...problem, clientHint }) };
  });
}

/** Removes the mark of a final read from the entry's value. */
function unmark(entry: Operation): Operation {
  return { ...entry, value: withoutFinalMark(entry.value) };
}

interface Sign {
  readonly functionName: string;
  readonly text: string;
}

/** Tries the problem's culprit and its other calls, and then the earlier writes to the culprit's key. */
function findSign(context: RuleContext): Sign | undefined {
  const { problem, calls } = context;
  const culprit = calls.find((call) => hasIndex(call, problem.culprit));
  // Other problems, such as a crash or a lack of progress, do not rest on what the client has reported.
  if (culprit === undefined || culprit.completion.type !== 'ok') return undefined;

  const namedIndices = new Set(problem.operations?.concat(problem.missed ?? []));
  const namedCalls = calls.filter(
    ({ invoke, completion }) => namedIndices.has(invoke.index) || namedIndices.has(completion.index),
  );
  const sign = applyRules([...OUTCOME_RULES, ...DATA_RULES], [culprit, ...namedCalls.toReversed()], context);
  // If the problem names the write that the culprit has missed, no other write can be the cause.
  if (sign !== undefined || problem.missed !== undefined) return sign;

  // A write with a wrong outcome can cause a violation in which the checker does not name that write.
  const earlierWritesToKey = calls.filter(
    ({ invoke }) =>
      isWrite(invoke) && invoke.index < culprit.completion.index && haveSameKey(invoke, culprit.invoke),
  );
  return applyRules(OUTCOME_RULES, earlierWritesToKey.toReversed(), context);
}

function applyRules(
  rules: readonly Rule[],
  suspects: readonly RecordedCall[],
  context: RuleContext,
): Sign | undefined {
  for (const rule of rules)
    for (const call of suspects) {
      const text = rule(call, context);
      if (text !== undefined) return { functionName: call.invoke.f, text };
    }
  return undefined;
}
