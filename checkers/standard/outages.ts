/** Explains what the recovery audit found: the nodes or keys, their error, and the fault after which it began. */
import { canonical, type Json } from '../../harness/base/json.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { capitalized, formatCount, formatList, spanWords } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { type FaultSpan, faultSpans } from '../../harness/history/faults.ts';
import type { Lane } from '../../harness/history/figure.ts';
import type { History } from '../../harness/history/operation.ts';
import { type AuditResult, type Outage, type Marked, groupOutages } from '../../harness/history/recovery.ts';
import { showKey } from '../../harness/history/words.ts';

const KEYS_NAMED_MAX = 5;
/** The headline has only a few lines, and must still get to the fault after which the outage began. */
const ERROR_MAX = 100;
/** A node with fewer successes may only have been a short-lived leader, which need not serve again. */
const SERVED_BEFORE_MIN = 10;

export type Finding = {
  readonly valid: false | 'unknown';
  readonly problem: Problem & { readonly sentence: string };
};

/** At most one finding, since one bug causes many outages. */
export function explainAudit(audit: Marked<AuditResult>, history: History): Finding[] {
  const { outages, unread } = audit.value;
  if (outages.length > 0)
    return [{ valid: false, problem: explainOutages(groupOutages(outages), audit, faultSpans(history)) }];
  if (unread.length === 0) return [];
  const keys = describeKeys(unread.filter((key) => key !== null));
  const problem = {
    title: 'Acknowledged writes were not read back',
    sentence: `No final operation succeeded${onKeys(keys)}, so acknowledged writes may be lost.`,
    explanation: 'The time for the final operations ran out. Raise --recovery-limit.',
  };
  return [{ valid: 'unknown', problem }];
}

function explainOutages(
  byNode: readonly (readonly Outage[])[],
  { time, value: { limitMs, stuckKeyCount, otherKeyCount } }: Marked<AuditResult>,
  faults: readonly FaultSpan[],
): Finding['problem'] {
  const outages = byNode.flat();
  const [first] = outages;
  const nodes = [...new Set(outages.flatMap(({ node }) => node ?? []))].sort();
  const functions = [...new Set(outages.map(({ f }) => f))].sort();
  const stuckKeys = outages.map(({ key }) => key).filter((key) => key !== undefined);
  const keys = describeKeys(stuckKeys, stuckKeyCount);
  const unserved =
    nodes.length === 0
      ? `No node served ${functions.join(' or ')}`
      : `${formatList(nodes)} served no ${functions.join(' and no ')}`;
  const { title, kind, situation, rule } = classify(first, { nodes, keys, hadFaults: faults.length > 0 });
  const firstOfEach = byNode.map(([earliest]) => earliest);
  const duration = spanWords(limitMs * NANOS_PER_MS);
  const sentences = [
    `${unserved}${onKeys(keys)} for at least ${duration}, ${situation}: "${shorten(first.error)}".`,
  ];
  // If the audit itself took nodes away, their absence is the cause, and not an earlier fault.
  if (first.away === undefined) sentences.push(...describeOnsets(firstOfEach, faults));
  if (otherKeyCount !== undefined)
    sentences.push(
      `At least these keys are stuck: the audit could not try ${formatCount(otherKeyCount)} more.`,
    );
  const lanes = firstOfEach
    .map((outage) => drawOutage(outage, time))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    title,
    kind,
    sentence: sentences.join(' '),
    explanation: `${rule} If the system needs more time, raise --recovery-limit.`,
    operations: outages.flatMap(({ operation }) => operation ?? []).slice(0, KEYS_NAMED_MAX),
    // The cause lies between the last success and the first failure.
    window: [Math.min(first.servedNs ?? Infinity, first.failedNs), first.failedNs],
    ...(nodes.length > 0 && { nodes }),
    figures: [{ shape: 'lanes', title: 'Retrying until the recovery limit', lanes }],
  };
}

function drawOutage({ node, f, error, failedNs }: Outage, endNs: number): Lane {
  const marks = [{ from: failedNs, to: endNs, label: `${f}: ${shorten(error)}`, look: 'wrong' } as const];
  return node === undefined ? { name: 'clients', marks } : { name: node, node, marks };
}

const onKeys = (keys: string | undefined): string => (keys === undefined ? '' : ` on ${keys}`);

const shorten = (error: string): string =>
  error.length > ERROR_MAX ? `${error.slice(0, ERROR_MAX)}…` : error;

/** Nodes that stopped after the same fault share a sentence. */
function describeOnsets(outages: readonly Outage[], faults: readonly FaultSpan[]): string[] {
  const byCause = Map.groupBy(outages, (outage) => describeCause(outage, faults));
  return [...byCause].flatMap(([cause, alike]) => {
    if (cause === undefined) return [];
    const nodes = formatList(alike.flatMap(({ node }) => node ?? []).sort());
    return byCause.size === 1 ? `That began after ${cause}.` : `On ${nodes}, that began after ${cause}.`;
  });
}

function classify(
  { away, isUnread, f }: Outage,
  { nodes, keys, hadFaults }: { nodes: readonly string[]; keys: string | undefined; hadFaults: boolean },
): Record<'title' | 'kind' | 'situation' | 'rule', string> {
  const situation = hadFaults ? 'though all faults were healed' : 'though no fault was injected';
  const mayFail = `If a healthy system may reject "${f}" for this long, list it in the workload's \`mayFail\`.`;
  if (away !== undefined)
    return {
      title: `The cluster cannot do without ${formatList(away)}`,
      kind: 'no failover',
      situation: `though only ${formatList(away)} ${away.length === 1 ? 'was' : 'were'} taken away`,
      rule:
        'The healed cluster served, so another node may have been left unable to vote or to lead. If the system ' +
        "cannot miss these nodes, set the target's `mayMiss`.",
    };
  if (isUnread)
    return {
      title: 'Acknowledged writes cannot be read',
      kind: 'unreadable write',
      situation: 'after acknowledged writes',
      rule: 'The writes may be lost. If the error means that the key is missing, let the client return null for it.',
    };
  if (nodes.length > 0)
    return {
      title: `${formatList(nodes)} did not recover`,
      kind: 'node did not recover',
      situation,
      rule: `A node must serve again what it has served beside the other nodes. ${mayFail}`,
    };
  return {
    title: `${capitalized(keys ?? 'the system')} did not recover`,
    kind: 'key did not recover',
    situation,
    rule: `Each key must be served again after the faults. ${mayFail}`,
  };
}

/**
 * For example `the keys 0, 4 and 8`, or `150 keys (such as 1, 3, 5, 7 and 9)`. Undefined if there are no keys.
 *
 * @param count the number of all affected keys, if `keys` has only some
 */
function describeKeys(keys: readonly Json[], count?: number): string | undefined {
  if (keys.length === 0) return undefined;
  const distinct = new Map(keys.map((key) => [canonical(key), key]));
  const names = [...distinct.values()]
    .map(showKey)
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  const total = count ?? names.length;
  const named = formatList(names.slice(0, KEYS_NAMED_MAX));
  return total > KEYS_NAMED_MAX
    ? `${formatCount(total)} keys (such as ${named})`
    : `the key${total === 1 ? '' : 's'} ${named}`;
}

/**
 * Names the fault that most likely caused an outage. That is the last one that hit its node (at `hitNs`), or else the
 * last one that was active between the last success and the first failure, or else the last one before the failure.
 */
export function describeCause(
  { servedNs = 0, failedNs, hitNs }: Pick<Outage, 'servedNs' | 'failedNs' | 'hitNs'>,
  faults: readonly FaultSpan[],
): string | undefined {
  const earlier = faults.filter(({ start }) => start <= (hitNs ?? failedNs));
  const sinceSuccess = hitNs === undefined ? earlier.filter(({ end }) => end >= servedNs) : [];
  const last = sinceSuccess.at(-1) ?? earlier.at(-1);
  if (last === undefined) return undefined;
  const name = typeof last.kind === 'string' ? `${last.family}:${last.kind}` : last.family;
  const fault = `the fault ${name} at ${spanWords(last.start)}`;
  return sinceSuccess.length > 1
    ? `${fault}, the last of ${sinceSuccess.length} faults since the last success`
    : fault;
}

/**
 * A server's final reads go to each node. A node that used to serve and has served none of them is either stuck or a
 * deposed leader. It counts as deposed if another node is known to lead, or has begun to serve only since the faults.
 */
export function explainSilentNodes({ nodes, keyCount }: AuditResult): Finding[] {
  // `before` and `after` count a node's successes before the first fault and after the last one.
  const silent = nodes
    .filter(({ before, after, isFollower }) => before >= SERVED_BEFORE_MIN && after === 0 && !isFollower)
    .map(({ node }) => node);
  const hasSuccessor = nodes.some(({ before, after }) => before === 0 && after > 0);
  if (silent.length === 0 || keyCount === 0 || hasSuccessor) return [];
  const problem = {
    title: 'Some nodes were not seen to recover',
    sentence: `${formatList(silent)} served operations before the faults, and none after them.`,
    explanation: "See the nodes' logs. If only the leader serves clients, add `leads` to the system.",
    nodes: silent,
  };
  return [{ valid: 'unknown', problem }];
}
