/**
 * Loses, duplicates, reorders and damages messages to and from some nodes, or limits their rate, as Jepsen's packet
 * package does. TCP repairs what happens to single packets, so the fault acts on whole messages, in the same way in
 * every runtime. This leaves out retransmission storms.
 *
 * Confirmed by statistics: of many pings between nodes, the fractions that are lost, doubled or late must match what
 * all active faults predict. Damage and rates are confirmed in damage.ts and throughput.ts.
 */
import { z } from 'zod';
import type { Link, LinkShape } from '../../harness/cluster/cluster.ts';
import { effectOf, type Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { addPings, countPingsOnEach, type PingCounts } from '../../harness/cluster/probe.ts';
import type { Random } from '../../harness/base/random.ts';
import { AIMED, AIMING, drawAim, linksAround } from '../common/aim.ts';
import { LONG_DELAY_MS, longestDelayMs, maskedBecause, openLinks } from '../common/confirm.ts';
import { confirmDamaged, confirmUndamaged } from './damage.ts';
import { defineNodeFamily, drawWhole, type Range } from '../common/family.ts';
import { confirmRateLimited, confirmUnlimited } from './throughput.ts';

/** Pings on each link, enough to detect the lowest drawn fraction on the links of a single node. */
const PINGS = 50;
/** Pings on each link when other faults blur the effect. This is the most that a node sends at once. */
const PINGS_MAX = 100;
/** Longer than a ping takes on a busy machine, shorter than any delay that is drawn. */
const ON_TIME_MS = 120;
/** The most attempts. Pings are sent again while fewer than half of the links gave counts. */
const TRIES = 5;
/** All pings leave at once, so one stall of a real machine makes them all late. Another fault does so every time. */
const BURSTS_MAX = 3;
const HELD_BACK_MS: Range = [150, 400];
/** How much a fraction may differ by chance when nearly all messages are affected. */
const CHANCE = 0.03;
/** If a link loses this much more than expected, another fault is dropping its messages. */
const TAKEN = 0.25;
/** A fraction is significant only if half of the change that the fault causes exceeds this many standard deviations. */
const DEVIATIONS = 2;
/** A fraction that has moved less than this part of the expected change speaks against the fault. */
const WAY_LEAST = 0.25;
/** Time for a ping to arrive beyond the longest delay, in milliseconds. */
const MARGIN_MS = 130;

/** Fractions of all messages, as requested or as observed. */
interface Shares {
  readonly lost: number;
  readonly doubled: number;
  readonly late: number;
}

const PARAMETERS = z.strictObject({
  ...AIMED,
  lost: z.number(),
  doubled: z.number(),
  late: z.number(),
  byMs: z.number(),
  /** The fraction of damaged messages; 0 for none. */
  corrupt: z.number(),
  /** Bytes a second; 0 for no limit. */
  rate: z.number(),
});
type PacketParameters = z.infer<typeof PARAMETERS>;

const NONE: Shares = { lost: 0, doubled: 0, late: 0 };
/** The lowest fractions that are drawn. */
const LEAST: Shares = { lost: 0.2, doubled: 0.3, late: 0.3 };
const MOST: Shares = { lost: 0.7, doubled: 1, late: 0.8 };
/** Low enough for some messages to arrive between two broken connections. */
const CORRUPT = { least: 0.05, most: 0.4 };
/** Bytes a second: from enough for heartbeats alone, to enough for a cluster in which no node lags. */
const RATE = { least: 20_000, most: 80_000 };
/** When several effects are mixed, each is rarer, so that some messages still arrive. */
const MOST_MIXED: Shares = { lost: 0.4, doubled: 0.6, late: 0.6 };

const PARTS = Object.keys(NONE) as readonly (keyof Shares)[];
const PART_OF: Readonly<Partial<Record<string, keyof Shares>>> = {
  loss: 'lost',
  duplicate: 'doubled',
  reorder: 'late',
};

function drawShares(kind: string, random: Random): Shares {
  // Two digits are enough, and easy to read.
  const drawn = (part: keyof Shares, most: Shares): number =>
    Math.round(100 * random.between(LEAST[part], most[part])) / 100;
  const part = PART_OF[kind];
  if (part !== undefined) return { ...NONE, [part]: drawn(part, MOST) };
  if (kind !== 'mixed') return NONE;
  return {
    lost: drawn('lost', MOST_MIXED),
    doubled: drawn('doubled', MOST_MIXED),
    late: drawn('late', MOST_MIXED),
  };
}

function shapeFrom({ lost, doubled, late, byMs, corrupt, rate }: PacketParameters): LinkShape {
  return {
    ...(corrupt === 0 ? {} : { corrupt }),
    ...(rate === 0 ? {} : { rate }),
    ...(lost === 0 ? {} : { loss: lost }),
    ...(doubled === 0 ? {} : { duplicate: doubled }),
    ...(late === 0 ? {} : { reorder: { share: late, byMs } }),
  };
}

function describe({ lost, doubled, late, byMs, corrupt, rate }: PacketParameters): string {
  if (rate > 0) return `${rate} bytes a second`;
  if (corrupt > 0) return `${Math.round(100 * corrupt)}% damaged`;
  const words = { lost: 'lost', doubled: 'doubled', late: `held back by ${byMs} ms` };
  const shares: Shares = { lost, doubled, late };
  return PARTS.filter((part) => shares[part] > 0)
    .map((part) => `${Math.round(100 * shares[part])}% ${words[part]}`)
    .join(', ');
}

/** The expected fractions under these conditions, averaged over the links. `slowestMs` is the longest delay. */
function expect(
  links: readonly Link[],
  conditions: readonly Condition[],
  onTimeMs: number,
): Shares & { readonly slowestMs: number } {
  const shapes = links.map((link) => expectedOf(link, conditions, onTimeMs));
  const mean = (part: keyof Shares): number =>
    shapes.reduce((sum, shape) => sum + shape[part], 0) / Math.max(1, shapes.length);
  return {
    lost: mean('lost'),
    doubled: mean('doubled'),
    late: mean('late'),
    slowestMs: Math.max(0, ...shapes.map(({ slowestMs }) => slowestMs)),
  };
}

function expectedOf(
  link: Link,
  conditions: readonly Condition[],
  onTimeMs: number,
): ReturnType<typeof expect> {
  const { loss = 0, duplicate = 0, reorder, delayMs = 0 } = effectOf('links', link, conditions);
  return {
    lost: loss,
    doubled: duplicate,
    late: delayMs >= onTimeMs ? 1 : (reorder?.share ?? 0),
    slowestMs: longestDelayMs(link, conditions),
  };
}

/**
 * The fractions (lost, doubled, late) in which this many pings can distinguish `expected` from `otherwise`. While other
 * faults are active, the difference may be too small.
 */
function significantParts(
  asked: Shares,
  expected: Shares,
  otherwise: Shares,
  pings: number,
): (keyof Shares)[] {
  return PARTS.filter((part) => {
    const difference = Math.abs(expected[part] - otherwise[part]);
    const share = expected[part];
    const struck = Math.max(1, part === 'lost' ? pings : pings * (1 - expected.lost));
    const deviation = Math.sqrt((share * (1 - share)) / struck);
    return asked[part] > 0 && difference > CHANCE && difference / 2 > DEVIATIONS * deviation;
  });
}

/** Whether messages are held back so briefly that they might still count as on time. */
function isBrief({ late, byMs }: PacketParameters): boolean {
  return late > 0 && byMs < LONG_DELAY_MS;
}

/**
 * Sends pings over the links. Confirmed when each requested fraction is closer to what the active conditions predict
 * than to what the `other` conditions would. A fraction far beyond both has another cause, so the fault is masked.
 */
async function confirmNearer(
  links: readonly Link[],
  asked: PacketParameters,
  other: readonly Condition[],
  ledger: FaultLedger,
  bursts = BURSTS_MAX,
): Promise<Confirmation> {
  // Damage breaks connections, which distorts the fractions.
  const open = openLinks(links, ledger).filter(
    (link) => effectOf('links', link, ledger.conditions()).corrupt === undefined,
  );
  if (open.length === 0) return maskedBecause('other faults hold all of its links');
  const onTimeMs = isBrief(asked) ? asked.byMs / 2 : ON_TIME_MS;
  const expected = expect(open, ledger.conditions(), onTimeMs);
  const otherwise = expect(open, other, onTimeMs);
  // Long enough for both cases: a message that is late by mistake must not count as lost.
  const waitMs = Math.max(expected.slowestMs, otherwise.slowestMs) + MARGIN_MS;
  const significantWith = (times: number): (keyof Shares)[] =>
    significantParts(asked, expected, otherwise, times * open.length);
  const times = significantWith(PINGS).length < significantWith(PINGS_MAX).length ? PINGS_MAX : PINGS;
  const waits = { onTimeMs, waitMs, atAnyTime: asked.late === 0 };
  let each: (PingCounts | undefined)[] = [];
  const counted = (): number => each.filter((counts) => counts !== undefined).length;
  for (let tries = 0; tries < TRIES && counted() < open.length / 2; tries++)
    each = await countPingsOnEach(ledger.cluster, open, times, waits);
  // A flapping cut drops late messages and spares the others, which distorts the fractions.
  const lostMax = Math.max(expected.lost, otherwise.lost) + TAKEN;
  const isWhole = ({ sent, heard }: PingCounts): boolean => 1 - heard / sent <= lostMax;
  const whole = each.filter((counts) => counts !== undefined && isWhole(counts));
  const { sent, heard, copies, onTime } = addPings(whole.length > 0 ? whole : each);
  const seen = { lost: 1 - heard / sent, doubled: copies / heard - 1, late: 1 - onTime / copies };
  const evidence = `of ${sent} pings ${sent - heard} lost, ${copies - heard} heard twice, ${copies - onTime} late`;
  if (sent === 0 && isBrief(asked))
    return maskedBecause(
      `the nodes did not answer fast enough to tell a delay of ${asked.byMs} ms from noise`,
    );
  if (sent === 0) return maskedBecause(`${evidence}: nobody answered`);
  if (whole.length === 0) return maskedBecause(`${evidence}: something else takes them`);
  // If every message is late already, lateness tells us nothing.
  const parts = significantWith(sent / open.length);
  if (parts.length === 0) return maskedBecause(`${evidence}: it would be so without it`);
  const isNearer = (part: keyof Shares): boolean =>
    Math.abs(seen[part] - expected[part]) < Math.abs(seen[part] - otherwise[part]);
  // Few pings sometimes fall short by chance. That neither shows the fault nor its absence.
  const isInBetween = (part: keyof Shares): boolean => {
    const way = (seen[part] - otherwise[part]) / (expected[part] - otherwise[part]);
    const deviation = Math.sqrt((expected[part] * (1 - expected[part])) / heard);
    return way > WAY_LEAST && Math.abs(seen[part] - expected[part]) < 2 * DEVIATIONS * deviation;
  };
  if (!parts.every((part) => isNearer(part) || isInBetween(part))) return { confirmed: false, evidence };
  if (!parts.every(isNearer)) return maskedBecause(`${evidence}: too few to tell`);
  const isBeyond = (part: keyof Shares): boolean => seen[part] > (1 + expected[part]) / 2 + CHANCE;
  const isReal = ledger.cluster.inspect === undefined;
  if (isReal && bursts > 1 && parts.includes('late') && isBeyond('late'))
    return confirmNearer(links, asked, other, ledger, bursts - 1);
  return parts.some(isBeyond)
    ? maskedBecause(`${evidence}: something else is at work`)
    : { confirmed: true, evidence };
}

export const packets = defineNodeFamily({
  name: 'packets',
  summary:
    'drops, duplicates, reorders, corrupts or throttles the network traffic between some nodes and their peers',
  kinds: {
    loss: 'drops some messages (IP packets, on an external system)',
    duplicate: 'delivers some messages twice (IP packets, on an external system)',
    reorder: 'delays some messages so that later ones arrive first (IP packets, on an external system)',
    mixed: 'drops, duplicates and reorders messages at the same time (IP packets, on an external system)',
    corrupt: 'corrupts some messages; each corrupt message breaks its connection',
    rate: 'limits the bandwidth between nodes',
  },
  aimed: AIMING,
  needs: {
    loss: ['loss'],
    duplicate: ['duplicate'],
    reorder: ['reorder'],
    mixed: ['loss', 'duplicate', 'reorder'],
    corrupt: ['corrupt'],
    rate: ['rate'],
  },
  parameters: PARAMETERS,
  draw(kind, nodes, random, aim) {
    const byMs = drawWhole(random, HELD_BACK_MS);
    return {
      ...drawAim(nodes, random, aim),
      ...drawShares(kind, random),
      byMs,
      corrupt: kind === 'corrupt' ? Math.round(100 * random.between(CORRUPT.least, CORRUPT.most)) / 100 : 0,
      rate: kind === 'rate' ? 1000 * Math.round(random.between(RATE.least, RATE.most) / 1000) : 0,
    };
  },

  states: ['running', 'paused'],

  strike(nodes, { parameters: asked }, ledger) {
    const links = linksAround(nodes, ledger.cluster.nodes);
    const condition: Condition = { of: 'links', links, shape: shapeFrom(asked) };
    return {
      description: `messages to and from ${nodes.join(' ')}: ${describe(asked)}`,
      nodes,
      inject: () => ledger.impose(condition),
      confirm() {
        if (asked.corrupt > 0) return confirmDamaged(links, ledger);
        if (asked.rate > 0) return confirmRateLimited(links, asked.rate, ledger);
        const without = ledger.conditions().filter((other) => other !== condition);
        return confirmNearer(links, asked, without, ledger);
      },
      async heal() {
        await ledger.lift(condition);
        if (asked.corrupt > 0) return confirmUndamaged(links, ledger);
        if (asked.rate > 0) return confirmUnlimited(links, asked.rate, ledger);
        return confirmNearer(links, asked, [...ledger.conditions(), condition], ledger);
      },
    };
  },
});
