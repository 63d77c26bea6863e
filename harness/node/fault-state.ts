/**
 * The faults that the harness asks a real node to cause in itself. Only the node can cause them, because they lie
 * between its program and the system: its disk, its wall clock, its speed, and a crash at a fail point.
 *
 * The harness always sends the complete state: to the client port while the node runs (`POST /_/trouble`), and as a
 * file for the time after a restart (`NodeConfig.troubleFile`). The text is the same. The highest revision wins, so the
 * order of reading does not matter.
 */
import type { Json } from '../base/json.ts';
import { anyObject, matching, nonEmptyText, number, object, optional, textList } from './schema.ts';

/** All injected faults of a node. A missing field means no fault of that kind. */
export interface FaultState {
  /** Grows with every change to this node's state. */
  readonly revision: number;
  readonly disk?: DiskTrouble;
  readonly clock?: ClockFault;
  /** Extra milliseconds for each event that the program handles; see `Parts.processors`. */
  readonly busyMs?: number;
  readonly crash?: ArmedCrash;
  readonly ambush?: Ambush & { readonly id: number };
}

/** The skew of a wall clock. An absent field means no skew of that kind. */
export interface ClockSkew {
  /** Milliseconds ahead of true time. */
  readonly offsetMs?: number;
  /** Milliseconds that the clock gains in each second from now on, or loses if negative. */
  readonly driftMs?: number;
  /** Makes the clock jump ahead by `offsetMs` and back again, at intervals of `everyMs`. */
  readonly strobe?: { readonly offsetMs: number; readonly everyMs: number };
}

/** Operations a node can request from its disk. A `write` may take effect only at the next `sync`. */
export type DiskOperation = 'read' | 'write' | 'sync';

/** The faults of a disk. An absent field means no disturbance. */
export interface DiskTrouble {
  /** If true, a write fails with ENOSPC, at the latest when it is synced. */
  readonly full?: boolean;
  /** The share of operations that fail with EIO. A failed write or sync loses its data, even if later calls succeed. */
  readonly failing?: number;
  /** The operations to which `failing` applies. Default: all operations. */
  readonly failingOn?: readonly DiskOperation[];
  /** Milliseconds added to each read and each durable change. */
  readonly slowMs?: number;
}

/** Makes a node crash when it reaches a call of `NodeContext.failPoint`. */
export interface CrashPoint {
  /** The name that the program passes to `failPoint`. */
  readonly name: string;
  /** Which call of the fail point crashes the node. 1 means the first call. */
  readonly passes: number;
}

/** A wrong wall clock. Drift and strobe count from `since`, even across restarts. */
export interface ClockFault extends ClockSkew {
  /** True time in milliseconds since the epoch. */
  readonly since: number;
}

/** A crash at a fail point. Each `id` happens only once, even across restarts. */
export interface ArmedCrash extends CrashPoint {
  readonly id: number;
}

/**
 * The classes of moments (moments.ts). Those whose names do not say it all:
 * - `compaction`: a file was replaced or removed.
 * - `point`: the program has passed a fail point.
 * - `role`: the role or the epoch has changed. `lead`: the node leads.
 * - `start`: the program's first action after a start.
 * - `unsynced`: a message has just left while a write is not synced.
 */
const MOMENT_CLASSES = [
  'answer',
  'send',
  'disk',
  'compaction',
  'point',
  'role',
  'lead',
  'start',
  'unsynced',
] as const;
/** A kind of moment at which a node can crash, such as `send` for a message or `disk` for a disk operation. */
export type MomentClass = (typeof MOMENT_CLASSES)[number];

/** A crash at a random moment, such as a send. It applies until the node dies, or with `start` to its next start. */
export interface Ambush {
  /** The kinds of moment from which the node chooses. */
  readonly on: readonly MomentClass[];
  /** The mean time until the node chooses a moment. With 0, it chooses the first moment. */
  readonly meanMs: number;
  /** The node crashes this many moments after the chosen moment. Moments of every kind count. */
  readonly later: number;
  /** Moments that the node must not choose. Each text is the description that a node reports when it crashes there. */
  readonly except?: readonly string[];
  /** Whether the crash acts like a power failure, which can leave writes half done. */
  readonly torn: boolean;
  /** The seed for the node's random choice of the moment. */
  readonly seed: string;
}

/** The event in the log of a node that died in an ambush, with the fields `moment` and `ambush` (the id). */
export const DIED_AT_MOMENT = 'died-at-moment';
/** A node logs this event when the harness tells it to cut its power or to use up its memory. */
export const DYING_OF_FAULT = 'dying-of-fault';

const parseDisk = object<DiskTrouble>(
  {
    full: optional(matching('true or false', (value) => typeof value === 'boolean')),
    failing: optional(number(0, 1)),
    failingOn: optional(textList(['read', 'write', 'sync'])),
    slowMs: optional(number(0)),
  },
  { strict: true },
);

const parseStrobe = object<NonNullable<ClockSkew['strobe']>>({
  offsetMs: number(),
  everyMs: matching('more than 0', (value) => typeof value === 'number' && value > 0),
});

const parseClock = object<ClockFault>(
  {
    since: number(),
    offsetMs: optional(number()),
    driftMs: optional(number()),
    strobe: optional(parseStrobe),
  },
  { strict: true },
);

const parseAmbush = object<NonNullable<FaultState['ambush']>>({
  id: number(0),
  on: textList(MOMENT_CLASSES),
  meanMs: number(0),
  later: number(0),
  except: optional(textList()),
  torn: (value) => value === true,
  seed: matching('a string', (value) => typeof value === 'string'),
});

const parseState = object<FaultState>(
  {
    revision: number(0),
    disk: optional(parseDisk),
    clock: optional(parseClock),
    busyMs: optional(number(0)),
    crash: optional(object<ArmedCrash>({ id: number(0), name: nonEmptyText, passes: number(1) })),
    ambush: optional(parseAmbush),
  },
  { strict: true },
);

export function parseFaultState(value: Json): FaultState {
  return parseState(anyObject(value, 'trouble'), '');
}
