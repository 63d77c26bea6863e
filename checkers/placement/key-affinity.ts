/**
 * Key affinity: a balancer sends a request to the owner of its key on the ring of the backends that are up. Only if the
 * owner is full may another backend get it.
 *
 * The evidence is the log that load-balance.ts describes, in which `assigned` also has the `key`. The checker finds the
 * owner on a ring of its own. A balancer could log another key or backend than the real one, so the log must agree
 * with each `request` of the history, which takes a key and returns the `backend`.
 */
import { canonical } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import type { CheckContext, Checker, LogEntry, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import type { Lane } from '../../harness/history/figure.ts';
import { pairCalls, type History } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { blame } from '../common/blame.ts';
import { answerOf } from '../common/calls.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { Balancer } from './load-balance.ts';
import { listLogged } from '../common/logs.ts';

interface Ring {
  ownerOf(key: string): string;
}

interface Options {
  readonly epsilon: number;
  readonly ringOf: (backends: readonly string[]) => Ring;
}

/** A request that must go to the owner of its key. `value` is that key. */
interface PinnedRequest {
  readonly value: string;
  readonly balancer: string;
  readonly owner: string;
  readonly backend: string;
  /** By the balancer's clock. */
  readonly time: number;
}

/** The requests of one balancer whose preferred backend had capacity, and was not the only backend. */
function listPinnedRequests(
  name: string,
  log: readonly LogEntry[],
  { epsilon, ringOf }: Options,
): PinnedRequest[] {
  const balancer = new Balancer(name, epsilon);
  const pinned: PinnedRequest[] = [];
  let ring: Ring | undefined;
  for (const entry of log) {
    const { event, key, backend } = entry;
    if (event === 'backends') ring = undefined;
    const isAssignment = event === 'assigned' && typeof key === 'string' && typeof backend === 'string';
    if (isAssignment && balancer.up.length > 1) {
      ring ??= ringOf(balancer.up);
      const owner = ring.ownerOf(key);
      if (balancer.hasRoom(owner))
        pinned.push({ value: key, balancer: name, owner, backend, time: entry.time });
    }
    balancer.follow(entry);
  }
  return pinned;
}

function explainMisplaced({ value: key, balancer, owner, backend, time }: PinnedRequest): Problem {
  const from = { logged: time };
  const lanes: Lane[] = [
    { name: owner, node: owner, marks: [{ from, label: 'owns the key, and has capacity', look: 'state' }] },
    { name: backend, node: backend, marks: [{ from, label: 'gets the request', look: 'wrong' }] },
  ];
  return {
    title: `Key ${show(key)} went to ${backend}, and not to ${owner}`,
    kind: 'request passed its owner',
    sentence: `Balancer ${balancer} sent key ${show(key)} to ${backend}, though its owner ${owner} had spare capacity.`,
    explanation: `According to the log of ${balancer}, one more request would have kept ${owner} within the load cap.`,
    mismatch: { expected: owner, got: backend },
    nodes: [balancer],
    figures: [{ shape: 'lanes', title: `Where ${balancer} sent key ${show(key)}`, lanes }],
  };
}

/** The responses whose key and backend are not in the log of their balancer. */
function findUnlogged(
  history: History,
  logs: CheckContext['logs'],
): (Problem & { readonly value: string })[] {
  const assigned = listLogged(logs, 'assigned').map(({ node, entry: { key = null, backend = null } }) =>
    canonical([node, key, backend]),
  );
  const known = new Set(assigned);
  // Without such entries there is nothing to compare with, and nothing is judged.
  if (known.size === 0) return [];
  return pairCalls(history).flatMap((call) => {
    const { invoke, completion } = call;
    const { f, value: key } = invoke;
    const { backend = null } = answerOf(call);
    if (f !== 'request' || completion?.type !== 'ok') return [];
    if (known.has(canonical([completion.node ?? null, key, backend]))) return [];
    const did = `was handled by ${show(backend)}, but the balancer's log has no such request for key ${show(key)}`;
    return {
      value: show(key),
      title: `The request for key ${show(key)} is not in the log`,
      explanation: `Operation ${invoke.index} ${did}.`,
      operations: [invoke.index],
      ...blame('request not logged', call, did),
    };
  });
}

/** Fails if a request passed an owner that was up and had room, or if the log hides a request. */
export function keyAffinity(options: Options): Checker {
  return {
    name: 'key-affinity',
    check(history, { logs }) {
      const pinned = Object.entries(logs).flatMap(([node, log]) => listPinnedRequests(node, log, options));
      const wrong = pinned.filter(({ owner, backend }) => owner !== backend);
      const findings = [
        finding('sent elsewhere', wrong, explainMisplaced),
        finding('not logged', findUnlogged(history, logs), ({ value: _, ...problem }) => problem),
      ];
      const examined = {
        judged: pinned.length,
        what: 'requests whose preferred backend had capacity',
        remedy: 'A balancer must log "assigned" with the key of a request, and have at least two backends.',
      };
      const checked = `${plural(pinned.length, 'request')} whose preferred backend had capacity`;
      return requireEvidence(verdictOn(checked, findings, {}, examined));
    },
  };
}
