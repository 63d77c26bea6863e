/**
 * The settings of a simulated cluster without faults. They are plain data, so that a plan can hold them, a search can
 * vary them, and a failure can be shrunk to simpler ones.
 */
import { z } from 'zod';
import { UsageError } from '../base/errors.ts';
import type { Json } from '../base/json.ts';
import type { Random } from '../base/random.ts';
import { LIMITS } from '../base/limits.ts';

const ms = z.number().min(0).max(LIMITS.simulatedDelay.most);
const share = z.number().min(0).max(1);

/** How a number of milliseconds is drawn. */
const distribution = z.union(
  [
    z.strictObject({ constant: ms }),
    z.strictObject({ uniform: z.tuple([ms, ms]) }),
    /** Mostly short, sometimes very long: `least` plus an exponential draw with this mean. */
    z.strictObject({ exponential: z.strictObject({ least: ms, mean: ms }) }),
  ],
  'expected { constant }, { uniform: [low, high] } or { exponential: { least, mean } }, ' +
    'in milliseconds from 0 to 3600000',
);

export type Distribution = z.infer<typeof distribution>;

/** Makes some messages of some types very late (late.ts). */
const lateRule = z.strictObject({
  /** The types by name, or this share of all types, chosen by a seed. */
  types: z.union([z.array(z.string()), z.strictObject({ share, seed: z.int() })]),
  /** The probability that a message is late. On average, at most one message per type and `everyMs` is late. */
  chance: share,
  everyMs: ms,
  mostMs: ms,
  /** Whether the message arrives in time, and a copy of it late. */
  copies: z.boolean(),
  /** Messages after this time are not late, so that the cluster can show that it recovers. */
  untilMs: z.number().min(0),
});

export type LateRule = z.infer<typeof lateRule>;

/** The defaults model a local network, solid-state disks and small programs. */
const settings = z.strictObject({
  /** The delay of each message. A message with a short delay can overtake an earlier message. */
  latencyMs: distribution.default({ uniform: [0.2, 2] }),
  /** The share of the messages between nodes that are lost. Default: 0. */
  loss: share.default(0),
  /** Share of the messages between nodes that arrive twice. */
  duplicates: share.default(0.001),
  /** The time that a read from disk takes. */
  readMs: distribution.default({ uniform: [0.02, 0.2] }),
  /** The time that a sync takes. */
  syncMs: distribution.default({ uniform: [0.1, 2] }),
  /** Time until a node's program begins. */
  bootMs: distribution.default({ uniform: [5, 50] }),
  /** How late timers fire on an idle node. With 0, time may stand still for a program that only sets timers. */
  timerLatenessMs: distribution.default({ uniform: [0.01, 0.2] }),
  /** Extra delays for single messages. Each entry delays the `nth` message from `from` to `to`, counted from 0. */
  delays: z.array(z.strictObject({ from: z.string(), to: z.string(), nth: z.int().min(0), ms })).default([]),
  /** Rules that make some types of message arrive seconds late, for example after an election. Default: none. */
  late: z.array(lateRule).exactOptional(),
  /** The share of TCP writes that a simulated application receives in several reads. Default: 0. */
  splits: share.exactOptional(),
  /** The share of TCP writes that a simulated application receives in one read with later writes. Default: 0. */
  joins: share.exactOptional(),
  /** The share of a guest's syncs of rarely synced files, such as snapshots, that take up to 500 ms. Default: 0. */
  stalls: share.exactOptional(),
});

/** The behaviour of the simulated network, disks and timers while no fault is active. */
export type SimSettings = Readonly<z.infer<typeof settings>>;

/** Parses settings from a plan or a file, and fills in defaults. Throws a UsageError that begins with `name`. */
export function parseSettings(changes: Json | undefined, name = 'simulator settings'): SimSettings {
  const result = settings.safeParse(changes ?? {});
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const field = issue.path.length === 0 ? '' : `${issue.path.join('.')}: `;
  throw new UsageError(`${name}: ${field}${issue.message}`);
}

/** What `--sim` may change for the nodes of a guest (external/vm). */
export const GUEST_SETTINGS: readonly string[] = ['latencyMs', 'syncMs'];

export const DEFAULT_SETTINGS: SimSettings = parseSettings({});

export function drawMs(from: Distribution, random: Random): number {
  if ('constant' in from) return from.constant;
  if ('uniform' in from) return random.between(from.uniform[0], from.uniform[1]);
  return from.exponential.least + random.exponential(from.exponential.mean);
}
