/**
 * Delays every message to and from some nodes. Confirmed by pings between nodes, which arrive, but not before the
 * delay is over.
 */
import { z } from 'zod';
import type { Link } from '../../harness/cluster/cluster.ts';
import type { Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { count, probeLinks, type LinkProbe } from '../../harness/cluster/probe.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { AIMED_KINDS, drawNodes, linksAround, NODES } from '../common/aim.ts';
import { confirmCarrying, maskedBecause, openLinks, promptLinks } from '../common/confirm.ts';
import { defineNodeFamily, inState } from '../common/family.ts';

/** Longer than a ping takes on a busy machine, shorter than any delay that is drawn. */
const TOO_EARLY_MS = 120;
const IN_TIME_MS = 3000;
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

async function confirmSlow(
  links: readonly Link[],
  delayMs: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  // A slow node answers so late that even a delayed ping has arrived.
  const probed = promptLinks(openLinks(links, ledger), ledger);
  if (probed.length === 0) return maskedBecause('other faults hold all of its links');
  let early: LinkProbe[] = [];
  for (let tries = 0; tries < TRIES && early.every((probe) => probe === 'unasked'); tries++)
    early = await Promise.all(probed.map((link) => probeEarly(link, delayMs, ledger)));
  const silent = count(early, 'silent');
  const late = count(await probeLinks(ledger.cluster, probed, IN_TIME_MS, PINGS), 'heard');
  const evidence = `${silent} of ${probed.length} links silent for ${TOO_EARLY_MS} ms, ${late} heard later`;
  if (count(early, 'heard') > 0) return { confirmed: false, evidence };
  // A node that does not answer tells us nothing about its links, and neither does a ping that never arrives.
  return silent > 0 && late > 0 ? { confirmed: true, evidence } : maskedBecause(evidence);
}

export const slowLink = defineNodeFamily({
  name: 'slow-link',
  summary: 'adds network latency between some nodes and their peers',
  ...AIMED_KINDS,
  needs: ['delay'],
  parameters: z.strictObject({ delayMs: z.number(), nodes: NODES }),
  draw: (kind, nodes, random) => ({
    delayMs: 200 + random.int(400),
    nodes: drawNodes(kind, nodes, random),
  }),
  states: ['running', 'paused'],

  strike(nodes, { parameters: { delayMs } }, ledger) {
    const links = linksAround(nodes, ledger.cluster.nodes);
    const condition: Condition = { of: 'links', links, shape: { delayMs, jitterMs: delayMs / 4 } };
    return {
      ...inState(nodes, `slow by ${delayMs} ms`),
      inject: () => ledger.impose(condition),
      confirm: () => confirmSlow(links, delayMs, ledger),
      async heal() {
        await ledger.lift(condition);
        return confirmCarrying(links, ledger, TOO_EARLY_MS);
      },
    };
  },
});
