/**
 * The chains of crashes (crash-chain.ts), as kinds of `crash-point`, `kill` and `power`. They are not a family of their
 * own, because claims name families: a target that claims nothing under `power` must not get torn writes under another
 * name.
 */
import { z } from 'zod';
import { UsageError } from '../../harness/base/errors.ts';
import type { Random } from '../../harness/base/random.ts';
import type { Ability } from '../../harness/cluster/abilities.ts';
import type { Fault, FaultFamily } from '../../harness/cluster/fault.ts';
import type { MomentClass } from '../../harness/node/fault-state.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, SAME, drawAim, resolveNodes } from '../common/aim.ts';
import { defineFamily, listDefaultNeeds, namedPlan, type Range, withKinds } from '../common/family.ts';
import { CrashChain, EVERY_MOMENT, type CrashKind, type CrashTrigger } from './crash-chain.ts';

/** Short enough that messages from before the crash are still in transit, and that no peer misses the node. */
const BRIEFLY_MS: Range = [0, 10];
/** Time for a few more steps, but seldom for a time-out. */
const SOON_MS: Range = [10, 600];
/** Long enough for the others to go on without the node. */
const LONG_MS: Range = [300, 2500];
const ELECTION_MS = 3000;

/** Long enough for a node to give up on its peers and act alone. */
const ALONE_MS: Range = [2000, 3500];

/** A kill matters between two changes of files. A power failure matters once others rely on a write. */
const NEW_MOMENTS: Readonly<Record<CrashKind, readonly MomentClass[]>> = {
  killed: ['compaction', 'compaction', 'disk', 'disk', 'disk', 'send'],
  torn: ['compaction', 'disk', 'send', 'send', 'answer'],
};
/** About as many as a node needs to save a term, a snapshot and a log. */
const CATCH_UP_MOMENTS = 16;
const NEW_MOMENT_MS = 2500;
/** The chance that a moment stays new after a crash. The next crash there may meet another role, or another state. */
const SAME_MOMENT_AGAIN = 0.2;

const COMPACTION: CrashTrigger = { on: ['compaction'], patienceMs: 1500 };
/** Any step of a protocol. A node that has to die soon nearly always dies at the first step of its next request. */
const MID_PROTOCOL: CrashTrigger = { on: ['send', 'point', 'disk'], patienceMs: 1500, meanMs: 600 };

/** Picks a class of moments first, because a program has many types of message, which would crowd out its responses. */
function drawTrigger(random: Random): CrashTrigger {
  // A short fault must not spend all its time waiting for a moment that this program lacks.
  const patienceMs = random.pick([60, 200, 600]);
  return random.pick<CrashTrigger>([
    { on: ['answer'], patienceMs },
    { on: ['answer', 'point'], patienceMs },
    { on: ['send'], patienceMs },
    // A few moments later, the node is in the middle of a broadcast, or at the next step of the same work.
    { on: ['send', 'point', 'disk'], patienceMs, later: 1 + random.int(3) },
    { on: ['disk', 'compaction'], patienceMs },
    { on: ['role', 'compaction'], patienceMs, later: random.int(4) },
  ]);
}

/** Half of the chains begin at the leader, which does most of the work. */
async function crashFirst(
  chain: CrashChain,
  trigger = drawTrigger(chain.random),
): Promise<NodeId | undefined> {
  return chain.crashOne(await chain.candidates({ prefersLeader: chain.random.chance(0.5) }), trigger);
}

/** Each victim stays down until the next has died. */
async function crashInTurn(
  chain: CrashChain,
  first: NodeId | undefined,
  trigger: () => CrashTrigger,
): Promise<void> {
  let last = first;
  for (let more = 1 + chain.random.int(3); more > 0 && last !== undefined; more--) {
    const next = await chain.crashOne(chain.members, trigger());
    await chain.restart([last]);
    last = next;
  }
  if (last !== undefined) await chain.pause(LONG_MS);
}

interface Kind {
  /** The help text. Continues "crashes a node right after an event, and …". */
  readonly summary: string;
  /** Continues "a node dies at a moment, …" in the history. */
  readonly words: string;
  /** True if the chain kills other nodes than those at which it is aimed. */
  readonly spreads?: boolean;
  /** True if only a power failure makes the chain worth its time. */
  readonly needsPower?: boolean;
  readonly steps: (chain: CrashChain) => Promise<void>;
}

const KINDS = {
  'then-restart': {
    summary: 'restarts it within milliseconds',
    words: 'and is back within milliseconds',
    async steps(chain) {
      if ((await crashFirst(chain)) !== undefined) await chain.pause(BRIEFLY_MS);
    },
  },
  'then-others': {
    summary: 'crashes a majority or all of the other nodes with it',
    words: 'and a majority or all others die in the same instant',
    spreads: true,
    async steps(chain) {
      const { random } = chain;
      const victim = await crashFirst(chain);
      if (victim === undefined) return;
      const peers = random.shuffle(chain.members.filter((node) => node !== victim));
      const others = random.chance(0.5) ? peers : peers.slice(0, Math.ceil(peers.length / 2));
      await chain.takeDown(others);
      await chain.restart(others);
      // The victim may have the only copy of what it acknowledged.
      if (random.chance(0.5)) await chain.pause(LONG_MS);
    },
  },
  'then-recovery': {
    summary: 'crashes it once or twice more while it recovers',
    words: 'and once or twice more while it recovers',
    async steps(chain) {
      const victim = await crashFirst(chain);
      if (victim !== undefined) await chain.restart([victim], { crashes: 1 + chain.random.int(2) });
    },
  },
  'then-successor': {
    summary: 'crashes each next leader as it takes over; starts with the current leader, if any',
    words: 'the leader if there is one, and its successors die while they take over',
    spreads: true,
    async steps(chain) {
      const { random } = chain;
      const candidates = await chain.candidates({ prefersLeader: true });
      const leader = await chain.crashOne(candidates, drawTrigger(random));
      // From 0 to 28, and mostly small.
      const later = (): number => Math.floor(30 ** random.next()) - 1;
      await crashInTurn(chain, leader, () => ({ on: ['lead'], patienceMs: ELECTION_MS, later: later() }));
    },
  },
  'then-next': {
    summary: 'restarts it only after another node has crashed',
    words: 'and comes back when the next node has died',
    spreads: true,
    async steps(chain) {
      await crashInTurn(chain, await crashFirst(chain), () => drawTrigger(chain.random));
    },
  },
  'compaction-then-restart': {
    summary: 'restarts it immediately; prefers the moment after a file is replaced or removed',
    words: 'if possible when it has replaced or removed a file, and restarts at once',
    async steps(chain) {
      const { random } = chain;
      // A vote's file is replaced far more often than the snapshot, so the first such moment must not always be taken.
      const isImmediate = random.chance(0.5);
      const later = random.pick([0, 0, 1, 2, 8]);
      await crashFirst(chain, { ...COMPACTION, ...(isImmediate && { meanMs: 0 }), later });
    },
  },
  // Only the last survivor knows how things ended (Skeen, "Determining the Last Process to Fail", TOCS 1985).
  'then-all-in-turn': {
    summary: 'then crashes the other nodes in turn; the last one crashes seconds later and restarts last',
    words: 'the others follow, and the last survivor dies seconds later and returns last',
    spreads: true,
    async steps(chain) {
      const { random } = chain;
      const gap = (): Promise<void> => chain.pause(random.pick([BRIEFLY_MS, BRIEFLY_MS, SOON_MS]));
      // A survivor has most to decide when the leader dies first.
      const candidates = await chain.candidates({ prefersLeader: random.chance(0.8) });
      if ((await chain.crashOne(candidates, MID_PROTOCOL)) === undefined) return;
      const alive = random.shuffle(chain.members.filter((node) => !chain.down.includes(node)));
      const lastSurvivor = alive.splice(0, 1);
      for (const node of alive) {
        await gap();
        if (!chain.isOver) await chain.takeDown([node]);
      }
      const earlyVictims = random.shuffle(chain.down);
      await chain.pause(ALONE_MS);
      if (!chain.isOver) await chain.takeDown(lastSurvivor);
      for (const node of earlyVictims) {
        await chain.restart([node]);
        await gap();
      }
      await chain.pause(LONG_MS);
    },
  },
  // Each moment is used once, so the node soon survives the frequent ones and reaches the rare ones.
  'then-every-moment': {
    summary: 'restarts it immediately; repeats this for every other type of event',
    words: 'restarts at once, and does the same at each of its other moments',
    async steps(chain) {
      const { random } = chain;
      const victim = random.pick(await chain.candidates({ prefersLeader: random.chance(0.3) }));
      const patienceMs = random.pick([200, 600, 1500]);
      const except: string[] = [];
      for (;;) {
        const death = await chain.awaitCrash([victim], { on: EVERY_MOMENT, patienceMs, except });
        if (death === undefined) return;
        except.push(death.moment);
        await chain.restart([victim]);
      }
    },
  },
  // The types of event are few, so a run soon gets to the rare ones, such as each step of a checkpoint.
  'at-new-moment': {
    summary: 'restarts it immediately; waits for a type of event after which no node of this run has crashed',
    words: 'at which no node has died before, and restarts at once',
    async steps(chain) {
      const { random, usedMoments: except } = chain;
      const nodes = await chain.candidates();
      const on = [random.pick(NEW_MOMENTS[chain.crashKind])];
      const trigger = { patienceMs: NEW_MOMENT_MS, meanMs: 0, except };
      const death =
        (await chain.awaitCrash(nodes, { ...trigger, on })) ??
        (await chain.awaitCrash(nodes, { ...trigger, on: EVERY_MOMENT }));
      if (death !== undefined && !random.chance(SAME_MOMENT_AGAIN)) except.push(death.moment);
    },
  },
  // A node that catches up does what it also does at other times, but in another order and on other data.
  'catching-up': {
    summary:
      'restarts it immediately; waits until the node runs, and crashes it soon after it changes a file',
    words: 'soon after it has begun to change its files, and restarts at once',
    async steps(chain) {
      const later = chain.random.int(CATCH_UP_MOMENTS);
      const trigger = { on: ['disk', 'compaction'], patienceMs: 10_000, meanMs: 0, later } as const;
      await chain.awaitCrash(await chain.awaitCandidates(), trigger);
      await chain.restart(chain.down);
      // A second crash would mostly meet a node that has caught up.
      await chain.pause(ALONE_MS);
    },
  },
  'before-sync': {
    summary: 'restarts it immediately; the event is a message that leaves while a write is not synced',
    words: 'when a message has left before a write was synced, and restarts at once',
    needsPower: true,
    async steps(chain) {
      const meanMs = chain.random.pick([0, 0, 30]);
      await chain.awaitCrash(await chain.candidates(), { on: ['unsynced'], patienceMs: 10_000, meanMs });
    },
  },
} satisfies Record<string, Kind>;

type KindName = keyof typeof KINDS;

/** The kinds that a search in steps asks for. In other runs, they would mostly wait. */
export const STEP_KINDS = ['at-new-moment', 'catching-up'] as const;

/** Adds chains to a family, by default all without `needsPower`. With `torn`, nodes die as by a power failure. */
export function withChains(
  family: FaultFamily,
  { torn = false, only }: { readonly torn?: boolean; readonly only?: readonly KindName[] } = {},
): FaultFamily {
  const isAdded = ([name, { needsPower }]: [string, Kind]): boolean =>
    only === undefined ? !needsPower : only.includes(name as KindName);
  const added = new Map(Object.entries<Kind>(KINDS).filter(isAdded));
  const needs = [...new Set<Ability>([...listDefaultNeeds(family), 'crash-point'])];
  return withKinds(family, { ...defineChains(family.name, added, torn), needs });
}

function defineChains(name: string, kinds: ReadonlyMap<string, Kind>, torn: boolean): FaultFamily {
  const crashes = `${torn ? 'cuts the power of' : 'crashes'} a node right after an event such as a disk write`;
  const dies = `dies at a moment${torn ? ', with torn writes' : ''}`;
  return defineFamily({
    name,
    summary: '',
    kinds: Object.fromEntries([...kinds].map(([kind, { summary }]) => [kind, `${crashes}, and ${summary}`])),
    needs: [],
    /** The seed decides the moments and the pauses. */
    parameters: z.strictObject({ ...AIMED, seed: z.number() }),
    draw(kind, nodes, random, aim = 'all') {
      if (aim.startsWith(SAME) && kinds.get(kind)?.spreads === true)
        throw new UsageError(
          `the fault ${name}:${kind} also kills other nodes, so it cannot be limited to ${aim}; ` +
            'choose a kind such as then-restart',
        );
      return { ...drawAim(nodes, random, aim), seed: random.int(2 ** 30) };
    },

    async aim(plan, ledger): Promise<Fault | string> {
      const { aim, nodes: drawn, seed } = plan.parameters;
      const kind = kinds.get(plan.kind);
      if (kind === undefined) return `there is no chain ${plan.kind}`;
      // A node that is down now may be back while the fault lasts.
      const nodes = await resolveNodes(aim, drawn, ['running', 'paused', 'down'], ledger);
      if (typeof nodes === 'string') return nodes;
      const chain = new CrashChain({ nodes, seed: String(seed), torn, steps: kind.steps }, ledger);
      return chain.toFault({
        description: `one of ${nodes.toSorted().join(' ')} ${dies}, ${kind.words}`,
        effect: { stops: true },
        nodes,
        named: namedPlan(plan, nodes),
        conclude: () => chain.conclude(),
      });
    },
  });
}
