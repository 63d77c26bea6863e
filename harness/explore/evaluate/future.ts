/**
 * Creates the futures of a simulated run, which diagnose/deciding-event.ts uses to find the event that decides a
 * failure. If some futures that begin just before an event pass, and nearly all that begin just after it fail, then
 * that event did the damage.
 *
 * Wherever it begins, a future is one of the same `FUTURE_COUNT` disturbances.
 */
import { isJsonObject } from '../../base/json.ts';
import { createRandom } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { PacketLabel } from '../../simulator/application/tap.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import { type SimFuture, EVENT, TURN } from '../../simulator/world.ts';
import { isProbe } from './events.ts';

/** The number of futures of each starting point. Each costs a run, and more make the diagnosis more reliable. */
export const FUTURE_COUNT = 8;
/** With `isEndless`, the future with this number loses every event. It fails only if the damage is done already. */
export const WORST_FUTURE = 0;

export interface FuturePlan {
  /** The *starting point*: the number of events that happen as they did in the original run. */
  readonly kept: number;
  readonly number: number;
  /** For a node program: whether events are lost until the end of the run, even during the final operations. */
  readonly isEndless: boolean;
  /** For an external system: whether the stalls last twice as long. */
  readonly isSlow?: boolean;
  readonly wrongRead?: WrongRead | undefined;
}

export interface WrongRead {
  readonly f: string;
  /** The virtual time at which the read began, in nanoseconds since the start of the simulation. */
  readonly time: number;
}

/** A delay of more than a day, which loses an event because no run lasts that long. */
const NEVER_NS = 1e14;
/** The kinds of events that a future loses. It only delays the other kind, disk operations. */
const LOSABLE_KINDS: readonly number[] = [EVENT.message, EVENT.request, EVENT.timer, EVENT.thaw];
/** A source of events is disturbed if its severity is at least this, which holds in half of the futures. */
const DISTURBED_SEVERITY_MIN = 0.5;
const DISK_DELAY_MAX_MS = 3000;
/** The delay of the wrong read stays below both limits, so that the read does not time out. */
const READ_DELAY_MAX = { ms: 600, shareOfTimeout: 0.2 };
/** The longest stall of a connection of an external system. It stays below the usual timeouts. */
const STALL_MAX_MS = 800;

/**
 * A future of a node program. Each source of events (a link, a disk, a client port, or a node's timers) is disturbed in
 * half of the futures. A disturbed disk is slow, and the events of the other sources are lost. Ordinary delays would
 * not be enough, because a shrunk run often fails under all of them.
 *
 * A failure shows only if a client can read the damaged data, so the disturbance ends before the wrong read and the
 * final operations. The read itself may still be delayed: if that makes the run pass, nothing was damaged before it.
 */
export function createProgramFuture(
  { kept, number, isEndless, wrongRead }: FuturePlan,
  { operationTimeoutMs }: Scenario,
): SimFuture {
  const severityBySource = new Map<string, number>();
  const readDelayMaxMs = Math.min(READ_DELAY_MAX.ms, READ_DELAY_MAX.shareOfTimeout * operationTimeoutMs);
  let haveClientsFinished = false;
  return {
    kept,
    calmDown: () => (haveClientsFinished = true),
    delay(event) {
      if (!canBeDisturbed(event)) return 0;
      const source = `${event.kind} ${event.subject.name}`;
      const severity = severityBySource.getOrInsertComputed(source, () => pickSeverity(source, number));
      const isDisturbed = severity >= DISTURBED_SEVERITY_MIN;
      if (isEndless) return isDisturbed || number === WORST_FUTURE ? NEVER_NS : 0;
      if (!isDisturbed) return 0;

      const toDelayNs = (maxMs: number): number => Math.round(severity * maxMs * NANOS_PER_MS);
      const hasWrongReadBegun = wrongRead !== undefined && event.time >= wrongRead.time;
      const hasDisturbanceEnded = haveClientsFinished || hasWrongReadBegun;
      if (hasDisturbanceEnded) return isRequestFor(wrongRead?.f, event) ? toDelayNs(readDelayMaxMs) : 0;
      return LOSABLE_KINDS.includes(event.kind) ? NEVER_NS : toDelayNs(DISK_DELAY_MAX_MS);
    },
  };
}

/**
 * A future of an external system loses nothing. Losing the last COMMIT would avoid any failure, so that COMMIT would
 * always seem to be the deciding event. Instead, each connection stalls once, which changes the order of the requests.
 * In every second future, the faults also stop breaking statements and interrupting instances.
 */
export function createExternalFuture({ kept, number, isSlow }: FuturePlan): SimFuture {
  const stallMaxNs = (isSlow === true ? 2 : 1) * STALL_MAX_MS * NANOS_PER_MS;
  const stallEndByConnection = new Map<string, number>();
  let haveClientsFinished = false;
  return {
    kept,
    isSparing: number % 2 === 1,
    calmDown: () => (haveClientsFinished = true),
    delay({ time, content }) {
      // Only the events that carry a packet of a connection have such a label.
      const { connection } = (content ?? {}) as PacketLabel;
      if (connection === undefined || haveClientsFinished) return 0;
      const pickStallEnd = (): number => time + pickSeverity(connection, number) * stallMaxNs;
      return Math.max(0, stallEndByConnection.getOrInsertComputed(connection, pickStallEnd) - time);
    },
  };
}

/**
 * How strongly a source of events is disturbed in a future. Across the eight futures, a source gets each of 0, 1/8, …,
 * 7/8 once. The value does not depend on the starting point, so the futures of two neighbouring starting points differ
 * by one event alone.
 */
function pickSeverity(source: string, futureNumber: number): number {
  const ranks = createRandom(source).shuffle([...Array(FUTURE_COUNT).keys()]);
  return ranks[futureNumber] / FUTURE_COUNT;
}

/** A future leaves alone the responses to clients, the starts of nodes, and the harness's own waits and probes. */
function canBeDisturbed(event: SimEvent): boolean {
  const { kind, content } = event;
  if (kind === EVENT.reply || kind === EVENT.boot) return false;
  // A paused or slow node has received its events already, but handles them only in a `thaw` event with this content.
  if (kind === EVENT.thaw) return content === TURN;
  return kind !== EVENT.wait && !isProbe(event);
}

function isRequestFor(path: string | undefined, { kind, content }: SimEvent): boolean {
  return kind === EVENT.request && isJsonObject(content) && content['path'] === path;
}
