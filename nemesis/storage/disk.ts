/**
 * Makes disks full, failing or slow. Confirmed by the nodes: each writes a small file and reports the result. A
 * program may end itself over a failed write, because after a failed fsync it cannot know what is on the disk. So a
 * node that was running and is now down confirms the fault as well; it is restarted when the fault heals. The
 * kinds that disturb the syncs of external systems are in syncs.ts.
 */
import { z } from 'zod';
import type { DiskTrouble } from '../../harness/cluster/cluster.ts';
import { effectOf, type Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeDisk } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { AIMED, AIMING, drawAim } from '../common/aim.ts';
import {
  confirmHealed,
  createDistrustMark,
  maskedBecause,
  mayFailToReadFiles,
  otherConditions,
} from '../common/confirm.ts';
import { defineNodeFamily, drawWhole, withKinds, drawShare, percent } from '../common/family.ts';
import { isInOutage } from '../common/outage.ts';
import { syncFaults } from './syncs.ts';

const ANSWER_MS = 3000;
/**
 * How many probes look for an error. At the lowest error rate, failing reads escape 10 probes once in ten cases. So a
 * second attempt to confirm uses 62, which they escape once in a million.
 */
const TRIES = { first: 10, afterMiss: 62 };
/** All of these must succeed. At the lowest error rate, a disk that still fails passes them once in 100 cases. */
const HEALED_PROBES = 20;
/** This many probes must all be slow, because a single one can be slow on any disk. */
const SLOW_PROBES = 3;
/** Disk operations in one probe. A probe that fails has done at least one. */
const PROBE_STEPS = 3;

const drawFailing = (random: Random): number => drawShare(random, [0.2, 1]);

const TROUBLE = z.strictObject({
  full: z.boolean().exactOptional(),
  failing: z.number().exactOptional(),
  failingOn: z.array(z.enum(['read', 'write', 'sync'])).exactOptional(),
  slowMs: z.number().exactOptional(),
});

const DRAWS: Readonly<Record<string, (random: Random) => z.infer<typeof TROUBLE>>> = {
  full: () => ({ full: true }),
  failing: (random) => ({ failing: drawFailing(random) }),
  'failing-reads': (random) => ({ failing: drawFailing(random), failingOn: ['read'] }),
  'failing-writes': (random) => ({ failing: drawFailing(random), failingOn: ['write'] }),
  'failing-syncs': (random) => ({ failing: drawFailing(random), failingOn: ['sync'] }),
  slow: (random) => ({ slowMs: drawWhole(random, [20, 200]) }),
};

/** `died`: this fault crashed the node. `masked`: another fault hides the result. */
type DiskState = 'died' | 'faulty' | 'healthy' | 'masked';

/** What the result of a probe is predicted from. */
interface Expected {
  readonly ledger: FaultLedger;
  readonly trouble: DiskTrouble;
  /** `others` and this fault's condition, even after healing, when probes check that its delay is gone. */
  readonly conditions: readonly Condition[];
  readonly others: readonly Condition[];
}

async function observeDisk(node: NodeId, expected: Expected, tries: number): Promise<DiskState> {
  const state = await probeForTrouble(node, expected, tries);
  // An error of another fault hides the error of this one.
  return state === 'healthy' && mayFailToReadFiles(node, expected.others) ? 'masked' : state;
}

async function probeForTrouble(node: NodeId, expected: Expected, tries: number): Promise<DiskState> {
  const { trouble, ledger } = expected;
  if (trouble.slowMs !== undefined) {
    if (await isSlow(node, expected)) return 'faulty';
    return (await ledger.cluster.state(node)) === 'running' ? 'healthy' : 'masked';
  }
  for (let tried = 0; tried < tries; tried++) {
    const probe = await probeDisk(ledger.cluster, node, ANSWER_MS);
    if (probe === undefined) return explainSilence(node, ledger);
    if (listErrorCodes(trouble).some((code) => probe.error?.includes(code))) return 'faulty';
  }
  return 'healthy';
}

async function explainSilence(node: NodeId, ledger: FaultLedger): Promise<DiskState> {
  const state = await ledger.cluster.state(node);
  return state === 'down' && !isInOutage(node, ledger) ? 'died' : 'masked';
}

/** Whether the node's disk is as slow as all active conditions predict. */
async function isSlow(node: NodeId, { ledger, conditions }: Expected): Promise<boolean> {
  // A slow node also delays each answer of its disk.
  const stepMs = (effectOf('disks', node, conditions).slowMs ?? 0) + effectOf('pace', node, conditions);
  const timeoutMs = ANSWER_MS + 2 * PROBE_STEPS * stepMs;
  for (let tried = 0; tried < SLOW_PROBES; tried++) {
    const probe = await probeDisk(ledger.cluster, node, timeoutMs);
    if (probe === undefined) return false;
    const stepsDone = probe.error === undefined ? PROBE_STEPS : 1;
    if (probe.ms < stepsDone * stepMs) return false;
  }
  return true;
}

/** Whether the node writes to its disk without errors, and faster than this fault would allow. */
async function isHealed(node: NodeId, expected: Expected): Promise<boolean> {
  // A disk that fails now and then can pass a single probe.
  const tries = expected.trouble.failing === undefined ? 1 : HEALED_PROBES;
  for (let tried = 0; tried < tries; tried++) {
    const probe = await probeDisk(expected.ledger.cluster, node, ANSWER_MS);
    if (probe?.written !== true) return false;
  }
  return expected.trouble.slowMs === undefined || !(await isSlow(node, expected));
}

async function confirmTrouble(
  nodes: readonly NodeId[],
  expected: Expected,
  tries: number,
): Promise<Confirmation> {
  const states = await Promise.all(nodes.map((node) => observeDisk(node, expected, tries)));
  const count = (which: DiskState): number => states.filter((state) => state === which).length;
  const found = `${count('faulty')} of ${nodes.length} nodes found their disk ${describe(expected.trouble)}`;
  const evidence = `${found}, ${count('died')} died of it`;
  if (count('masked') === nodes.length) return maskedBecause(`${evidence}; other faults have taken the rest`);
  return { confirmed: count('healthy') === 0, evidence };
}

function listErrorCodes({ full, failing }: DiskTrouble): string[] {
  return [...(full === true ? ['ENOSPC'] : []), ...(failing === undefined ? [] : ['EIO'])];
}

function describe({ full, failing, failingOn, slowMs }: DiskTrouble): string {
  if (full === true) return 'full';
  if (failing !== undefined) {
    const what = failingOn === undefined ? '' : ` to ${failingOn.join(' and ')}`;
    return `failing${what} ${percent(failing)} of the time`;
  }
  return `slow by ${slowMs} ms`;
}

const diskTroubles = defineNodeFamily({
  name: 'disk',
  summary: 'makes the disks of some nodes full, slow or faulty; nodes that crash are restarted later',
  kinds: {
    full: 'makes disk writes fail because no space is left (ENOSPC)',
    failing: 'makes some disk operations fail (EIO); data that they should have written is lost',
    slow: 'delays every disk read and sync',
    'failing-reads': 'makes some disk reads fail (EIO)',
    'failing-writes': 'makes some disk writes fail (EIO); their data is lost',
    'failing-syncs':
      'makes some fsync calls fail (EIO); the unsynced data is lost even if a later fsync succeeds',
  },
  aimed: AIMING,
  needs: {
    full: ['disk-full'],
    failing: ['disk-failing'],
    slow: ['disk-slow'],
    'failing-reads': ['disk-failing'],
    'failing-writes': ['disk-failing'],
    'failing-syncs': ['disk-failing'],
  },
  parameters: z.strictObject({ ...AIMED, trouble: TROUBLE }),
  draw: (kind, nodes, random, aim) => ({ ...drawAim(nodes, random, aim), trouble: DRAWS[kind](random) }),
  states: ['running'],

  strike(nodes, { parameters }, ledger) {
    const { trouble } = parameters;
    const condition: Condition = { of: 'disks', nodes, trouble };
    const expect = (): Expected => {
      const others = otherConditions(condition, ledger);
      return { ledger, trouble, conditions: [...others, condition], others };
    };
    const canCrash = trouble.slowMs === undefined;
    const distrust = canCrash ? createDistrustMark(nodes, ledger, { mayBeDown: true }) : undefined;
    let tries = TRIES.first;
    return {
      description: `disk of ${nodes.join(' ')} ${describe(trouble)}`,
      nodes,
      errors: listErrorCodes(trouble),
      async inject() {
        distrust?.set();
        await ledger.impose(condition);
      },
      async confirm() {
        const seen = await confirmTrouble(nodes, expect(), tries);
        const isRefuted = !seen.confirmed && seen.masked !== true;
        if (isRefuted && trouble.failing !== undefined) tries = TRIES.afterMiss;
        return seen;
      },
      async heal() {
        await ledger.lift(condition);
        distrust?.clear();
        return confirmHealed(nodes, 'write to their disk again', ledger, (node) => isHealed(node, expect()));
      },
    };
  },
});

export const disk = withKinds(diskTroubles, syncFaults);
