/**
 * The rules for client hints (client-hints.ts) that find a wrong *outcome*: the client's function has reported a
 * success or a refusal that its exchanges (requests and responses) do not support, or its write was not a single atomic
 * step.
 *
 * A completion has the type `ok` for a success, and `fail` for a *refusal*, which promises that nothing has happened.
 * Each rule's comment describes the bug that the rule looks for.
 */
import { tryParseJson } from '../../../base/attempt.ts';
import { type Json, equal, isJsonObject, listScalars } from '../../../base/json.ts';
import {
  type Exchange,
  describeExchange,
  describeRequest,
  hasData,
  hasResponse,
  hasServerError,
  isBlank,
  mayHaveWritten,
} from '../../../history/external/exchange.ts';
import type { Operation } from '../../../history/operation.ts';
import { keyText, show } from '../../../history/words.ts';
import {
  type RecordedCall,
  type RuleContext,
  type Rule,
  CACHE_HINT,
  hasArgument,
  isHttp,
  hasCustomHeader,
} from './hint-rule.ts';

/** The fields in which APIs say whether they did what was asked, such as `ok`, `isSuccess` or `swapped`. */
const SUCCESS_FIELD =
  /^(?:is_?)?(?:ok|success(?:ful)?|succeeded|swapped|applied|updated|changed|matched|acquired|committed)$/i;
/** Words in a response that say that the server began the work, and then gave up waiting for it. */
const GAVE_UP = /time[ds]? ?-?out|deadline|fetch failed/i;
const HTTP_STATUS = { firstRedirect: 300, firstError: 400, unavailable: 503 };

/** The rules, in the order in which they are tried. */
export const OUTCOME_RULES: readonly Rule[] = [
  findEarlyReturn,
  findIgnoredStatus,
  findIgnoredField,
  findUnsafeRetry,
  findFalseRefusal,
  findUnguardedWrite,
];

/** The function reported a success before any response had arrived, as after a forgotten `await`. */
function findEarlyReturn({ completion, exchanges }: RecordedCall): string | undefined {
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined) return undefined;
  // Only an HTTP exchange has the time of its response.
  const endedBeforeReturn = (exchange: Exchange): boolean =>
    isHttp(exchange) ? exchange.end !== undefined && exchange.end <= completion.time : hasResponse(exchange);
  if (exchanges.some(endedBeforeReturn)) return undefined;
  // A response without an `end` has headers, but its body was not read. That is fine, because `fetch` resolves then.
  if (last.end === undefined && hasResponse(last)) return undefined;
  return (
    `reported a success before any node had responded to ${describeRequest(last)}. Await the response, and throw if ` +
    'it does not arrive.'
  );
}

/** The function reported a success although its last request failed, or was answered with an error status. */
function findIgnoredStatus(call: RecordedCall): string | undefined {
  const { invoke, completion, exchanges } = call;
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined) return undefined;
  const hasIgnoredError =
    hasNeverGotThrough(exchanges, last) || hasServerError(last) || claimsRejectedWrite(call, last);
  if (!hasIgnoredError) return undefined;
  if (!hasArgument(invoke) && hasData(completion.value, null))
    return `returned ${show(completion.value)} after ${describeExchange(last)}. ${CACHE_HINT}`;
  return `reported a success after ${describeExchange(last)}. Throw an error unless the node reports a success.`;
}

/**
 * Whether the last request has ended in a network error, and no earlier request has succeeded. An earlier error
 * response is no success: for example, a follower has named the leader, and then the leader was unreachable.
 */
function hasNeverGotThrough(exchanges: readonly Exchange[], last: Exchange): boolean {
  const isUnsuccessful = (exchange: Exchange): boolean =>
    !hasResponse(exchange) || (exchange.status ?? 0) >= HTTP_STATUS.firstError;
  return last.error !== undefined && !hasResponse(last) && exchanges.every(isUnsuccessful);
}

/** Whether the call says that it has written, although each of its writing requests got a redirect or an error. */
function claimsRejectedWrite({ invoke, completion, exchanges }: RecordedCall, last: Exchange): boolean {
  // A blank result, such as false, is a correct report of a status such as 404 or 409. But a function that returns
  // nothing gets its argument as its result, and that result claims a write even if the argument is blank.
  const isPositiveResult = !isBlank(completion.value) || equal(completion.value, invoke.value);
  const claimsWrite = hasArgument(invoke) && isPositiveResult && mayHaveWritten(last);
  const isRejected = ({ status }: Exchange): boolean =>
    status !== undefined && status >= HTTP_STATUS.firstRedirect;
  return claimsWrite && exchanges.filter(mayHaveWritten).every(isRejected);
}

/** The function's result contradicts a field of the response, such as a success after `{ "swapped": false }`. */
function findIgnoredField({ invoke, completion, exchanges }: RecordedCall): string | undefined {
  if (completion.type !== 'ok' || !hasArgument(invoke)) return undefined;
  const response = tryParseJson(exchanges.findLast(mayHaveWritten)?.response ?? '');
  if (!isJsonObject(response)) return undefined;
  const successFields = Object.entries(response).flatMap(([name, saysSuccess]) =>
    SUCCESS_FIELD.test(name) && typeof saysSuccess === 'boolean' ? { name, saysSuccess } : [],
  );
  // A false field wins: in `{ ok: true, swapped: false }`, `ok` is about the request, and `swapped` about its effect.
  const field = successFields.find(({ saysSuccess }) => !saysSuccess) ?? successFields.at(0);
  const reportedSuccess = completion.value !== false;
  if (field === undefined || field.saysSuccess === reportedSuccess) return undefined;
  const reported = reportedSuccess ? 'reported a success' : 'returned false';
  return `${reported}, but the response has "${field.name}": ${field.saysSuccess}. Return what the response says.`;
}

/** The function sent a write again after an unknown outcome, and the server cannot tell that it is a copy. */
function findUnsafeRetry(call: RecordedCall, { calls }: RuleContext): string | undefined {
  const hasHttpMethod = ({ method }: Exchange): boolean => method !== undefined;
  const httpWrites = call.exchanges.filter(hasHttpMethod).filter(mayHaveWritten);
  const uncertain = httpWrites.find((write) => !hasResponse(write) || hasServerError(write));
  if (!hasArgument(call.invoke) || uncertain === undefined) return undefined;
  const isLaterCopy = ({ start, path, body }: Exchange): boolean =>
    start > uncertain.start && path === uncertain.path && body === uncertain.body;
  if (!httpWrites.some(isLaterCopy)) return undefined;
  // With a request id, the server could drop the copy. An id differs from call to call, so the request has none if
  // another call has sent the same request apart from its key and argument.
  const template = toRequestTemplate(uncertain, call.invoke);
  const hasSameTemplate = ({ exchanges, invoke }: RecordedCall): boolean =>
    exchanges.some((exchange) => toRequestTemplate(exchange, invoke) === template);
  const lacksRequestId = calls.some((otherCall) => otherCall !== call && hasSameTemplate(otherCall));
  if (!lacksRequestId || hasCustomHeader(uncertain)) return undefined;
  return (
    `sent a request again after ${describeExchange(uncertain)}. The request has no id, so both copies may take ` +
    'effect. Let the error propagate, and do not retry.'
  );
}

/** The function reported that a write certainly had no effect (a refusal), although its outcome is unknown. */
function findFalseRefusal({ completion, exchanges }: RecordedCall): string | undefined {
  if (completion.type !== 'fail') return undefined;
  const last = exchanges.findLast(({ isSent }) => isSent);
  if (last === undefined || !mayHaveWritten(last)) return undefined;
  // 503 is also how a server says that it has not begun the work.
  const hasNotBegun = last.status === HTTP_STATUS.unavailable && !GAVE_UP.test(last.response ?? '');
  const hasDefiniteResponse = hasResponse(last) && !hasServerError(last);
  if (hasNotBegun || hasDefiniteResponse) return undefined;
  return (
    `reported a refusal after ${describeExchange(last)} ${last.response ?? ''}`.trimEnd() +
    '. Such a request may take effect, so throw a Refusal only if the system says that nothing happened.'
  );
}

/** The function reads a path and then writes it without a condition, such as a `cas` made of a GET and a PUT. */
function findUnguardedWrite({ invoke, exchanges }: RecordedCall): string | undefined {
  const write = exchanges.at(-1);
  if (write?.path === undefined || !mayHaveWritten(write)) return undefined;
  const read = exchanges.find(({ method, path }) => method === 'GET' && path === write.path);
  const body = tryParseJson(write.body ?? '');
  if (read === undefined || body === undefined) return undefined;
  // A condition may be in a header, in the query, or in the body as a second value, as in `{ old: 1, new: 2 }`. The key
  // is no such value, and a list such as `{ items: [1, 2] }` counts as one value.
  const bodyValues = listScalars(body).filter(([, text]) => text !== keyText(invoke.key ?? ''));
  const isList = Array.isArray(isJsonObject(body) ? Object.values(body).at(0) : body);
  const hasSecondValue = bodyValues.length > 1 && !isList;
  const mayHaveCondition = hasCustomHeader(write) || write.path.includes('?') || hasSecondValue;
  if (mayHaveCondition) return undefined;
  return (
    `sends ${describeRequest(read)} and then ${describeRequest(write)} without a condition, so another client can ` +
    "write in between. Use the system's atomic request."
  );
}

/** Returns the request with `#` in place of its operation's key and argument, such as `PUT /keys/# {"value":#}`. */
function toRequestTemplate({ method, path, body }: Exchange, { key = null, value }: Operation): string {
  const inputs = new Set(listScalars([key, value] satisfies Json).map(([, text]) => text));
  return `${method} ${path} ${body}`.replaceAll(/\w+/g, (word) => (inputs.has(word) ? '#' : word));
}
