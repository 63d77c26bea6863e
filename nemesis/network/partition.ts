/** Cuts links between nodes, which then drop every message. Confirmed when pings on all cut links stay unanswered. */
import { z } from 'zod';
import { allLinks, type Link } from '../../harness/cluster/cluster.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { count, probeLinks } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { FAVOURITE_AIMS, aimProblem, drawNodes, parseNodeNames, resolveNodes } from '../common/aim.ts';
import { maskedBecause } from '../common/confirm.ts';
import {
  confirmByRecord,
  confirmCarrying,
  longestDelayMs,
  liveLinks,
  mayBeUnconnected,
} from '../common/links.ts';
import { defineFamily } from '../common/family.ts';
import { FLAP_CYCLES, drawFlapCycles, type FlapCycle } from '../common/flapping.ts';
import {
  bridge,
  cutLinkNames,
  describeLinks,
  halves,
  isolate,
  majoritiesRing,
  oneWay,
  findSides,
  split,
} from './partition-shapes.ts';
import { BackgroundLoop } from '../common/background-loop.ts';

/** How long a ping is waited for on a cut link, about 100 times a normal answer. */
const SILENCE_MS = 250;
/** Pings on each link, so that one arrives even where another fault loses some. */
const PINGS = 10;

const isolateFirst = (nodes: readonly NodeId[]): Link[] => isolate(nodes[0], nodes);

/** The links that each kind cuts, given the nodes in drawn order. */
const SHAPES: Readonly<Partial<Record<string, (nodes: readonly NodeId[], random: Random) => Link[]>>> = {
  halves,
  'random-halves': (nodes, random) => {
    const size = 1 + random.int(Math.max(1, nodes.length - 1));
    return split([nodes.slice(0, size), nodes.slice(size)]);
  },
  one: isolateFirst,
  ring: majoritiesRing,
  bridge,
  'one-way': oneWay,
};

/** Blocks only what the leader sends. This kind is used on request, and is never drawn at random. */
const MUTED_LEADER = 'muted-leader';

/** Kinds that cut off the leader, and how many nodes stay on its side. The other side is a majority. */
const LEADER_SIDE_PEERS: Readonly<Partial<Record<string, (nodes: number) => number>>> = {
  leader: () => 0,
  primary: () => 0,
  [MUTED_LEADER]: () => 0,
  'leader-minority': (nodes) => Math.max(0, Math.ceil(nodes / 2) - 2),
};

const FLAKY = 'flaky';

const LINK = z.strictObject({ from: z.string(), to: z.string() });
const FLAKY_PARAMETERS = z.strictObject({ links: z.array(LINK), beats: FLAP_CYCLES });
/** Links, or nodes in drawn order for kinds whose links depend on the leader. */
const PARAMETERS = z.union(
  [z.array(LINK), z.array(z.string())],
  'expected a list of links or a list of nodes',
);
type Links = z.infer<typeof LINK>[];
type DrawnCut = z.infer<typeof PARAMETERS | typeof FLAKY_PARAMETERS>;

const isLinks = (parameters: Links | NodeId[]): parameters is Links => typeof parameters[0] === 'object';

const isOneWay = (text: string): boolean => text.includes('>');

/**
 * Reads a kind that is spelled out. `n1-n2/n3-n4` cuts groups off from each other; nodes that are not named form
 * one more group. `n1>n2-n3/n2>n1` cuts one direction: nodes on the right do not hear those on the left.
 */
function explicitLinks(text: string, nodes: readonly NodeId[]): Link[] {
  const parts = text.split('/');
  const parseGroup = (group: string): NodeId[] => parseNodeNames(group, nodes);
  if (isOneWay(text)) {
    const cuts = parts.map((part) => part.split('>', 2).map(parseGroup));
    return allLinks(nodes).filter(({ from, to }) =>
      cuts.some(([senders, receivers]) => senders.includes(from) && receivers.includes(to)),
    );
  }
  const groups = parts.map(parseGroup);
  const rest = nodes.filter((node) => !groups.flat().includes(node));
  return split(rest.length === 0 ? groups : [...groups, rest]);
}

/** True for a node spec such as `minority`, but not for a list of node names, which is one side of a partition. */
function isSpec(text: string, nodes: readonly NodeId[]): boolean {
  if (aimProblem(text, nodes) !== undefined) return false;
  return parseNodeNames(text, nodes).some((name) => !nodes.includes(name));
}

const CUTS_NOTHING = 'the partition cuts no link; specify groups of nodes, such as n1-n2/n3';

function explicitProblem(text: string, nodes: readonly NodeId[]): string | undefined {
  if (text === MUTED_LEADER) return undefined;
  if (isSpec(text, nodes)) return text === 'all' ? CUTS_NOTHING : undefined;
  const parts = text.split('/');
  if (isOneWay(text) && !parts.every((part) => part.split('>').length === 2))
    return 'a partition cannot mix one-way links and groups: if one part has the form "a>b", all parts must';
  const named = text.split(/[/>]/).flatMap((group) => parseNodeNames(group, nodes));
  const unknown = named.find((node) => !nodes.includes(node));
  if (unknown !== undefined) return `there is no node "${unknown}"; the nodes are ${nodes.join(' ')}`;
  const twice = isOneWay(text) ? undefined : named.find((node, index) => named.indexOf(node) !== index);
  if (twice !== undefined) return `node ${twice} is in two groups of the partition; list each node only once`;
  return explicitLinks(text, nodes).length === 0 ? CUTS_NOTHING : undefined;
}

async function resolveLinks(kind: string, drawn: DrawnCut, ledger: FaultLedger): Promise<Links | string> {
  if ('beats' in drawn) return drawn.links;
  if (isLinks(drawn)) return drawn;
  const { nodes } = ledger.cluster;
  const countPeers = LEADER_SIDE_PEERS[kind];
  const cutsOffLeader = countPeers !== undefined;
  // For any other kind, an empty list is a shape without links, as on a cluster of one node.
  if (!cutsOffLeader && drawn.length === 0) return [];
  const struck = await resolveNodes(cutsOffLeader ? 'leader' : kind, drawn, ['running', 'paused'], ledger);
  if (typeof struck === 'string') return struck;
  const others = nodes.filter((node) => !struck.includes(node));
  others.sort((a, b) => drawn.indexOf(a) - drawn.indexOf(b));
  if (kind === MUTED_LEADER) return others.map((to) => ({ from: struck[0], to }));
  const peers = cutsOffLeader ? countPeers(nodes.length) : 0;
  return split([[...struck, ...others.slice(0, peers)], others.slice(peers)]);
}

/** Waits longer where other faults delay messages, and skips links that would be unconnected anyway. */
export async function confirmSilence(links: readonly Link[], ledger: FaultLedger): Promise<Confirmation> {
  const conditions = ledger.conditions();
  const live = liveLinks(links, ledger);
  if (live.length === 0) return maskedBecause('no cut link had both its ends alive');
  const cut = live.filter((link) => !mayBeUnconnected(link, conditions));
  if (cut.length === 0) return maskedBecause('no cut link would have been connected without the cut');
  const { record } = ledger.cluster;
  if (record !== undefined) return confirmByRecord(cut, 'cut', (link) => record.readLink(link).isCut);
  const waitMs = SILENCE_MS + Math.max(...cut.map((link) => longestDelayMs(link, conditions)));
  const probes = await probeLinks(ledger.cluster, cut, waitMs, PINGS);
  const silent = count(probes, 'silent');
  const evidence = `${silent} of ${cut.length} cut links silent`;
  // A node that does not answer tells us nothing about its links.
  if (count(probes, 'unasked') === cut.length) return maskedBecause(`${evidence}: nobody answered`);
  return { confirmed: count(probes, 'heard') === 0, evidence };
}

export function cutOff(links: readonly Link[], ledger: FaultLedger): Fault {
  const sides = findSides(links, ledger.cluster.nodes);
  return {
    description: describeLinks(links, ledger.cluster.nodes),
    nodes: [...new Set(links.map(({ to }) => to))],
    ...(sides === undefined ? { effect: { links: cutLinkNames(links) } } : { sides, effect: { sides } }),
    inject: () => ledger.cut(links),
    confirm: () => confirmSilence(links, ledger),
    async heal() {
      await ledger.uncut(links);
      return confirmCarrying(links, ledger);
    },
  };
}

/**
 * A cut that is repeatedly made and healed. In the gaps, a protocol starts work that it cannot finish. Confirmed by one
 * cut that is seen to begin and to end.
 */
export function flappingCut(
  links: readonly Link[],
  cycles: readonly FlapCycle[],
  ledger: FaultLedger,
): Fault {
  const cut = cutOff(links, ledger);
  let cycle = 0;
  const loop = new BackgroundLoop(ledger.cluster.time, async ({ pause }) => {
    const { onMs, offMs } = cycles[cycle++ % cycles.length];
    await ledger.cut(links);
    await pause(onMs);
    await ledger.uncut(links);
    await pause(offMs);
  });
  return {
    description: `${cut.description}, again and again`,
    nodes: cut.nodes,
    effect: { ...cut.effect, flaps: true },
    inject: () => loop.start(),
    confirm: () =>
      loop.between(async () => {
        if (loop.failure !== undefined) return loop.failure;
        await cut.inject();
        const begun = await cut.confirm();
        const ended = await cut.heal();
        if (!begun.confirmed) return begun;
        return { ...ended, evidence: `${begun.evidence}, and then ${ended.evidence}` };
      }),
    async heal() {
      await loop.stop();
      return cut.heal();
    },
  };
}

export const partition = defineFamily<DrawnCut>({
  name: 'partition',
  summary: 'partitions the network: silently blocks all traffic between some nodes',
  kinds: {
    halves: 'splits the cluster into two halves',
    'random-halves': 'splits the cluster into two groups of random size',
    one: 'isolates one node from all other nodes',
    ring: 'cuts links so that every node reaches a majority, but each a different one',
    bridge: 'splits the cluster into two halves, except for one node that reaches both',
    'one-way': 'blocks traffic from one half of the cluster to the other, in one direction only',
    leader: 'isolates the leader from all other nodes',
    'leader-minority': 'cuts off a minority that includes the leader from the majority',
    [FLAKY]: 'repeatedly isolates one node or splits the cluster in half, for about a second each time',
  },
  explicit: {
    form:
      'groups such as n1-n2/n3-n4-n5, one-way cuts such as n1>n2-n3/n4>n1, a node selector such as minority; ' +
      `or the kind ${MUTED_LEADER}, which blocks only what the leader sends`,
    problem: explicitProblem,
  },
  favourites: FAVOURITE_AIMS,
  needs: ['cut'],
  parameters: (kind) => (kind === FLAKY ? FLAKY_PARAMETERS : PARAMETERS),

  draw(kind, nodes, random) {
    if (kind === FLAKY) {
      const shape = random.chance(0.5) ? isolateFirst : halves;
      return { links: shape(random.shuffle(nodes)), beats: drawFlapCycles(random) };
    }
    // The name of a node takes precedence over a kind that is spelled the same.
    if (nodes.includes(kind)) return explicitLinks(kind, nodes);
    const countPeers = LEADER_SIDE_PEERS[kind];
    // The leader is not known yet, so only the order in which nodes join its side is drawn.
    if (countPeers !== undefined) return countPeers(nodes.length) === 0 ? [] : random.shuffle(nodes);
    const shape = SHAPES[kind];
    if (shape !== undefined) return shape(random.shuffle(nodes), random);
    return isSpec(kind, nodes) ? drawNodes(kind, nodes, random) : explicitLinks(kind, nodes);
  },

  takeAway(nodes, others) {
    const links: Links = split([nodes, others]);
    return { family: 'partition', kind: 'halves', parameters: links };
  },

  async aim(plan, ledger) {
    const { kind, parameters } = plan;
    const links = await resolveLinks(kind, parameters, ledger);
    if (typeof links === 'string') return links;
    if (links.length === 0) return `${kind} cuts nothing among ${ledger.cluster.nodes.length} nodes`;
    if ('beats' in parameters) return flappingCut(links, parameters.beats, ledger);
    const fault = { ...cutOff(links, ledger), named: { ...plan, parameters: links } };
    return kind === MUTED_LEADER ? { ...fault, nodes: [links[0].from] } : fault;
  },
});
