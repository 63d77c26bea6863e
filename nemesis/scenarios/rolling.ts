/**
 * Rolling restarts and upgrades: one node after another goes down and comes back, as under an operator or a
 * scheduler. An upgrade restarts nodes with another version, and at the end with their own again. So both versions
 * run side by side, with changes in both directions. An external system is only upgraded, because few can go back.
 */
import { z } from 'zod';
import type { Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { UPGRADE as SECOND_VERSION } from '../../harness/cluster/operator.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { NODES } from '../common/aim.ts';
import { perRun } from '../common/family.ts';
import { FLAP_CYCLES, drawFlapCycles } from '../common/flapping.ts';
import { ALIVE, createOutage } from '../common/outage.ts';
import { RestartRounds, type RestartPlan } from '../process/restart-rounds.ts';
import { defineScenario } from './scenario-kind.ts';

/** The harness's name for the version that the run began with (harness/run/cluster-nodes.ts). */
const CURRENT = 'current';

const RESTARTS = z.strictObject({ order: NODES, beats: FLAP_CYCLES });
const UPGRADE = RESTARTS.extend({ version: z.string() });

function drawRolling(nodes: readonly NodeId[], random: Random): z.infer<typeof RESTARTS> {
  return { order: random.shuffle(nodes), beats: drawFlapCycles(random) };
}

function restartInTurn(
  nodes: readonly NodeId[],
  words: string,
  plan: Omit<RestartPlan, 'groups'>,
  ledger: FaultLedger,
): Fault {
  const rounds = new RestartRounds({ groups: nodes.map((node) => [node]), ...plan }, ledger);
  return rounds.toFault({ description: `${nodes.join(', ')} ${words}`, effect: { stops: true }, nodes });
}

export const rollingRestart = defineScenario({
  summary: 'restarts the nodes one at a time',
  needs: ['kill'],
  parameters: RESTARTS,
  draw: drawRolling,

  begin: ({ order, beats }, ledger) =>
    Promise.resolve(restartInTurn(order, 'restarted one after another', { beats }, ledger)),
});

export const rollingUpgrade = defineScenario({
  summary:
    'restarts the nodes one at a time with another version; only node programs get their original version back',
  needs: ['kill', 'upgrade'],
  parameters: UPGRADE,
  draw: (nodes, random, version = CURRENT) => ({ ...drawRolling(nodes, random), version }),

  begin(draws, ledger) {
    const { versions = [], system } = ledger.cluster;
    if (system !== undefined && draws.version === CURRENT)
      return Promise.resolve(upgradePermanently(draws, ledger));
    if (versions.includes(draws.version)) return Promise.resolve(upgradeAndRevert(draws, ledger));
    return Promise.resolve(
      `there is no version ${draws.version} of the program; there are: ${versions.join(', ') || 'none'}`,
    );
  },
});

const upgradedNodes = perRun(() => new Set<NodeId>());

/** Each fault goes on where the previous one ended. */
function upgradePermanently({ order, beats }: z.infer<typeof RESTARTS>, ledger: FaultLedger): Fault | string {
  const upgraded = upgradedNodes(ledger);
  const remaining = order.filter((node) => !upgraded.has(node));
  if (remaining.length === 0) return 'all nodes are upgraded already';
  const restart = async (node: NodeId): Promise<void> => {
    await ledger.restart(node, SECOND_VERSION);
    upgraded.add(node);
  };
  return restartInTurn(remaining, 'upgraded one after another', { beats, restart }, ledger);
}

function upgradeAndRevert({ order, beats, version }: z.infer<typeof UPGRADE>, ledger: FaultLedger): Fault {
  const { cluster } = ledger;
  const upgraded = new Set<NodeId>();
  const outage = createOutage(ledger);
  const restart = async (node: NodeId): Promise<void> => {
    upgraded.add(node);
    await ledger.restart(node, version);
  };
  const revert = async (): Promise<void> => {
    // A node that another fault holds down is restarted by that fault, with the version that it has.
    for (const node of [...upgraded]) {
      await outage.begin([node], ALIVE, () => cluster.kill(node));
      await outage.end([node], () => ledger.restart(node, CURRENT));
      upgraded.delete(node);
    }
  };
  const words = `restarted one after another with the version ${version}`;
  return restartInTurn(order, words, { beats, restart, revert }, ledger);
}
