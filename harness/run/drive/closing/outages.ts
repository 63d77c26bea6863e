/** Describes the outages that the audit finds, for its entry in the history. */
import { defined } from '../../../base/json.ts';
import { describeErrorMessage, errorText } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { Outage } from '../../../history/recovery.ts';
import { type Tally, toKeyId } from '../../../history/service/tally.ts';
import type { NodeId } from '../../../node/program.ts';
import { findVictims } from '../faults.ts';
import type { LiveRun } from '../live-run.ts';
import { UNRECORDED_INDEX } from '../threads.ts';
import type { UnreadKey } from './final.ts';
import { type Unmet, findServingNode } from './retries.ts';

export interface Damage {
  readonly outages: readonly Outage[];
  /** The keys that may be stuck too, because the audit has not tried them. */
  readonly untried: readonly UnreadKey['key'][];
}

export const NO_DAMAGE: Damage = { outages: [], untried: [] };

export function describeUnmet({ service }: LiveRun, unmet: Unmet): Damage {
  const outages = new Map<Tally, Outage>();
  const untried: UnreadKey['key'][] = [];
  for (const [{ activity, tally, node, invoke }, failure] of unmet) {
    const atNode = node === undefined ? undefined : activity.nodes.get(node);
    // If a node has served no key since the faults, it gets one outage in place of an outage for each key.
    if (atNode?.served !== undefined && atNode.served.time < service.faults.healedNs) {
      if (failure !== undefined)
        outages.set(atNode, { ...describeFailure(failure, atNode), ...defined({ node }) });
    } else if (failure === undefined) untried.push(invoke.key);
    else outages.set(tally, { ...describeFailure(failure, tally), ...defined({ node, key: invoke.key }) });
  }
  return { outages: [...outages.values()], untried };
}

export function describeUnread(
  run: LiveRun,
  unread: readonly UnreadKey[],
  nodes: readonly NodeId[],
  sinceNs: number,
): Damage {
  const outages = unread.flatMap(({ key, failure }): Outage[] => {
    const activity = failure && run.service.findActivity(failure);
    if (failure === undefined || activity === undefined || failure.time < sinceNs) return [];
    const tally = activity.keys.get(toKeyId(key));
    // The error at the node that should serve says more than a follower's refusal, unless it predates the retries.
    const servingNode = findServingNode(run, activity, nodes);
    const nodeTally = servingNode === undefined ? undefined : tally?.nodes.get(servingNode);
    const atServingNode = nodeTally?.failing?.latest.completion;
    const quoted = atServingNode !== undefined && atServingNode.time >= sinceNs ? atServingNode : failure;
    return [{ ...describeFailure(quoted, tally), ...defined({ key }), isUnread: true }];
  });
  return {
    outages,
    untried: unread.flatMap(({ key, failure }) => ((failure?.time ?? 0) < sinceNs ? [key] : [])),
  };
}

/**
 * Adds to each outage when its node last served, and when a fault then hit that node. The latest success on any of the
 * node's failing keys counts: clients move on from key to key, so an older key's last success would blame an earlier
 * fault. The result is sorted by the first failure.
 */
export function dateOutages({ nemesis }: LiveRun, outages: readonly Outage[]): Outage[] {
  const dated = [...Map.groupBy(outages, ({ node }) => node).values()].flatMap((nodeOutages) => {
    const servedNs = nodeOutages.reduce((latest, outage) => Math.max(latest, outage.servedNs ?? 0), 0);
    return nodeOutages.map((outage): Outage => {
      const { node, failedNs } = outage;
      const hit = nemesis.records.findLast(
        (fault) =>
          fault.start <= failedNs &&
          (fault.end ?? Infinity) >= servedNs &&
          node !== undefined &&
          findVictims(fault, []).includes(node),
      );
      return { ...outage, ...(servedNs > 0 && { servedNs }), ...defined({ hitNs: hit?.start }) };
    });
  });
  // A key that was failing while its node still served other keys comes last.
  const rank = ({ servedNs = 0, failedNs }: Outage): number =>
    failedNs < servedNs ? Number.MAX_VALUE : failedNs;
  return dated.sort((a, b) => rank(a) - rank(b));
}

/** The outage began with the first failure that had the same message as the latest failure. */
function describeFailure(latest: Operation, tally: Tally | undefined): Outage {
  const first = tally?.failing?.firstByMessage.get(describeErrorMessage(latest)) ?? latest;
  return {
    f: latest.f,
    error: errorText(latest.error ?? null),
    failedNs: first.time,
    ...defined({ servedNs: tally?.served?.time }),
    ...(first.index !== UNRECORDED_INDEX && { operation: first.index }),
  };
}
