/** Confirms a limited rate: long pings, which would all arrive in time without the limit, arrive late. */
import type { Link } from '../../harness/cluster/cluster.ts';
import { effectOf } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { countPings } from '../../harness/cluster/probe.ts';
import { longestDelayMs, maskedBecause, openLinks, promptLinks, observableLinks } from '../common/confirm.ts';

/** Pings on each link, and their least size. */
const PINGS = 40;
const PING_BYTES = 1000;
/** Extra time for the pings beyond what the rate predicts, because the program's own messages share the link. */
const MARGIN_MS = 1500;
/** How often pings are repeated while none arrives. */
const TRIES = 3;
/**
 * The lowest fraction of late pings during the fault, and the highest afterwards. With a deadline at half of the
 * expected time, half of the pings are late.
 */
const LATE = { least: 0.25, most: 0.1 };

/** Sends enough pings to saturate this rate, and counts the late ones. */
async function countLate(
  links: readonly Link[],
  rate: number,
  ledger: FaultLedger,
): Promise<{ readonly sent: number; readonly heard: number; readonly late: number }> {
  const wholeMs = (1000 * PINGS * PING_BYTES) / rate;
  const times = { onTimeMs: wholeMs / 2, waitMs: wholeMs + MARGIN_MS };
  const { sent, heard, copies, onTime } = await countPings(ledger.cluster, links, PINGS, times, PING_BYTES);
  return { sent, heard, late: 1 - onTime / Math.max(1, copies) };
}

/** The links whose bottleneck is this rate, between nodes that answer in time. */
function limitedLinks(links: readonly Link[], rate: number, ledger: FaultLedger): Link[] {
  const conditions = ledger.conditions();
  return promptLinks(openLinks(links, ledger), ledger).filter((link) => {
    const shape = effectOf('links', link, conditions);
    const { rate: slowest, corrupt, ...others } = shape;
    const isHeldUp = longestDelayMs(link, [{ of: 'links', links: [link], shape: others }]) > 0;
    return !isHeldUp && corrupt === undefined && (slowest ?? rate) >= rate;
  });
}

/**
 * Repeats the pings until some arrive: a node that another fault restarts again and again may be up the next time.
 */
async function confirmLateness(
  select: () => readonly Link[],
  rate: number,
  ledger: FaultLedger,
  isRight: (late: number) => boolean,
): Promise<Confirmation> {
  let evidence = '';
  for (let tries = 0; tries < TRIES; tries++) {
    const open = select();
    if (open.length === 0) return maskedBecause(`${evidence}other faults hold all of its links`);
    const { sent, heard, late } = await countLate(open, rate, ledger);
    const percent = heard === 0 ? 'none' : `${Math.round(100 * late)}%`;
    const counts = `of ${sent} long pings ${sent - heard} lost, ${percent} of the others late`;
    // A connection that breaks loses its queue, and with it just the pings that would have been late.
    if (heard > 0 && !isRight(late) && isRight(1 - (heard * (1 - late)) / sent))
      return maskedBecause(`${counts}: something else takes them`);
    if (heard > 0) return { confirmed: isRight(late), evidence: counts };
    evidence = `${counts}: `;
    if ((await observableLinks(open, ledger)).length === 0)
      return maskedBecause(`${evidence}other faults hold all of its links`);
  }
  return { confirmed: false, evidence: `${evidence}nobody answered` };
}

/** Confirmed when enough pings are late. The deadline is half the time that the whole batch needs at this rate. */
export function confirmRateLimited(
  links: readonly Link[],
  rate: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  const select = (): Link[] => limitedLinks(links, rate, ledger);
  return confirmLateness(select, rate, ledger, (late) => late >= LATE.least);
}

/** Confirmed when pings are fast again, on links whose rate no other fault limits. */
export function confirmUnlimited(
  links: readonly Link[],
  rate: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  const select = (): Link[] =>
    limitedLinks(links, rate, ledger).filter(
      (link) => effectOf('links', link, ledger.conditions()).rate === undefined,
    );
  return confirmLateness(select, rate, ledger, (late) => late <= LATE.most);
}
