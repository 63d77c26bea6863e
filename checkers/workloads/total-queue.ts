/**
 * A queue without an order: what goes in must come out, once. `enqueue` puts an element in, `dequeue` takes one out,
 * and a final `drain` takes all that are left and returns them as a list.
 *
 * - An element is unexpected if it comes out though no client had begun to enqueue it, or though its enqueue failed.
 * - It is duplicated if it comes out more often than clients had begun to enqueue it. A queue that delivers at least
 *   once may do that.
 * - It is lost if it never comes out, though its enqueue had succeeded before a client found the queue empty. A drain
 *   finds that, and so does a dequeue that returns nil or fails because the queue is empty.
 *
 * A call may enqueue or dequeue a batch: a list that is not itself an element (queue-batches.ts).
 *
 * A dequeue that crashed may have taken an element. So if no more elements are missing than dequeues crashed, it is
 * unknown whether any is lost. It is unknown as well if the queue was not empty in the end.
 */
import { assert } from '../common/assert.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { equal, type Json } from '../../harness/base/json.ts';
import { entriesOf, hasUnknownOutcome } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import {
  Element,
  Elements,
  hasAnswer,
  listInvokesAndReturns,
  returnOf,
  unexpected,
  type Answered,
} from '../common/elements.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { blame, earlierWords } from '../common/blame.ts';
import { Batches } from './queue-batches.ts';

export interface TotalQueueOptions {
  /** Whether the queue may deliver an element again. Default: false. */
  readonly atLeastOnce?: boolean;
}

/** An element of a queue. If clients enqueue equal elements, these are one `Message`, and it counts them. */
class Message extends Element {
  /** How many enqueues have begun that did not fail. */
  begunCount = 0;
  confirmedCount = 0;
  /** How many of these succeeded before the queue was found empty. */
  dueCount = 0;
  takenCount = 0;
  /** The first call that dequeued it once too often. */
  surplus: Answered | undefined;

  enqueue(call: Call, empty: Call | undefined): void {
    this.attempt(call);
    if (call.completion?.type !== 'fail') this.begunCount += 1;
    if (call.completion?.type === 'ok') this.confirmedCount += 1;
    if (empty !== undefined && returnOf(call) < empty.invoke.index) this.dueCount += 1;
  }

  /** A take beyond the enqueues is a duplicate, unless `appear` records the element as unexpected. */
  take(call: Answered): void {
    if (this.takenCount < this.begunCount) this.takenCount += 1;
    else if (this.appear(call)) this.surplus ??= call;
  }
}

/** Words that add nothing to the reason of a failure, as in `{ "type": "empty" }` or `QueueEmptyError`. */
const FILLER = /^(the|is|was|type|code|reason|message|error|exception|)$/;
/** Matches an empty queue only. An empty response or an exhausted pool tells us nothing about the queue. */
const EMPTY = /^(empty|exhausted)$|queue (empty|exhausted)|empty queue/;

function meansEmpty(reason: Json): boolean {
  const words = JSON.stringify(reason).split(/[^A-Za-z]+|(?<=[a-z])(?=[A-Z])/);
  const meaningful = words.map((word) => word.toLowerCase()).filter((word) => !FILLER.test(word));
  return EMPTY.test(meaningful.join(' '));
}

function foundEmpty(call: Call, batches: Batches): boolean {
  const { invoke, completion } = call;
  if (completion === undefined || invoke.f === 'enqueue') return false;
  const { type, value, error } = completion;
  if (type === 'ok') return invoke.f === 'drain' || !hasAnswer(call) || batches.listTaken(call).length === 0;
  // Some clients put the reason into the value. A failure without any reason is Jepsen's way to say "empty".
  const reason = error ?? (equal(value, invoke.value) ? null : value);
  return type === 'fail' && invoke.f === 'dequeue' && (reason === null || meansEmpty(reason));
}

function countMessages(
  calls: readonly Call[],
  batches: Batches,
  empty: Call | undefined,
): readonly Message[] {
  const messages = new Elements(Message);
  for (const { call, isReturn } of listInvokesAndReturns(calls)) {
    if (call.invoke.f === 'enqueue') {
      if (!isReturn) for (const element of batches.listAdded(call)) messages.of(element).enqueue(call, empty);
    } else if (isReturn && hasAnswer(call)) {
      for (const element of batches.listTaken(call)) messages.of(element).take(call);
    }
  }
  return messages.all();
}

/** How many elements calls with an unknown outcome may have taken. A drain or a batch may have taken any number. */
function countUnseenTakes(calls: readonly Call[], { areDequeued }: Batches): number {
  const functions = calls.filter(hasUnknownOutcome).map(({ invoke }) => invoke.f);
  const dequeues = functions.filter((f) => f === 'dequeue').length;
  return functions.includes('drain') || (dequeues > 0 && areDequeued) ? Infinity : dequeues;
}

function explainLost({ value, confirmed }: Message, empty: Call | undefined): Problem {
  assert(
    confirmed !== undefined && empty !== undefined,
    'a lost element must have an enqueue and a later call that found the queue empty',
  );
  const when = earlierWords(confirmed, empty);
  const did = `left the queue empty, but ${show(value)}, enqueued ${when}, was never dequeued`;
  return {
    title: `Element ${show(value)} was lost`,
    explanation:
      `The enqueue at operation ${confirmed.invoke.index} succeeded, but the element was never dequeued, ` +
      'though a client found the queue empty afterwards.',
    operations: entriesOf([confirmed, empty]),
    ...blame('lost element', empty, did),
  };
}

function explainDuplicate({ value, surplus, begun, begunCount }: Message): Problem {
  assert(surplus !== undefined, 'a duplicated element must come from a dequeue');
  const { f, index } = surplus.invoke;
  return {
    title: `Element ${show(value)} was duplicated`,
    explanation:
      `The ${f} at operation ${index} returned it, though it was already dequeued as often as clients had begun to ` +
      `enqueue it (${begunCount}). If the queue may deliver an element again, allow it with --at-least-once, or with ` +
      'totalQueue.with({ atLeastOnce: true }).',
    operations: entriesOf([begun, surplus].filter((call) => call !== undefined)),
    ...blame('duplicated element', surplus, `returned ${show(value)}, which had already been dequeued`),
  };
}

function judge(calls: readonly Call[], batches: Batches, { atLeastOnce }: TotalQueueOptions): Verdict {
  const empty = calls.findLast((call) => foundEmpty(call, batches));
  const messages = countMessages(calls, batches, empty);
  const sumPositive = (numberOf: (message: Message) => number): number =>
    messages.reduce((total, message) => total + Math.max(0, numberOf(message)), 0);
  const due = messages.filter(({ dueCount, takenCount }) => dueCount > takenCount);
  const repeated = messages.filter(({ surplus }) => surplus !== undefined);
  const unseen = countUnseenTakes(calls, batches);
  const isLost = sumPositive(({ dueCount, takenCount }) => dueCount - takenCount) > unseen;
  const counts = {
    enqueued: sumPositive(({ confirmedCount }) => confirmedCount),
    dequeued: sumPositive(({ takenCount }) => takenCount),
    recovered: sumPositive(({ takenCount, confirmedCount }) => takenCount - confirmedCount),
    missing: sumPositive(({ confirmedCount, takenCount }) => confirmedCount - takenCount),
    ...(atLeastOnce && { redelivered: repeated.length }),
  };
  const neverEnqueued = messages.filter(({ unexpectedIn }) => unexpectedIn !== undefined);
  const findings = [
    finding('lost', isLost ? due : [], (message) => explainLost(message, empty)),
    finding('unexpected', neverEnqueued, (message) => unexpected('Element', message)),
    finding('duplicated', atLeastOnce ? [] : repeated, explainDuplicate),
  ];
  const { enqueued, dequeued, missing } = counts;
  const checked = `${plural(enqueued, 'element')} enqueued, ${dequeued} dequeued, ${missing} missing`;
  const examined = {
    judged: dequeued + (isLost ? due.length : 0),
    what: 'elements',
    remedy: 'At least one enqueue must succeed, and the test must end by draining the queue.',
  };
  const verdict = verdictOn(checked, findings, counts, examined);
  if (verdict.valid === false || missing === 0) return verdict;
  const why =
    due.length > 0
      ? `Dequeues with unknown outcomes (${unseen}) may have removed the missing elements.`
      : 'The missing elements may still be queued: no later call found the queue empty. End the test with a drain.';
  return { ...undecided(`${plural(missing, 'element')} did not come out`, why, counts), examined };
}

/** Where lists go in and come out, they may be elements or batches. A violation must not depend on that. */
function judgeLists(calls: readonly Call[], options: TotalQueueOptions): Verdict {
  const batches = new Batches(calls);
  const verdict = judge(calls, batches, options);
  if (verdict.valid !== false || !batches.areAmbiguous) return verdict;
  const listsAsBatches = new Batches(calls, { allListsAreBatches: true });
  if (judge(calls, listsAsBatches, options).valid === false) return verdict;
  return undecided(
    'The history fails if its lists are elements, but not if they are batches',
    'Record a batch as one enqueue for each element, or a list that is one element as an object.',
  );
}

function checkerWith(options: TotalQueueOptions): WorkloadChecker {
  return perKey({
    name: 'total-queue',
    functions: ['enqueue', 'dequeue', 'drain'],
    judge: (calls) => judgeLists(calls, options),
  });
}

/**
 * Fails if elements are lost, duplicated or unexpected. `unknown` if some may still be in the queue.
 *
 * @example checkers: [totalQueue.with({ atLeastOnce: true })]
 */
export const totalQueue: WorkloadChecker & { with(options: TotalQueueOptions): WorkloadChecker } = {
  ...checkerWith({}),
  with: checkerWith,
};
