/**
 * Looks for signs that a violation was caused by the user's client, and not by the server under test. The client has
 * one function per operation, and checkers believe what those functions report. A `write` that ignores a status 500
 * and reports a success looks just like a server that has lost the write.
 *
 * So a run also records each operation's *exchanges*: the requests that it sent, with their responses. After the
 * checks, run.ts calls `addClientHints`, whose rules compare what a function reported with its exchanges. Where a
 * correct client could behave the same, a rule also consults the function's other operations in the run.
 *
 * A sign proves nothing, because splitbrain does not know the server's API. So the verdict stands, and the problem only
 * gets a hint with the facts.
 */
import { tryParseJson } from '../../../base/attempt.ts';
import { type Json, equal, isJsonObject, listScalars } from '../../../base/json.ts';
import { atFunction } from '../../../base/mistake.ts';
import { plural } from '../../../base/words.ts';
import type { Signatures } from '../../../client/signature.ts';
import type { Problem } from '../../../history/checker.ts';
import {
  CUT,
  type Exchange,
  type OperationExchanges,
  describeExchange,
  describeRequest,
  hasData,
  hasResponse,
  hasServerError,
  isBlank,
  mayHaveWritten,
  withoutRedirects,
} from '../../../history/external/exchange.ts';
import { type History, type Operation, callsAt } from '../../../history/operation.ts';
import { keyText, show, showKey } from '../../../history/words.ts';
import type { CheckResult } from '../../../store/results.ts';

/** A finished operation with its exchanges. */
interface RecordedCall {
  readonly invoke: Operation;
  readonly completion: Operation;
  readonly exchanges: readonly Exchange[];
}

interface RuleContext {
  /** The violation to explain. */
  readonly problem: Problem;
  readonly signatures: Signatures;
  /** All operations whose exchanges were kept. */
  readonly calls: readonly RecordedCall[];
}

/** Returns the text of a hint, which follows the name of the call's function. Undefined if the rule sees no sign. */
type Rule = (call: RecordedCall, context: RuleContext) => string | undefined;

export interface ClientCode {
  /** The client's functions by operation name. A hint names the line at which the function is defined. */
  readonly functions: Readonly<Record<string, unknown>>;
  /** What the workload declares about each operation's argument and result. */
  readonly signatures: Signatures;
}

/** A function that has returned nothing fewer times than this may have done so by chance. */
const BLANK_RESULTS_MIN = 5;
/** The fields in which APIs say whether they did what was asked, such as `ok`, `isSuccess` or `swapped`. */
const SUCCESS_FIELD =
  /^(?:is_?)?(?:ok|success(?:ful)?|succeeded|swapped|applied|updated|changed|matched|acquired|committed)$/i;
/** Words in a response that say that the server began the work, and then gave up waiting for it. */
const GAVE_UP = /time[ds]? ?-?out|deadline|fetch failed/i;
const HTTP_STATUS = { firstRedirect: 300, firstError: 400, unavailable: 503 };
/** How the recorded text of a body ends if the body was not text. */
const BINARY_BODY_SUFFIX = ' binary data)';

const CACHE_HINT = 'If the client has a cache, the result came from there.';

/**
 * Rules for bugs that misreport or repeat a write. They also apply to earlier operations on the culprit's key, because
 * such an operation can cause a violation in which the checker does not name it.
 */
const RULES_FOR_ANY_CALL: readonly Rule[] = [
  findEarlyReturn,
  findIgnoredStatus,
  findIgnoredField,
  findUnsafeRetry,
  findFalseRefusal,
  findUnguardedWrite,
];
/** Rules that apply only to the operations that the problem names. */
const RULES_FOR_NAMED_CALLS: readonly Rule[] = [
  findDroppedValue,
  findUnsentInput,
  findMissingRequest,
  findBlankResults,
];

/**
 * Gives the first problem of each failed check a `clientHint`, if a rule finds a sign.
 *
 * @param client undefined if hints do not apply to the target
 */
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
    return completion === undefined ? [] : { invoke, completion, exchanges };
  });
  return checks.map((check) => {
    const problem = check.problems.at(0);
    if (check.valid !== false || problem === undefined) return check;
    const sign = findSign({ problem, signatures, calls });
    if (sign === undefined) return check;
    const { functionName, text } = sign;
    const location = atFunction(functions[functionName]);
    const clientHint = `Check the client first: function "${functionName}"${location} ${text}`;
    return { ...check, problems: check.problems.with(0, { ...problem, clientHint }) };
  });
}

/** Returns the first sign that a rule finds. The culprit is tried first, and then the other calls, latest first. */
function findSign(context: RuleContext): { functionName: string; text: string } | undefined {
  const { problem, calls } = context;
  const culprit = calls.find((call) => hasIndex(call, problem.culprit));
  // Other problems, such as a crash or a lack of progress, do not rest on what the client has reported.
  if (culprit === undefined || culprit.completion.type !== 'ok') return undefined;
  const namedIndices = new Set(problem.operations?.concat(problem.missed ?? []));
  const namedCalls = calls.filter(
    ({ invoke, completion }) => namedIndices.has(invoke.index) || namedIndices.has(completion.index),
  );
  const earlierWritesToKey = calls.filter(
    ({ invoke }) =>
      hasArgument(invoke) && invoke.index < culprit.completion.index && haveSameKey(invoke, culprit.invoke),
  );
  const searches = [
    {
      suspects: [culprit, ...namedCalls.toReversed()],
      rules: [...RULES_FOR_ANY_CALL, ...RULES_FOR_NAMED_CALLS],
    },
    // If the problem names the write that the culprit has missed, no other write can be the cause.
    {
      suspects: problem.missed === undefined ? earlierWritesToKey.toReversed() : [],
      rules: RULES_FOR_ANY_CALL,
    },
  ];
  for (const { suspects, rules } of searches)
    for (const rule of rules)
      for (const call of suspects) {
        const text = rule(call, context);
        if (text !== undefined) return { functionName: call.invoke.f, text };
      }
  return undefined;
}

/** The function reported a success before any response had arrived, as after a forgotten `await`. */
function findEarlyReturn({ completion, exchanges }: RecordedCall): string | undefined {
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined) return undefined;
  // Only an HTTP exchange has the time of its response.
  const endedBeforeReturn = (exchange: Exchange): boolean =>
    isHttp(exchange) ? (exchange.end ?? Infinity) <= completion.time : hasResponse(exchange);
  if (exchanges.some(endedBeforeReturn)) return undefined;
  // `fetch` resolves when the headers arrive, and a function need not read the body.
  if (last.end === undefined && hasResponse(last)) return undefined;
  return (
    `reported a success before any node had responded to ${describeRequest(last)}. Await the response, and throw if ` +
    'it does not arrive.'
  );
}

/** The function reported a success although its last request failed, or was answered with an error status. */
function findIgnoredStatus({ invoke, completion, exchanges }: RecordedCall): string | undefined {
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined) return undefined;

  // Earlier error responses do not excuse the failure: a node may have named the leader in an error.
  const isUnsuccessful = (exchange: Exchange): boolean =>
    !hasResponse(exchange) || (exchange.status ?? 0) >= HTTP_STATUS.firstError;
  const hasNetworkError = last.error !== undefined && !hasResponse(last);
  const hasFailed = hasNetworkError && exchanges.every(isUnsuccessful);

  // A status such as 404 or 409 is a proper reason for an empty result, or for false.
  const isPositiveResult = !isBlank(completion.value) || equal(completion.value, invoke.value);
  const claimsWrite = hasArgument(invoke) && isPositiveResult && mayHaveWritten(last);
  const isWriteRejected =
    claimsWrite &&
    exchanges.filter(mayHaveWritten).every(({ status = 0 }) => status >= HTTP_STATUS.firstRedirect);

  const hasIgnoredError = hasFailed || hasServerError(last) || isWriteRejected;
  if (!hasIgnoredError) return undefined;
  if (!hasArgument(invoke) && hasData(completion.value, null))
    return `returned ${show(completion.value)} after ${describeExchange(last)}. ${CACHE_HINT}`;
  return `reported a success after ${describeExchange(last)}. Throw an error unless the node reports a success.`;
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
  const httpWrites = call.exchanges.filter(
    (exchange) => exchange.method !== undefined && mayHaveWritten(exchange),
  );
  const uncertain = httpWrites.find((write) => !hasResponse(write) || hasServerError(write));
  if (!hasArgument(call.invoke) || uncertain === undefined) return undefined;
  const isLaterCopy = ({ start, path, body }: Exchange): boolean =>
    start > uncertain.start && path === uncertain.path && body === uncertain.body;
  if (!httpWrites.some(isLaterCopy)) return undefined;
  // A request id would make the request unique. So there is none if another operation's request has the same template.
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
  // A condition may be in a header, in the query, or in the body as a second value. A list counts as one value.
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

/**
 * The culprit's response has the value that the checker expected, but the function did not return it. The value counts
 * only in a field whose name the writes use for their values, so that a version number does not match by chance.
 */
function findDroppedValue(call: RecordedCall, { problem, calls }: RuleContext): string | undefined {
  const { completion, exchanges } = call;
  const response = tryParseJson(exchanges.findLast(hasResponse)?.response ?? '');
  if (!hasIndex(call, problem.culprit) || response === undefined) return undefined;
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
  const results = calls.flatMap(({ invoke, completion }) =>
    invoke.f === f && completion.type === 'ok' ? [completion.value] : [],
  );
  if (results.length < BLANK_RESULTS_MIN || !results.every(isBlank)) return undefined;
  return (
    `returned ${show(results[0])} in all of its ${plural(results.length, 'success', 'successes')}. Compare its ` +
    "request, and the requests that write, with the system's API."
  );
}

/** A problem may name an operation by the history index of its invocation or of its completion. */
function hasIndex({ invoke, completion }: RecordedCall, index: number | undefined): boolean {
  return invoke.index === index || completion.index === index;
}

/** Reads have no argument, so the rules take an operation with an argument for a write. */
function hasArgument(invoke: Operation): boolean {
  return invoke.value !== null;
}

function haveSameKey(a: Operation, b: Operation): boolean {
  return equal(a.key ?? null, b.key ?? null);
}

/** For other protocols, an exchange has only the amount of its `traffic`. */
function isHttp({ traffic }: Exchange): boolean {
  return traffic === undefined;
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

/** Whether the request has an unusual header, which may hold a condition, an id or a key. Only names are recorded. */
function hasCustomHeader({ headers = [] }: Exchange): boolean {
  return headers.some((name) => name !== 'authorization');
}

/** Returns the request with `#` in place of its operation's key and argument, such as `PUT /keys/# {"value":#}`. */
function toRequestTemplate({ method, path, body }: Exchange, { key = null, value }: Operation): string {
  const inputs = new Set(listScalars([key, value] satisfies Json).map(([, text]) => text));
  return `${method} ${path} ${body}`.replaceAll(/\w+/g, (word) => (inputs.has(word) ? '#' : word));
}
