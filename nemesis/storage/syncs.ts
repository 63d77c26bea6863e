/**
 * The kinds of `disk` for external systems: the syncs of an unmodified program are slow, stuck or fail. Such a node
 * still answers its peers, so it can stay leader while it commits nothing.
 *
 * The fault is confirmed by the syncs that it has affected, and is recorded only for the nodes that made one.
 */
import { z } from 'zod';
import { settleAll } from '../../harness/base/settle.ts';
import { plural } from '../../harness/base/words.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { CallRule, Interception } from '../../harness/cluster/file-calls.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, drawAimAtLeader, findVictims } from '../common/aim.ts';
import {
  confirmAnswering,
  createDistrustMark,
  combineConfirmations,
  maskedBecause,
} from '../common/confirm.ts';
import { defineFamily, inState, namedPlan } from '../common/family.ts';
import { ANY_ERROR } from './file-locks.ts';

const SLOW = 'slow-sync';
/** From a busy disk to one that outlasts the usual timeouts of elections. */
const DELAYS_MS = [30, 100, 300, 1500];

type SyncRule = Exclude<CallRule, { effect: 'trap' }>;

const VERBS = { delay: 'delayed', hold: 'held', fail: 'failed' };

function describe(rule: SyncRule): string {
  if (rule.effect === 'delay') return `slow to sync by ${rule.delayMs} ms`;
  return rule.effect === 'hold' ? 'stuck in every sync' : 'failing to sync (EIO)';
}

function disturbSyncs(nodes: readonly NodeId[], rule: SyncRule, ledger: FaultLedger): Fault {
  const interceptions = new Map<NodeId, Interception>();
  // Even with syncs that are only slow, a node that another fault restarts may not come up in time. But only a
  // failed sync can end a node, so a slow or stuck leader is still found as the leader.
  const distrust = createDistrustMark(nodes, ledger, { mayBeDown: rule.effect === 'fail' });
  const observe = async ([node, interception]: [NodeId, Interception]): Promise<Confirmation> => {
    const { count, file } = await interception.met();
    if (count === 0) return maskedBecause(`${node} began no sync`);
    const last = file === '' ? '' : ` (${file})`;
    return { confirmed: true, evidence: `${plural(count, 'sync')} of ${node} ${VERBS[rule.effect]}${last}` };
  };
  const confirm = async (): Promise<Confirmation> =>
    combineConfirmations(await Promise.all([...interceptions].map(observe)));
  const end = (): Promise<void> =>
    settleAll([...interceptions.values()].map((interception) => interception.end()));
  return {
    ...inState(nodes, describe(rule)),
    // After a failed sync, a program cannot know what is on the disk. It is right to exit, in any words.
    ...(rule.effect === 'fail' && { errors: ANY_ERROR }),
    async inject() {
      distrust.set();
      await settleAll(
        nodes.map(async (node) => {
          interceptions.set(node, await ledger.cluster.fileCalls.intercept(node, rule));
        }),
      );
    },
    confirm,
    async conclude() {
      // This first look throws if strace has ended early, which can be detected only while the rule is active.
      await confirm();
      // Ends the rules before counting. A sync that failed after the count would leave its node's exit unexplained.
      await end();
      const seen = await Promise.all([...interceptions].map(observe));
      const affected = new Set([...interceptions.keys()].filter((_, index) => seen[index].confirmed));
      if (affected.size === 0)
        return { ...combineConfirmations(seen), ...(rule.effect === 'fail' && { errors: [] }) };
      return { ...combineConfirmations(seen), nodes: nodes.filter((node) => affected.has(node)) };
    },
    async heal() {
      await end();
      distrust.clear();
      return confirmAnswering(nodes, ledger, 'answering, with their syncs released');
    },
  };
}

export const syncFaults = defineFamily<{ aim: string; nodes: readonly NodeId[]; delayMs?: number }>({
  name: 'disk',
  summary: '',
  kinds: {
    [SLOW]: 'delays every sync of an external system',
    'stuck-sync': 'holds every sync of an external system until the fault ends',
    'sync-error': 'makes every sync of an external system fail (EIO)',
  },
  needs: { [SLOW]: ['sync-delay'], 'stuck-sync': ['sync-delay'], 'sync-error': ['sync-error'] },
  parameters: (kind) =>
    kind === SLOW ? z.strictObject({ ...AIMED, delayMs: z.number().positive() }) : z.strictObject(AIMED),
  draw: (kind, nodes, random, aim) => ({
    ...drawAimAtLeader(nodes, random, aim),
    ...(kind === SLOW && { delayMs: random.pick(DELAYS_MS) }),
  }),

  async aim(plan, ledger) {
    const nodes = await findVictims(plan.parameters, ledger);
    if (typeof nodes === 'string') return nodes;
    const { delayMs } = plan.parameters;
    const effect = plan.kind === 'stuck-sync' ? 'hold' : 'fail';
    const rule: SyncRule = delayMs === undefined ? { effect } : { effect: 'delay', delayMs };
    return { ...disturbSyncs(nodes, rule, ledger), named: namedPlan(plan, nodes) };
  },
});
