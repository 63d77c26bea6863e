/** Confirms a limited rate: long pings, which would all arrive in time without the limit, arrive late. */
import type { Link } from '../../harness/cluster/cluster.ts';
import { effectOf } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { countPings } from '../../harness/cluster/probe.ts';
import { maskedBecause } from '../common/confirm.ts';
import {
  longestDelayMs,
  openLinks,
  responsiveLinks,
  observableLinks,
  LINKS_HIDDEN,
} from '../common/links.ts';
import { percent } from '../common/family.ts';

const PINGS = 40;
const PING_BYTES = 1000;
/** Extra time for the pings beyond what the rate predicts, because the program's own messages share the link. */
const MARGIN_MS = 1500;
const TRIES = 3;
/** The least share of late pings during the fault, where half are expected, and the most after it. */
const LATE = { least: 0.25, most: 0.1 };

/** Sends enough pings to saturate this rate, and counts the late ones. */
async function countLate(
  links: readonly Link[],
  rate: number,
  ledger: FaultLedger,
): Promise<{ readonly sent: number; readonly heard: number; readonly late: number }> {
  const batchMs = (1000 * PINGS * PING_BYTES) / rate;
  const times = { onTimeMs: batchMs / 2, waitMs: batchMs + MARGIN_MS };
  const { sent, heard, copies, onTime } = await countPings(ledger.cluster, links, PINGS, times, PING_BYTES);
  return { sent, heard, late: 1 - onTime / Math.max(1, copies) };
}

/** The links whose bottleneck is this rate, between nodes that answer in time. */
function limitedLinks(links: readonly Link[], rate: number, ledger: FaultLedger): Link[] {
  const conditions = ledger.conditions();
  return responsiveLinks(openLinks(links, ledger), ledger).filter((link) => {
    const { rate: slowest, corrupt, ...others } = effectOf('links', link, conditions);
    const isHeldUp = longestDelayMs(link, [{ of: 'links', links: [link], shape: others }]) > 0;
    return !isHeldUp && corrupt === undefined && (slowest ?? rate) >= rate;
  });
}

/** Repeats the pings until some arrive, because a node that another fault keeps restarting may be up next time. */
async function confirmLateness(
  selectLinks: () => readonly Link[],
  rate: number,
  ledger: FaultLedger,
  isExpected: (late: number) => boolean,
): Promise<Confirmation> {
  let evidence = '';
  for (let tries = 0; tries < TRIES; tries++) {
    const open = selectLinks();
    if (open.length === 0) return maskedBecause(evidence + LINKS_HIDDEN);
    const { sent, heard, late } = await countLate(open, rate, ledger);
    const lateShare = heard === 0 ? 'none' : percent(late);
    const counts = `of ${sent} long pings ${sent - heard} lost, ${lateShare} of the others late`;
    // A connection that breaks loses its queue, and with it just the pings that would have been late.
    const lateOrLost = 1 - (heard * (1 - late)) / sent;
    if (heard > 0 && !isExpected(late) && isExpected(lateOrLost))
      return maskedBecause(`${counts}: something else takes them`);
    if (heard > 0) return { confirmed: isExpected(late), evidence: counts };
    evidence = `${counts}: `;
    if ((await observableLinks(open, ledger)).length === 0) return maskedBecause(evidence + LINKS_HIDDEN);
  }
  return { confirmed: false, evidence: `${evidence}nobody answered` };
}

export function confirmRateLimited(
  links: readonly Link[],
  rate: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  const selectLinks = (): Link[] => limitedLinks(links, rate, ledger);
  return confirmLateness(selectLinks, rate, ledger, (late) => late >= LATE.least);
}

/** Confirmed when pings are fast again, on links whose rate no other fault limits. */
export function confirmUnlimited(
  links: readonly Link[],
  rate: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  const selectLinks = (): Link[] =>
    limitedLinks(links, rate, ledger).filter(
      (link) => effectOf('links', link, ledger.conditions()).rate === undefined,
    );
  return confirmLateness(selectLinks, rate, ledger, (late) => late <= LATE.most);
}
