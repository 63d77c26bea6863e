/**
 * Breaks connections between nodes, not messages: resets them again and again; makes the receiver forget them while
 * the sender goes on sending (half-open); delays their close, so that the other end does not notice it; or hides
 * the names of peers, so that none can be opened. Only messages in transit are lost.
 *
 * Confirmed by what the nodes count of their own connections (harness/node/network/connections.ts).
 */
import { z } from 'zod';
import type { Ability } from '../../harness/cluster/abilities.ts';
import { linkName, type Cluster, type Link } from '../../harness/cluster/cluster.ts';
import { effectOf, type Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { hangUp, probeConnections, probeLinks, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, AIMING, drawAim, linksAround } from '../common/aim.ts';
import { BackgroundLoop } from '../common/background-loop.ts';
import { eventually, eventuallySeen, maskedBecause, type Observation } from '../common/confirm.ts';
import {
  confirmByRecord,
  confirmCarrying,
  openLinks,
  responsiveLinks,
  observableLinks,
} from '../common/links.ts';
import { defineNodeFamily, drawWhole, mapValues, perRun, type Range } from '../common/family.ts';
import { isInOutage } from '../common/outage.ts';
import { sum } from '../../harness/base/collections.ts';

/** A sender gives up on a silent connection only after a few seconds (harness/node/network/peer-connection.ts). */
const CONFIRM_MS = 8000;
const RECONNECT_MS = 3000;
const MISSED_CLOSE_MS = 4000;
const RECHECK_MS = 60;
const OBSERVATIONS_NEEDED = 2;
const WAITS_DRAWN = 8;

const PARAMETERS = z.strictObject({
  ...AIMED,
  /** Milliseconds between two breaks, for kinds that repeat. */
  waitsMs: z.array(z.number()).min(1),
  /** Milliseconds that a close takes to reach the other end. */
  closeMs: z.number(),
});
type ConnectionParameters = z.infer<typeof PARAMETERS>;

interface Kind {
  readonly words: string;
  readonly needs: Ability;
  readonly waitsMs: Range;
  readonly make: (links: readonly Link[], parameters: ConnectionParameters, ledger: FaultLedger) => Actions;
}

type PeerConnections = NonNullable<Awaited<ReturnType<typeof probeConnections>>>[NodeId];

type ConnectionEnd = keyof PeerConnections['out']['ended'];

type Actions = Pick<Fault, 'inject' | 'confirm' | 'heal'>;

type LinkCounts = Pick<PeerConnections, 'out' | 'in'>;

/** The counts of each link whose two ends both answer. */
async function readCounts(links: readonly Link[], cluster: Cluster): Promise<Map<Link, LinkCounts>> {
  const nodes = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
  const probe = async (node: NodeId) => [node, await probeConnections(cluster, node, ANSWER_MS)] as const;
  const known = new Map(await Promise.all(nodes.map(probe)));
  return new Map(
    links.flatMap((link): [Link, LinkCounts][] => {
      const out = known.get(link.from)?.[link.to]?.out;
      const incoming = known.get(link.to)?.[link.from]?.in;
      return out === undefined || incoming === undefined ? [] : [[link, { out, in: incoming }]];
    }),
  );
}

/** The links whose connections a fault keeps breaking. The ledger tracks only lasting conditions, and not these. */
const brokenLinks = perRun(() => new Set<readonly Link[]>());

/** Whether another fault may end a connection of this link before its sender gives up on it. */
function isEndedByOthers(link: Link, ownLinks: readonly Link[], ledger: FaultLedger): boolean {
  const includesLink = (links: readonly Link[]): boolean =>
    links !== ownLinks && links.some((other) => linkName(other) === linkName(link));
  return (
    effectOf('links', link, ledger.conditions()).corrupt !== undefined ||
    [...brokenLinks(ledger)].some(includesLink)
  );
}

async function confirmByCounts(
  links: readonly Link[],
  ledger: FaultLedger,
  words: string,
  showsFault: (now: LinkCounts, before: LinkCounts) => boolean,
): Promise<Confirmation> {
  const { cluster } = ledger;
  const initial = await readCounts(openLinks(links, ledger), cluster);
  let pending = [...initial.keys()];
  const disturbed = new Set<Link>();
  await eventually(cluster.time, CONFIRM_MS, async () => {
    const current = await readCounts(pending, cluster);
    for (const link of pending) {
      // A restarted node counts from 0 again, and another fault may end connections in another way.
      const hasOutage = isInOutage(link.from, ledger) || isInOutage(link.to, ledger);
      if (hasOutage || isEndedByOthers(link, links, ledger)) disturbed.add(link);
    }
    pending = pending.filter((link) => {
      const before = initial.get(link);
      const now = current.get(link);
      return before === undefined || now === undefined || !showsFault(now, before);
    });
    return pending.length === 0;
  });
  // A link that another fault has cut meanwhile shows nothing, and a slowed node may answer too late.
  const observable = responsiveLinks(openLinks(links, ledger), ledger).filter((link) => !disturbed.has(link));
  const isRefuted = pending.some((link) => observable.includes(link));
  const seen = initial.size - pending.length;
  const evidence = `${seen} of ${initial.size} links ${words}`;
  if (seen === 0 && !isRefuted) return maskedBecause(`${evidence}: other faults hold them`);
  return { confirmed: !isRefuted, evidence };
}

function breakRepeatedly(
  how: 'reset' | 'forget',
  words: string,
  ends: readonly ConnectionEnd[],
): Kind['make'] {
  const countEnds = ({ out }: LinkCounts): number => sum(ends.map((end) => out.ended[end]));
  return (links, { waitsMs }, ledger) => {
    let wait = 0;
    const record = how === 'reset' ? ledger.cluster.record : undefined;
    const resetsBefore = new Map(links.map((link) => [link, record?.readLink(link).resets]));
    const loop = new BackgroundLoop(ledger.cluster.time, async ({ pause }) => {
      await ledger.cluster.links[how](links);
      // A sender notices a broken connection only when it sends, so there must be something to send.
      if (record === undefined) await probeLinks(ledger.cluster, openLinks(links, ledger), 0);
      await pause(waitsMs[wait++ % waitsMs.length]);
    });
    return {
      inject() {
        brokenLinks(ledger).add(links);
        // The simulator's record is read before the loop's first step, so the first reset happens here.
        return record === undefined
          ? loop.start()
          : ledger.cluster.links.reset(links).then(() => loop.start());
      },
      async confirm() {
        if (record !== undefined) {
          const wasReset = (link: Link): boolean => record.readLink(link).resets !== resetsBefore.get(link);
          return confirmByRecord(links, 'reset', wasReset);
        }
        const seen = await confirmByCounts(
          links,
          ledger,
          words,
          (now, before) => countEnds(now) > countEnds(before),
        );
        return loop.failure ?? seen;
      },
      async heal() {
        await loop.stop();
        brokenLinks(ledger).delete(links);
        return confirmCarrying(links, ledger);
      },
    };
  };
}

async function hangUpAll(links: readonly Link[], cluster: Cluster): Promise<void> {
  await Promise.all(links.map((link) => hangUp(cluster, link, ANSWER_MS)));
}

/**
 * Whether the receiver misses a close: it still counts an old connection beside the current one. Closes repeatedly,
 * because damage or a reset may have ended the connection first. Looks repeatedly, because the close may only be in
 * transit. Undefined when the two ends do not answer.
 */
function missesClose(link: Link, cluster: Cluster): Promise<Observation> {
  let streak = 0;
  return eventuallySeen(cluster.time, MISSED_CLOSE_MS, async () => {
    if (streak === 0) await hangUp(cluster, link, ANSWER_MS);
    await cluster.time.sleep(RECHECK_MS);
    const counts = (await readCounts([link], cluster)).get(link);
    streak = counts !== undefined && counts.in.open > 1 ? streak + 1 : 0;
    return counts === undefined ? undefined : streak >= OBSERVATIONS_NEEDED;
  });
}

/** Confirmed when receivers miss the end of a connection, on every link that no other fault hides. */
async function confirmMissedCloses(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const open = openLinks(links, ledger);
  const observations = await Promise.all(open.map((link) => missesClose(link, ledger.cluster)));
  const lingering = observations.filter((observation) => observation === true).length;
  const known = observations.filter((observation) => observation !== undefined).length;
  const evidence = `${lingering} of ${known} receivers know nothing of the end of a connection`;
  const left = open.filter((_, index) => observations[index] !== true);
  const refuting = await observableLinks(left, ledger);
  if (lingering + refuting.length === 0) return maskedBecause(`${evidence}: other faults hold the rest`);
  return { confirmed: refuting.length === 0, evidence };
}

/** Confirmed when every receiver has only one connection left. Skips links whose close another fault delays. */
async function confirmPromptCloses(
  links: readonly Link[],
  closeMs: number,
  ledger: FaultLedger,
): Promise<Confirmation> {
  const { cluster } = ledger;
  const conditions = ledger.conditions();
  const open = openLinks(links, ledger).filter(
    (link) => effectOf('links', link, conditions).closeMs === undefined,
  );
  // Closes that began during the fault still take their time.
  await eventually(cluster.time, closeMs + RECONNECT_MS, async () =>
    [...(await readCounts(open, cluster)).values()].every((counts) => counts.in.open <= 1),
  );
  const before = await readCounts(open, cluster);
  await hangUpAll([...before.keys()], cluster);
  let now = before;
  const isBack = (link: Link): boolean =>
    (now.get(link)?.in.opened ?? Infinity) > (before.get(link)?.in.opened ?? 0);
  await eventually(cluster.time, RECONNECT_MS, async () => {
    now = await readCounts([...before.keys()], cluster);
    return [...before.keys()].every(isBack);
  });
  const lingering = [...now.values()].filter((counts) => counts.in.open > 1).length;
  const evidence = `${lingering} of ${now.size} receivers know nothing of the end of a connection`;
  return now.size === 0 ? maskedBecause(evidence) : { confirmed: lingering === 0, evidence };
}

const KINDS: Readonly<Record<string, Kind>> = {
  reset: {
    words: 'reset again and again',
    needs: 'reset',
    waitsMs: [50, 800],
    make: breakRepeatedly('reset', 'lost their connection', ['broken', 'closed', 'silent']),
  },
  'half-open': {
    words: 'forgotten by the receivers, again and again',
    needs: 'half-open',
    waitsMs: [1000, 3000],
    make: breakRepeatedly('forget', 'fell silent for their sender', ['silent']),
  },
  'slow-close': {
    words: 'closed slowly',
    needs: 'slow-close',
    waitsMs: [0, 0],
    make(links, { closeMs }, ledger) {
      const condition: Condition = { of: 'links', links, shape: { closeMs } };
      return {
        inject: () => ledger.impose(condition),
        confirm: () => confirmMissedCloses(links, ledger),
        async heal() {
          await ledger.lift(condition);
          return confirmPromptCloses(links, closeMs, ledger);
        },
      };
    },
  },
  names: {
    words: 'closed, and their names not found again',
    needs: 'names',
    waitsMs: [0, 0],
    make(links, _, ledger) {
      const condition: Condition = { of: 'links', links, shape: { unresolved: true } };
      let before: readonly Link[] = [];
      return {
        async inject() {
          before = openLinks(links, ledger);
          await ledger.impose(condition);
          await hangUpAll(before, ledger.cluster);
        },
        async confirm() {
          const { cluster } = ledger;
          const isLost = ({ out }: LinkCounts): boolean => !out.open && out.ended.unresolved > 0;
          let lost = 0;
          let known = 0;
          await eventually(cluster.time, RECONNECT_MS, async () => {
            const counts = [...(await readCounts(before, cluster)).values()];
            lost = counts.filter(isLost).length;
            known = counts.length;
            return lost === known;
          });
          const evidence = `${lost} of ${known} senders did not find their peer`;
          return known === 0 ? maskedBecause(evidence) : { confirmed: lost === known, evidence };
        },
        async heal() {
          await ledger.lift(condition);
          return confirmCarrying(links, ledger);
        },
      };
    },
  },
};

/** Longer than an election, and longer than a session. */
const CLOSE_MS: Range = [1500, 6000];

export const connections = defineNodeFamily({
  name: 'connections',
  summary:
    'disrupts the connections between nodes: resets, half-open connections, slow closes, or failed host name lookups',
  kinds: {
    reset: 'resets the connections repeatedly',
    'half-open': 'repeatedly drops the connections at the receiver, while the sender keeps using them',
    'slow-close': 'closes the connections, but the other end is not notified for several seconds',
    names: 'closes the connections and makes host name lookups fail, so nodes cannot reconnect',
  },
  aimed: AIMING,
  needs: mapValues(KINDS, ({ needs }) => [needs]),
  parameters: PARAMETERS,
  draw(kind, nodes, random, aim) {
    const aimed = drawAim(nodes, random, aim);
    const closeMs = drawWhole(random, CLOSE_MS);
    const waitsMs = Array.from({ length: WAITS_DRAWN }, () => drawWhole(random, KINDS[kind].waitsMs));
    return { ...aimed, waitsMs, closeMs };
  },
  states: ['running', 'paused'],

  strike(nodes, { kind, parameters }, ledger) {
    const method = KINDS[kind];
    const links = linksAround(nodes, ledger.cluster.nodes);
    return {
      description: `connections to and from ${nodes.join(' ')} ${method.words}`,
      nodes,
      ...method.make(links, parameters, ledger),
    };
  },
});
