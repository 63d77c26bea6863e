/**
 * Takes one instance of an application off the network, as happens to a phone, while its clients go on. The fault
 * outlasts the default heartbeats: MQTT gives up a connection after 90 s, Hocuspocus after 30 or 60 s, and Socket.IO
 * after 45 s. The kinds differ in what the device notices, and in what becomes of the bytes that it has sent.
 */
import { plural } from '../../harness/base/words.ts';
import type { Application } from '../../harness/cluster/application.ts';
import type { Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { confirmAnswering, maskedBecause, confirmedIf } from '../common/confirm.ts';
import { defineFamily, inState } from '../common/family.ts';
import { ALIVE, createOutage } from '../common/outage.ts';
import { isolate } from '../network/partition-shapes.ts';
import { cutOff } from '../network/partition.ts';
import { CANDIDATES, findCandidates } from './aim.ts';

type Actions = Pick<Fault, 'inject' | 'confirm' | 'conclude' | 'heal'>;

function refuseConnections(node: NodeId, application: Application): Actions {
  let end = (): Promise<number> => Promise.resolve(0);
  return {
    async inject() {
      end = await application.turnAway(node);
    },
    confirm: () => Promise.resolve(maskedBecause('the proxies count the connections until the fault ends')),
    async conclude() {
      const count = await end();
      return confirmedIf(count > 0, plural(count, 'broken connection'));
    },
    async heal() {
      await end();
      return { confirmed: true, evidence: 'the proxies accept its connections again' };
    },
  };
}

function cutOffSilently(kind: string, node: NodeId, application: Application, ledger: FaultLedger): Actions {
  const cut = cutOff(isolate(node, ledger.cluster.nodes), ledger);
  const outage = createOutage(ledger);
  return {
    inject: () => cut.inject(),
    confirm: () => cut.confirm(),
    async heal() {
      if (kind !== 'silent') await application.resetConnections(node);
      if (kind !== 'restart') return cut.heal();
      await outage.begin([node], ALIVE, () => ledger.cluster.kill(node));
      // The network comes back first, because a start may wait for the server.
      await cut.heal();
      await outage.end([node]);
      return confirmAnswering([node], ledger);
    },
  };
}

const STATES: Readonly<Record<string, string>> = {
  silent: 'offline',
  reset: 'offline, and then disconnected',
  refused: 'offline, with connections refused',
  restart: 'offline, and then restarted',
};

export const offline = defineFamily({
  name: 'offline',
  summary: 'takes an instance of an application off the network for 100 to 130 s, like a phone',
  kinds: {
    silent: 'cuts the device off in silence; connections that neither end gives up go on afterwards',
    reset: 'cuts the device off in silence, and then breaks its connections, as a new address does',
    refused: 'breaks each connection of the device at once, so that it retries and backs off',
    restart: 'cuts the device off in silence, and kills it before the network comes back',
  },
  ...CANDIDATES,
  needs: {
    silent: ['statements', 'cut'],
    reset: ['statements', 'cut'],
    refused: ['statements'],
    restart: ['statements', 'cut', 'kill'],
  },
  lastsMs: [100_000, 130_000],

  aim({ kind, parameters }, ledger) {
    // A worker is an instance too, but not a device.
    const devices = parameters.nodes.filter((node) => ledger.cluster.system?.entries.includes(node));
    const found = findCandidates('instances', devices, ledger);
    if (typeof found === 'string') return Promise.resolve(found);
    const [node] = found.nodes;
    const { application } = found;
    const actions =
      kind === 'refused'
        ? refuseConnections(node, application)
        : cutOffSilently(kind, node, application, ledger);
    return Promise.resolve({ ...inState([node], STATES[kind]), ...actions });
  },
});
