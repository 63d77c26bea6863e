/**
 * Faults between an application's instances and its databases, at the points of the protocol where drivers and retries
 * go wrong. Resets at random moments rarely hit those, so a proxy finds them (harness/databases/statements).
 *
 * The proxy counts the statements that it has affected, and the fault is masked if there were none. A statement that
 * may be a read confirms `commit` only if the application sends no plain writes, and uses only functions or scripts.
 */
import { z } from 'zod';
import { eventually } from '../../harness/base/polling.ts';
import { plural } from '../../harness/base/words.ts';
import type { StatementTally, StatementTrouble } from '../../harness/cluster/application.ts';
import type { Confirmation } from '../../harness/cluster/fault.ts';
import { AIMED, AIMING, drawAim } from '../common/aim.ts';
import { maskedBecause } from '../common/confirm.ts';
import { type Range, defineFamily, drawWhole } from '../common/family.ts';
import { findCandidates } from './aim.ts';

type Kind = StatementTrouble['kind'];

/** Only some statements are delayed, because a race needs one request to overtake another. */
const PERCENT: Range = [15, 50];
const DELAY_MS: Range = [20, 150];
/** The proxy drops this many replies to each type of commit, because the first ones may not be followed by a retry. */
const LOST_REPLIES = 4;
/** An application that connects on demand may not have connected yet when an early fault ends. */
const FIRST_CONNECTION = { withinMs: 3000, everyMs: 100 };
/** On a busy machine, the planned time may pass before the commits and their retries. The fault waits for them. */
const OPEN_TRANSACTION = { withinMs: 5000, everyMs: 50 };
/** The fault waits at most this many times its length for further retries, so that a short run has other faults too. */
const EXTENSION_FACTOR = 4;

const KINDS: Readonly<Record<Kind, Readonly<Record<'does' | 'state' | 'counts', string>>>> = {
  delay: {
    does: 'delays some statements, so that concurrent requests interleave',
    state: 'statements delayed',
    counts: 'delayed statement',
  },
  idle: {
    does: 'breaks connections while they are idle',
    state: 'idle connections broken',
    counts: 'broken connection',
  },
  reply: {
    does: 'breaks connections in the middle of a reply',
    state: 'replies cut in the middle',
    counts: 'broken connection',
  },
  transaction: {
    does: 'breaks connections inside a transaction, before its next statement arrives',
    state: 'connections broken inside transactions',
    counts: 'broken connection',
  },
  commit: {
    does: 'breaks connections after a commit or a single write has taken effect, before its reply',
    state: 'replies to commits lost',
    counts: 'broken connection',
  },
};

function confirm(kind: Kind, { affected, doubtful = 0, hasWrites, wasUsed }: StatementTally): Confirmation {
  const evidence = plural(affected + doubtful, KINDS[kind].counts);
  if (affected > 0 || (doubtful > 0 && hasWrites !== true)) return { confirmed: true, evidence };
  if (doubtful > 0) return maskedBecause(`${evidence}, but only after statements that may be reads`);
  if (wasUsed) return maskedBecause(`${evidence}, because no occasion came`);
  const remedy = 'make the application connect to the address that it is given for its database';
  return {
    confirmed: false,
    evidence: `no instance has connected through the proxy that injects faults: ${remedy}`,
  };
}

export const statements = defineFamily({
  name: 'statements',
  summary:
    'delays the statements of an application, or breaks its connections to its databases at chosen moments',
  kinds: Object.fromEntries(Object.entries(KINDS).map(([kind, { does }]) => [kind, does])),
  aimed: AIMING,
  needs: ['statements'],
  parameters: z.strictObject({ ...AIMED, share: z.number().min(0).max(1), delayMs: z.number().min(0) }),
  draw: (kind, nodes, random, aim = 'all') => ({
    ...drawAim(nodes, random, aim),
    share: drawWhole(random, PERCENT) / 100,
    delayMs: kind === 'delay' ? drawWhole(random, DELAY_MS) : 0,
  }),

  aim({ kind: name, parameters: { nodes: candidates, share, delayMs } }, ledger) {
    const found = findCandidates('instances', candidates, ledger);
    if (typeof found === 'string') return Promise.resolve(found);
    const kind = name as Kind;
    const nodes = found.nodes.toSorted();
    const turns = kind === 'commit' ? LOST_REPLIES : 1;
    let end = (): Promise<StatementTally> => Promise.resolve({ affected: 0, wasUsed: true });
    const { time } = ledger.cluster;
    let injectedAt = 0;
    let armedAt = 0;
    return Promise.resolve({
      description: `${KINDS[kind].state} at ${nodes.join(' ')}`,
      nodes,
      async inject() {
        injectedAt = time.now();
        end = await found.application.disturb({ kind, from: nodes, share, delayMs, turns });
        armedAt = time.now();
      },
      confirm: () =>
        Promise.resolve(maskedBecause('the proxies count the affected statements until the fault ends')),
      async conclude() {
        // The fault is extended by the time that the proxies took to read their catalogs.
        const plannedEnd = time.now();
        const earliestEnd = plannedEnd + armedAt - injectedAt;
        const latestRetryEnd = plannedEnd + EXTENSION_FACTOR * (plannedEnd - injectedAt);
        const isDone = async (): Promise<boolean> =>
          time.now() >= earliestEnd && !(await found.application.awaitsCommit(time.now() < latestRetryEnd));
        // A node that another fault has stopped would keep its transactions open.
        if (kind === 'commit' && ledger.healthy().length === ledger.members().length)
          await eventually(isDone, OPEN_TRANSACTION);
        const tally = await end();
        // `end` can be called repeatedly, and each call returns the current tally.
        await eventually(async () => (await end()).wasUsed, FIRST_CONNECTION);
        return confirm(kind, { ...tally, wasUsed: (await end()).wasUsed });
      },
      async heal() {
        await end();
        return { confirmed: true, evidence: 'the proxies pass all statements again' };
      },
    });
  },
});
