/**
 * Cuts clients off from some nodes: requests and answers are lost, while the nodes still hear each other. A leader
 * that no client can reach stays leader, because the other nodes find it healthy. Confirmed by a client's request,
 * which is lost, and a probe of the harness, which is answered.
 *
 * The clients of an outside system have connections of their own. Proxies cut them off, and bring about the further
 * kinds of this family (lost-answers.ts).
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
  observationOf,
  type Observation,
} from '../common/confirm.ts';
import { defineNodeFamily, withKinds } from '../common/family.ts';
import { byProxies, lostAnswers } from './lost-answers.ts';

/** Client timeout, about 100 times a normal answer. */
const SILENCE_MS = 300;
/** Client timeout for a slow node, as a multiple of the time that the node takes to answer. */
const PATIENCE = 3;
/** How long a busy node has to show the fault. */
const SHOWN_MS = 2000;

async function reaches(node: NodeId, ledger: FaultLedger, timeoutMs: number): Promise<boolean> {
  return (await ledger.callAsClient(node, '_/health', {}, timeoutMs)).kind === 'answer';
}

/** True if the node answers the harness but not clients; undefined if it answers neither. */
async function isUnreachable(node: NodeId, ledger: FaultLedger): Promise<Observation> {
  const { cluster } = ledger;
  const asked = cluster.time.now();
  if (!(await probeHealth(cluster, node, ANSWER_MS))) return undefined;
  const tookMs = (cluster.time.now() - asked) / NANOS_PER_MS;
  // A slow node needs a longer timeout, or its clients would get no answer in any case.
  return !(await reaches(node, ledger, Math.max(SILENCE_MS, PATIENCE * tookMs)));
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
        observationOf(node, ledger, () =>
          eventuallySeen(cluster.time, SHOWN_MS, () => isUnreachable(node, ledger)),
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
      : byProxies({ kind: 'cut-off', nodes, share: 1, delayMs: 0 }, ledger),
});

export const clients: FaultFamily = {
  ...withKinds(cutOff, lostAnswers),
  kinds: { ...lostAnswers.kinds, ...cutOff.kinds },
  aimed: AIMING,
  needs: Object.fromEntries(Object.keys(lostAnswers.kinds).map((kind) => [kind, ['client-proxy']])),
  uses: ['client-proxy'],
  // `twice` fails a correct system that never promised to recognize a repeated request. A cut-off loses no answer, so
  // it must not earn the pass of a test that asks for lost answers.
  onRequest: (abilities) => (abilities.has('client-proxy') ? ['twice', ...Object.keys(cutOff.kinds)] : []),
};
