/**
 * The faults that the harness asks a real node to cause in itself. Only the node can cause them, because they lie
 * between its program and the system: its disk, its wall clock, its speed, and a crash at a fail point.
 *
 * The harness always sends the complete state: to the client port while the node runs (`POST /_/trouble`), and as a
 * file for the time after a restart (`NodeConfig.troubleFile`). The text is the same. The highest revision wins, so the
 * order of reading does not matter. Like config.ts, this file needs no schema library.
 */
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';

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
  /** The clock jumps ahead by `offsetMs` and back again, every `everyMs`. */
  readonly strobe?: { readonly offsetMs: number; readonly everyMs: number };
}

/** Operations a node can request from its disk. A `write` may take effect only at the next `sync`. */
export type DiskOperation = 'read' | 'write' | 'sync';

/** All disturbances of a disk. An absent field means no disturbance. */
export interface DiskTrouble {
  /** Writes fail with ENOSPC, at the latest when they are synced. */
  readonly full?: boolean;
  /** Share of the operations that fail with EIO. Data of a failed write or sync is lost, even if later ones succeed. */
  readonly failing?: number;
  /** The operations that `failing` applies to; all by default. */
  readonly failingOn?: readonly DiskOperation[];
  /** Milliseconds added to each read and each durable change. */
  readonly slowMs?: number;
}

/** The node dies the nth time (`passes`, from 1) it passes the point of this name (`NodeContext.failPoint`). */
export interface CrashPoint {
  readonly name: string;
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
 * The classes of moments (moments.ts). `compaction`: a file was replaced or removed. `point`: a fail point. `role`: the
 * role or the epoch has changed. `lead`: the node leads. `start`: the first thing that the program does.
 */
const MOMENT_CLASSES = ['answer', 'send', 'disk', 'compaction', 'point', 'role', 'lead', 'start'] as const;
export type MomentClass = (typeof MOMENT_CLASSES)[number];

/** A crash at a moment that the node chooses. It applies to the present life, or with `start` to the next. */
export interface Ambush {
  readonly on: readonly MomentClass[];
  /** Mean time until a moment is chosen. 0 chooses the first. */
  readonly meanMs: number;
  /** The node dies this many moments, of any class, after the chosen one. */
  readonly later: number;
  /** Moments that are not to be chosen, in the words that a dying node reports. */
  readonly except?: readonly string[];
  /** Whether the node dies as by a power failure. */
  readonly torn: boolean;
  readonly seed: string;
}

/** The event in the log of a node that died in an ambush, with the fields `moment` and `ambush` (the id). */
export const DIED_AT_MOMENT = 'died-at-moment';
/** A node logs this event when the harness tells it to cut its power or to use up its memory. */
export const DYING_OF_FAULT = 'dying-of-fault';

const DISK_OPERATIONS: readonly DiskOperation[] = ['read', 'write', 'sync'];

/** Checks a JSON value. Throws an Error that names the field, the expected value and the actual one. */
export function parseFaultState(value: Json): FaultState {
  if (!isJsonObject(value)) throw unfit('trouble', 'an object', value);
  refuseUnknown(value, '', ['revision', 'disk', 'clock', 'busyMs', 'crash', 'ambush']);
  return {
    revision: requireNumber(value.revision, 'revision', 0),
    ...optional(value, 'disk', parseDisk),
    ...optional(value, 'clock', parseClock),
    ...optional(value, 'busyMs', (ms) => requireNumber(ms, 'busyMs', 0)),
    ...optional(value, 'crash', parseCrash),
    ...optional(value, 'ambush', parseAmbush),
  };
}

function parseDisk(value: Json): DiskTrouble {
  if (!isJsonObject(value)) throw unfit('disk', 'an object', value);
  refuseUnknown(value, 'disk.', ['full', 'failing', 'failingOn', 'slowMs']);
  return {
    ...optional(value, 'full', parseFull),
    ...optional(value, 'failing', (share) => requireNumber(share, 'disk.failing', 0, 1)),
    ...optional(value, 'failingOn', parseOperations),
    ...optional(value, 'slowMs', (ms) => requireNumber(ms, 'disk.slowMs', 0)),
  };
}

function parseFull(value: Json): boolean {
  if (typeof value === 'boolean') return value;
  throw unfit('disk.full', 'true or false', value);
}

function parseOperations(value: Json): DiskOperation[] {
  const known = (item: Json): item is DiskOperation =>
    DISK_OPERATIONS.some((operation) => operation === item);
  const items: readonly Json[] = Array.isArray(value) ? (value as readonly Json[]) : [null];
  if (items.every(known)) return [...items];
  throw unfit('disk.failingOn', `a list of ${DISK_OPERATIONS.join(', ')}`, value);
}

function parseClock(value: Json): ClockFault {
  if (!isJsonObject(value)) throw unfit('clock', 'an object', value);
  refuseUnknown(value, 'clock.', ['since', 'offsetMs', 'driftMs', 'strobe']);
  return {
    since: requireNumber(value.since, 'clock.since'),
    ...optional(value, 'offsetMs', (ms) => requireNumber(ms, 'clock.offsetMs')),
    ...optional(value, 'driftMs', (ms) => requireNumber(ms, 'clock.driftMs')),
    ...optional(value, 'strobe', parseStrobe),
  };
}

function parseStrobe(value: Json): NonNullable<ClockSkew['strobe']> {
  if (!isJsonObject(value)) throw unfit('clock.strobe', 'an object', value);
  const everyMs = requireNumber(value.everyMs, 'clock.strobe.everyMs', 0);
  if (everyMs === 0) throw unfit('clock.strobe.everyMs', 'more than 0', everyMs);
  return { offsetMs: requireNumber(value.offsetMs, 'clock.strobe.offsetMs'), everyMs };
}

function parseCrash(value: Json): ArmedCrash {
  if (!isJsonObject(value)) throw unfit('crash', 'an object', value);
  const { id, name, passes } = value;
  if (typeof name !== 'string' || name === '') throw unfit('crash.name', 'a text', name);
  return { id: requireNumber(id, 'crash.id', 0), name, passes: requireNumber(passes, 'crash.passes', 1) };
}

function parseAmbush(value: Json): NonNullable<FaultState['ambush']> {
  if (!isJsonObject(value)) throw unfit('ambush', 'an object', value);
  const { on, torn, seed } = value;
  const asked: readonly Json[] = Array.isArray(on) ? (on as readonly Json[]) : [null];
  const classes = asked.flatMap((name) => MOMENT_CLASSES.filter((known) => known === name));
  if (classes.length < asked.length) throw unfit('ambush.on', `a list of ${MOMENT_CLASSES.join(', ')}`, on);
  if (typeof seed !== 'string') throw unfit('ambush.seed', 'a text', seed);
  return {
    id: requireNumber(value.id, 'ambush.id', 0),
    on: classes,
    meanMs: requireNumber(value.meanMs, 'ambush.meanMs', 0),
    later: requireNumber(value.later, 'ambush.later', 0),
    ...optional(value, 'except', parseMoments),
    torn: torn === true,
    seed,
  };
}

function parseMoments(value: Json): string[] {
  const items: readonly Json[] = Array.isArray(value) ? (value as readonly Json[]) : [null];
  if (items.every((item) => typeof item === 'string')) return [...items];
  throw unfit('ambush.except', 'a list of texts', value);
}

function optional<Name extends string, Value>(
  from: Readonly<Record<string, Json | undefined>>,
  name: Name,
  parse: (value: Json) => Value,
): { readonly [Field in Name]?: Value } {
  const value = from[name];
  return value === undefined ? {} : ({ [name]: parse(value) } as { readonly [Field in Name]: Value });
}

function requireNumber(
  value: Json | undefined,
  field: string,
  least = -Number.MAX_VALUE,
  most = Number.MAX_VALUE,
): number {
  if (typeof value === 'number' && value >= least && value <= most) return value;
  const bounds = most === Number.MAX_VALUE ? ` from ${least}` : ` from ${least} to ${most}`;
  throw unfit(field, `a number${least === -Number.MAX_VALUE ? '' : bounds}`, value);
}

/** Without this check, a misspelt field would silently do nothing. */
function refuseUnknown(value: JsonObject, path: string, known: readonly string[]): void {
  for (const name of Object.keys(value))
    if (!known.includes(name)) throw new Error(`${path}${name}: expected one of ${known.join(', ')}`);
}

function unfit(field: string, expected: string, value: Json | undefined): Error {
  return new Error(
    `${field}: expected ${expected}, found ${value === undefined ? 'nothing' : JSON.stringify(value)}`,
  );
}
