/**
 * The kinds of `clients` that test idempotency: a proxy drops, delays or cuts the response to a request that has
 * arrived, or delivers a request twice. The harness cannot speak the system's protocol, so it sends no probe. The
 * proxies count the affected requests, and the fault is masked if there were none.
 */
import { z } from 'zod';
import type { ClientTrouble, TroubleTally } from '../../harness/cluster/access.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import { plural } from '../../harness/base/words.ts';
import { AIMED, drawAim } from '../common/aim.ts';
import { maskedBecause, confirmedIf } from '../common/confirm.ts';
import { defineNodeFamily, drawWhole, type Range, percent } from '../common/family.ts';

/** Low enough for most retries to be answered, and for handshakes to get through. */
const PERCENT: Range = [20, 50];
/** From less than most drivers wait, to more than an operation may take by default. */
const DELAY_MS: Range = [200, 4000];

function describe({ kind, nodes, share, delayMs }: ClientTrouble): string {
  const names = nodes.join(' ');
  if (kind === 'cut-off') return `clients cut off from ${names}`;
  if (kind === 'twice') return `${percent(share)} of the requests to ${names} arrive twice`;
  const fate = { drop: 'dropped', delay: `delayed by ${delayMs} ms`, cut: 'cut by a reset' }[kind];
  return `${percent(share)} of the responses of ${names} ${fate}`;
}

function confirmFromTally(
  { kind }: ClientTrouble,
  { requests, struck, obstacle }: TroubleTally,
): Confirmation {
  const affected = `${struck} of ${plural(requests, 'request')}`;
  const evidence = {
    'cut-off': `${plural(struck, 'connection')} of clients stalled`,
    drop: `${affected} arrived and had the response dropped`,
    delay: `${affected} arrived and had the response delayed`,
    cut: `${affected} arrived and had the response cut`,
    twice: `${affected} arrived twice and got two responses`,
  }[kind];
  if (obstacle !== undefined) return { confirmed: false, evidence: `${evidence}; ${obstacle}` };
  return confirmedIf(struck > 0, evidence);
}

export function createProxyFault(requested: ClientTrouble, { cluster }: FaultLedger): Fault | string {
  const { entries = [], troubles } = cluster.system ?? {};
  if (troubles === undefined)
    return 'this fault needs a proxy between clients and nodes, and this cluster has none';
  // Clients may enter through a service that is not a node. A fault cannot name it, so it is always included.
  const gateways = entries.filter((entry) => !cluster.nodes.includes(entry));
  const trouble = { ...requested, nodes: [...requested.nodes, ...gateways] };
  return {
    description: describe(trouble),
    nodes: requested.nodes,
    inject() {
      troubles.begin(trouble);
      return Promise.resolve();
    },
    confirm: () =>
      Promise.resolve(maskedBecause('the proxies count the affected requests until the fault ends')),
    conclude: async () => confirmFromTally(trouble, await troubles.end(trouble)),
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
    createProxyFault({ kind: kind as ClientTrouble['kind'], nodes, share, delayMs }, ledger),
});
