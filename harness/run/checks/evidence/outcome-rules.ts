/**
 * The rules for client hints that find a wrong outcome: the client's function has reported a success (`ok`) or a
 * refusal (`fail`) that its exchanges do not support, or its write was not atomic. Each rule's comment describes the
 * bug that the rule looks for.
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
  nameRequest,
} from '../../../history/external/exchange.ts';
import type { Operation } from '../../../history/operation.ts';
import { isRead } from '../../../history/reads.ts';
import { keyText, show } from '../../../history/words.ts';
import {
  type RecordedCall,
  type RuleContext,
  type Rule,
  CACHE_HINT,
  isAccepted,
  isHttp,
  isWrite,
  listCallsOfFunction,
  hasCustomHeader,
} from './hint-rule.ts';

/** The fields in which APIs say whether they did what was asked, such as `ok`, `isSuccess` or `swapped`. */
const SUCCESS_FIELD =
  /^(?:is_?)?(?:ok|success(?:ful)?|succeeded|swapped|applied|updated|changed|matched|acquired|committed)$/i;
/** These fields are also false after a successful write that has left the data as it was, or has created the key. */
const CHANGE_FIELD = /updated|changed|matched/i;
/** Words in a response that say that the server began the work, and then gave up waiting for it. */
const GAVE_UP = /time[ds]? ?-?out|deadline|fetch failed/i;
/** Words in a response that say that the server has not done the work. */
const REFUSED =
  /abort|roll(?:ed)? ?back|conflict|serializ(?:e access|ation failure)|not?[ _-]?(?:the )?leader/i;
const HTTP_STATUS = { firstRedirect: 300, firstError: 400, unavailable: 503 };
/** Not found, conflict, gone, and precondition failed: how a server says that there is nothing left to do. */
const NOTHING_TO_DO_STATUSES = [404, 409, 410, 412];
/** These operations have reached their goal if the element or the lock is gone, or the request has come before. */
const IDEMPOTENT_FUNCTIONS = ['remove', 'delete', 'release', 'ack', 'request', 'propose'];
/** These rules may run on every write of a long run, so each compares a call with at most this many others. */
const COMPARED_CALLS_MAX = 100;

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
function findIgnoredStatus(call: RecordedCall, context: RuleContext): string | undefined {
  const { invoke, completion, exchanges } = call;
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined) return undefined;
  // A client that sends its request to several replicas does not need a success from each.
  if (exchanges.some((exchange) => isAccepted(exchange) && isSameRequest(exchange, last))) return undefined;
  const hasIgnoredError =
    hasNeverGotThrough(exchanges, last) ||
    hasServerError(last) ||
    (claimsRejectedWrite(call, last) && !hadNothingToDo(call, last, context));
  if (!hasIgnoredError) return undefined;
  if (!isWrite(invoke) && hasData(completion.value, invoke.value))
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
  const claimsWrite = isWrite(invoke) && isPositiveResult && mayHaveWritten(last);
  const isRejected = ({ status }: Exchange): boolean =>
    status !== undefined && status >= HTTP_STATUS.firstRedirect;
  return claimsWrite && exchanges.filter(mayHaveWritten).every(isRejected);
}

/** Whether the last response says that the work was done already. A wrong path gets such a status in every call. */
function hadNothingToDo(call: RecordedCall, { status = 0 }: Exchange, context: RuleContext): boolean {
  const worksElsewhere = sampleCalls(call, context).some(({ exchanges }) => exchanges.some(isAccepted));
  return NOTHING_TO_DO_STATUSES.includes(status) && mayFindWorkDone(call) && worksElsewhere;
}

/** Whether the operation is idempotent, or an earlier attempt of the call may have taken effect. */
function mayFindWorkDone({ invoke, exchanges }: RecordedCall): boolean {
  return IDEMPOTENT_FUNCTIONS.includes(invoke.f) || exchanges.slice(0, -1).some(isUncertainWrite);
}

/** The function's result contradicts a field of the response, such as a success after `{ "swapped": false }`. */
function findIgnoredField(call: RecordedCall, context: RuleContext): string | undefined {
  const { invoke, completion } = call;
  if (completion.type !== 'ok' || !isWrite(invoke)) return undefined;
  const fields = listSuccessFields(call);
  // A false field wins: in `{ ok: true, swapped: false }`, `ok` is about the request, and `swapped` about its effect.
  const field = fields.find(({ saysSuccess }) => !saysSuccess) ?? fields.at(0);
  const reportedSuccess = completion.value !== false;
  if (field === undefined || field.saysSuccess === reportedSuccess) return undefined;
  // A field that is true in all results is only about the request.
  const isEverFalse = sampleCalls(call, context)
    .filter((otherCall) => otherCall.completion.type === 'ok')
    .flatMap(listSuccessFields)
    .some(({ name, saysSuccess }) => name === field.name && !saysSuccess);
  // A success in spite of the field is right if the work was done before.
  const mayBeCorrect = reportedSuccess ? mayFindWorkDone(call) : !isEverFalse;
  if (mayBeCorrect) return undefined;
  const reported = reportedSuccess ? 'reported a success' : 'returned false';
  return `${reported}, but the response has "${field.name}": ${field.saysSuccess}. Return what the response says.`;
}

function listSuccessFields({ invoke, exchanges }: RecordedCall): { name: string; saysSuccess: boolean }[] {
  const response = tryParseJson(exchanges.findLast(mayHaveWritten)?.response ?? '');
  if (!isJsonObject(response)) return [];
  // A `cas` must change the data, so there even a `CHANGE_FIELD` tells its success.
  const isAboutSuccess = (name: string): boolean =>
    SUCCESS_FIELD.test(name) && (invoke.f === 'cas' || !CHANGE_FIELD.test(name));
  return Object.entries(response).flatMap(([name, saysSuccess]) =>
    isAboutSuccess(name) && typeof saysSuccess === 'boolean' ? { name, saysSuccess } : [],
  );
}

/** The function sent a write again after an unknown outcome, and the server cannot tell that it is a copy. */
function findUnsafeRetry(call: RecordedCall, { problem, calls }: RuleContext): string | undefined {
  const { invoke } = call;
  // A queue may allow duplicates, and a second copy of a message does not explain its loss.
  if (!isWrite(invoke) || IDEMPOTENT_FUNCTIONS.includes(invoke.f) || problem.kind === 'lost message')
    return undefined;
  const requests = call.exchanges.filter(isHttp);
  const uncertain = requests.find(isUncertainWrite);
  if (uncertain === undefined) return undefined;
  const isLaterCopy = (exchange: Exchange): boolean =>
    exchange.isSent && exchange.start > uncertain.start && isSameRequest(exchange, uncertain);
  if (!requests.some(isLaterCopy)) return undefined;
  // With a request id, the server could drop the copy. An id differs from call to call, so the request has none if
  // another call has sent the same request apart from its key and argument.
  const template = toRequestTemplate(uncertain, invoke);
  const hasSameTemplate = (otherCall: RecordedCall): boolean =>
    otherCall.exchanges.some((exchange) => toRequestTemplate(exchange, otherCall.invoke) === template);
  const lacksRequestId = calls.some((otherCall) => otherCall !== call && hasSameTemplate(otherCall));
  // An id may also be made of the key and the argument, such as "7-100".
  const hasIdFromInputs = /#[-:_.]#/.test(template);
  if (!lacksRequestId || hasIdFromInputs || hasCustomHeader(uncertain)) return undefined;
  return (
    `sent a request again after ${describeExchange(uncertain)}. The request has no id, so both copies may take ` +
    'effect. Let the error propagate, and do not retry.'
  );
}

/** The function reported that a write certainly had no effect (a refusal), although its outcome is unknown. */
function findFalseRefusal(call: RecordedCall, context: RuleContext): string | undefined {
  if (call.completion.type !== 'fail' || isRead(call.invoke)) return undefined;
  const last = call.exchanges.findLast(({ isSent }) => isSent);
  if (last === undefined || !isUncertainWrite(last)) return undefined;
  // A transaction has no effect without its commit, which is the last write in each successful call of the function.
  const successes = sampleCalls(call, context).filter(({ completion }) => completion.type === 'ok');
  const writeSequences = successes.map(({ exchanges }) => exchanges.filter(mayHaveWritten).map(nameRequest));
  const usesTransactions = writeSequences.some((names) => new Set(names).size > 1);
  const mayBeCommit = writeSequences.some((names) => names.at(-1) === nameRequest(last));
  if (usesTransactions && !mayBeCommit) return undefined;
  return (
    `reported a refusal after ${describeExchange(last)} ${last.response ?? ''}`.trimEnd() +
    '. Such a request may take effect, so throw a Refusal only if the system says that nothing happened.'
  );
}

function isUncertainWrite(exchange: Exchange): boolean {
  const { status, response = '' } = exchange;
  // 503 is also how a server says that it has not begun the work.
  const wasRefused =
    (status === HTTP_STATUS.unavailable || REFUSED.test(response)) && !GAVE_UP.test(response);
  return mayHaveWritten(exchange) && (!hasResponse(exchange) || (hasServerError(exchange) && !wasRefused));
}

function isSameRequest(a: Exchange, b: Exchange): boolean {
  return a.method === b.method && a.path === b.path && a.body === b.body;
}

/** The function reads a path and then writes it without a condition, such as a `cas` made of a GET and a PUT. */
function findUnguardedWrite(call: RecordedCall, context: RuleContext): string | undefined {
  const write = call.exchanges.at(-1);
  if (write?.path === undefined || !mayHaveWritten(write)) return undefined;
  const read = call.exchanges.find(({ method, path }) => method === 'GET' && path === write.path);
  if (read === undefined || tryParseJson(write.body ?? '') === undefined) return undefined;
  // In one call, a version may equal the key and a sum may equal the argument. So other calls count too.
  const writes = sampleCalls(call, context).flatMap(({ invoke, exchanges }) =>
    exchanges
      .filter(mayHaveWritten)
      .map((exchange) => ({ invoke, exchange, values: listSentValues(exchange, invoke) })),
  );
  // A condition may be in a header, in the query, or in the body as a second value, as in `{ old: 1, new: 2 }`.
  const mayHaveCondition = writes.some(
    ({ exchange, values }) =>
      nameRequest(exchange) === nameRequest(write) &&
      (hasCustomHeader(exchange) || exchange.path?.includes('?') === true || values.length > 1),
  );
  // A function that only passes on its argument does not rely on what it has read.
  const onlyPassesOn = writes.every(({ invoke, values }) =>
    values.every((sent) => equal(sent, invoke.value)),
  );
  if (mayHaveCondition || onlyPassesOn) return undefined;
  return (
    `sends ${describeRequest(read)} and then ${describeRequest(write)} without a condition, so another client can ` +
    "write in between. Use the system's atomic request."
  );
}

/** Returns the call and some others of its function, which show what the function usually sends and receives. */
function sampleCalls(call: RecordedCall, context: RuleContext): RecordedCall[] {
  return [call, ...listCallsOfFunction(call, context).slice(0, COMPARED_CALLS_MAX)];
}

/** Returns the values in the request's body, without the key. A list such as `{ items: [1, 2] }` is one value. */
function listSentValues({ body = '' }: Exchange, { key = '' }: Operation): Json[] {
  const flatten = (value: Json): Json[] =>
    isJsonObject(value) ? Object.values(value).flatMap(flatten) : [value];
  return flatten(tryParseJson(body) ?? {}).filter((value) => keyText(value) !== keyText(key));
}

/** Returns the request with `#` in place of its operation's key and argument, such as `PUT /keys/# {"value":#}`. */
function toRequestTemplate({ method, path, body }: Exchange, { key = null, value }: Operation): string {
  const inputs = new Set(listScalars([key, value] satisfies Json).map(([, text]) => text));
  return `${method} ${path} ${body}`.replaceAll(/\w+/g, (word) => (inputs.has(word) ? '#' : word));
}
