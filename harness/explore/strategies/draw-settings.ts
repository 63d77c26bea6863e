/**
 * Picks how slow and unreliable the simulated network and disks are while no fault is active. A setting that is not
 * returned keeps its default (simulator/options.ts). Each setting is changed in only some runs, because a bad network
 * hides the bugs that need a good network.
 */
import { type Random, logBetween } from '../../base/random.ts';
import type { Distribution, LateRule, SimSettings } from '../../simulator/options.ts';
import type { Theme } from './guest-weights.ts';
import type { SearchSpace } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

const TYPE_SEEDS = 1000;
const SHARE_DIGITS = 2;

/** The settings for node programs and servers. A target that needs timely messages only gets slow disks. */
export function drawClusterSettings(
  { isTimely, isExternal, fixed }: SearchSpace,
  random: Random,
): Partial<SimSettings> {
  const { degradeChance, syncMs, loss, duplicates } = WEIGHTS.simulator;
  const slowDisks = random.chance(degradeChance)
    ? { syncMs: { exponential: { least: syncMs.least, mean: random.between(...syncMs.mean) } } }
    : {};
  if (isTimely === true) return slowDisks;
  // A server's messages are plain bytes, so no rule can delay them by type.
  const late = isExternal ? [] : drawLateRules(fixed.timeLimitMs, random);
  return {
    ...(random.chance(degradeChance) && { latencyMs: drawLatency(random) }),
    ...(random.chance(degradeChance) && { loss: logBetween(random, loss) }),
    ...(random.chance(degradeChance) && { duplicates: logBetween(random, duplicates) }),
    ...slowDisks,
    ...(late.length > 0 && { late }),
  };
}

/** Only a guest's syncs vary. harness/external/vm/README.md says what else was tried. */
export function drawGuestSettings(
  { isTimely }: SearchSpace,
  theme: Theme,
  random: Random,
): Partial<SimSettings> {
  const mean = random.pick(theme.syncMs);
  const stalls = isTimely === true ? 0 : random.pick(theme.stalls);
  return {
    ...(mean > 0 && { syncMs: { exponential: { least: WEIGHTS.simulator.syncMs.least, mean } } }),
    ...(stalls > 0 && { stalls }),
  };
}

export function drawApplicationNetwork({ hasDevices }: SearchSpace, random: Random): Partial<SimSettings> {
  const { degradeChance, applicationLatencyMs, deviceLatencyMs, segments } = WEIGHTS.simulator;
  const { least, mean } = hasDevices ? deviceLatencyMs : applicationLatencyMs;
  const latencyMs = { exponential: { least, mean: logBetween(random, mean) } };
  return {
    ...(random.chance(degradeChance) && { latencyMs }),
    ...drawTcpSegments(random, segments.applicationChance),
  };
}

/** With this chance, some TCP writes arrive in pieces. With the same chance, some arrive together with others. */
export function drawTcpSegments(random: Random, chance: number): Partial<SimSettings> {
  const drawWriteShare = (): number => roundShare(logBetween(random, WEIGHTS.simulator.segments.share));
  return {
    ...(random.chance(chance) && { splits: drawWriteShare() }),
    ...(random.chance(chance) && { joins: drawWriteShare() }),
  };
}

export function roundShare(share: number): number {
  return Number(share.toPrecision(SHARE_DIGITS));
}

function drawLateRules(untilMs: number, random: Random): LateRule[] {
  const { late } = WEIGHTS.simulator;
  return Array.from({ length: random.pick(late.ruleCounts) }, () => {
    const copies = random.chance(late.copiesChance);
    return {
      types: { share: random.pick(late.typeShares), seed: random.int(TYPE_SEEDS) },
      chance: roundShare(logBetween(random, late.messageChance)),
      everyMs: Math.round(logBetween(random, copies ? late.everyMs.copies : late.everyMs.held)),
      mostMs: Math.round(logBetween(random, late.longestDelayMs)),
      copies,
      untilMs,
    };
  });
}

function drawLatency(random: Random): Distribution {
  const { least, constant, uniform, exponential } = WEIGHTS.simulator.latencyMs;
  return random.pick<Distribution>([
    { constant: random.between(...constant) },
    { uniform: [least, random.between(...uniform)] },
    { exponential: { least, mean: random.between(...exponential) } },
  ]);
}
