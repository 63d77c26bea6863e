/**
 * Agreement on a replicated log: each slot has one command, the same on all nodes and for ever. Nodes apply
 * commands in order, each slot once. And no client reads a value that no client asked to write. (This is agreement,
 * integrity and validity of consensus in every slot: Lamport, "Paxos Made Simple", section 2.1. Raft calls it
 * state-machine safety: Ongaro and Ousterhout 2014, figure 3.)
 *
 * The evidence for the first two comes from the nodes' own logs. Now and then a node logs `applied`, with the
 * `index` up to which it has applied entries and a `digest` of all of them. Digests at the same index must be
 * equal, on every node and after every restart. A node that notices that it applies out of order logs
 * `applied-out-of-order`. A node can run replicas of several groups (targets/lib/services.ts). Their entries name the
 * group as `service`, and each group has a log of its own.
 *
 * The evidence for reads is in the history: a value that was read must have been requested earlier under the same
 * key. This check takes linear time, which linearizability does not, and it names the value.
 */
import { formatCount } from '../../harness/base/words.ts';
import { canonical, asList, type Json } from '../../harness/base/json.ts';
import type { Checker, LogEntry, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { isClient, type History, type Operation } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { explainDigests, firstDifference, ofService, type AppliedEntry } from './differing-slot.ts';
import { explainFirst } from '../common/findings.ts';
import { listLogged, type LoggedEntry } from '../common/logs.ts';

const APPLIED = 'applied';
const OUT_OF_ORDER = 'applied-out-of-order';
/** Number of problems of one kind in the report. All are counted. */
const PROBLEMS_MAX = 10;

type Logs = Readonly<Record<string, readonly LogEntry[]>>;

function listApplied(logs: Logs): AppliedEntry[] {
  return listLogged(logs, APPLIED).flatMap(({ node, entry: { time, index, digest, service, commands } }) => {
    if (typeof index !== 'number' || typeof digest !== 'string') return [];
    return { node, service, index, digest, time, commands };
  });
}

/** Explains different digests at one index. `group` has every `applied` entry of the same group. */
function explainDisagreement(differing: readonly AppliedEntry[], group: readonly AppliedEntry[]): Problem {
  const [{ index, service }] = differing;
  const before = Math.max(0, ...group.map((entry) => entry.index).filter((other) => other < index));
  const sides = [...Map.groupBy(differing, ({ digest }) => digest).values()]
    .map((side) => side.map(({ node }) => node).join(', '))
    .join(', and another by ');
  return {
    title: `Replicas${ofService(service)} disagree about the entries up to slot ${index}`,
    explanation:
      `One digest of the entries up to ${index} was logged by ${sides}. ` +
      `So two different commands were chosen in some slot, after slot ${before} if earlier digests agree.`,
    kind: 'replicas disagree',
    ...explainDigests(differing, group),
  };
}

function explainWrongOrder({ node, entry }: LoggedEntry): Problem {
  const { index = null, before = null, service }: Partial<LogEntry> = entry;
  const label = `slot ${canonical(index)}${ofService(service)} after slot ${canonical(before)}`;
  const marks = [{ from: { logged: entry.time }, label, look: 'wrong' } as const];
  return {
    title: `${node} applied ${label}`,
    explanation: `A node must apply each slot once and in order. ${node} itself logged that it did not.`,
    kind: 'slot applied out of order',
    nodes: [node],
    figures: [{ shape: 'lanes', title: `What ${node} applied`, lanes: [{ name: node, node, marks }] }],
  };
}

/** An operation consists of one step. A transaction has several. */
interface Step {
  readonly f: string;
  readonly key: Json;
  readonly value: Json;
}

function stepsOf({ f, key = null, value }: Operation): readonly Step[] {
  if (f !== 'txn' || !Array.isArray(value)) return [{ f, key, value }];
  return (value as readonly Json[]).map((step) => {
    const [name = null, stepKey = null, stepValue = null] = asList(step);
    return { f: typeof name === 'string' ? name : '', key: stepKey, value: stepValue };
  });
}

const isRead = ({ f }: Step): boolean => f === 'read' || f === 'r';
const itemsOf = (value: Json): readonly Json[] =>
  Array.isArray(value) ? (value as readonly Json[]) : [value];

interface UnrequestedRead extends Step {
  readonly operation: Operation;
}

/**
 * Finds reads of values that were never requested under their key. A value may be requested as a whole (a write) or
 * item by item (an append), and is read as a whole.
 */
function findUnrequestedReads(history: History): UnrequestedRead[] {
  const requested = new Set<string>();
  const found: UnrequestedRead[] = [];
  const writes = history.filter(({ f }) => f === 'write' || f === 'cas');
  const registerKeys = new Set(writes.map(({ key = null }) => canonical(key)));
  const wasRequested = (key: Json, value: Json): boolean => requested.has(canonical([key, value]));
  for (const operation of history.filter(isClient)) {
    for (const step of stepsOf(operation)) {
      const { key, value } = step;
      if (operation.type === 'invoke' && !isRead(step)) {
        for (const item of [value, ...itemsOf(value)]) requested.add(canonical([key, item]));
      }
      if (operation.type !== 'ok' || !isRead(step) || value === null || wasRequested(key, value)) continue;
      // On a key that is no register, a single value may be a counter's sum, which no client requests as such.
      const mayBeSum = !Array.isArray(value) && !registerKeys.has(canonical(key));
      if (mayBeSum) continue;
      const invented = itemsOf(value).find((item) => !wasRequested(key, item));
      if (invented !== undefined) found.push({ ...step, value: invented, operation });
    }
  }
  return found;
}

function explainUnrequested({ operation: { process, index }, key, value }: UnrequestedRead): Problem {
  return {
    title: `${canonical(value)} was read under ${canonical(key)}, but no client had requested it`,
    explanation:
      `Process ${process} read ${canonical(value)} under ${canonical(key)}, but no earlier operation ` +
      'tried to put it there. Only a proposed value may be chosen.',
    operations: [index],
    kind: 'read of a value never written',
    sentence: `Process ${process} read ${show(value)} under key ${show(key)}, which no client had tried to write.`,
    key,
    culprit: index,
  };
}

/**
 * Fails if replicas have different state digests, if a log slot was applied out of order, or if a read returned a value
 * that no client had sent. `unknown` if no digests could be compared.
 */
export const agreement: Checker = {
  name: 'agreement',
  prefixClosed: true,
  check(history, { logs }) {
    const applied = listApplied(logs);
    const groups = [...Map.groupBy(applied, ({ service }) => service).values()];
    const problems = [
      ...groups.flatMap((group) => {
        // Later differences follow from the first one.
        const differing = firstDifference(group, ({ digest }) => digest);
        return differing === undefined ? [] : [explainDisagreement(differing, group)];
      }),
      ...explainFirst(listLogged(logs, OUT_OF_ORDER), explainWrongOrder, PROBLEMS_MAX),
      ...explainFirst(findUnrequestedReads(history), explainUnrequested, PROBLEMS_MAX),
    ];
    const compared = groups
      .flatMap((group) => [...Map.groupBy(group, ({ index }) => index).values()])
      .filter((same) => same.length > 1);
    const outcome = problems.length === 0 ? 'all replicas agree' : 'violations were found';
    const nodes = new Set(applied.map(({ node }) => node)).size;
    // A cluster of one node has no other digests. Its node can only apply slots out of order.
    const judged = Object.keys(logs).length === 1 ? applied.length : compared.flat().length;
    const digests = `${formatCount(judged)} digests of ${nodes} nodes`;
    return requireEvidence({
      valid: problems.length === 0,
      summary: `${digests} were compared at ${formatCount(compared.length)} indexes: ${outcome}.`,
      problems,
      examined: {
        judged,
        what: 'replica state digests',
        remedy: `Nodes must log "${APPLIED}" with an index and a digest, at the same indexes. If they do, run longer.`,
      },
      details: { notes: applied.length, compared: compared.length },
    });
  },
};
