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
import { maskedBecause, otherConditions } from '../common/confirm.ts';
import { LONG_DELAY_MS, longestDelayMs, openLinks, LINKS_HIDDEN } from '../common/links.ts';
import { confirmDamaged, confirmUndamaged } from './damage.ts';
import { defineNodeFamily, drawWhole, type Range, drawShare, percent } from '../common/family.ts';
import { confirmRateLimited, confirmUnlimited } from './throughput.ts';
import { sum } from '../../harness/base/collections.ts';

/** Pings on each link, enough to detect the lowest drawn fraction on the links of a single node. */
const PINGS = 50;
/** Pings on each link when other faults blur the effect. This is the most that a node sends at once. */
const PINGS_MAX = 100;
/** Longer than a ping takes on a busy machine, shorter than any delay that is drawn. */
const ON_TIME_MS = 120;
/** The most attempts. Pings are sent again while fewer than half of the links gave counts. */
const TRIES = 5;
/** All pings leave at once, so one stall of a real machine makes them all late. Repeats rule that out. */
const BURSTS_MAX = 3;
const HELD_BACK_MS: Range = [150, 400];
/** How much a fraction may differ by chance when nearly all messages are affected. */
const NOISE = 0.03;
/** If a link loses this much more than expected, another fault is dropping its messages. */
const EXCESS_LOSS_MAX = 0.25;
/** A fraction is significant only if half of the change that the fault causes exceeds this many standard deviations. */
const DEVIATIONS = 2;
/** A fraction that has moved less than this part of the expected change speaks against the fault. */
const PROGRESS_MIN = 0.25;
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
const LEAST: Shares = { lost: 0.2, doubled: 0.3, late: 0.3 };
const MOST: Shares = { lost: 0.7, doubled: 1, late: 0.8 };
/** Low enough for some messages to arrive between two broken connections. */
const CORRUPT: Range = [0.05, 0.4];
/** Bytes a second: from enough for heartbeats alone, to enough for a cluster in which no node lags. */
const RATE = { least: 20_000, most: 80_000 };
/** When several effects are mixed, each is rarer, so that some messages still arrive. */
const MOST_MIXED: Shares = { lost: 0.4, doubled: 0.6, late: 0.6 };

const EFFECTS = Object.keys(NONE) as readonly (keyof Shares)[];
const KIND_EFFECTS: Readonly<Partial<Record<string, keyof Shares>>> = {
  loss: 'lost',
  duplicate: 'doubled',
  reorder: 'late',
};

function drawShares(kind: string, random: Random): Shares {
  const drawn = (effect: keyof Shares, most: Shares): number =>
    drawShare(random, [LEAST[effect], most[effect]]);
  const effect = KIND_EFFECTS[kind];
  if (effect !== undefined) return { ...NONE, [effect]: drawn(effect, MOST) };
  if (kind !== 'mixed') return NONE;
  return {
    lost: drawn('lost', MOST_MIXED),
    doubled: drawn('doubled', MOST_MIXED),
    late: drawn('late', MOST_MIXED),
  };
}

function toLinkShape({ lost, doubled, late, byMs, corrupt, rate }: PacketParameters): LinkShape {
  const amounts = Object.entries({ corrupt, rate, loss: lost, duplicate: doubled });
  const shape: LinkShape = Object.fromEntries(amounts.filter(([, amount]) => amount !== 0));
  return late === 0 ? shape : { ...shape, reorder: { share: late, byMs } };
}

function describe({ lost, doubled, late, byMs, corrupt, rate }: PacketParameters): string {
  if (rate > 0) return `${rate} bytes a second`;
  if (corrupt > 0) return `${percent(corrupt)} damaged`;
  const words = { lost: 'lost', doubled: 'doubled', late: `held back by ${byMs} ms` };
  const shares: Shares = { lost, doubled, late };
  return EFFECTS.filter((effect) => shares[effect] > 0)
    .map((effect) => `${percent(shares[effect])} ${words[effect]}`)
    .join(', ');
}

interface Prediction extends Shares {
  readonly slowestMs: number;
}

function predictMean(links: readonly Link[], conditions: readonly Condition[], onTimeMs: number): Prediction {
  const shapes = links.map((link) => predictLink(link, conditions, onTimeMs));
  const mean = (effect: keyof Shares): number =>
    sum(shapes.map((shape) => shape[effect])) / Math.max(1, shapes.length);
  return {
    lost: mean('lost'),
    doubled: mean('doubled'),
    late: mean('late'),
    slowestMs: Math.max(0, ...shapes.map(({ slowestMs }) => slowestMs)),
  };
}

function predictLink(link: Link, conditions: readonly Condition[], onTimeMs: number): Prediction {
  const { loss = 0, duplicate = 0, reorder, delayMs = 0 } = effectOf('links', link, conditions);
  return {
    lost: loss,
    doubled: duplicate,
    late: delayMs >= onTimeMs ? 1 : (reorder?.share ?? 0),
    slowestMs: longestDelayMs(link, conditions),
  };
}

/** The effects that this many pings can show. Under other faults, the two predictions may be too close. */
function significantEffects(
  asked: Shares,
  expected: Shares,
  alternative: Shares,
  pings: number,
): (keyof Shares)[] {
  return EFFECTS.filter((effect) => {
    const difference = Math.abs(expected[effect] - alternative[effect]);
    const share = expected[effect];
    const sampleSize = Math.max(1, effect === 'lost' ? pings : pings * (1 - expected.lost));
    const deviation = Math.sqrt((share * (1 - share)) / sampleSize);
    return asked[effect] > 0 && difference > NOISE && difference / 2 > DEVIATIONS * deviation;
  });
}

/** Whether messages are held back so briefly that they might still count as on time. */
function isBrief({ late, byMs }: PacketParameters): boolean {
  return late > 0 && byMs < LONG_DELAY_MS;
}

/**
 * Sends pings over the links. Confirmed when each requested fraction is closer to what the active conditions predict
 * than to what `alternativeConditions` predict: those that would be active if the injection or the healing had failed.
 */
async function confirmShares(
  links: readonly Link[],
  asked: PacketParameters,
  alternativeConditions: readonly Condition[],
  ledger: FaultLedger,
  burstsLeft = BURSTS_MAX,
): Promise<Confirmation> {
  // Damage breaks connections, which distorts the fractions.
  const open = openLinks(links, ledger).filter(
    (link) => effectOf('links', link, ledger.conditions()).corrupt === undefined,
  );
  if (open.length === 0) return maskedBecause(LINKS_HIDDEN);
  const onTimeMs = isBrief(asked) ? asked.byMs / 2 : ON_TIME_MS;
  const expected = predictMean(open, ledger.conditions(), onTimeMs);
  const alternative = predictMean(open, alternativeConditions, onTimeMs);
  // Long enough for both cases, so that a late message does not count as lost.
  const waitMs = Math.max(expected.slowestMs, alternative.slowestMs) + MARGIN_MS;
  const significantWith = (pingsEach: number): (keyof Shares)[] =>
    significantEffects(asked, expected, alternative, pingsEach * open.length);
  const needsMorePings = significantWith(PINGS).length < significantWith(PINGS_MAX).length;
  const pingsEach = needsMorePings ? PINGS_MAX : PINGS;
  const waits = { onTimeMs, waitMs, ignoresLateness: asked.late === 0 };
  let perLink: (PingCounts | undefined)[] = [];
  for (let tries = 0; tries < TRIES && perLink.filter(Boolean).length < open.length / 2; tries++)
    perLink = await countPingsOnEach(ledger.cluster, open, pingsEach, waits);

  // A flapping cut drops late messages and spares the others, so links with too many losses are left out.
  const lostMax = Math.max(expected.lost, alternative.lost) + EXCESS_LOSS_MAX;
  const usable = perLink.filter(
    (counts) => counts !== undefined && 1 - counts.heard / counts.sent <= lostMax,
  );
  const { sent, heard, copies, onTime } = addPings(usable.length > 0 ? usable : perLink);
  const seen = { lost: 1 - heard / sent, doubled: copies / heard - 1, late: 1 - onTime / copies };
  const evidence = `of ${sent} pings ${sent - heard} lost, ${copies - heard} heard twice, ${copies - onTime} late`;
  if (sent === 0 && isBrief(asked))
    return maskedBecause(
      `the nodes did not answer fast enough to tell a delay of ${asked.byMs} ms from noise`,
    );
  if (sent === 0) return maskedBecause(`${evidence}: nobody answered`);
  if (usable.length === 0) return maskedBecause(`${evidence}: something else takes them`);
  const effects = significantWith(sent / open.length);
  if (effects.length === 0) return maskedBecause(`${evidence}: it would be so without it`);

  const matches = effects.map((effect) =>
    compareShare(seen[effect], expected[effect], alternative[effect], heard),
  );
  if (matches.includes('alternative')) return { confirmed: false, evidence };
  if (matches.includes('inconclusive')) return maskedBecause(`${evidence}: too few to tell`);

  // A fraction that is nearer to 100% than to the prediction has another cause.
  const excessive = effects.filter((effect) => seen[effect] > (1 + expected[effect]) / 2 + NOISE);
  // Only the simulator can inspect its nodes, and it never stalls.
  const canStall = ledger.cluster.inspect === undefined;
  if (canStall && excessive.includes('late') && burstsLeft > 1)
    return confirmShares(links, asked, alternativeConditions, ledger, burstsLeft - 1);
  return excessive.length > 0
    ? maskedBecause(`${evidence}: something else is at work`)
    : { confirmed: true, evidence };
}

/** Which prediction an observed fraction supports. With few pings, it may fall short of the expected one by chance. */
function compareShare(seen: number, expected: number, alternative: number, pings: number) {
  const error = Math.abs(seen - expected);
  if (error < Math.abs(seen - alternative)) return 'expected';
  const progress = (seen - alternative) / (expected - alternative);
  const deviation = Math.sqrt((expected * (1 - expected)) / pings);
  return progress > PROGRESS_MIN && error < 2 * DEVIATIONS * deviation ? 'inconclusive' : 'alternative';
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
      corrupt: kind === 'corrupt' ? drawShare(random, CORRUPT) : 0,
      rate: kind === 'rate' ? 1000 * Math.round(random.between(RATE.least, RATE.most) / 1000) : 0,
    };
  },

  states: ['running', 'paused'],

  strike(nodes, { parameters: asked }, ledger) {
    const links = linksAround(nodes, ledger.cluster.nodes);
    const condition: Condition = { of: 'links', links, shape: toLinkShape(asked) };
    return {
      description: `messages to and from ${nodes.join(' ')}: ${describe(asked)}`,
      nodes,
      inject: () => ledger.impose(condition),
      confirm() {
        if (asked.corrupt > 0) return confirmDamaged(links, ledger);
        if (asked.rate > 0) return confirmRateLimited(links, asked.rate, ledger);
        return confirmShares(links, asked, otherConditions(condition, ledger), ledger);
      },
      async heal() {
        await ledger.lift(condition);
        if (asked.corrupt > 0) return confirmUndamaged(links, ledger);
        if (asked.rate > 0) return confirmUnlimited(links, asked.rate, ledger);
        return confirmShares(links, asked, [...ledger.conditions(), condition], ledger);
      },
    };
  },
});
