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
import {
  confirmByRecord,
  confirmCarrying,
  eventually,
  eventuallySeen,
  maskedBecause,
  openLinks,
  promptLinks,
  observableLinks,
  type Observation,
} from '../common/confirm.ts';
import { defineNodeFamily, drawWhole, mapValues, perRun, type Range } from '../common/family.ts';
import { isInOutage } from '../common/outage.ts';

/**
 * How long the counts are observed. A sender gives up on a silent connection after a few seconds
 * (harness/node/network/peer-connection.ts).
 */
const SHOWN_MS = 8000;
/** How long a link may take to connect again. */
const REDIALLED_MS = 3000;
/** How long to keep closing connections until a receiver misses a close. */
const LINGERS_MS = 4000;
const REDIAL_MS = 60;
/** This many observations in a row must show the missed close. */
const SHOWN_TIMES = 2;
/** Number of waits that are drawn. The list repeats. */
const WAITS = 8;

const PARAMETERS = z.strictObject({
  ...AIMED,
  /** Milliseconds between two breaks, for kinds that repeat. */
  waitsMs: z.array(z.number()).min(1),
  /** Milliseconds that a close takes to reach the other end. */
  closeMs: z.number(),
});
type ConnectionParameters = z.infer<typeof PARAMETERS>;

/** One kind: what it does, and how to confirm it. */
interface Method {
  readonly words: string;
  readonly needs: Ability;
  readonly waitsMs: Range;
  readonly make: (links: readonly Link[], parameters: ConnectionParameters, ledger: FaultLedger) => Actions;
}

/** A node's counters for its connections with one peer. */
type PeerConnections = NonNullable<Awaited<ReturnType<typeof probeConnections>>>[NodeId];

/** Why a connection ended, from the sender's view. */
type ConnectionEnd = keyof PeerConnections['out']['ended'];

type Actions = Pick<Fault, 'inject' | 'confirm' | 'heal'>;

type LinkCounts = Pick<PeerConnections, 'out' | 'in'>;

/** The counts of each link whose two ends both answer. */
async function readCounts(links: readonly Link[], cluster: Cluster): Promise<Map<Link, LinkCounts>> {
  const nodes = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
  const found = await Promise.all(
    nodes.map(async (node) => [node, await probeConnections(cluster, node, ANSWER_MS)] as const),
  );
  const known = new Map(found);
  return new Map(
    links.flatMap((link): [Link, LinkCounts][] => {
      const out = known.get(link.from)?.[link.to]?.out;
      const back = known.get(link.to)?.[link.from]?.in;
      return out === undefined || back === undefined ? [] : [[link, { out, in: back }]];
    }),
  );
}

/**
 * For each run, the links whose connections a fault keeps breaking. The ledger tracks only lasting conditions, so these
 * links are tracked here.
 */
const brokenLinks = perRun(() => new Set<readonly Link[]>());

/** Whether another fault may end a connection of this link before its sender gives up on it. */
function isEndedByOthers(link: Link, own: readonly Link[], ledger: FaultLedger): boolean {
  const isStruck = (links: readonly Link[]): boolean =>
    links !== own && links.some((other) => linkName(other) === linkName(link));
  return (
    effectOf('links', link, ledger.conditions()).corrupt !== undefined ||
    [...brokenLinks(ledger)].some(isStruck)
  );
}

/** Observes the counts until every open link shows the fault. */
async function watch(
  links: readonly Link[],
  ledger: FaultLedger,
  words: string,
  shows: (now: LinkCounts, before: LinkCounts) => boolean,
): Promise<Confirmation> {
  const { cluster } = ledger;
  const before = await readCounts(openLinks(links, ledger), cluster);
  let left = [...before.keys()];
  const lost = new Set<Link>();
  await eventually(cluster.time, SHOWN_MS, async () => {
    const now = await readCounts(left, cluster);
    left = left.filter((link) => {
      const [then, since] = [before.get(link), now.get(link)];
      // A restarted node counts from 0 again.
      if (isInOutage(link.from, ledger) || isInOutage(link.to, ledger)) lost.add(link);
      // If another fault ends the connections, they may end in another way.
      if (isEndedByOthers(link, links, ledger)) lost.add(link);
      return then === undefined || since === undefined || !shows(since, then);
    });
    return left.length === 0;
  });
  // A link that another fault has cut meanwhile shows nothing, and a slowed node may answer too late.
  const open = new Set(promptLinks(openLinks(links, ledger), ledger).filter((link) => !lost.has(link)));
  const seen = before.size - left.length;
  const evidence = `${seen} of ${before.size} links ${words}`;
  if (before.size === 0 || (seen === 0 && left.every((link) => !open.has(link))))
    return maskedBecause(`${evidence}: other faults hold them`);
  return { confirmed: left.every((link) => !open.has(link)), evidence };
}

/** Breaks all connections, again and again. */
function breakRepeatedly(
  how: 'reset' | 'forget',
  words: string,
  ends: readonly ConnectionEnd[],
): Method['make'] {
  const countEnds = ({ out }: LinkCounts): number => ends.reduce((sum, end) => sum + out.ended[end], 0);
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
        // The record is read at once, which is before the loop's first step.
        return record === undefined
          ? loop.start()
          : ledger.cluster.links.reset(links).then(() => loop.start());
      },
      async confirm() {
        if (record !== undefined) {
          const wasReset = (link: Link): boolean => record.readLink(link).resets !== resetsBefore.get(link);
          return confirmByRecord(links, 'reset', wasReset);
        }
        const seen = await watch(links, ledger, words, (now, before) => countEnds(now) > countEnds(before));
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

/** Asks the senders to close these connections in the normal way. */
async function hangUpAll(links: readonly Link[], cluster: Cluster): Promise<void> {
  await Promise.all(links.map((link) => hangUp(cluster, link, ANSWER_MS)));
}

/**
 * Whether the receiver misses a close: it still counts an old connection beside the current one. Closes repeatedly,
 * because damage or a reset may have ended the connection first. Looks repeatedly, because the close may only be in
 * transit. Undefined when the two ends do not answer.
 */
function lingers(link: Link, cluster: Cluster): Promise<Observation> {
  let shown = 0;
  return eventuallySeen(cluster.time, LINGERS_MS, async () => {
    if (shown === 0) await hangUp(cluster, link, ANSWER_MS);
    await cluster.time.sleep(REDIAL_MS);
    const counts = (await readCounts([link], cluster)).get(link);
    shown = counts !== undefined && counts.in.open > 1 ? shown + 1 : 0;
    return counts === undefined ? undefined : shown >= SHOWN_TIMES;
  });
}

/** Confirmed when receivers miss the end of a connection, on every link that no other fault hides. */
async function confirmLingering(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const open = openLinks(links, ledger);
  const sights = await Promise.all(open.map((link) => lingers(link, ledger.cluster)));
  const lingering = sights.filter((sight) => sight === true).length;
  const known = sights.filter((sight) => sight !== undefined).length;
  const evidence = `${lingering} of ${known} receivers know nothing of the end of a connection`;
  const left = open.filter((_, index) => sights[index] !== true);
  const against = await observableLinks(left, ledger);
  if (lingering + against.length === 0) return maskedBecause(`${evidence}: other faults hold the rest`);
  return { confirmed: against.length === 0, evidence };
}

/**
 * Confirmed when every receiver knows just one connection in the end. Links whose close another fault delays are
 * left out.
 */
async function confirmEnded(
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
  await eventually(cluster.time, closeMs + REDIALLED_MS, async () =>
    [...(await readCounts(open, cluster)).values()].every((counts) => counts.in.open <= 1),
  );
  const before = await readCounts(open, cluster);
  await hangUpAll([...before.keys()], cluster);
  let now = before;
  const isBack = (link: Link): boolean =>
    (now.get(link)?.in.opened ?? Infinity) > (before.get(link)?.in.opened ?? 0);
  await eventually(cluster.time, REDIALLED_MS, async () => {
    now = await readCounts([...before.keys()], cluster);
    return [...before.keys()].every(isBack);
  });
  const lingering = [...now.values()].filter((counts) => counts.in.open > 1).length;
  const evidence = `${lingering} of ${now.size} receivers know nothing of the end of a connection`;
  return now.size === 0 ? maskedBecause(evidence) : { confirmed: lingering === 0, evidence };
}

const METHODS: Readonly<Record<string, Method>> = {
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
        confirm: () => confirmLingering(links, ledger),
        async heal() {
          await ledger.lift(condition);
          return confirmEnded(links, closeMs, ledger);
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
          await eventually(cluster.time, REDIALLED_MS, async () => {
            const counts = [...(await readCounts(before, cluster)).values()];
            [lost, known] = [counts.filter(isLost).length, counts.length];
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
  needs: mapValues(METHODS, ({ needs }) => [needs]),
  parameters: PARAMETERS,
  draw(kind, nodes, random, aim) {
    const aimed = drawAim(nodes, random, aim);
    const closeMs = drawWhole(random, CLOSE_MS);
    const waitsMs = Array.from({ length: WAITS }, () => drawWhole(random, METHODS[kind].waitsMs));
    return { ...aimed, waitsMs, closeMs };
  },
  states: ['running', 'paused'],

  strike(nodes, { kind, parameters }, ledger) {
    const method = METHODS[kind];
    const links = linksAround(nodes, ledger.cluster.nodes);
    return {
      description: `connections to and from ${nodes.join(' ')} ${method.words}`,
      nodes,
      ...method.make(links, parameters, ledger),
    };
  },
});
