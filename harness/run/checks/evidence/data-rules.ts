/**
 * The rules for client hints that find wrong data: the client's function has left its key or its argument out of the
 * request, or has not returned what the server responded. A single call rarely shows such a bug, so most rules compare
 * it with the other calls of the run. Each rule's comment describes the bug that the rule looks for.
 */
import { tryParseJson } from '../../../base/attempt.ts';
import { type Json, canonical, equal, isJsonObject, listScalars } from '../../../base/json.ts';
import { plural } from '../../../base/words.ts';
import {
  CUT,
  type Exchange,
  describeRequest,
  hasResponse,
  isBlank,
} from '../../../history/external/exchange.ts';
import { keyText, show, showKey } from '../../../history/words.ts';
import {
  type RecordedCall,
  type RuleContext,
  type Rule,
  CACHE_HINT,
  hasIndex,
  haveSameKey,
  isAccepted,
  isHttp,
  isWrite,
  listCallsOfFunction,
  hasCustomHeader,
} from './hint-rule.ts';

/** A function that has returned nothing for written keys fewer times than this may have met a few lost writes. */
const BLANK_RESULTS_MIN = 5;
/** How the recorded text of a body ends if the body was not text. */
const BINARY_BODY_SUFFIX = ' binary data)';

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
function findDroppedValue(call: RecordedCall, context: RuleContext): string | undefined {
  const { problem, calls } = context;
  const { invoke, completion, exchanges } = call;
  const response = tryParseJson(exchanges.findLast(hasResponse)?.response ?? '');
  // With an argument, as in `cas` or `contains`, the result is not the stored value.
  if (!hasIndex(call, problem.culprit) || invoke.value !== null || response === undefined) return undefined;
  // The function has had to choose, among the responses of several replicas or the values of several keys.
  const sameRequestCalls = listCallsWithSameRequest(call, context);
  const isForSeveralKeys = sameRequestCalls.some((other) => !haveSameKey(other.invoke, invoke));
  if (exchanges.filter(isAccepted).length > 1 || isForSeveralKeys) return undefined;
  // The expected value is the argument of the write that the culprit has missed, or else what the problem states.
  const missedValue = calls.find((otherCall) => hasIndex(otherCall, problem.missed))?.invoke.value;
  const expected = typeof missedValue === 'number' ? String(missedValue) : problem.mismatch?.expected;
  if (expected === undefined) return undefined;
  const wasReturned = listScalars(completion.value).some(([, text]) => text === expected);
  if (wasReturned) return undefined;
  const valueFields = findValueFields(calls);
  const values = listScalars(response).flatMap(([name, text]) => (valueFields.has(name) ? text : []));
  // A response may have the previous value beside the current one.
  if (!values.includes(expected) || values.includes(show(completion.value))) return undefined;
  return `returned ${show(completion.value)}, but the response has ${expected}. Return the value from the response.`;
}

/** The fields in which all calls of a function send their argument. One call is not enough: its key may equal that. */
function findValueFields(calls: readonly RecordedCall[]): Set<string> {
  const writes = calls.filter(({ invoke, exchanges }) => isWrite(invoke) && exchanges.some(isAccepted));
  const findCommonFields = (group: RecordedCall[]): Set<string> =>
    group.map(findFieldsWithArgument).reduce((a, b) => a.intersection(b));
  const writesByFunction = Map.groupBy(writes, ({ invoke }) => invoke.f);
  return new Set(writesByFunction.values().flatMap(findCommonFields));
}

function findFieldsWithArgument({ invoke, exchanges }: RecordedCall): Set<string> {
  const fields = exchanges.flatMap(({ body = '' }) => listScalars(tryParseJson(body) ?? null));
  return new Set(fields.filter(([, text]) => text === show(invoke.value)).map(([name]) => name));
}

/** The function leaves its key or its argument out of the request: it sent the same request for different inputs. */
function findUnsentInput(call: RecordedCall, context: RuleContext): string | undefined {
  const request = findOnlyRequest(call);
  if (request === undefined || hasCustomHeader(request)) return undefined;
  const unsent = describeUnsentKey(call, request, context) ?? describeUnsentValue(call, request, context);
  const sent = `${describeRequest(request)} ${request.body ?? ''}`.trimEnd();
  return unsent && `sent the same request, ${sent}, ${unsent}`;
}

function describeUnsentKey(call: RecordedCall, request: Exchange, context: RuleContext): string | undefined {
  const { invoke } = call;
  const sameRequestCalls = listCallsWithSameRequest(call, context);
  const callOnOtherKey = sameRequestCalls.find((other) => !haveSameKey(other.invoke, invoke));
  if (callOnOtherKey === undefined) return undefined;
  // A correct read may fetch all data, and look for its key or its argument in the response.
  if (!isWrite(invoke) && picksFromResponse(sameRequestCalls)) return undefined;
  if ([call, callOnOtherKey].some((other) => sendsIdFromServer(other, request, context))) return undefined;
  const keys = `${showKey(invoke.key ?? null)} and ${showKey(callOnOtherKey.invoke.key ?? null)}`;
  return `for the keys ${keys}. Put the key into the request.`;
}

function describeUnsentValue(
  call: RecordedCall,
  request: Exchange,
  context: RuleContext,
): string | undefined {
  const { invoke } = call;
  if (!isWrite(invoke) || !isMeantForServer(invoke.value, request)) return undefined;
  const otherValue = listCallsWithSameRequest(call, context)
    .map((other) => other.invoke.value)
    .find((value) => isMeantForServer(value, request) && !equal(value, invoke.value));
  if (otherValue === undefined) return undefined;
  return `for the values ${show(invoke.value)} and ${show(otherValue)}. Put the value into the request.`;
}

/** The calls of the same function whose only request is exactly that of `call`, including `call`. */
function listCallsWithSameRequest(call: RecordedCall, context: RuleContext): RecordedCall[] {
  const request = findOnlyRequest(call);
  if (request === undefined) return [];
  return listCallsOfFunction(call, context).filter((otherCall) => {
    const { method, path, body } = findOnlyRequest(otherCall) ?? {};
    return method === request.method && path === request.path && body === request.body;
  });
}

/**
 * Whether the request should have this argument. The fields of an object may be instructions for the client, such as
 * `{ think }` and `{ dies }` for the holder of a lock. So an object counts only if it was sent as `[object Object]`.
 */
function isMeantForServer(argument: Json, { path, body }: Exchange): boolean {
  return isJsonObject(argument) ? /object(?: |%20)Object/.test(`${path} ${body}`) : argument !== null;
}

/** Whether the response names the call's key, as in `{ "7": 1 }` or `[{ "key": 7, "value": 1 }]`. */
function hasKeyInResponse({ invoke: { key = null }, exchanges: [{ response = '' }] }: RecordedCall): boolean {
  // A long response is cut, so it cannot be parsed.
  const quotedKey = RegExp.escape(JSON.stringify(keyText(key)).slice(1, -1));
  return new RegExp(`"${quotedKey}"\\s*:|"(?:key|name|id)"\\s*:\\s*"?${quotedKey}["\\s,}]`).test(response);
}

/**
 * Whether the request has an id that the server has given to another function for this key, such as a receipt or the id
 * of a lease. The id stands for the key, and a broken server may give it out for two keys.
 */
function sendsIdFromServer({ invoke }: RecordedCall, request: Exchange, { calls }: RuleContext): boolean {
  const argument = isJsonObject(invoke.value) ? '' : JSON.stringify(invoke.value);
  const sentWords = findWords(`${request.path} ${request.body}`).difference(findWords(argument));
  const givesId = (exchange: Exchange): boolean => {
    // A response may repeat a part of its request, which is then not the server's own.
    const candidates = sentWords.difference(findWords(exchange.path ?? ''));
    const texts = listScalars(tryParseJson(exchange.response ?? '') ?? exchange.response ?? null);
    // An id has a digit, which tells it from words such as "ok".
    return texts.some(([, text]) => /\d/.test(text) && findWords(text).isSubsetOf(candidates));
  };
  return calls
    .filter((other) => other.invoke.f !== invoke.f && other.completion.index < invoke.index)
    .filter((other) => haveSameKey(other.invoke, invoke))
    .some(({ exchanges }) => exchanges.filter(isAccepted).some(givesId));
}

function findWords(text: string): Set<string> {
  return new Set(text.match(/\w+/g));
}

/** Whether a response names its call's key, or two calls have returned different results for the same response. */
function picksFromResponse(calls: readonly RecordedCall[]): boolean {
  if (calls.some(hasKeyInResponse)) return true;
  const groups = Map.groupBy(calls, (call) => findOnlyRequest(call)?.response);
  return [...groups.values()].some((group) =>
    group.some(
      ({ completion }) => completion.type === 'ok' && !equal(completion.value, group[0].completion.value),
    ),
  );
}

/** The function reported a success without any request, although it sends HTTP requests in other operations. */
function findMissingRequest(call: RecordedCall, context: RuleContext): string | undefined {
  const { invoke, completion } = call;
  if (completion.type !== 'ok' || call.exchanges.length > 0) return undefined;
  const functionExchanges = listCallsOfFunction(call, context).flatMap(({ exchanges }) => exchanges);
  // A function that never sends anything may work on a resource of the test, such as the one that a lock guards.
  if (functionExchanges.length === 0) return undefined;
  // With another protocol than HTTP, a request may have gone unrecorded.
  if (!functionExchanges.every(isHttp)) return undefined;
  // A client may send several operations in one request, which is recorded for only one of them.
  const mayBeInBatch = functionExchanges.some(({ end = -1 }) => invoke.time < end && end <= completion.time);
  if (mayBeInBatch) return undefined;
  return `reported a success without sending a request. ${CACHE_HINT}`;
}

/** The function should return data, but has never returned any, as when it reads another path than the writes use. */
function findBlankResults(call: RecordedCall, { calls, signatures }: RuleContext): string | undefined {
  const { f } = call.invoke;
  if (!Object.hasOwn(signatures, f) || signatures[f].returns === undefined) return undefined;
  const successes = calls.filter(({ completion }) => completion.type === 'ok');
  const reads = successes.filter(({ invoke }) => invoke.f === f);
  const results = reads.map(({ completion }) => completion.value);
  if (!results.every(isBlank)) return undefined;
  // A key is rightly empty until it has been written.
  const toKey = ({ invoke }: RecordedCall): string => canonical(invoke.key ?? null);
  const writes = successes.filter(({ invoke }) => isWrite(invoke));
  const writesByKey = Map.groupBy(writes, toKey);
  // A read with an argument, such as `contains`, asks for only that value.
  const followsWrite = (read: RecordedCall): boolean =>
    (writesByKey.get(toKey(read)) ?? []).some(
      ({ invoke, completion }) =>
        completion.index < read.invoke.index &&
        (read.invoke.value === null || equal(read.invoke.value, invoke.value)),
    );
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
