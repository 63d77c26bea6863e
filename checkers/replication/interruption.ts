/**
 * The longest interruption of a key: how long its clients asked for it without an answer. Systems that move data while
 * clients work promise that this time is short. No test can fail by it, because faults cause interruptions too.
 *
 * A key is interrupted from a request, or from the last answer to an earlier one, until the next answer to any client.
 * Only time in which a request was open counts, so a key that no client asks for is not interrupted. Refusals are not
 * answers. If a client is refused at once, clients that ask again shortly afterwards have waited in between.
 *
 * Time before the first answer for a key does not count, because a cluster needs some time to start. Keys that never
 * had an answer are counted apart.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../harness/base/time.ts';
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Checker } from '../../harness/history/checker.ts';
import { isClient, type History, type Operation } from '../../harness/history/operation.ts';

/** A request that follows a refusal within this time continues the interruption. */
const ASKS_AGAIN_NS = 100 * NANOS_PER_MS;

/** Errors that follow from the key's state. They count as answers, because the key was served. */
const ANSWERS: readonly Json[] = ['cas-mismatch', 'not-a-list'];

interface Interruption {
  readonly key: Json;
  /** Nanoseconds since the start of the test. */
  readonly from: number;
  readonly to: number;
}

interface Demand {
  readonly key: Json;
  /** Whether a client ever had an answer. */
  served: boolean;
  open: number;
  /** Since when requests have been open without an answer. */
  since: number;
  /** When the last open request was refused. */
  refusedAt: number;
}

function isAnswer({ type, error = null }: Operation): boolean {
  return type === 'ok' || (type === 'fail' && ANSWERS.includes(error));
}

/** Records the next history entry for this key. Returns the interruption that lasted until then. */
function next(demand: Demand, operation: Operation): Interruption | undefined {
  const { time, type } = operation;
  if (type === 'invoke') {
    if (demand.open === 0 && time - demand.refusedAt > ASKS_AGAIN_NS) demand.since = time;
    demand.open += 1;
    return undefined;
  }
  const { key, served, since } = demand;
  demand.open -= 1;
  if (isAnswer(operation)) Object.assign(demand, { served: true, since: time, refusedAt: -Infinity });
  else demand.refusedAt = time;
  return served ? { key, from: since, to: time } : undefined;
}

function findInterruptions(history: History): {
  longest: Interruption | undefined;
  keys: number;
  neverServed: Json[];
} {
  const demands = new Map<string, Demand>();
  let longest: Interruption | undefined;
  for (const operation of history) {
    if (!isClient(operation)) continue;
    const { key = null, time } = operation;
    const name = canonical(key);
    const demand = demands.get(name) ?? { key, served: false, open: 0, since: time, refusedAt: -Infinity };
    demands.set(name, demand);
    const found = next(demand, operation);
    if (found && (!longest || found.to - found.from > longest.to - longest.from)) longest = found;
  }
  const neverServed = [...demands.values()].filter(({ served }) => !served).map(({ key }) => key);
  return { longest, keys: demands.size, neverServed };
}

/** Reports the longest interruption of service, with its key and time, and never fails. */
export const interruption: Checker = {
  name: 'interruption',
  check(history) {
    const { longest, keys, neverServed } = findInterruptions(history);
    const examined = { judged: keys, what: 'keys' };
    const without = neverServed.length === 0 ? '' : ` ${neverServed.length} keys never got a response.`;
    if (longest === undefined)
      return {
        valid: true,
        summary: `No key was interrupted.${without}`,
        problems: [],
        examined,
        details: { neverServed },
      };
    const { key, from, to } = longest;
    const [atMs, lengthMs] = [from, to - from].map((ns) => ns / NANOS_PER_MS);
    return {
      valid: true,
      summary:
        `The longest interruption was ${lengthMs.toFixed(0)} ms: clients asked for key ${canonical(key)} ` +
        `from ${(from / NANOS_PER_SECOND).toFixed(2)} s on without a response.${without}`,
      problems: [],
      examined,
      details: { key, atMs, lengthMs, neverServed },
    };
  },
};
