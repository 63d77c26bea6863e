/**
 * Looks in the exchanges of a violation for signs that the client has caused it. A sign proves nothing, because
 * splitbrain does not know the system's API. So the verdict stands, and the problem gets a hint with the facts.
 *
 * Each rule compares what a function has reported with what it has sent and received. Where a correct client could
 * behave the same, the rule consults the function's other operations in the run.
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
interface SeenCall {
  readonly invoke: Operation;
  readonly completion: Operation;
  readonly exchanges: readonly Exchange[];
}

interface Inquiry {
  readonly problem: Problem;
  readonly signatures: Signatures;
  /** All operations whose exchanges were kept. */
  readonly calls: readonly SeenCall[];
}

/** Returns the words that follow the name of the function, or undefined if the rule sees no sign. */
type Rule = (call: SeenCall, inquiry: Inquiry) => string | undefined;

export interface ClientCode {
  readonly functions: Readonly<Record<string, unknown>>;
  readonly signatures: Signatures;
}

/** Fewer equal results may be chance. */
const BLANK_RESULTS_MIN = 5;
/** The names under which APIs say whether they did what was asked. */
const SUCCESS_FIELD =
  /^(?:is_?)?(?:ok|success(?:ful)?|succeeded|swapped|applied|updated|changed|matched|acquired|committed)$/i;

const CACHED = 'If the client has a cache, the result came from there.';

/** These show in the operation alone. An earlier operation on the same key may have caused the violation unnamed. */
const RULES_FOR_KEY: readonly Rule[] = [
  findEarlyReturn,
  findIgnoredStatus,
  findIgnoredField,
  findRetry,
  findRefusedError,
  findUnguardedWrite,
];
const RULES_FOR_EVIDENCE: readonly Rule[] = [
  findDroppedValue,
  findUnsentInput,
  findMissingRequest,
  findBlankResults,
];

/** Gives the first problem of each failed check its `clientHint`, if a rule finds a sign. */
export function addClientHints(
  checks: readonly CheckResult[],
  history: History,
  kept: readonly OperationExchanges[],
  client: ClientCode | undefined,
): readonly CheckResult[] {
  if (client === undefined || checks.every(({ valid }) => valid !== false)) return checks;
  const { functions, signatures } = client;
  const byInvocation = new Map(
    kept.map(({ operation, exchanges }) => [operation, withoutRedirects(exchanges)]),
  );
  const calls = callsAt([...byInvocation.keys()], history).flatMap(({ invoke, completion }) =>
    completion === undefined ? [] : { invoke, completion, exchanges: byInvocation.get(invoke.index) ?? [] },
  );
  return checks.map((check) => {
    const problem = check.problems.at(0);
    const sign = check.valid === false && problem !== undefined && findSign({ problem, signatures, calls });
    if (!sign) return check;
    const clientHint = `Check the client first: function "${sign.f}"${atFunction(functions[sign.f])} ${sign.words}`;
    return { ...check, problems: check.problems.with(0, { ...problem, clientHint }) };
  });
}

function findSign(inquiry: Inquiry): { f: string; words: string } | undefined {
  const { problem, calls } = inquiry;
  const isAt = (call: SeenCall, index: number | undefined): boolean =>
    call.invoke.index === index || call.completion.index === index;
  const culprit = calls.find((call) => isAt(call, problem.culprit));
  // Other problems, such as a crash or a lack of progress, do not rest on what the client has reported.
  if (culprit === undefined || culprit.completion.type !== 'ok') return undefined;
  const indices = new Set(problem.operations?.concat(problem.missed ?? []));
  const named = calls.filter(
    ({ invoke, completion }) => indices.has(invoke.index) || indices.has(completion.index),
  );
  const evidence = [culprit, ...named.toReversed()];
  const earlier = calls.filter(
    ({ invoke }) =>
      invoke.value !== null &&
      invoke.index < culprit.completion.index &&
      equal(invoke.key ?? null, culprit.invoke.key ?? null),
  );
  const searches = [
    { suspects: evidence, rules: [...RULES_FOR_KEY, ...RULES_FOR_EVIDENCE] },
    // A problem that names the write which was missed rests on no other.
    { suspects: problem.missed === undefined ? earlier.toReversed() : [], rules: RULES_FOR_KEY },
  ];
  for (const { suspects, rules } of searches)
    for (const rule of rules)
      for (const call of suspects) {
        const words = rule(call, inquiry);
        if (words !== undefined) return { f: call.invoke.f, words };
      }
  return undefined;
}

function findEarlyReturn({ completion, exchanges }: SeenCall): string | undefined {
  const isOver = (exchange: Exchange): boolean =>
    exchange.traffic === undefined ? (exchange.end ?? Infinity) <= completion.time : hasResponse(exchange);
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined || exchanges.some(isOver)) return undefined;
  // `fetch` resolves when the headers arrive, and a function need not read the body.
  if (last.end === undefined && hasResponse(last)) return undefined;
  return (
    `reported a success before any node had responded to ${describeRequest(last)}. Await the response, and throw if ` +
    'it does not arrive.'
  );
}

function findIgnoredStatus({ invoke, completion, exchanges }: SeenCall): string | undefined {
  const last = exchanges.at(-1);
  if (completion.type !== 'ok' || last === undefined) return undefined;
  // An earlier node may have named the leader in an error.
  const hasFailed =
    last.error !== undefined &&
    !hasResponse(last) &&
    exchanges.every((exchange) => !hasResponse(exchange) || (exchange.status ?? 0) >= 400);
  // A status such as 404 or 409 is a proper reason for an empty result, or for false.
  const isPositive = !isBlank(completion.value) || equal(completion.value, invoke.value);
  const claimsEffect = invoke.value !== null && isPositive && mayHaveWritten(last);
  const isRejected =
    claimsEffect && exchanges.filter(mayHaveWritten).every(({ status = 0 }) => status >= 300);
  if (!hasFailed && !hasServerError(last) && !isRejected) return undefined;
  if (invoke.value === null && hasData(completion.value, null))
    return `returned ${show(completion.value)} after ${describeExchange(last)}. ${CACHED}`;
  return `reported a success after ${describeExchange(last)}. Throw an error unless the node reports a success.`;
}

function findIgnoredField({ invoke, completion, exchanges }: SeenCall): string | undefined {
  const response = tryParseJson(exchanges.findLast(mayHaveWritten)?.response ?? '');
  if (completion.type !== 'ok' || invoke.value === null || !isJsonObject(response)) return undefined;
  const flags = Object.entries(response).filter(
    ([name, flag]) => SUCCESS_FIELD.test(name) && typeof flag === 'boolean',
  );
  // In `{ ok: true, swapped: false }`, the first field is about the request, and the second about its effect.
  const [name, flag] = flags.find(([, each]) => each === false) ?? flags.at(0) ?? [];
  if (flag !== (completion.value === false)) return undefined;
  const reported = flag ? 'returned false' : 'reported a success';
  return `${reported}, but the response has "${name}": ${flag}. Return what the response says.`;
}

function findRetry(call: SeenCall, { calls }: Inquiry): string | undefined {
  const writes = call.exchanges.filter(
    (exchange) => exchange.method !== undefined && mayHaveWritten(exchange),
  );
  const lost = writes.find((exchange) => !hasResponse(exchange) || hasServerError(exchange));
  const isCopy = (other: Exchange): boolean =>
    other.start > (lost?.start ?? Infinity) && other.path === lost?.path && other.body === lost?.body;
  if (call.invoke.value === null || lost === undefined || !writes.some(isCopy)) return undefined;
  // A request that differs from all others, apart from its key and value, has an id by which the server knows a copy.
  const form = blankOut(lost, call.invoke);
  const isAnonymous = calls.some(
    (other) => other !== call && other.exchanges.some((each) => blankOut(each, other.invoke) === form),
  );
  if (!isAnonymous || hasOwnHeader(lost)) return undefined;
  return (
    `sent a request again after ${describeExchange(lost)}. The request has no id, so both copies may take effect. ` +
    'Let the error propagate, and do not retry.'
  );
}

function findRefusedError({ completion, exchanges }: SeenCall): string | undefined {
  const last = exchanges.findLast(({ isSent }) => isSent);
  if (completion.type !== 'fail' || last === undefined || !mayHaveWritten(last)) return undefined;
  // 503 is also how a server says that it has not begun.
  const isUnavailable =
    last.status === 503 && !/time[ds]? ?-?out|deadline|fetch failed/i.test(last.response ?? '');
  if (isUnavailable || (hasResponse(last) && !hasServerError(last))) return undefined;
  return (
    `reported a refusal after ${describeExchange(last)} ${last.response ?? ''}`.trimEnd() +
    '. Such a request may take effect, so throw a Refusal only if the system says that nothing happened.'
  );
}

function findUnguardedWrite({ invoke, exchanges }: SeenCall): string | undefined {
  const write = exchanges.at(-1);
  if (write?.path === undefined || !mayHaveWritten(write) || hasOwnHeader(write)) return undefined;
  const read = exchanges.find(({ method, path }) => method === 'GET' && path === write.path);
  const body = tryParseJson(write.body ?? '');
  if (read === undefined || body === undefined || write.path.includes('?')) return undefined;
  const values = listScalars(body).filter(([, text]) => text !== keyText(invoke.key ?? ''));
  if (values.length > 1 && !Array.isArray(isJsonObject(body) ? Object.values(body).at(0) : body))
    return undefined;
  return (
    `sends ${describeRequest(read)} and then ${describeRequest(write)} without a condition, so another client can ` +
    "write in between. Use the system's atomic request."
  );
}

/** The response has the value that was expected, in the place where a write has sent it. */
function findDroppedValue(
  { invoke, completion, exchanges }: SeenCall,
  { problem, calls }: Inquiry,
): string | undefined {
  const response = tryParseJson(exchanges.findLast(hasResponse)?.response ?? '');
  const isCulprit = invoke.index === problem.culprit || completion.index === problem.culprit;
  if (!isCulprit || response === undefined) return undefined;
  const missed = calls.find(
    (call) => call.invoke.index === problem.missed || call.completion.index === problem.missed,
  );
  const written = missed?.invoke.value;
  const expected = typeof written === 'number' ? String(written) : problem.mismatch?.expected;
  if (expected === undefined || listScalars(completion.value).some(([, text]) => text === expected))
    return undefined;
  const sentNames = new Set(
    calls.flatMap((call) =>
      call.exchanges.flatMap(({ body = '' }) =>
        listScalars(tryParseJson(body) ?? null).flatMap(([name, text]) =>
          text === show(call.invoke.value) ? name : [],
        ),
      ),
    ),
  );
  const found = listScalars(response).find(([name, text]) => text === expected && sentNames.has(name));
  if (found === undefined) return undefined;
  return `returned ${show(completion.value)}, but the response has ${expected}. Return the value from the response.`;
}

/** Another operation of the function has sent the same request, although its key or its argument differs. */
function findUnsentInput(call: SeenCall, { calls }: Inquiry): string | undefined {
  const { invoke } = call;
  const request = findOnlyRequest(call);
  if (request === undefined || hasOwnHeader(request)) return undefined;
  const twins = calls.filter((other) => {
    const { method, path, body } = findOnlyRequest(other) ?? {};
    return (
      other.invoke.f === invoke.f &&
      method === request.method &&
      path === request.path &&
      body === request.body
    );
  });
  // A function may fetch everything, and pick its key from the response.
  const byResponse = Map.groupBy(twins, (twin) => findOnlyRequest(twin)?.response);
  const picks = [...byResponse.values()].some((same) =>
    same.some(
      ({ completion }) =>
        completion.type === 'ok' &&
        invoke.value === null &&
        !equal(completion.value, same[0].completion.value),
    ),
  );
  const otherKey = twins.find((twin) => !equal(twin.invoke.key ?? null, invoke.key ?? null))?.invoke.key;
  const otherValue = twins.find((twin) => !equal(twin.invoke.value, invoke.value))?.invoke.value;
  const sent = `sent the same request, ${describeRequest(request)} ${request.body ?? ''}`.trimEnd();
  const keys = `${showKey(invoke.key ?? null)} and ${showKey(otherKey ?? null)}`;
  if (otherKey !== undefined && !picks) return `${sent}, for the keys ${keys}. Put the key into the request.`;
  if (otherValue === undefined) return undefined;
  return `${sent}, for the values ${show(invoke.value)} and ${show(otherValue)}. Put the value into the request.`;
}

/**
 * A function that never sends anything may work on a resource of the test, such as the one that a lock guards. With
 * another protocol than HTTP, a request may have gone unseen.
 */
function findMissingRequest(
  { invoke, completion, exchanges }: SeenCall,
  { calls }: Inquiry,
): string | undefined {
  if (completion.type !== 'ok' || exchanges.length > 0) return undefined;
  const all = calls.flatMap((call) => (call.invoke.f === invoke.f ? call.exchanges : []));
  if (all.length === 0 || all.some(({ traffic }) => traffic !== undefined)) return undefined;
  return `reported a success without sending a request. ${CACHED}`;
}

function findBlankResults({ invoke: { f } }: SeenCall, { calls, signatures }: Inquiry): string | undefined {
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

/** Undefined unless the operation has made one HTTP request, which was kept whole. */
function findOnlyRequest({ exchanges }: SeenCall): Exchange | undefined {
  const [{ path, body = '' } = { path: undefined, body: undefined }] = exchanges;
  const isWhole =
    path !== undefined && !path.endsWith(CUT) && !body.endsWith(CUT) && !body.endsWith(' binary data)');
  return exchanges.length === 1 && isWhole ? exchanges[0] : undefined;
}

/** Such a header may hold a condition, an id or a key. Its value was not kept. */
function hasOwnHeader({ headers = [] }: Exchange): boolean {
  return headers.some((name) => name !== 'authorization');
}

/** The request without the key and the argument of its operation. */
function blankOut({ method, path, body }: Exchange, { key = null, value }: Operation): string {
  const inputs = new Set(listScalars([key, value] satisfies Json).map(([, text]) => text));
  return `${method} ${path} ${body}`.replaceAll(/\w+/g, (word) => (inputs.has(word) ? '#' : word));
}
