/**
 * Measures the longest interruption of a key: how long its clients asked for it without being served. Systems that move
 * data while clients work should keep this short. No test can fail by it, because faults cause interruptions too.
 *
 * A key is interrupted from a request, or from the last time that it was served, until it is next served to any client.
 * Only time with an open request counts, and the short pause between an error and the retry. Time before a key is first
 * served does not count, because a cluster needs some time to start. Keys that are never served are listed separately.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../harness/base/time.ts';
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Checker } from '../../harness/history/checker.ts';
import { isClient, type History, type Operation } from '../../harness/history/operation.ts';

/** A request that follows an error within this time continues the interruption. */
const RETRY_WITHIN_NS = 100 * NANOS_PER_MS;

/** Errors that follow from the key's state, and so show that the key was served. */
const STATE_ERRORS: readonly Json[] = ['cas-mismatch', 'not-a-list'];

interface Interruption {
  readonly key: Json;
  /** Nanoseconds since the start of the test. */
  readonly from: number;
  readonly to: number;
}

interface KeyState {
  readonly key: Json;
  wasServed: boolean;
  openRequests: number;
  waitingSince: number;
  /** The time of the last error since the key was last served. */
  failedAt: number | undefined;
}

/** Records the next history entry of this key. For a completion, returns the interruption that lasted until then. */
function recordEntry(state: KeyState, { time, type, error = null }: Operation): Interruption | undefined {
  if (type === 'invoke') {
    const isRetry = state.failedAt !== undefined && time - state.failedAt <= RETRY_WITHIN_NS;
    if (state.openRequests === 0 && !isRetry) state.waitingSince = time;
    state.openRequests += 1;
    return undefined;
  }
  const found = state.wasServed ? { key: state.key, from: state.waitingSince, to: time } : undefined;
  state.openRequests -= 1;
  const isServed = type === 'ok' || (type === 'fail' && STATE_ERRORS.includes(error));
  if (isServed) Object.assign(state, { wasServed: true, waitingSince: time, failedAt: undefined });
  else state.failedAt = time;
  return found;
}

function findInterruptions(history: History): {
  longest: Interruption | undefined;
  keys: number;
  neverServed: Json[];
} {
  const states = new Map<string, KeyState>();
  let longest: Interruption | undefined;
  for (const operation of history.filter(isClient)) {
    const { key = null, time } = operation;
    const initial = { key, wasServed: false, openRequests: 0, waitingSince: time, failedAt: undefined };
    const found = recordEntry(states.getOrInsert(canonical(key), initial), operation);
    if (found && (!longest || found.to - found.from > longest.to - longest.from)) longest = found;
  }
  const neverServed = [...states.values()].filter(({ wasServed }) => !wasServed).map(({ key }) => key);
  return { longest, keys: states.size, neverServed };
}

/** Reports the longest interruption of service, with its key and time, and never fails. */
export const interruption: Checker = {
  name: 'interruption',
  check(history) {
    const { longest, keys, neverServed } = findInterruptions(history);
    const pass = { valid: true, problems: [], examined: { judged: keys, what: 'keys' } };
    const unserved = neverServed.length === 0 ? '' : ` ${neverServed.length} keys never got a response.`;
    if (longest === undefined)
      return { ...pass, summary: `No key was interrupted.${unserved}`, details: { neverServed } };
    const { key, from, to } = longest;
    const lengthMs = (to - from) / NANOS_PER_MS;
    const summary =
      `The longest interruption was ${lengthMs.toFixed(0)} ms: clients asked for key ${canonical(key)} ` +
      `from ${(from / NANOS_PER_SECOND).toFixed(2)} s on without a response.${unserved}`;
    return { ...pass, summary, details: { key, atMs: from / NANOS_PER_MS, lengthMs, neverServed } };
  },
};
