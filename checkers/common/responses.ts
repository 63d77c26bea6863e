/**
 * Compares each successful response with its request. Checkers take a transaction's steps from the response, and a
 * write's key and value from the request. So neither would notice that the system did something else than it was asked.
 *
 * - A response with other steps or another key is a *contradiction*, which is always a violation.
 * - A response to an update is an *echo* if it has the request's value, and a *mismatch* if it has another value of the
 *   same shape. A mismatch may be a legitimate result, such as a revision, so at worst it makes a pass unknown.
 */
import { canonical, equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type History, type Operation } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';

/** One step of a transaction: `[function, key, value]`. */
type Step = readonly Json[];

const READING_STEPS = new Set<Json>(['r', 'read', 'rp', 'poll']);
const STEPS = new Set<Json>([...READING_STEPS, 'w', 'write', 'append', 'insert', 'delete', 'send']);
/** Functions whose response no built-in checker reads, unless it is true or false. */
const UPDATES = [
  'write',
  'put',
  'cas',
  'add',
  'broadcast',
  'append',
  'enqueue',
  'push',
  'insert',
  'transfer',
  'increment',
  'decrement',
];
const COUNTER_UPDATES = ['add', 'increment', 'decrement'];
/** Responses that only say "done". Programs in Go fill unused fields with 0 or ''. */
const ACKNOWLEDGEMENTS: readonly Json[] = [0, '', 'ok', 'OK'];
/** Fewer responses may equal their requests by chance, as the first sum of a counter does. */
const ECHOES_MIN = 10;

const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);
const isStep = (step: Json): boolean => isList(step) && STEPS.has(step[0]);
const showStep = (steps: readonly Json[], at: number): string =>
  at < steps.length ? show(steps[at]) : 'nothing';

/** A null in the request matches anything, because a client may compute it from what the transaction has read. */
function matchesStep(asked: Step, got: Json | undefined): boolean {
  if (!isList(got) || asked[0] !== got[0]) return false;
  const key = asked[1] ?? null;
  const value = asked[2] ?? null;
  if (key !== null && !equal(key, got[1])) return false;
  if (value === null || equal(value, got[2]) || READING_STEPS.has(asked[0])) return true;
  // A send of Kafka returns `[offset, message]` in place of its message.
  return asked[0] === 'send' && isList(got[2]) && equal(value, got[2][1]);
}

/** How a response contradicts the key or the steps of its request. Completes "The response …". */
export function findContradiction(request: Operation, response: Operation): string | undefined {
  if (request.key !== undefined && !equal(request.key, response.key ?? request.key))
    return `has the key ${show(response.key)}, but the request has ${show(request.key)}`;
  const asked = request.value;
  const got = response.value;
  if (!isList(asked) || !isList(got) || !isList(asked[0])) return undefined;
  let at = 0;
  while (at < asked.length && isList(asked[at]) && matchesStep(asked[at] as Step, got[at])) at++;
  if (at === asked.length && at === got.length) return undefined;
  // Other lists of lists are not transactions, and may differ. This test comes last because it is rarely needed.
  if (!asked.every(isStep) || !got.every(isStep)) return undefined;
  return `has ${showStep(got, at)} as step ${at + 1}, but the request has ${showStep(asked, at)}`;
}

function hasSameShape(asked: Json, got: Json): boolean {
  if (isList(asked)) {
    const fits = (item: Json, at: number): boolean => asked[at] === null || hasSameShape(asked[at], item);
    return isList(got) && got.length === asked.length && got.every(fits);
  }
  if (isJsonObject(asked))
    return isJsonObject(got) && equal(Object.keys(asked).sort(), Object.keys(got).sort());
  return asked !== null && typeof asked !== 'boolean' && typeof asked === typeof got;
}

function isMismatch(asked: Json, got: Json): boolean {
  if (!hasSameShape(asked, got) || ACKNOWLEDGEMENTS.includes(got)) return false;
  // The reads of a transaction rightly differ from its request, and `findContradiction` compares its other steps.
  return !(isList(asked) && asked.every(isStep));
}

function explain(request: Operation, response: Operation, how: string, remedy = ''): Problem {
  const sentence = `The response to the ${request.f} at operation ${request.index} ${how}.`;
  return {
    title: 'A response differs from its request',
    kind: 'wrong response',
    sentence,
    explanation: sentence + remedy,
    culprit: request.index,
    operations: [request.index, response.index],
  };
}

/** The responses to one of the `UPDATES`. */
interface Tally {
  echoes: number;
  mismatches: number;
  firstMismatch?: Problem;
  firstResponse?: Json;
  /** Whether any response differs from the first. */
  varies: boolean;
}

function addToTally(tally: Tally, request: Operation, response: Operation): void {
  tally.firstResponse ??= response.value;
  tally.varies ||= !equal(tally.firstResponse, response.value);
  if (equal(request.value, response.value)) tally.echoes++;
  else if (isMismatch(request.value, response.value)) {
    tally.mismatches++;
    tally.firstMismatch ??= explain(
      request,
      response,
      `has the value ${show(response.value)}, but the request has ${show(request.value)}`,
      ' If that is a result, such as a revision, record it in an object: {"result": …}.',
    );
  }
}

/** An increment or a decrement without a value has the amount 1. */
function withDefaultAmount(request: Operation): Operation {
  const lacksAmount = request.value === null && (request.f === 'increment' || request.f === 'decrement');
  return lacksAmount ? { ...request, value: 1 } : request;
}

/** Takes a history in batches, so that it can follow a file that is too long for memory. */
export class ResponseCheck {
  /** The latest request of each process. */
  readonly #requests: (Operation | undefined)[] = [];
  readonly #tallies = new Map<string, Tally>(
    UPDATES.map((f) => [f, { echoes: 0, mismatches: 0, varies: false }]),
  );
  #violation: Problem | undefined;

  add(entries: History): void {
    for (const entry of entries) {
      const { type, process } = entry;
      if (typeof process !== 'number') continue;
      if (type === 'invoke') this.#requests[process] = withDefaultAmount(entry);
      const request = this.#requests[process];
      if (type === 'ok' && request !== undefined) this.#compare(request, entry);
    }
  }

  #compare(request: Operation, response: Operation): void {
    const how = findContradiction(request, response);
    if (how !== undefined) this.#violation ??= explain(request, response, how);
    if (request.value === null) return;
    const tally = this.#tallies.get(request.f);
    if (tally !== undefined) addToTally(tally, request, response);
  }

  /** The first contradiction. */
  get violation(): Problem | undefined {
    return this.#violation;
  }

  /** The first update whose mismatches may be results, such as the sums of a counter, and a sentence that shows one. */
  findResults(): { readonly f: string; readonly example: string } | undefined {
    for (const [f, { firstMismatch, varies, mismatches, echoes }] of this.#tallies) {
      if (firstMismatch === undefined) continue;
      // A constant response, such as a count of 1 row, only says "done". But a counter may be losing its additions.
      const isConstant = !varies && mismatches + echoes > 1;
      if (!isConstant || COUNTER_UPDATES.includes(f)) return { f, example: firstMismatch.sentence ?? '' };
    }
    return undefined;
  }

  /** The first mismatch of each update whose responses are mostly echoes, and so are unlikely to be results. */
  *mismatchesAmongEchoes(): Generator<{ readonly f: string; readonly problem: Problem }> {
    for (const [f, { echoes, mismatches, firstMismatch }] of this.#tallies) {
      const usuallyEchoes = echoes >= ECHOES_MIN && echoes >= mismatches;
      if (firstMismatch !== undefined && usuallyEchoes) yield { f, problem: firstMismatch };
    }
  }
}

/** Whether the responses rise for each client and key. Workloads write 1, 2, 3, so revisions often equal the values. */
function mayBeRevisions(history: History, f: string): boolean {
  const latest = new Map<string, number>();
  return pairCalls(history).every(({ invoke, completion }) => {
    if (invoke.f !== f || completion?.type !== 'ok') return true;
    const { value } = completion;
    const id = canonical([invoke.process, invoke.key ?? null]);
    if (typeof value !== 'number' || value < (latest.get(id) ?? value)) return false;
    latest.set(id, value);
    return true;
  });
}

/** A checker's verdict, unless it found no violation and a response differs from its request. */
export function compareResponses(verdict: Verdict, history: History): Verdict {
  if (verdict.valid === false) return verdict;
  const check = new ResponseCheck();
  check.add(history);
  const problem =
    check.violation ?? check.mismatchesAmongEchoes().find(({ f }) => !mayBeRevisions(history, f))?.problem;
  if (problem === undefined) return verdict;
  const valid = check.violation === undefined ? 'unknown' : false;
  return { ...verdict, valid, summary: problem.explanation, problems: [problem] };
}
