/**
 * Compares each successful response with its request. Checkers take a transaction's steps from the response, and a
 * write's key and value from the request. So neither would notice that the system did something else than it was asked.
 *
 * A response with other steps or another key is a violation. Another value may be a legitimate result, such as a
 * revision. So it makes a pass unknown only if most responses to that function echo their requests.
 */
import { canonical, equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type History, type Operation } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';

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
const SUMMING = ['add', 'increment', 'decrement'];
/** Responses that only say "done". Programs in Go fill unused fields with 0 or ''. */
const ACKNOWLEDGEMENTS: readonly Json[] = [0, '', 'ok', 'OK'];
/** Fewer responses may equal their requests by chance, as the first sum of a counter does. */
const REPEATS_MIN = 10;

const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);
const isStep = (step: Json): boolean => isList(step) && STEPS.has(step[0]);
const showStep = (steps: readonly Json[], at: number): string =>
  at < steps.length ? show(steps[at]) : 'nothing';

function matchesStep(asked: Step, got: Json | undefined): boolean {
  if (!isList(got) || asked[0] !== got[0]) return false;
  if (asked.length > 1 && asked[1] !== null && !equal(asked[1], got[1])) return false;
  // A client may compute a value from what the transaction read, and so leave it open in the request.
  if ((asked[2] ?? null) === null || equal(asked[2], got[2]) || READING_STEPS.has(asked[0])) return true;
  // A send of Kafka returns `[offset, message]` in place of its message.
  return asked[0] === 'send' && isList(got[2]) && equal(asked[2], got[2][1]);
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
  if (!asked.every(isStep) || !got.every(isStep)) return undefined;
  return `has ${showStep(got, at)} as step ${at + 1}, but the request has ${showStep(asked, at)}`;
}

/** Whether the response could be meant to repeat the request. */
function hasSameShape(asked: Json, got: Json): boolean {
  if (isList(asked)) {
    const fits = (item: Json, at: number): boolean => asked[at] === null || hasSameShape(asked[at], item);
    return isList(got) && got.length === asked.length && got.every(fits);
  }
  if (isJsonObject(asked))
    return isJsonObject(got) && equal(Object.keys(asked).sort(), Object.keys(got).sort());
  return asked !== null && typeof asked !== 'boolean' && typeof asked === typeof got;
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

/** The responses to one function. */
interface Tally {
  /** How many equal their requests. */
  repeats: number;
  /** How many have another value of the same shape. */
  changes: number;
  firstChange?: Problem;
  firstResponse?: Json;
  /** Whether any response differs from the first. */
  varies?: boolean;
}

/** The request as a response would echo it. Undefined if it has neither a value nor a key to compare. */
function toComparable(request: Operation): Operation | undefined {
  if (request.value !== null) return request;
  if (request.f === 'increment' || request.f === 'decrement') return { ...request, value: 1 };
  return request.key === undefined ? undefined : request;
}

export class ResponseCheck {
  /** The latest comparable request of each process. */
  readonly #requests: (Operation | undefined)[] = [];
  readonly #tallies = new Map<string, Tally>(UPDATES.map((f) => [f, { repeats: 0, changes: 0 }]));
  #violation: Problem | undefined;

  add(entries: History): void {
    const requests = this.#requests;
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at];
      const { type, process } = entry;
      if (typeof process !== 'number') continue;
      if (type === 'invoke') requests[process] = toComparable(entry);
      const request = type === 'ok' ? requests[process] : undefined;
      if (request !== undefined) this.#compare(request, entry);
    }
  }

  #compare(request: Operation, response: Operation): void {
    const how = findContradiction(request, response);
    if (how !== undefined) this.#violation ??= explain(request, response, how);
    const tally = request.value === null ? undefined : this.#tallies.get(request.f);
    if (tally === undefined) return;
    tally.firstResponse ??= response.value;
    tally.varies ||= !equal(tally.firstResponse, response.value);
    if (equal(request.value, response.value)) tally.repeats++;
    else if (hasSameShape(request.value, response.value) && !ACKNOWLEDGEMENTS.includes(response.value)) {
      if (isList(request.value) && request.value.every(isStep)) return;
      tally.changes++;
      tally.firstChange ??= explain(
        request,
        response,
        `has the value ${show(response.value)}, but the request has ${show(request.value)}`,
        ' If that is a result, such as a revision, record it in an object: {"result": …}.',
      );
    }
  }

  /**
   * The first update whose responses may be results, such as the new sum of a counter, and a sentence that shows one.
   * Responses that are all the same, such as a count of 1 row, only say "done".
   */
  findResults(): { readonly f: string; readonly example: string } | undefined {
    for (const [f, { firstChange, varies, changes, repeats }] of this.#tallies) {
      // A counter that loses its additions also returns the same sum each time, so sums never count as constant.
      const isConstant = varies !== true && changes + repeats > 1 && !SUMMING.includes(f);
      if (firstChange !== undefined && !isConstant) return { f, example: firstChange.sentence ?? '' };
    }
    return undefined;
  }

  get violation(): Problem | undefined {
    return this.#violation;
  }

  /** Why the history cannot pass. `shouldRepeat` says whether a function's echoes are more than a coincidence. */
  findObjection(
    shouldRepeat: (f: string, repeats: number) => boolean,
  ): { readonly valid: false | 'unknown'; readonly problem: Problem } | undefined {
    if (this.#violation !== undefined) return { valid: false, problem: this.#violation };
    for (const [f, { repeats, changes, firstChange }] of this.#tallies) {
      const mostlyRepeats = changes <= Math.max(1, repeats);
      if (firstChange !== undefined && mostlyRepeats && shouldRepeat(f, repeats))
        return { valid: 'unknown', problem: firstChange };
    }
    return undefined;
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
  // A search makes thousands of short runs, and in some of them a few results equal their requests by chance.
  const objection = check.findObjection(
    (f, repeats) => repeats >= REPEATS_MIN && !mayBeRevisions(history, f),
  );
  if (objection === undefined) return verdict;
  const { valid, problem } = objection;
  return { ...verdict, valid, summary: problem.explanation, problems: [problem] };
}
