/**
 * Cuts clients off from some nodes, while the nodes still hear each other. So a leader that no client can reach stays
 * leader. Confirmed when a client's request is lost and the harness's probe is answered.
 *
 * For an external system, proxies cut the clients off, and inject the other kinds of this family (lost-answers.ts).
 */
import type { Fault, FaultFamily, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { UsageError } from '../../harness/base/errors.ts';
import { AIMED_KINDS, AIMING, drawNodes, NODES } from '../common/aim.ts';
import {
  confirmEach,
  confirmHealed,
  eventuallySeen,
  observeNode,
  type Observation,
} from '../common/confirm.ts';
import { defineNodeFamily, withKinds } from '../common/family.ts';
import { createProxyFault, lostAnswers } from './lost-answers.ts';

/** Client timeout, about 100 times a normal answer. */
const SILENCE_MS = 300;
/** Client timeout for a slow node, as a multiple of the time that the node takes to answer. */
const SLOW_TIMEOUT_FACTOR = 3;
/** How long a busy node has to show the fault. */
const CONFIRM_MS = 2000;

async function reaches(node: NodeId, ledger: FaultLedger, timeoutMs: number): Promise<boolean> {
  return (await ledger.callAsClient(node, '_/health', {}, timeoutMs)).kind === 'answer';
}

/** True if the node answers the harness but not clients; undefined if it answers neither. */
async function isUnreachable(node: NodeId, ledger: FaultLedger): Promise<Observation> {
  const { cluster } = ledger;
  const asked = cluster.time.now();
  if (!(await probeHealth(cluster, node, ANSWER_MS))) return undefined;
  const tookMs = (cluster.time.now() - asked) / NANOS_PER_MS;
  return !(await reaches(node, ledger, Math.max(SILENCE_MS, SLOW_TIMEOUT_FACTOR * tookMs)));
}

function cutClientsOff(nodes: readonly NodeId[], ledger: FaultLedger): Fault {
  const { cluster } = ledger;
  // The ledger identifies a cut by its array object, so each fault needs its own copy.
  const cut = [...nodes];
  return {
    description: `clients cut off from ${nodes.join(' ')}`,
    nodes,
    inject() {
      ledger.cutClients(cut);
      return Promise.resolve();
    },
    confirm: () =>
      confirmEach(nodes, 'answering, but not to clients', (node) =>
        observeNode(node, ledger, () =>
          eventuallySeen(cluster.time, CONFIRM_MS, () => isUnreachable(node, ledger)),
        ),
      ),
    heal() {
      ledger.freeClients(cut);
      return confirmHealed(nodes, 'answering clients', ledger, (node) => reaches(node, ledger, ANSWER_MS));
    },
  };
}

const cutOff = defineNodeFamily({
  name: 'clients',
  summary:
    'cuts clients off from some nodes, while nodes still reach each other; ' +
    'on an external system, can also drop or delay responses',
  ...AIMED_KINDS,
  needs: [],
  parameters: NODES,
  draw(kind, nodes, random, aim) {
    if (aim === undefined) return drawNodes(kind, nodes, random);
    throw new UsageError(`the fault clients:${kind} already selects its nodes; remove "@${aim}"`);
  },
  states: ['running'],
  strike: (nodes, _, ledger) =>
    ledger.cluster.system === undefined
      ? cutClientsOff(nodes, ledger)
      : createProxyFault({ kind: 'cut-off', nodes, share: 1, delayMs: 0 }, ledger),
});

export const clients: FaultFamily = {
  ...withKinds(cutOff, lostAnswers),
  kinds: { ...lostAnswers.kinds, ...cutOff.kinds },
  aimed: AIMING,
  needs: Object.fromEntries(Object.keys(lostAnswers.kinds).map((kind) => [kind, ['client-proxy']])),
  uses: ['client-proxy'],
  // `twice` fails a correct system that does not claim to recognize repeated requests. A cut-off loses no response, so
  // it must not count for a test that asks for lost responses.
  onRequest: (abilities) => (abilities.has('client-proxy') ? ['twice', ...Object.keys(cutOff.kinds)] : []),
};
