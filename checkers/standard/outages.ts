/** Explains what the recovery audit found: the nodes or keys, their error, and the fault after which it began. */
import { canonical } from '../../harness/base/json.ts';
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
  const keys = listKeys(unread.map((key) => (key === null ? {} : { key })));
  const problem = {
    title: 'Acknowledged writes were not read back',
    sentence: `No final operation succeeded${keys && ` on ${keys}`}, so acknowledged writes may be lost.`,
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
  const keys = listKeys(outages, stuckKeyCount);
  const unserved =
    nodes.length === 0
      ? `No node served ${functions.join(' or ')}`
      : `${formatList(nodes)} served no ${functions.join(' and no ')}`;
  const error = shorten(first.error);
  const { title, kind, situation, rule } = classify(first, nodes, keys, faults.length > 0);
  const firstOfEach = byNode.map(([earliest]) => earliest);
  const onset = first.away === undefined ? describeOnsets(firstOfEach, faults) : '';
  const outage = `${unserved}${keys && ` on ${keys}`} for at least ${spanWords(limitMs * NANOS_PER_MS)}`;
  const others =
    otherKeyCount === undefined
      ? ''
      : ` At least these keys are stuck: the audit could not try ${formatCount(otherKeyCount)} more.`;
  const lanes = firstOfEach
    .map(({ node, f, error: nodeError, failedNs }): Lane => {
      const marks = [
        { from: failedNs, to: time, label: `${f}: ${shorten(nodeError)}`, look: 'wrong' } as const,
      ];
      return node === undefined ? { name: 'clients', marks } : { name: node, node, marks };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    title,
    kind,
    sentence: `${outage}, ${situation}: "${error}".${onset}${others}`,
    explanation: `${rule} If the system needs more time, raise --recovery-limit.`,
    operations: outages.flatMap(({ operation }) => operation ?? []).slice(0, KEYS_NAMED_MAX),
    // The cause lies between the last success and the first failure.
    window: [Math.min(first.servedNs ?? Infinity, first.failedNs), first.failedNs],
    ...(nodes.length > 0 && { nodes }),
    figures: [{ shape: 'lanes', title: 'Retrying until the recovery limit', lanes }],
  };
}

const shorten = (error: string): string =>
  error.length > ERROR_MAX ? `${error.slice(0, ERROR_MAX)}…` : error;

/** Nodes that stopped after the same fault share a sentence. */
function describeOnsets(outages: readonly Outage[], faults: readonly FaultSpan[]): string {
  const groups = [...Map.groupBy(outages, (outage) => describeOnset(outage, faults)).values()];
  const nameNodes = (alike: readonly Outage[]): string | undefined =>
    groups.length === 1 ? undefined : formatList(alike.flatMap(({ node }) => node ?? []).sort());
  return groups.map((alike) => describeOnset(alike[0], faults, nameNodes(alike))).join('');
}

function classify(
  { away, isUnread, f }: Outage,
  nodes: readonly string[],
  keys: string,
  hadFaults: boolean,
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
    title: `${capitalized(keys || 'the system')} did not recover`,
    kind: 'key did not recover',
    situation,
    rule: `Each key must be served again after the faults. ${mayFail}`,
  };
}

/**
 * For example `the keys 0, 4 and 8`, or `150 keys (such as 1, 3, 5, 7 and 9)`. Empty if the operations have no keys.
 *
 * @param count the number of keys, if the outages name only some
 */
function listKeys(outages: readonly Pick<Outage, 'key'>[], count?: number): string {
  const keys = new Map(
    outages.flatMap(({ key }) => (key === undefined ? [] : [[canonical(key), key] as const])),
  );
  const names = [...keys.values()].map(showKey).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  const total = count ?? names.length;
  const named = formatList(names.slice(0, KEYS_NAMED_MAX));
  if (names.length === 0) return '';
  return total > KEYS_NAMED_MAX
    ? `${formatCount(total)} keys (such as ${named})`
    : `the key${total === 1 ? '' : 's'} ${named}`;
}

/** Names the fault that most likely caused an outage: the last that hit its node, or else the last before it began. */
export function describeOnset(
  { servedNs = 0, failedNs, hitNs }: Pick<Outage, 'servedNs' | 'failedNs' | 'hitNs'>,
  faults: readonly FaultSpan[],
  node?: string,
): string {
  const earlier = faults.filter(({ start }) => start <= (hitNs ?? failedNs));
  const between = hitNs === undefined ? earlier.filter(({ end }) => end >= servedNs) : [];
  const last = between.at(-1) ?? earlier.at(-1);
  if (last === undefined) return '';
  const name = typeof last.kind === 'string' ? `${last.family}:${last.kind}` : last.family;
  const others = between.length > 1 ? `, the last of ${between.length} faults since the last success` : '';
  const subject = node === undefined ? 'That' : `On ${node}, that`;
  return ` ${subject} began after the fault ${name} at ${spanWords(last.start)}${others}.`;
}

/**
 * A server's final reads go to each node. A node that used to serve and has served none of them is either stuck or a
 * deposed leader. It counts as deposed if another node is known to lead, or has begun to serve only since the faults.
 */
export function explainSilentNodes({ nodes, keyCount }: AuditResult): Finding[] {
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
