/** Judges the invariants that a target states itself: `always` in its program, and `invariants` over all nodes. */
import { canonical } from '../../harness/base/json.ts';
import { formatDuration, NANOS_PER_MS } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import {
  ASSERTIONS,
  assertionsIn,
  brokenIn,
  watchedIn,
  type AssertionEntry,
  type Broken,
} from '../../harness/history/assertions.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import type { Marked } from '../../harness/history/recovery.ts';

function ofNode(node: string, entry: AssertionEntry, startedMs: number | undefined): Problem {
  const { name, time } = entry;
  const at = typeof entry['at'] === 'string' ? `, at ${entry['at']}` : '';
  const ms = startedMs === undefined ? undefined : time - startedMs;
  const when = ms === undefined ? '' : ms < 0 ? ' before the test began' : ` after ${formatDuration(ms)}`;
  const sentence = `${node} broke its invariant "${name}"${when}${at}.`;
  const marks = [{ from: { logged: time }, label: name, look: 'wrong' } as const];
  return {
    title: `Broken invariant: ${name}`,
    kind: name,
    sentence,
    explanation: 'details' in entry ? `${sentence} Its details: ${canonical(entry['details'])}.` : sentence,
    nodes: [node],
    figures: [{ shape: 'lanes', title: `The log of ${node}`, lanes: [{ name: node, node, marks }] }],
  };
}

function ofCluster({ time, value: { broken, statuses = {} } }: Marked<Broken>): Problem {
  const sentence = `The nodes broke the invariant "${broken}" after ${formatDuration(time / NANOS_PER_MS)}.`;
  const seen = Object.entries(statuses).map(([node, status]) => `${node} ${canonical(status)}`);
  return {
    title: `Broken invariant: ${broken}`,
    kind: broken,
    sentence,
    explanation: `${sentence} Their statuses were: ${seen.join('; ')}.`,
    window: [time, time],
    nodes: Object.keys(statuses),
  };
}

/** False if an `always` of a node or an invariant of the target was broken. Applies only if the run tested one. */
export const assertions: Checker = {
  name: ASSERTIONS,
  prefixClosed: true,
  applies: (history, logs = {}) => assertionsIn(logs, 'always').length > 0 || watchedIn(history).length > 0,
  check(history, { logs, startedMs }) {
    const logged = assertionsIn(logs, 'always');
    const failed = logged.filter(({ entry }) => !entry.held).sort((a, b) => a.entry.time - b.entry.time);
    const problems = [
      ...failed.map(({ node, entry }) => ofNode(node, entry, startedMs)),
      ...brokenIn(history).map(ofCluster),
    ];
    const tested = new Set([...logged.map(({ entry }) => entry.name), ...watchedIn(history)]).size;
    return {
      valid: problems.length === 0,
      summary: problems.at(0)?.sentence ?? `${plural(tested, 'invariant')} held.`,
      problems,
      examined: { judged: tested, what: 'invariants' },
    };
  },
};
