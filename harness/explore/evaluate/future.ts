/**
 * Another future of a simulated run. The first events are kept. After them, each link, disk, client port and
 * node's timers are in trouble in half of the futures: disks are late, and the other events never come. Ordinary delays
 * would not do, because a shrunk run often fails under all of them from its start.
 *
 * Damage shows only if a client looks at it. So the trouble ends before the wrong read and the final operations. The
 * read may still come late: if that fixes it, nothing was damaged before the read.
 */
import { getOrInsert } from '../../base/collections.ts';
import { isJsonObject } from '../../base/json.ts';
import { createRandom } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { isProbe } from './events.ts';
import type { PacketLabel } from '../../simulator/application/tap.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import { EVENT, TURN, type SimFuture } from '../../simulator/world.ts';
import type { Scenario } from '../../run/repro/scenario.ts';

/** The number of futures of a moment. */
export const FUTURES = 8;
/** The future in which endless trouble meets everything. It fails only if the damage is done already. */
export const WORST = 0;

export interface FuturePlan {
  /** The number of events that happen as they did. */
  readonly kept: number;
  /** Which of the futures it is, from 0. */
  readonly number: number;
  /** Whether the trouble lasts through the final operations. */
  readonly isEndless: boolean;
  /** Whether the stalls of an application last twice as long. */
  readonly isSlow?: boolean;
  readonly wrongRead?: WrongRead | undefined;
}

/** The read that showed the failure: its function, and the virtual time at which it began. */
export interface WrongRead {
  readonly f: string;
  readonly time: number;
}

const NEVER_NS = 1e14;
/** The longest delay of a disk. */
const LATE_MS = 3000;
/** The longest delay of the wrong read, and the most of the clients' timeout that it may take. */
const READ = { ms: 600, share: 0.2 };
/** The longest stall of an application's connection. It stays below the usual timeouts. */
const STALL_MS = 800;
const LOST: readonly number[] = [EVENT.message, EVENT.request, EVENT.timer, EVENT.thaw];

export function createFuture(
  { kept, number, isEndless, wrongRead }: FuturePlan,
  { operationTimeoutMs }: Scenario,
): SimFuture {
  const lots = new Map<string, number>();
  // A subject has the same lot wherever the future begins. So two neighbouring moments differ by one event alone.
  const drawLot = (name: string): number => getOrInsert(lots, name, () => pickLot(name, number));
  let isCalm = false;
  return {
    kept,
    calmDown: () => (isCalm = true),
    delay(event) {
      const { kind, subject, time, content } = event;
      if (!canMeetTrouble(event)) return 0;
      const lot = drawLot(`${kind} ${subject.name}`);
      if (isEndless) return lot >= 0.5 || number === WORST ? NEVER_NS : 0;
      if (lot < 0.5) return 0;
      if (!isCalm && time < (wrongRead?.time ?? Infinity))
        return LOST.includes(kind) ? NEVER_NS : Math.round(lot * LATE_MS * NANOS_PER_MS);
      const isRead = kind === EVENT.request && isJsonObject(content) && content['path'] === wrongRead?.f;
      return isRead ? Math.round(lot * Math.min(READ.ms, READ.share * operationTimeoutMs) * NANOS_PER_MS) : 0;
    },
  };
}

/**
 * An application loses nothing in its futures. Any failure can be escaped by losing the last COMMIT, which would
 * therefore always be to blame. Instead, each connection stalls once, so the requests go on in another order. And in
 * half of the futures, faults break no more statements and catch no more steps.
 */
export function createApplicationFuture({ kept, number, isSlow }: FuturePlan): SimFuture {
  const stallNs = (isSlow === true ? 2 : 1) * STALL_MS * NANOS_PER_MS;
  const stalledUntil = new Map<string, number>();
  let isCalm = false;
  return {
    kept,
    isSparing: number % 2 === 1,
    calmDown: () => (isCalm = true),
    delay({ time, content }) {
      const { connection } = (content ?? {}) as PacketLabel;
      if (connection === undefined || isCalm) return 0;
      const stall = (): number => time + pickLot(connection, number) * stallNs;
      return Math.max(0, getOrInsert(stalledUntil, connection, stall) - time);
    },
  };
}

/** From 0 to below 1, and different in each future. */
function pickLot(subject: string, future: number): number {
  return createRandom(subject).shuffle([...Array(FUTURES).keys()])[future] / FUTURES;
}

function canMeetTrouble(event: SimEvent): boolean {
  const { kind, content } = event;
  if (kind === EVENT.reply || kind === EVENT.boot) return false;
  // A paused or slow node has got its events already, but it has yet to handle them.
  if (kind === EVENT.thaw) return content === TURN;
  return kind !== EVENT.wait && !isProbe(event);
}
