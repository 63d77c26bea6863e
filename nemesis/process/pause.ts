/**
 * Freezes nodes as by SIGSTOP. They wake up later as if no time had passed. With `past-lease`, a leader sleeps
 * until another was elected, longer than any correct lease lasts. Confirmed when the runtime says that the node is
 * paused and the node does not answer.
 */
import type { FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED_KINDS, drawNodes, NODES, resolveNodes } from '../common/aim.ts';
import {
  confirmAnswering,
  confirmEach,
  eventually,
  actOnEach,
  type Observation,
  addEvidence,
} from '../common/confirm.ts';
import { defineFamily, inState, namedPlan } from '../common/family.ts';
import { listPendingStarts } from '../common/outage.ts';

/** How long to wait for an answer from a paused node, about 100 times a normal answer. */
const SILENCE_MS = 250;
/** The longest wait for a new leader while the old one is paused. */
const ELECTION_MS = 5000;
const PAST_LEASE = 'past-lease';

/** Undefined for a node that has died meanwhile. */
async function isFrozen(node: NodeId, { cluster }: FaultLedger): Promise<Observation> {
  const state = await cluster.state(node);
  if (state === 'down') return undefined;
  return (
    state === 'paused' && (cluster.record !== undefined || !(await probeHealth(cluster, node, SILENCE_MS)))
  );
}

export const pause = defineFamily({
  name: 'pause',
  summary: 'freezes nodes as SIGSTOP does, and resumes them later',
  ...AIMED_KINDS,
  kinds: {
    ...AIMED_KINDS.kinds,
    [PAST_LEASE]:
      'freezes the leader until another node is elected, so that it resumes with an expired lease',
  },
  needs: ['pause'],
  withPeers: [PAST_LEASE],
  parameters: NODES,
  draw: (kind, nodes, random) => (kind === PAST_LEASE ? [] : drawNodes(kind, nodes, random)),

  takeAway: (nodes) => ({ family: 'pause', kind: 'minority', parameters: nodes }),

  async aim(plan, ledger) {
    const { cluster } = ledger;
    const pastLease = plan.kind === PAST_LEASE;
    const nodes = await resolveNodes(pastLease ? 'leader' : plan.kind, plan.parameters, ['running'], ledger);
    if (typeof nodes === 'string') return nodes;
    return {
      ...inState(nodes, `paused${pastLease ? ', until another leads' : ''}`, { stops: true, by: 'pause' }),
      named: namedPlan(plan, nodes),
      inject() {
        for (const node of nodes) ledger.strike(node);
        const freeze = (): Promise<void> =>
          actOnEach(nodes, ['running'], ledger, (node) => cluster.pause(node));
        const freezeWhenStarted = (): Promise<void> => {
          const starts = listPendingStarts(nodes, ledger);
          // The simulator injects faults so densely that another start may begin during the wait, so it checks again.
          const next = cluster.record === undefined ? freeze : freezeWhenStarted;
          return starts.length === 0 ? freeze() : Promise.all(starts).then(next);
        };
        return freezeWhenStarted();
      },
      confirm: () => confirmEach(nodes, 'frozen', (node) => isFrozen(node, ledger)),
      async heal() {
        const isReplaced = async (): Promise<boolean> => (await ledger.leader()) !== undefined;
        const replaced = pastLease && (await eventually(cluster.time, ELECTION_MS, isReplaced));
        await actOnEach(nodes, ['paused'], ledger, (node) => cluster.resume(node));
        for (const node of nodes) ledger.release(node);
        // A node that another fault killed meanwhile is restarted by that fault.
        const healed = await confirmAnswering(nodes, ledger);
        return replaced ? addEvidence(healed, 'another led when they woke up') : healed;
      },
    };
  },
});
