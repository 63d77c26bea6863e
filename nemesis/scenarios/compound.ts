/** Scenarios that combine faults of other families. */
import { z } from 'zod';
import type {
  Confirmation,
  Fault,
  FaultEffect,
  FaultFamily,
  FaultLedger,
} from '../../harness/cluster/fault.ts';
import { settleAll } from '../../harness/base/settle.ts';
import type { Json } from '../../harness/base/json.ts';
import { allLinks } from '../../harness/cluster/cluster.ts';
import { NODES } from '../common/aim.ts';
import { clients } from '../network/clients.ts';
import { combineConfirmations } from '../common/confirm.ts';
import { drawWhole, drawShare } from '../common/family.ts';
import { FLAP_CYCLES, drawFlapCycles } from '../common/flapping.ts';
import { drawHunt, HUNT, hunt, LEADER_HUNT } from './hunt.ts';
import { packets } from '../network/packets.ts';
import { flappingCut } from '../network/partition.ts';
import { power } from '../process/power.ts';
import { slowLink } from '../network/slow-link.ts';
import { slowNode } from '../process/slow-node.ts';
import { defineScenario } from './scenario-kind.ts';

/** A fault of another family. Its parameters name the nodes, so a kind such as `minority` selects none. */
interface Part {
  readonly family: FaultFamily;
  readonly kind: string;
  readonly parameters: Json;
}

/** The parts begin in order, are confirmed together, and end in the opposite order. */
async function combineFaults(parts: readonly Part[], ledger: FaultLedger): Promise<Fault | string> {
  const faults: Fault[] = [];
  for (const { family, kind, parameters } of parts) {
    const fault = await family.aim({ family: family.name, kind, parameters }, ledger);
    if (typeof fault === 'string') return fault;
    faults.push(fault);
  }
  return {
    description: faults.map(({ description }) => description).join('; '),
    effect: combineEffects(faults),
    nodes: [...new Set(faults.flatMap(({ nodes }) => nodes))],
    async inject() {
      for (const fault of faults) await fault.inject();
    },
    confirm: async () => combineConfirmations(await Promise.all(faults.map((fault) => fault.confirm()))),
    heal: () => healAll(faults.toReversed()),
  };
}

function combineEffects(faults: readonly Fault[]): FaultEffect {
  if (faults.length === 1) return faults[0].effect ?? {};
  return faults.some(({ effect }) => effect?.stops) ? { stops: true } : {};
}

/** Heals the faults one at a time, even after one has failed to heal. `settleAll` then throws the first error. */
async function healAll(faults: readonly Fault[]): Promise<Confirmation> {
  const healed: Confirmation[] = [];
  const healings: Promise<void>[] = [];
  for (const fault of faults) {
    const healing = fault.heal().then((confirmation) => void healed.push(confirmation));
    healings.push(healing);
    await healing.catch(() => undefined);
  }
  await settleAll(healings);
  return combineConfirmations(healed);
}

export const datacentreLoss = defineScenario({
  summary:
    'cuts the power of half of the nodes; client requests to those nodes time out instead of being rejected',
  needs: ['power'],
  parameters: z.strictObject({ away: NODES }),
  draw: (nodes, random) => ({ away: random.shuffle(nodes).slice(0, Math.floor(nodes.length / 2)) }),

  async begin({ away }, ledger) {
    if (away.length === 0) return 'there is only one node, and half of it is none';
    const parts = [clients, power].map((family) => ({ family, kind: 'minority', parameters: away }));
    return combineFaults(parts, ledger);
  },
});

export const grayFailure = defineScenario({
  summary: 'slows down one node, and drops or delays some of the messages that it sends and receives',
  needs: ['slow-node', 'loss', 'delay'],
  parameters: z.strictObject({ node: z.string(), busyMs: z.number(), lost: z.number(), delayMs: z.number() }),

  draw: (nodes, random) => ({
    node: random.pick(nodes),
    busyMs: drawWhole(random, [3, 12]),
    lost: drawShare(random, [0.1, 0.4]),
    delayMs: drawWhole(random, [200, 400]),
  }),

  begin({ node, busyMs, lost, delayMs }, ledger) {
    const nodes = [node];
    const onlyLoss = { lost, doubled: 0, late: 0, byMs: 0, corrupt: 0, rate: 0 };
    const parts: Part[] = [
      { family: slowNode, kind: 'one', parameters: { busyMs, nodes } },
      { family: packets, kind: 'loss', parameters: { aim: node, nodes, ...onlyLoss } },
      { family: slowLink, kind: 'one', parameters: { delayMs, nodes } },
    ];
    return combineFaults(parts, ledger);
  },
});

export const flappingLink = defineScenario({
  summary: 'repeatedly cuts and restores the network link between two nodes',
  needs: ['cut'],
  parameters: z.strictObject({ pair: NODES, beats: FLAP_CYCLES }),
  draw: (nodes, random) => ({ pair: random.shuffle(nodes).slice(0, 2), beats: drawFlapCycles(random) }),

  begin({ pair, beats }, ledger) {
    if (pair.length < 2) return Promise.resolve('one node has no link');
    return Promise.resolve(flappingCut(allLinks(pair.slice(0, 2)), beats, ledger));
  },
});

export const powerCut = defineScenario({
  summary: 'cuts the power of all nodes at the same time',
  needs: ['power'],
  parameters: z.strictObject({ nodes: NODES }),
  draw: (nodes) => ({ nodes }),
  begin: (_, ledger) =>
    combineFaults([{ family: power, kind: 'all', parameters: ledger.cluster.nodes }], ledger),
});

export const leaderHunt = defineScenario({
  summary: 'kills, isolates or pauses each new leader soon after its election',
  needs: LEADER_HUNT.needs,
  parameters: HUNT,
  draw: (nodes, random) => drawHunt(LEADER_HUNT, nodes, random),
  begin: (drawn, ledger) => hunt(drawn, LEADER_HUNT.words, ledger),
});
