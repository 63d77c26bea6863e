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

interface AimedLinks extends z.infer<typeof PARAMETERS> {
  readonly links: readonly Link[];
  readonly ledger: FaultLedger;
}

interface Kind {
  readonly words: string;
  readonly needs: Ability;
  readonly waitsMs?: Range;
  readonly createActions: (aimed: AimedLinks) => Actions;
}

type PeerConnections = NonNullable<Awaited<ReturnType<typeof probeConnections>>>[NodeId];
type ConnectionEnd = keyof PeerConnections['out']['ended'];
type Actions = Pick<Fault, 'inject' | 'confirm' | 'heal'>;
type LinkCounts = Pick<PeerConnections, 'out' | 'in'>;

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

/** Polls the counts until each link shows the fault. A link that never does refutes it, unless it was disturbed. */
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

/** A way to break connections, and the ends that the sender then counts. */
interface Breakage {
  readonly method: 'reset' | 'forget';
  readonly words: string;
  readonly ends: readonly ConnectionEnd[];
}

const RESET: Breakage = {
  method: 'reset',
  words: 'lost their connection',
  ends: ['broken', 'closed', 'silent'],
};
const FORGET: Breakage = { method: 'forget', words: 'fell silent for their sender', ends: ['silent'] };

function breakRepeatedly({ method, words, ends }: Breakage, { links, waitsMs, ledger }: AimedLinks): Actions {
  const { cluster } = ledger;
  const countEnds = ({ out }: LinkCounts): number => sum(ends.map((end) => out.ended[end]));
  const hasEnded = (now: LinkCounts, before: LinkCounts): boolean => countEnds(now) > countEnds(before);
  // The simulator's record counts resets, but not forgotten connections.
  const record = method === 'reset' ? cluster.record : undefined;
  const resetsBefore = new Map(links.map((link) => [link, record?.readLink(link).resets]));
  let breaks = 0;
  const loop = new BackgroundLoop(cluster.time, async ({ pause }) => {
    await cluster.links[method](links);
    // A sender notices a broken connection only when it sends, so there must be something to send.
    if (record === undefined) await probeLinks(cluster, openLinks(links, ledger), 0);
    await pause(waitsMs[breaks++ % waitsMs.length]);
  });
  return {
    inject() {
      brokenLinks(ledger).add(links);
      // The simulator's record is read before the loop's first step, so the first reset happens here.
      return record === undefined ? loop.start() : cluster.links.reset(links).then(() => loop.start());
    },
    async confirm() {
      if (record !== undefined) {
        const wasReset = (link: Link): boolean => record.readLink(link).resets !== resetsBefore.get(link);
        return confirmByRecord(links, 'reset', wasReset);
      }
      const seen = await confirmByCounts(links, ledger, words, hasEnded);
      return loop.failure ?? seen;
    },
    async heal() {
      await loop.stop();
      brokenLinks(ledger).delete(links);
      return confirmCarrying(links, ledger);
    },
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
  const unconfirmed = open.filter((_, index) => observations[index] !== true);
  const refuting = await observableLinks(unconfirmed, ledger);
  if (lingering + refuting.length === 0) return maskedBecause(`${evidence}: other faults hold the rest`);
  return { confirmed: refuting.length === 0, evidence };
}

/** Confirmed when every receiver has only one connection left. Skips links whose close another fault delays. */
async function confirmPromptCloses({ links, closeMs, ledger }: AimedLinks): Promise<Confirmation> {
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
  await eventually(cluster.time, RECONNECT_MS, async () => {
    now = await readCounts([...before.keys()], cluster);
    // Waits for a new connection on each link whose ends still answer.
    return [...now].every(([link, counts]) => counts.in.opened > (before.get(link)?.in.opened ?? 0));
  });
  const lingering = [...now.values()].filter((counts) => counts.in.open > 1).length;
  const evidence = `${lingering} of ${now.size} receivers know nothing of the end of a connection`;
  return now.size === 0 ? maskedBecause(evidence) : { confirmed: lingering === 0, evidence };
}

function delayCloses(aimed: AimedLinks): Actions {
  const { links, closeMs, ledger } = aimed;
  const condition: Condition = { of: 'links', links, shape: { closeMs } };
  return {
    inject: () => ledger.impose(condition),
    confirm: () => confirmMissedCloses(links, ledger),
    async heal() {
      await ledger.lift(condition);
      return confirmPromptCloses(aimed);
    },
  };
}

/** A sender looks up a name only when it dials, so the open connections are closed first. */
function hideNames({ links, ledger }: AimedLinks): Actions {
  const { cluster } = ledger;
  const condition: Condition = { of: 'links', links, shape: { unresolved: true } };
  const hasFailedLookup = ({ out }: LinkCounts): boolean => !out.open && out.ended.unresolved > 0;
  let closedLinks: readonly Link[] = [];
  return {
    async inject() {
      closedLinks = openLinks(links, ledger);
      await ledger.impose(condition);
      await hangUpAll(closedLinks, cluster);
    },
    async confirm() {
      let counts: LinkCounts[] = [];
      await eventually(cluster.time, RECONNECT_MS, async () => {
        counts = [...(await readCounts(closedLinks, cluster)).values()];
        return counts.every(hasFailedLookup);
      });
      const failed = counts.filter(hasFailedLookup).length;
      const evidence = `${failed} of ${counts.length} senders did not find their peer`;
      return counts.length === 0
        ? maskedBecause(evidence)
        : { confirmed: failed === counts.length, evidence };
    },
    async heal() {
      await ledger.lift(condition);
      return confirmCarrying(links, ledger);
    },
  };
}

const KINDS: Readonly<Record<string, Kind>> = {
  reset: {
    words: 'reset again and again',
    needs: 'reset',
    waitsMs: [50, 800],
    createActions: (aimed) => breakRepeatedly(RESET, aimed),
  },
  'half-open': {
    words: 'forgotten by the receivers, again and again',
    needs: 'half-open',
    waitsMs: [1000, 3000],
    createActions: (aimed) => breakRepeatedly(FORGET, aimed),
  },
  'slow-close': { words: 'closed slowly', needs: 'slow-close', createActions: delayCloses },
  names: { words: 'closed, and their names not found again', needs: 'names', createActions: hideNames },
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
    const waitsMs = Array.from({ length: WAITS_DRAWN }, () =>
      drawWhole(random, KINDS[kind].waitsMs ?? [0, 0]),
    );
    return { ...aimed, waitsMs, closeMs };
  },
  states: ['running', 'paused'],

  strike(nodes, { kind, parameters }, ledger) {
    const { words, createActions } = KINDS[kind];
    const links = linksAround(nodes, ledger.cluster.nodes);
    return {
      description: `connections to and from ${nodes.join(' ')} ${words}`,
      nodes,
      ...createActions({ ...parameters, links, ledger }),
    };
  },
});
