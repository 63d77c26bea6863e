/**
 * Availability around one fault, as clients see it: the share of their requests that succeeded while the fault was in
 * force, and how long they were kept waiting after its end.
 *
 * A client sends nothing while it waits. If each request counted once, one request that hangs for two seconds would
 * weigh no more than one that takes a millisecond. So each request is weighted by the time until its client's next
 * request. The share is then what it would be if clients sent at a steady pace.
 *
 * Some requests rightly fail without any fault, such as the request for a lock that is taken. So the share during the
 * fault is compared with the share in the quiet time before it. After the fault, a client is served again once it gets
 * an answer of a kind that clients also got before the fault.
 */
import { NANOS_PER_MS } from '../base/time.ts';
import { canonical } from '../base/json.ts';
import { type Call, type History, type Operation, pairCalls } from './operation.ts';

/** Start and end, in nanoseconds since the start of the test. */
export type Span = readonly [from: number, to: number];

export interface Phases {
  readonly quiet: Span;
  readonly fault: Span;
  /** When clients stopped sending, some time after the fault. */
  readonly end: number;
}

export interface ClientAvailability {
  readonly thread: number;
  /** The share of its requests that succeeded before the fault. */
  readonly quiet: number;
  /** The share of its requests that succeeded during the fault. */
  readonly fault: number;
  /**
   * How long this client was kept waiting once the fault was over, in milliseconds: from the end of the fault, or from
   * its first request after that, until it was served. Null if it was not served again.
   */
  readonly backMs: number | null;
}

/** Availability for each client thread. Leaves out a thread that had no call before the fault, or none during it. */
export function measureAvailability(
  history: History,
  concurrency: number,
  { quiet, fault, end }: Phases,
): ClientAvailability[] {
  const allCalls = pairCalls(history);
  const quietCalls = allCalls.filter(({ completion }) => isWithin(completion, quiet));
  const normalResponses = new Set(quietCalls.map(describeResponse));
  const isServed = (call: Call): boolean => {
    const type = call.completion?.type;
    return type === 'ok' || (type === 'fail' && normalResponses.has(describeResponse(call)));
  };
  const threads = Map.groupBy(allCalls, ({ invoke }) => Number(invoke.process) % concurrency);
  return [...threads]
    .sort(([a], [b]) => a - b)
    .flatMap(([thread, calls]) => {
      const before = shareServed(calls, quiet);
      const during = shareServed(calls, fault);
      if (before === undefined || during === undefined) return [];
      return [{ thread, quiet: before, fault: during, backMs: waitedMs(calls, [fault[1], end], isServed) }];
    });
}

function isWithin(entry: Operation | undefined, [from, to]: Span): boolean {
  return entry !== undefined && entry.time >= from && entry.time <= to;
}

/** The kind of a response: the function and the error, with numbers masked, such as `acquire "held by #"`. */
function describeResponse({ invoke, completion }: Call): string {
  return `${invoke.f} ${canonical(completion?.error ?? null).replaceAll(/\d+/g, '#')}`;
}

/**
 * The share of one thread's calls that succeeded within the span, each weighted by the time until the next call. Time
 * before the thread's first call does not count. Undefined if the thread had no call in the span.
 */
function shareServed(calls: readonly Call[], [from, to]: Span): number | undefined {
  const first = calls.findIndex(({ completion }) => completion === undefined || completion.time > from);
  const begin = Math.max(from, calls.at(first)?.invoke.time ?? to);
  if (first === -1 || begin >= to) return undefined;
  const served = calls.slice(first).reduce((sum, { invoke, completion }, index) => {
    const until = calls.at(first + index + 1)?.invoke.time ?? to;
    const weight = Math.min(until, to) - Math.max(invoke.time, begin);
    return completion?.type === 'ok' && completion.time <= to ? sum + Math.max(0, weight) : sum;
  }, 0);
  return served / (to - begin);
}

function waitedMs(calls: readonly Call[], span: Span, isServed: (call: Call) => boolean): number | null {
  const after = calls.filter(({ completion }) => isWithin(completion, span));
  const served = after.find(isServed)?.completion;
  return served === undefined ? null : (served.time - Math.max(span[0], after[0].invoke.time)) / NANOS_PER_MS;
}

/**
 * The share of requests served during the fault, relative to the share before it, and at most 1. Undefined if no
 * request succeeded before the fault.
 */
export function servedShare(
  clients: readonly Pick<ClientAvailability, 'quiet' | 'fault'>[],
): number | undefined {
  const total = (phase: 'quiet' | 'fault'): number => clients.reduce((sum, client) => sum + client[phase], 0);
  return total('quiet') === 0 ? undefined : Math.min(1, total('fault') / total('quiet'));
}

/** How long the slowest client was kept waiting, in milliseconds; null if some client was not served again. */
export function recoveryMs(clients: readonly Pick<ClientAvailability, 'backMs'>[]): number | null {
  return clients.reduce<number | null>(
    (longest, { backMs }) => (longest === null || backMs === null ? null : Math.max(longest, backMs)),
    0,
  );
}
