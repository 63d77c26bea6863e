/** Judges the invariants that a target states itself: `always` in its program, and `invariants` over all nodes. */
import { canonical } from '../../harness/base/json.ts';
import { formatDuration, NANOS_PER_MS } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import {
  ASSERTIONS,
  listAssertions,
  listBrokenInvariants,
  brokenInClient,
  brokenTitle,
  UNREADABLE,
  type AssertionEntry,
  type Broken,
} from '../../harness/history/assertions.ts';
import type { CheckContext, Checker, Problem } from '../../harness/history/checker.ts';
import type { History } from '../../harness/history/operation.ts';
import { problemKind } from '../../harness/history/problem-kind.ts';
import type { Marked } from '../../harness/history/recovery.ts';
import { toValidity } from '../common/findings.ts';

/** A name may contain values. Its kind omits them, so that shrinking treats the failures as one bug. */
function makeProblem(name: string, sentence: string, explanation: string): Problem {
  const kind = problemKind({ title: name, explanation: '' });
  return { title: brokenTitle(name), kind, sentence, explanation };
}

function timeOf({ time, trueTime }: AssertionEntry): number {
  return typeof trueTime === 'number' ? trueTime : time;
}

function describeTime(entry: AssertionEntry, startedMs: number | undefined): string {
  if (startedMs === undefined) return '';
  const ms = timeOf(entry) - startedMs;
  return ms < 0 ? ' before the test began' : ` after ${formatDuration(ms)}`;
}

function explainLogged(node: string, entry: AssertionEntry, startedMs: number | undefined): Problem {
  const { name } = entry;
  const at = typeof entry['at'] === 'string' ? entry['at'] : undefined;
  // Reports show the code only of node programs, so the sentence about a server names the line.
  const isFromSdk = entry['isFromSdk'] === true;
  const where = at === undefined ? '' : ` at ${at}`;
  const details = 'details' in entry ? `, with ${canonical(entry['details'])}` : '';
  const logged = { logged: timeOf(entry) };
  const period =
    typeof entry['since'] === 'number' ? { from: { logged: entry['since'] }, to: logged } : { from: logged };
  const marks = [{ ...period, label: `invariant violated${details}`, look: 'wrong' } as const];
  const sentence = `${node} violated its invariant "${name}"${isFromSdk ? where : describeTime(entry, startedMs)}.`;
  return {
    ...makeProblem(name, sentence, `Its condition was false${details}.`),
    ...(at !== undefined && !isFromSdk && { stack: at }),
    nodes: [node],
    figures: [{ shape: 'lanes', title: `The log of ${node}`, lanes: [{ name: node, node, marks }] }],
  };
}

/** Explains a violation that the harness recorded in the history: of one node's `always`, or over all nodes. */
function explainRecorded({
  time,
  value: { broken, node, statuses = {}, unconfirmed },
}: Marked<Broken>): Problem {
  const what = `invariant "${broken}" after ${formatDuration(time / NANOS_PER_MS)}`;
  const window = [time, time] as const;
  if (node !== undefined) {
    const explanation = 'The log of the node has no entry with the details.';
    return { ...makeProblem(broken, `${node} violated its ${what}.`, explanation), window, nodes: [node] };
  }
  const sentence =
    unconfirmed === true
      ? `The nodes may have violated the ${what}, but their status fields kept changing, so this is unconfirmed.`
      : `The nodes violated the ${what}.`;
  const seen = Object.entries(statuses).map(([id, status]) => `${id} ${canonical(status)}`);
  const problem = makeProblem(broken, sentence, `The nodes' statuses were: ${seen.join('; ')}.`);
  return { ...problem, window, nodes: Object.keys(statuses) };
}

function findClientFailures(history: History): Problem[] {
  const problems = new Map<string, Problem>();
  for (const entry of history) {
    const name = brokenInClient(entry);
    if (name === undefined) continue;
    const sentence = `A client violated its invariant "${name}".`;
    const problem = makeProblem(name, sentence, `Its condition was false during ${entry.f}.`);
    problems.getOrInsert(problemKind(problem), { ...problem, culprit: entry.index });
  }
  return [...problems.values()];
}

/** A record that cannot be read may have been a violation. */
function findUnreadable(logs: CheckContext['logs']): Problem[] {
  return Object.entries(logs).flatMap(([node, log]) => {
    const entry = log.find(({ event }) => event === UNREADABLE);
    if (entry === undefined) return [];
    const sentence = `${node} wrote an assertion record that cannot be read, so a violation may be missing.`;
    const explanation =
      `The record is ${canonical(entry['message'] ?? null)}. Pass a boolean as the condition, let only one process ` +
      'of a node use the SDK at a time, and in C++ call fflush(nullptr) after an assertion.';
    return [{ title: 'Unreadable assertion record', sentence, explanation, nodes: [node] }];
  });
}

/** A search and a repro show the summary without a code frame, so it names the line itself. */
function summaryOf({ sentence, stack }: Partial<Problem> = {}): string | undefined {
  return stack === undefined ? sentence : sentence?.replace(/\.$/, () => `, at ${stack}.`);
}

/** Fails if an `always` or an invariant of the target was broken. Applies only if the run may have tested one. */
export const assertions: Checker = {
  name: ASSERTIONS,
  prefixClosed: true,
  applies: (history, logs = {}, watched = []) =>
    watched.length > 0 ||
    listAssertions(logs, 'always').length > 0 ||
    listBrokenInvariants(history).length > 0 ||
    findClientFailures(history).length > 0 ||
    findUnreadable(logs).length > 0,
  check(history, { logs, startedMs, watched = [] }) {
    const logged = listAssertions(logs, 'always');
    const failed = logged
      .filter(({ entry }) => !entry.held)
      .sort((a, b) => timeOf(a.entry) - timeOf(b.entry));
    // The log tells more about a failed `always`, but it can be lost.
    const recorded = listBrokenInvariants(history).filter(
      ({ value }) => !failed.some(({ node }) => node === value.node),
    );
    const { unconfirmed = [], confirmed = [] } = Object.groupBy(recorded, ({ value }) =>
      value.unconfirmed === true ? 'unconfirmed' : 'confirmed',
    );
    const broken = [
      // The harness usually stops looking at the first violation, so an invariant over all nodes broke first.
      ...confirmed.map(explainRecorded),
      ...failed.map(({ node, entry }) => explainLogged(node, entry, startedMs)),
      ...findClientFailures(history),
    ];
    const problems =
      broken.length > 0 ? broken : [...unconfirmed.map(explainRecorded), ...findUnreadable(logs)];
    const names = [...logged.map(({ entry }) => entry.name), ...recorded.map(({ value }) => value.broken)];
    const tested = new Set([...names, ...watched]).size;
    return {
      valid: toValidity(broken, problems),
      summary: summaryOf(problems.at(0)) ?? `${plural(tested, 'invariant')} held.`,
      problems,
      examined: {
        judged: tested,
        what: 'invariants',
        ...(watched.length > 0 && { invariants: Object.fromEntries(watched.map((name) => [name, true])) }),
      },
    };
  },
};
