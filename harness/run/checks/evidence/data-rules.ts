/**
 * The rules for client hints (client-hints.ts) that find wrong *data*: the client's function has left its key or its
 * argument out of the request, or has not returned what the server responded. The *culprit* is the call whose result
 * the checker has found wrong, and a call's *exchanges* are its requests with their responses.
 *
 * A single call rarely shows such a bug, so most rules compare it with the other calls of the run. Each rule's comment
 * describes the bug that the rule looks for.
 */
import { tryParseJson } from '../../../base/attempt.ts';
import { canonical, equal, listScalars } from '../../../base/json.ts';
import { plural } from '../../../base/words.ts';
import {
  CUT,
  type Exchange,
  describeRequest,
  hasResponse,
  isBlank,
} from '../../../history/external/exchange.ts';
import { show, showKey } from '../../../history/words.ts';
import {
  type RecordedCall,
  type RuleContext,
  type Rule,
  CACHE_HINT,
  hasIndex,
  hasArgument,
  haveSameKey,
  isHttp,
  hasCustomHeader,
} from './hint-rule.ts';

/** A function that has returned nothing for written keys fewer times than this may have met a few lost writes. */
const BLANK_RESULTS_MIN = 5;
/** How the recorded text of a body ends if the body was not text. */
const BINARY_BODY_SUFFIX = ' binary data)';

/** The rules, in the order in which they are tried. */
export const DATA_RULES: readonly Rule[] = [
  findDroppedValue,
  findUnsentInput,
  findMissingRequest,
  findBlankResults,
];

/**
 * The culprit's response has the value that the checker expected, but the function did not return it. The value counts
 * only in a field whose name the writes use for their values, so that a version number does not match by chance.
 */
function findDroppedValue(call: RecordedCall, { problem, calls }: RuleContext): string | undefined {
  const { completion, exchanges } = call;
  const response = tryParseJson(exchanges.findLast(hasResponse)?.response ?? '');
  if (!hasIndex(call, problem.culprit) || response === undefined) return undefined;
  // The expected value is the argument of the write that the culprit has missed, or else what the problem states.
  const missedValue = calls.find((otherCall) => hasIndex(otherCall, problem.missed))?.invoke.value;
  const expected = typeof missedValue === 'number' ? String(missedValue) : problem.mismatch?.expected;
  if (expected === undefined) return undefined;
  const wasReturned = listScalars(completion.value).some(([, text]) => text === expected);
  if (wasReturned) return undefined;
  const valueFields = new Set(calls.flatMap(listFieldsWithArgument));
  const isInResponse = listScalars(response).some(
    ([name, text]) => text === expected && valueFields.has(name),
  );
  if (!isInResponse) return undefined;
  return `returned ${show(completion.value)}, but the response has ${expected}. Return the value from the response.`;
}

/** Returns the names of the fields in which the call's request bodies have the operation's argument. */
function listFieldsWithArgument({ invoke, exchanges }: RecordedCall): string[] {
  const fields = exchanges.flatMap(({ body = '' }) => listScalars(tryParseJson(body) ?? null));
  return fields.filter(([, text]) => text === show(invoke.value)).map(([name]) => name);
}

/** The function leaves its key or its argument out of the request: it sent the same request for different inputs. */
function findUnsentInput(call: RecordedCall, { calls }: RuleContext): string | undefined {
  const { invoke } = call;
  const request = findOnlyRequest(call);
  if (request === undefined || hasCustomHeader(request)) return undefined;
  const hasSameRequest = (otherCall: RecordedCall): boolean => {
    const { method, path, body } = findOnlyRequest(otherCall) ?? {};
    return method === request.method && path === request.path && body === request.body;
  };
  // The calls of the same function that have sent exactly the same request. They include `call`.
  const twins = calls.filter((otherCall) => otherCall.invoke.f === invoke.f && hasSameRequest(otherCall));
  const otherKey = twins.find((twin) => !haveSameKey(twin.invoke, invoke))?.invoke.key;
  const otherValue = twins.find((twin) => !equal(twin.invoke.value, invoke.value))?.invoke.value;
  const sent = `sent the same request, ${describeRequest(request)} ${request.body ?? ''}`.trimEnd();
  // A correct read may fetch all data, and pick its key from the response.
  const picksKeyFromResponse = !hasArgument(invoke) && haveDifferentResultsForOneResponse(twins);
  if (otherKey !== undefined && !picksKeyFromResponse) {
    const keys = `${showKey(invoke.key ?? null)} and ${showKey(otherKey)}`;
    return `${sent}, for the keys ${keys}. Put the key into the request.`;
  }
  if (otherValue === undefined) return undefined;
  return `${sent}, for the values ${show(invoke.value)} and ${show(otherValue)}. Put the value into the request.`;
}

/** Whether two of the calls have got the same response, and have returned different results. */
function haveDifferentResultsForOneResponse(calls: readonly RecordedCall[]): boolean {
  const groups = Map.groupBy(calls, (call) => findOnlyRequest(call)?.response);
  return [...groups.values()].some((group) =>
    group.some(
      ({ completion }) => completion.type === 'ok' && !equal(completion.value, group[0].completion.value),
    ),
  );
}

/** The function reported a success without any request, although it sends HTTP requests in other operations. */
function findMissingRequest(
  { invoke, completion, exchanges }: RecordedCall,
  { calls }: RuleContext,
): string | undefined {
  if (completion.type !== 'ok' || exchanges.length > 0) return undefined;
  const functionExchanges = calls.flatMap((call) => (call.invoke.f === invoke.f ? call.exchanges : []));
  // A function that never sends anything may work on a resource of the test, such as the one that a lock guards.
  if (functionExchanges.length === 0) return undefined;
  // With another protocol than HTTP, a request may have gone unrecorded.
  if (!functionExchanges.every(isHttp)) return undefined;
  return `reported a success without sending a request. ${CACHE_HINT}`;
}

/** The function should return data, but has never returned any, as when it reads another path than the writes use. */
function findBlankResults(
  { invoke: { f } }: RecordedCall,
  { calls, signatures }: RuleContext,
): string | undefined {
  if (!Object.hasOwn(signatures, f) || signatures[f].returns === undefined) return undefined;
  const successes = calls.filter(({ completion }) => completion.type === 'ok');
  const reads = successes.filter(({ invoke }) => invoke.f === f);
  const results = reads.map(({ completion }) => completion.value);
  if (!results.every(isBlank)) return undefined;
  // A key is rightly empty until it has been written.
  const toKey = ({ invoke }: RecordedCall): string => canonical(invoke.key ?? null);
  const writes = Map.groupBy(
    successes.filter(({ invoke }) => hasArgument(invoke)),
    toKey,
  );
  const followsWrite = (read: RecordedCall): boolean =>
    (writes.get(toKey(read))?.[0].completion.index ?? Infinity) < read.invoke.index;
  if (reads.filter(followsWrite).length < BLANK_RESULTS_MIN) return undefined;
  return (
    `returned ${show(results[0])} in all of its ${plural(results.length, 'success', 'successes')}. Compare its ` +
    "request, and the requests that write, with the system's API."
  );
}

/** Returns the call's HTTP request if it made exactly one, and if the path and the body were recorded completely. */
function findOnlyRequest({ exchanges }: RecordedCall): Exchange | undefined {
  if (exchanges.length !== 1) return undefined;
  const [request] = exchanges;
  const { path, body = '' } = request;
  if (path === undefined) return undefined;
  const isIncomplete = path.endsWith(CUT) || body.endsWith(CUT) || body.endsWith(BINARY_BODY_SUFFIX);
  return isIncomplete ? undefined : request;
}
