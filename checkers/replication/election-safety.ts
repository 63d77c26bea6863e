/**
 * Election safety: at most one leader can be elected in a term (Ongaro and Ousterhout 2014, figure 3). The evidence
 * is in the nodes' own logs: a new leader logs `became-leader` with its `term`.
 *
 * A node that wins a term twice breaks the rule just as two nodes do. A candidate always begins a new term, so the
 * node had forgotten the old one, and nodes that voted for it again could as well have voted for another candidate.
 *
 * A node can run replicas of several groups (targets/lib/services.ts). Their log entries name the group as `service`,
 * and each group has terms of its own.
 *
 * The figure shows no overlap, because the clocks of two nodes cannot prove one. If nodes log `voted` with `term` and
 * `for`, it shows the ones that voted for two candidates.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Checker, LogEntry, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import type { Lane, Mark } from '../../harness/history/figure.ts';
import { formatCount, formatList } from '../../harness/base/words.ts';
import { figuresUntil } from '../common/sketch.ts';

const EVENT = 'became-leader';
const STEPS_DOWN: readonly string[] = ['became-follower', 'deposed'];
const VOTERS_SHOWN = 3;

/** A log entry about a term: an election that was won, or a vote. */
interface TermEvent {
  readonly node: string;
  /** The group that has the leader; null if the nodes form only one. */
  readonly service: Json;
  readonly term: Json;
  /** Milliseconds since the epoch, by the node's own clock. */
  readonly time: number;
  readonly log: readonly LogEntry[];
  readonly position: number;
}

function termEventsIn(logs: Readonly<Record<string, readonly LogEntry[]>>, event: string): TermEvent[] {
  return Object.entries(logs).flatMap(([node, log]) =>
    log.flatMap((entry, position) => {
      const { term, service = null } = entry as Partial<LogEntry>;
      if (entry.event !== event || term === undefined) return [];
      return { node, service, term, time: entry.time, log, position };
    }),
  );
}

type NodeMark = { readonly node: string; readonly mark: Mark };

const termOf = ({ service, term }: TermEvent): string => canonical([service, term]);

/** A leader's bar ends when it steps down, or with its last entry before a restart or another role. */
function drawTenure({ log, position, service, term, time }: TermEvent): Mark {
  let end = time;
  for (let next = position + 1; next < log.length; next++) {
    const entry = log[next];
    if ((entry['service'] ?? null) !== service) continue;
    const stepsDown = STEPS_DOWN.includes(entry.event);
    if (!stepsDown && /^(became-.*|recovered|started)$/.test(entry.event)) break;
    end = entry.time;
    if (stepsDown) break;
  }
  const mark: Mark = { from: { logged: time }, label: `leads term ${canonical(term)}`, look: 'wrong' };
  return end > time ? { ...mark, to: { logged: end } } : mark;
}

/** A mark for each candidate that one node voted for, at its first vote for that candidate. */
function drawVotes(votes: readonly TermEvent[]): NodeMark[] {
  const byCandidate = Map.groupBy(votes, ({ log, position }) => log[position]['for']);
  return [...byCandidate].flatMap(([candidate, [{ node, time }]]) => {
    if (typeof candidate !== 'string') return [];
    return { node, mark: { from: { logged: time }, label: `votes for ${candidate}` } };
  });
}

function lanesOf(leaders: readonly TermEvent[], votes: readonly TermEvent[]): Lane[] {
  const byVoter = [...Map.groupBy(votes, ({ node }) => node).values()].map(drawVotes);
  const doubleVotes = byVoter.filter(({ length }) => length > 1).slice(0, VOTERS_SHOWN);
  const marks = [
    ...leaders.map((leader) => ({ node: leader.node, mark: drawTenure(leader) })),
    ...doubleVotes.flat(),
  ];
  return [...Map.groupBy(marks, ({ node }) => node)].map(([node, onNode]) => {
    return { name: node, node, marks: onNode.map(({ mark }) => mark) };
  });
}

function explainContestedTerm(leaders: readonly TermEvent[], votes: readonly TermEvent[] = []): Problem {
  const [{ term, service }] = leaders;
  const which = `term ${canonical(term)}${typeof service === 'string' ? ` of ${service}` : ''}`;
  const inOrder = leaders.toSorted((a, b) => a.time - b.time);
  const succession = inOrder.map(({ node }) => node).join(', then ');
  const nodes = [...new Set(leaders.map(({ node }) => node))].sort();
  const title =
    nodes.length === 1
      ? `${nodes[0]} was elected ${leaders.length} times in ${which}`
      : `${nodes.length} leaders in ${which}: ${formatList(nodes)}`;
  const pair = [inOrder[0].node, inOrder[1].node].sort();
  const lanes = lanesOf(leaders, votes);
  return {
    title,
    explanation:
      `Leaders in ${which}: ${succession}, by their own clocks. Each election needs the ` +
      'votes of a majority, and a node has one vote in a term. So some node voted twice, or forgot its term and vote.',
    kind: 'two elections in one term',
    sentence:
      pair[0] === pair[1]
        ? `${pair[0]} was elected twice in ${which}, so it had forgotten that term in between.`
        : `${formatList(pair)} were each elected in ${which}, which may have only one leader.`,
    nodes: lanes.map(({ name }) => name),
    figures: figuresUntil(inOrder[1].time, { shape: 'lanes', title: `Who led ${which}`, lanes }),
  };
}

/** Fails if two leaders were elected in one term. `unknown` if no node ever led. */
export const electionSafety: Checker = {
  name: 'election-safety',
  prefixClosed: true,
  check(_history, { logs }) {
    const terms = Map.groupBy(termEventsIn(logs, EVENT), termOf);
    const wonTwice = [...terms].filter(([, leaders]) => leaders.length > 1);
    const votes = Map.groupBy(wonTwice.length === 0 ? [] : termEventsIn(logs, 'voted'), termOf);
    const problems = wonTwice.map(([term, leaders]) => explainContestedTerm(leaders, votes.get(term)));
    const outcome =
      problems.length === 0
        ? 'one leader in each'
        : `more than one election won in ${problems.length} of them`;
    return requireEvidence({
      valid: problems.length === 0,
      summary: `${formatCount(terms.size)} terms with a leader: ${outcome}.`,
      problems,
      examined: {
        judged: terms.size,
        what: 'terms with a leader',
        remedy: `A new leader must log "${EVENT}" with its term. If it does, run longer, or with fewer faults.`,
      },
    });
  },
};
