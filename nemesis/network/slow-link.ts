/**
 * Delays every message to and from some nodes, or with `to`, only their messages to those nodes. A long delay is
 * confirmed by pings that miss a short timeout and arrive later. A short one is confirmed by timing pings before and
 * during the fault.
 */
import { z } from 'zod';
import type { Link } from '../../harness/cluster/cluster.ts';
import type { Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { count, probeLinks, timePing, type LinkProbe } from '../../harness/cluster/probe.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { AIMED_KINDS, drawNodes, linksAround, NODES } from '../common/aim.ts';
import { maskedBecause, confirmedIf, otherConditions } from '../common/confirm.ts';
import {
  LONG_DELAY_MS,
  confirmByRecord,
  confirmCarrying,
  longestDelayMs,
  openLinks,
  responsiveLinks,
  LINKS_HIDDEN,
} from '../common/links.ts';
import { defineNodeFamily, inState } from '../common/family.ts';

/** Longer than a ping takes on a busy machine, shorter than any delay that is drawn. */
const TOO_EARLY_MS = 120;
const ARRIVAL_MS = 3000;
/** Longer than a ping takes under a short delay. */
const TIMED_PING_TIMEOUT_MS = 500;
/** A real timer may fire this much too early. */
const TIMER_ERROR_MS = 1;
/** The most attempts. Links are probed again while every probe is inconclusive. */
const TRIES = 5;
/** Pings on each link, so that one arrives even where another fault loses some. */
const PINGS = 10;

/**
 * Probes the link with a timeout shorter than the delay. If busy nodes make the probe take longer than the delay, a
 * ping that arrived proves nothing, and the result is `unasked`.
 */
async function probeEarly(link: Link, delayMs: number, { cluster }: FaultLedger): Promise<LinkProbe> {
  const begun = cluster.time.now();
  const [probe] = await probeLinks(cluster, [link], TOO_EARLY_MS);
  const isEarly = cluster.time.now() - begun < delayMs * NANOS_PER_MS;
  return probe === 'heard' && !isEarly ? 'unasked' : probe;
}

async function confirmLongDelay(
  links: readonly Link[],
  delayMs: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  // A slow node answers so late that even a delayed ping has arrived.
  const probed = responsiveLinks(openLinks(links, ledger), ledger);
  if (probed.length === 0) return maskedBecause(LINKS_HIDDEN);
  let early: LinkProbe[] = [];
  for (let tries = 0; tries < TRIES && early.every((probe) => probe === 'unasked'); tries++)
    early = await Promise.all(probed.map((link) => probeEarly(link, delayMs, ledger)));
  const silent = count(early, 'silent');
  const late = count(await probeLinks(ledger.cluster, probed, ARRIVAL_MS + 2 * delayMs, PINGS), 'heard');
  const evidence = `${silent} of ${probed.length} links silent for ${TOO_EARLY_MS} ms, ${late} heard later`;
  if (count(early, 'heard') > 0) return { confirmed: false, evidence };
  // A node that does not answer tells us nothing about its links, and neither does a ping that never arrives.
  return confirmedIf(silent > 0 && late > 0, evidence);
}

/** Infinity if no ping arrives. A busy machine slows single pings, so they repeat until one beats `goalMs`. */
async function timeFastest(links: readonly Link[], goalMs: number, ledger: FaultLedger): Promise<number> {
  let fastestMs = Infinity;
  for (let tries = 0; tries < TRIES && fastestMs >= goalMs; tries++) {
    const times = await Promise.all(
      links.map((link) => timePing(ledger.cluster, link, TIMED_PING_TIMEOUT_MS, PINGS)),
    );
    fastestMs = Math.min(fastestMs, ...times);
    if (fastestMs === Infinity) break;
  }
  return fastestMs;
}

function createShortDelay(
  condition: Condition & { readonly of: 'links' },
  delayMs: number,
  ledger: FaultLedger,
): Pick<Fault, 'inject' | 'confirm' | 'heal'> {
  const listUndelayed = (): Link[] => {
    const others = otherConditions(condition, ledger);
    const open = responsiveLinks(openLinks(condition.links, ledger), ledger);
    return open.filter((link) => longestDelayMs(link, others) === 0);
  };
  const delayedPingMinMs = delayMs - TIMER_ERROR_MS;
  // Half of the delay is the least difference that counts, so that noise confirms nothing.
  const marginMs = delayMs / 2;
  const formatMs = (ms: number): string => `${Number(ms.toFixed(1))} ms`;
  let beforeMs = Infinity;
  return {
    async inject() {
      beforeMs = await timeFastest(listUndelayed(), marginMs, ledger);
      await ledger.impose(condition);
    },
    async confirm() {
      const fastestMs = await timeFastest(listUndelayed(), delayedPingMinMs, ledger);
      const areBothMeasured = Number.isFinite(fastestMs) && Number.isFinite(beforeMs);
      if (!areBothMeasured) return maskedBecause(LINKS_HIDDEN);
      const evidence = `the fastest ping took ${formatMs(fastestMs)}, and ${formatMs(beforeMs)} before the fault`;
      if (fastestMs < delayedPingMinMs) return { confirmed: false, evidence };
      const hasBecomeSlower = beforeMs < delayedPingMinMs && fastestMs - beforeMs >= marginMs;
      if (hasBecomeSlower) return { confirmed: true, evidence };
      return maskedBecause(`${evidence}, so a delay of ${delayMs} ms is too short to tell from noise`);
    },
    async heal() {
      await ledger.lift(condition);
      const carrying = await confirmCarrying(condition.links, ledger, TOO_EARLY_MS);
      // If pings were hardly faster than the delay before the fault, they cannot show its end.
      if (!carrying.confirmed || beforeMs > marginMs) return carrying;
      const fastestMs = await timeFastest(listUndelayed(), delayedPingMinMs, ledger);
      if (fastestMs === Infinity) return carrying;
      const evidence = `${carrying.evidence}, and the fastest ping took ${formatMs(fastestMs)}`;
      return { confirmed: fastestMs < delayedPingMinMs, evidence };
    },
  };
}

export const slowLink = defineNodeFamily({
  name: 'slow-link',
  summary: 'adds network latency between some nodes and their peers',
  ...AIMED_KINDS,
  needs: ['delay'],
  parameters: z.strictObject({ delayMs: z.number(), nodes: NODES, to: NODES.exactOptional() }),
  addedToGiven: (given) => ('to' in given ? { to: [] } : {}),
  draw: (kind, nodes, random) => ({ delayMs: 200 + random.int(400), nodes: drawNodes(kind, nodes, random) }),
  states: ['running', 'paused'],

  strike(nodes, { parameters: { delayMs, to } }, ledger) {
    const links = linksAround(nodes, ledger.cluster.nodes).filter(
      (link) => to === undefined || (nodes.includes(link.from) && to.includes(link.to)),
    );
    if (to !== undefined && links.length === 0)
      return `no link leads from ${nodes.join(' ')} to ${to.join(' ')}`;
    const condition: Condition = { of: 'links', links, shape: { delayMs, jitterMs: delayMs / 4 } };
    const direction = to === undefined ? '' : ` towards ${to.join(' ')}`;
    const state = inState(nodes, `slow by ${delayMs} ms${direction}`);
    const { record } = ledger.cluster;
    if (record === undefined && delayMs < LONG_DELAY_MS)
      return { ...state, ...createShortDelay(condition, delayMs, ledger) };
    return {
      ...state,
      inject: () => ledger.impose(condition),
      confirm() {
        if (record === undefined) return confirmLongDelay(links, delayMs, ledger);
        const isDelayed = (link: Link): boolean => record.readLink(link).delayMs >= delayMs;
        return Promise.resolve(confirmByRecord(openLinks(links, ledger), 'delayed', isDelayed));
      },
      async heal() {
        await ledger.lift(condition);
        return confirmCarrying(links, ledger, TOO_EARLY_MS);
      },
    };
  },
});
