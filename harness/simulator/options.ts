/**
 * The settings of a simulated cluster without faults. They are plain data, so that a plan can hold them, a search can
 * vary them, and a failure can be shrunk to simpler ones.
 */
import { z } from 'zod';
import { UsageError } from '../base/errors.ts';
import type { Json } from '../base/json.ts';
import type { Random } from '../base/random.ts';

const ms = z.number().min(0).max(3_600_000);
const share = z.number().min(0).max(1);

/** How a number of milliseconds is drawn. */
const distribution = z.union(
  [
    z.strictObject({ constant: ms }),
    /** Uniform between low and high. */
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
  /** The probability that a message is late, as long as its type has no more than one in `everyMs` on average. */
  chance: share,
  everyMs: ms,
  /** The longest delay. */
  mostMs: ms,
  /** Whether the message arrives in time, and a copy of it late. */
  copies: z.boolean(),
  /** Later messages are in time, so that the cluster can show that it recovers. */
  untilMs: z.number().min(0),
});

export type LateRule = z.infer<typeof lateRule>;

/** The defaults model a local network, solid-state disks and small programs. */
const settings = z.strictObject({
  /** Delay of each message. Messages overtake one another when a later one is faster. */
  latencyMs: distribution.default({ uniform: [0.2, 2] }),
  /**
   * Share of the messages between nodes that are lost. The default is none, because a test begins on a working network.
   */
  loss: share.default(0),
  /** Share of the messages between nodes that arrive twice. */
  duplicates: share.default(0.001),
  /** Time of a read from disk. */
  readMs: distribution.default({ uniform: [0.02, 0.2] }),
  /** Time to make bytes durable. */
  syncMs: distribution.default({ uniform: [0.1, 2] }),
  /** Time until a node's program begins. */
  bootMs: distribution.default({ uniform: [5, 50] }),
  /** Lateness of timers on an idle node. Above 0, so that virtual time passes for a program that only sets timers. */
  timerLatenessMs: distribution.default({ uniform: [0.01, 0.2] }),
  /** Single messages with an additional delay: the `nth` message (from 0) that `from` sends to `to`. */
  delays: z.array(z.strictObject({ from: z.string(), to: z.string(), nth: z.int().min(0), ms })).default([]),
  late: z.array(lateRule).exactOptional(),
  /** Share of the TCP writes that an ordinary Node program receives in several reads. Default: none. */
  splits: share.exactOptional(),
  /** Share of the TCP writes that such a program receives late, in one read with the following ones. Default: none. */
  joins: share.exactOptional(),
  /** The rules for the files and sockets of such a program. Only older stored runs lack it, and keep their rules. */
  rules: z.literal('linux').exactOptional(),
  /** Whether the harness sends HTTP requests without Node's client, which is faster and has other events. */
  http: z.literal('direct').exactOptional(),
});

/** The settings apply while no fault is in force; faults come on top. */
export type SimSettings = Readonly<z.infer<typeof settings>>;

/** Parses settings from a plan or a file, and fills in defaults. Throws a UsageError that begins with `name`. */
export function parseSettings(changes: Json | undefined, name = 'simulator settings'): SimSettings {
  const result = settings.safeParse(changes ?? {});
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const field = issue.path.length === 0 ? '' : `${issue.path.join('.')}: `;
  throw new UsageError(`${name}: ${field}${issue.message}`);
}

export const DEFAULT_SETTINGS: SimSettings = parseSettings({});

/**
 * Whether files and sockets follow the rules of runs that were stored without `rules`. A repro depends on the time of
 * each event, so it would lose its failure under the rules of Linux.
 */
export function isLenient({ rules }: SimSettings): boolean {
  return rules === undefined;
}

export function drawMs(from: Distribution, random: Random): number {
  if ('constant' in from) return from.constant;
  if ('uniform' in from) return random.between(from.uniform[0], from.uniform[1]);
  return from.exponential.least + random.exponential(from.exponential.mean);
}
