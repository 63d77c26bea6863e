/**
 * The kinds of the family `clients` that test idempotency: a request arrives and its answer is dropped, delayed or cut,
 * or a request arrives twice. Proxies between the clients and an outside system bring them about.
 *
 * The harness cannot speak the system's protocol, so it sends no probe. The clients' own traffic confirms a fault: the
 * proxies count what they have struck, and the fault is masked if no request came by.
 */
import { z } from 'zod';
import type { ClientTrouble, TroubleTally } from '../../harness/cluster/access.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { plural } from '../../harness/base/words.ts';
import { AIMED, drawAim } from '../common/aim.ts';
import { maskedBecause } from '../common/confirm.ts';
import { defineNodeFamily, drawWhole, type Range } from '../common/family.ts';

/** Low enough for most retries to be answered, and for handshakes to get through. */
const PERCENT: Range = [20, 50];
/** From less than most drivers wait, to more than an operation may take by default. */
const DELAY_MS: Range = [200, 4000];

function describe({ kind, nodes, share, delayMs }: ClientTrouble): string {
  const [names, percent] = [nodes.join(' '), `${Math.round(100 * share)}%`];
  if (kind === 'cut-off') return `clients cut off from ${names}`;
  if (kind === 'twice') return `${percent} of the requests to ${names} arrive twice`;
  const fate = { drop: 'dropped', delay: `delayed by ${delayMs} ms`, cut: 'cut by a reset' }[kind];
  return `${percent} of the responses of ${names} ${fate}`;
}

function confirmationOf({ kind }: ClientTrouble, { requests, struck, obstacle }: TroubleTally): Confirmation {
  const of = `${struck} of ${plural(requests, 'request')}`;
  const evidence = {
    'cut-off': `${plural(struck, 'connection')} of clients stalled`,
    drop: `${of} arrived and had the response dropped`,
    delay: `${of} arrived and had the response delayed`,
    cut: `${of} arrived and had the response cut`,
    twice: `${of} arrived twice and got two responses`,
  }[kind];
  if (obstacle !== undefined) return { confirmed: false, evidence: `${evidence}; ${obstacle}` };
  return struck > 0 ? { confirmed: true, evidence } : maskedBecause(evidence);
}

/** Returns a sentence if the cluster has no proxies for clients. */
export function byProxies(asked: ClientTrouble, { cluster }: FaultLedger): Fault | string {
  const { entries = [], troubles } = cluster.system ?? {};
  if (troubles === undefined)
    return 'this fault needs a proxy between clients and nodes, and this cluster has none';
  // Clients may enter a stack by a service that is no node, and so cannot be aimed at.
  const fronts = entries.filter((entry) => !cluster.nodes.includes(entry));
  const trouble = { ...asked, nodes: [...asked.nodes, ...fronts] };
  return {
    description: describe(trouble),
    nodes: asked.nodes,
    inject() {
      troubles.begin(trouble);
      return Promise.resolve();
    },
    confirm: () =>
      Promise.resolve(maskedBecause('the proxies count the affected requests until the fault ends')),
    conclude: async () => confirmationOf(trouble, await troubles.end(trouble)),
    async heal() {
      await troubles.end(trouble);
      return { confirmed: true, evidence: 'the proxies have released all connections that the fault held' };
    },
  };
}

export const lostAnswers = defineNodeFamily({
  name: 'clients',
  summary: '',
  kinds: {
    drop: "delivers a client's request but drops the response (external systems only)",
    delay: "delivers a client's request but delays the response (external systems only)",
    cut: "delivers a client's request but resets the connection before or during the response (external systems only)",
    twice:
      'delivers a plain HTTP request twice (external systems only; injected only if you specify clients:twice)',
  },
  needs: [],
  parameters: z.strictObject({
    ...AIMED,
    share: z.number().min(0).max(1),
    delayMs: z.number().min(0).exactOptional(),
  }),
  draw: (kind, nodes, random, aim = 'all') => ({
    ...drawAim(nodes, random, aim),
    share: drawWhole(random, PERCENT) / 100,
    ...(kind === 'delay' && { delayMs: drawWhole(random, DELAY_MS) }),
  }),
  // A node that comes back during the fault suffers it too.
  states: ['running', 'paused', 'down'],
  strike: (nodes, { kind, parameters: { share, delayMs = 0 } }, ledger) =>
    byProxies({ kind: kind as ClientTrouble['kind'], nodes, share, delayMs }, ledger),
});
