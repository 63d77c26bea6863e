/**
 * Makes the wall clocks of some nodes wrong, each in its own way. Monotonic clocks and timers stay right. Confirmed
 * by the nodes, which report their wall clock.
 */
import { z } from 'zod';
import type { ClockSkew, Cluster } from '../../harness/cluster/cluster.ts';
import { effectOf, type Condition } from '../../harness/cluster/condition.ts';
import { probeClock, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { AIMED, AIMING, drawAim } from '../common/aim.ts';
import { confirmEach, confirmHealed, observationOf, type Observation } from '../common/confirm.ts';
import { defineNodeFamily, drawWhole } from '../common/family.ts';

/** Tolerance when a clock is compared with its expected value: the time that a probe takes on a busy machine. */
const RIGHT_MS = 100;
/** How long drift is observed; longer where answers are slow. */
const WATCH_MS = { least: 400, most: 1600 };
/**
 * A clock that jumps back and forth is sampled in rounds of SAMPLES. In the first round, the gap between samples is
 * SAMPLE_AFTER times the clock's period. Each further round adds SAMPLE_LATER to that factor.
 */
const SAMPLES = 6;
const LOOKS_MAX = 3 * SAMPLES;
const SAMPLE_AFTER = 0.7;
const SAMPLE_LATER = 0.2;

/** From half a second to some minutes, each order of magnitude equally likely, as in Jepsen's clock nemesis. */
const offset = (random: Random): number => sign(random) * Math.round(2 ** random.between(9, 18));
const sign = (random: Random): number => (random.chance(0.5) ? 1 : -1);

const SKEW = z.strictObject({
  offsetMs: z.number().exactOptional(),
  driftMs: z.number().exactOptional(),
  strobe: z.strictObject({ offsetMs: z.number(), everyMs: z.number() }).exactOptional(),
});

const DRAWS: Readonly<Record<string, (random: Random) => z.infer<typeof SKEW>>> = {
  jump: (random) => ({ offsetMs: offset(random) }),
  drift: (random) => ({ driftMs: sign(random) * drawWhole(random, [100, 500]) }),
  strobe: (random) => ({
    strobe: { offsetMs: offset(random), everyMs: drawWhole(random, [20, 100]) },
  }),
};

interface Expected {
  readonly cluster: Cluster;
  readonly conditions: readonly Condition[];
  readonly sinceNs: number;
}

/** How many milliseconds a clock with this skew can be ahead, `forMs` after the skew was set. */
function predict({ offsetMs = 0, driftMs = 0, strobe }: ClockSkew, forMs: number): number[] {
  const ahead = offsetMs + (driftMs * forMs) / 1000;
  return strobe === undefined ? [ahead] : [ahead, ahead + strobe.offsetMs];
}

/** How far a clock is ahead, give or take `wrongMs`, and when it was read. All are in milliseconds. */
interface Sample {
  readonly ahead: number;
  readonly at: number;
  readonly wrongMs: number;
}

/** Returns undefined when the node does not answer. */
async function sampleClock(node: NodeId, cluster: Cluster): Promise<Sample | undefined> {
  const asked = cluster.time.now();
  const ahead = await probeClock(cluster, node, ANSWER_MS);
  const tookMs = (cluster.time.now() - asked) / NANOS_PER_MS;
  return ahead === undefined
    ? undefined
    : { ahead, at: asked / NANOS_PER_MS + tookMs / 2, wrongMs: tookMs / 2 };
}

/**
 * Whether the clock drifts between two samples as all active faults predict, within half of this fault's drift. Only
 * the drift is compared, because the moment at which a real node applied the skew is unknown. Slow answers are less
 * precise, so their samples are further apart. Undefined when answers are too slow to measure it.
 */
async function drifts(node: NodeId, ownMs: number, { cluster, conditions }: Expected): Promise<Observation> {
  const { driftMs = 0, strobe } = effectOf('clocks', node, conditions);
  const first = await sampleClock(node, cluster);
  for (let watchMs = WATCH_MS.least; first !== undefined && watchMs <= WATCH_MS.most; watchMs *= 2) {
    await cluster.time.sleep(watchMs);
    const second = await sampleClock(node, cluster);
    if (second === undefined) return undefined;
    const forS = (second.at - first.at) / 1000;
    const marginMs = Math.abs(ownMs * forS) / 2;
    // The uncertainty of both samples must be well below the margin.
    if (2 * (first.wrongMs + second.wrongMs) >= marginMs) continue;
    const jumps = strobe === undefined ? [0] : [0, strobe.offsetMs, -strobe.offsetMs];
    return jumps.some((jump) => Math.abs(second.ahead - first.ahead - jump - driftMs * forS) < marginMs);
  }
  return undefined;
}

/**
 * Which of the expected offsets the sample matches: an index into `values`, or -1 for none. Undefined when the answer
 * was too slow to distinguish offsets that differ by `stepMs`.
 */
function phaseOf({ ahead, wrongMs }: Sample, values: readonly number[], stepMs: number): number | undefined {
  const offMs = RIGHT_MS + wrongMs;
  if (2 * offMs >= Math.abs(stepMs)) return undefined;
  return values.findIndex((value) => Math.abs(ahead - value) < offMs);
}

/**
 * Whether the clock shows the skew that all active faults predict since `sinceNs`. Takes samples until this fault's
 * `own` skew must have shown. Undefined when the node does not answer, or answers too slowly to measure it.
 */
async function isSkewed(node: NodeId, own: ClockSkew, expected: Expected): Promise<Observation> {
  if (own.driftMs !== undefined) return drifts(node, own.driftMs, expected);
  const { cluster, conditions, sinceNs } = expected;
  const skew = effectOf('clocks', node, conditions);
  const stepMs = own.strobe?.offsetMs ?? own.offsetMs ?? 0;
  const phases = own.strobe === undefined || skew.strobe === undefined ? 1 : 2;
  const least = own.strobe === undefined ? 1 : SAMPLES;
  const seen = new Set<number>();
  let told = 0;
  const isOpen = (samples: number): boolean => samples < least || told === 0 || seen.size < phases;
  for (let samples = 0; samples < (told === 0 ? SAMPLES : LOOKS_MAX) && isOpen(samples); samples++) {
    if (samples > 0) await cluster.time.sleep(sampleAfterMs(samples, own));
    const found = await sampleClock(node, cluster);
    if (found === undefined) return undefined;
    const could = predict(skew, found.at - sinceNs / NANOS_PER_MS);
    const phase = phaseOf(found, could, stepMs);
    if (phase === -1) return false;
    if (phase === undefined) continue;
    told++;
    seen.add(phase);
  }
  if (seen.size === phases) return true;
  return told < least ? undefined : false;
}

/**
 * Milliseconds between two samples. If the gap plus the time of an answer is exactly one period, every sample shows the
 * same value. So the gap grows with each round.
 */
function sampleAfterMs(samples: number, { strobe }: ClockSkew): number {
  const { everyMs } = strobe ?? { everyMs: WATCH_MS.least };
  return everyMs * (SAMPLE_AFTER + SAMPLE_LATER * Math.floor(samples / SAMPLES));
}

function describe({ offsetMs, driftMs, strobe }: ClockSkew): string {
  const ahead = (ms: number): string => `${Math.abs(ms)} ms ${ms < 0 ? 'behind' : 'ahead'}`;
  if (strobe !== undefined) return `${ahead(strobe.offsetMs)} and back every ${strobe.everyMs} ms`;
  if (driftMs === undefined) return ahead(offsetMs ?? 0);
  return `${driftMs < 0 ? 'losing' : 'gaining'} ${Math.abs(driftMs)} ms a second`;
}

export const clock = defineNodeFamily({
  name: 'clock',
  summary: 'makes the wall clock of some nodes wrong; their monotonic clock stays correct',
  kinds: {
    jump: 'sets the clock forward or back by half a second to several minutes',
    drift: 'makes the clock run 10% to 50% too fast or too slow',
    strobe: 'switches the clock between the correct time and a wrong time, many times per second',
  },
  aimed: AIMING,
  needs: ['clock'],
  // A skew for every node, because the struck nodes may be known only when the fault begins.
  parameters: z.strictObject({ ...AIMED, skews: z.record(z.string(), SKEW) }),
  draw: (kind, nodes, random, aim) => ({
    ...drawAim(nodes, random, aim),
    skews: Object.fromEntries(nodes.map((node) => [node, DRAWS[kind](random)])),
  }),
  states: ['running'],

  strike(nodes, { parameters }, ledger) {
    const { cluster } = ledger;
    const drawn = new Map(Object.entries(parameters.skews));
    // A spare that leads has no skew of its own, because spares are unknown when faults are drawn.
    const [usual = {}] = drawn.values();
    const skews = new Map(nodes.map((node) => [node, drawn.get(node) ?? usual]));
    const condition: Condition = { of: 'clocks', skews };
    const expect = (conditions: readonly Condition[]): Expected => ({ cluster, conditions, sinceNs });
    let sinceNs = 0;
    return {
      description: `clock of ${[...skews].map(([node, skew]) => `${node} ${describe(skew)}`).join(', ')}`,
      nodes,
      async inject() {
        await ledger.impose(condition);
        sinceNs = cluster.time.now();
      },
      confirm() {
        const others = ledger.conditions().filter((other) => other !== condition);
        const expected = expect([...others, condition]);
        return confirmEach(nodes, 'say that their clock is wrong in this way', (node) =>
          observationOf(node, ledger, () => isSkewed(node, skews.get(node) ?? {}, expected)),
        );
      },
      async heal() {
        await ledger.lift(condition);
        sinceNs = cluster.time.now();
        const expected = expect(ledger.conditions());
        return confirmHealed(
          nodes,
          'say that nothing of it is left',
          ledger,
          async (node) => (await isSkewed(node, skews.get(node) ?? {}, expected)) === true,
        );
      },
    };
  },
});
