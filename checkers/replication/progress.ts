/**
 * Progress: after the faults, a majority of nodes is left alone, running and connected, and must complete
 * operations. The workload chooses these operations, because some may rightly fail for ever, such as a
 * compare-and-set or a dequeue. The history has all the evidence: the nodes of the majority, the time they had, the
 * operations that clients tried, and the final status of each node (harness/history/progress.ts).
 *
 * True liveness has no time limit, so no finite history could violate it. The limit makes it testable.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../harness/base/time.ts';
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import type { Call, History } from '../../harness/history/operation.ts';
import {
  PROGRESS,
  findProgress,
  type ProgressPhase,
  type ProgressStart,
} from '../../harness/history/progress.ts';
import { findAudit, listRecoveryWaits } from '../../harness/history/recovery.ts';
import type { Figure, Lane, Mark } from '../../harness/history/figure.ts';
import type { Named } from '../../harness/history/tag.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import { errorWords } from '../standard/error-kinds.ts';
import { firstAndLast } from '../common/sketch.ts';

const seconds = (ns: number): string => `${(ns / NANOS_PER_SECOND).toFixed(2)} s`;
const isDone = ({ completion }: Call): boolean => completion?.type === 'ok';

function describeRemoval({ away, kind }: ProgressStart): string {
  if (kind === null) return 'no node was made unavailable';
  return `${formatList(away)} ${away.length === 1 ? 'was' : 'were'} made unavailable (${kind})`;
}

/** For example `n3 said role "leader", epoch 12; n4 …; n1 did not respond`. The majority comes first. */
function describeStatuses({ start, stop }: ProgressPhase): string {
  const describeNode = (node: string): string => {
    const status: Json = stop?.nodes[node] ?? null;
    if (status === null) return `${node} did not respond`;
    if (!isJsonObject(status)) return `${node} said ${JSON.stringify(status)}`;
    const fields = Object.entries(status).map(([name, value]) => `${name} ${JSON.stringify(value)}`);
    return `${node} said ${fields.join(', ')}`;
  };
  return [...start.alone, ...start.away].map(describeNode).join('; ');
}

/** Draws which nodes were connected while the attempts failed. */
function drawStandstill({ start, window: [from, to] }: ProgressPhase, attempts: number): Figure {
  const lane = (name: string, label: string, look: NonNullable<Mark['look']>): Lane => ({
    name,
    marks: [{ from, to, label, look }],
  });
  const lanes = [lane(start.alone.join(', '), 'running and connected', 'state')];
  if (start.kind !== null)
    lanes.push(lane(start.away.join(', '), `made unavailable (${start.kind})`, 'refused'));
  lanes.push(
    lane('clients', `${plural(attempts, 'attempt')}, no success in ${spanWords(to - from)}`, 'wrong'),
  );
  return { shape: 'lanes', title: 'Which nodes were connected', lanes };
}

function noProgress(phase: ProgressPhase, stuck: readonly string[]): Verdict {
  const { start, window } = phase;
  const [from, to] = window;
  const majority = formatList(start.alone);
  const failed = phase.calls.filter(({ invoke }) => stuck.includes(invoke.f));
  const headline = `${majority}, a healthy majority, completed no ${stuck.join(' and no ')} in ${seconds(to - from)}`;
  const errors = errorWords(failed.map(({ completion }) => completion));
  const explanation =
    `At ${seconds(from)} no fault was active and all nodes were healthy. Then ${describeRemoval(start)}. ` +
    `The majority that was left, ${majority}, was running and connected, ` +
    `and had ${seconds(start.limitMs * NANOS_PER_MS)} to make progress. ` +
    `Clients tried ${formatList(stuck)} ${plural(failed.length, 'time')} and never succeeded: ${errors}. ` +
    `At ${seconds(to)} ${describeStatuses(phase)}.`;
  const problem = {
    title: `No progress: ${headline}`,
    explanation,
    operations: firstAndLast(failed).map(({ invoke }) => invoke.index),
    window,
    kind: 'no progress',
    sentence:
      `No ${stuck.join(' and no ')} succeeded for ${spanWords(to - from)}, ` +
      `though a majority (${majority}) was running and connected.`,
    nodes: start.alone,
    figures: [drawStandstill(phase, failed.length)],
  };
  return { valid: false, summary: `${headline}.`, problems: [problem] };
}

function madeProgress({ start, calls, window }: ProgressPhase, tried: readonly string[]): Verdict {
  const firsts = tried.map((f) => calls.find((call) => call.invoke.f === f && isDone(call))?.completion);
  const tookNs = Math.max(...firsts.map((first) => (first?.time ?? window[0]) - window[0]));
  const without = start.away.length === 0 ? '' : ` without ${formatList(start.away)}`;
  const allowed = seconds(start.limitMs * NANOS_PER_MS);
  return {
    valid: true,
    summary:
      `${formatList(start.alone)}, a healthy majority${without}, completed ${formatList(tried)} ` +
      `within ${seconds(tookNs)} of ${allowed}.`,
    problems: [],
    examined: { judged: calls.length, what: 'attempted operations' },
    details: { tookMs: tookNs / NANOS_PER_MS },
  };
}

function unknown(title: string, explanation: string): Verdict {
  return { valid: 'unknown', summary: explanation, problems: [{ title, explanation }] };
}

/**
 * Clients that pick their nodes at random may pick only removed nodes. But a broken majority may also redirect them
 * there, so this counts as chance only if the majority has served something else.
 */
function hasMissedMajority({ start, calls }: ProgressPhase, stuck: readonly string[]): boolean {
  const failed = calls.filter(({ invoke }) => stuck.includes(invoke.f));
  return calls.some(isDone) && failed.every(({ completion }) => start.away.includes(completion?.node ?? ''));
}

function judge(phase: ProgressPhase): Verdict {
  const { start, stop, calls } = phase;
  const majority = formatList(start.alone);
  const tried = [...new Set(calls.map(({ invoke }) => invoke.f))];
  const stuck = tried.filter((f) => !calls.some((call) => call.invoke.f === f && isDone(call)));
  if (stop === undefined)
    return unknown(
      'Interrupted',
      `The test ended before ${majority}, a healthy majority, could make progress.`,
    );
  if (tried.length === 0)
    return unknown(
      'Nothing tried',
      `No client tried any operation while the progress of ${majority} was being checked.`,
    );
  if (stuck.length > 0 && hasMissedMajority(phase, stuck))
    return unknown(
      'The majority was not asked',
      `Each ${stuck.join(' and each ')} went to a node that was unavailable, and none to ${majority}. ` +
        'Raise --progress-limit.',
    );
  if (stuck.length > 0) return noProgress(phase, stuck);
  if (stop.confirmed) return madeProgress(phase, tried);
  const missed = `${majority} made progress, but no probe confirmed that ${formatList(start.away)} were unavailable.`;
  return unknown('Isolation not confirmed', missed);
}

/** The phase uses only a new key. So a pass also needs the recovery audit to have found the old keys working. */
function requireOldKeys(verdict: Verdict, history: History): Verdict {
  const hasOutage =
    listRecoveryWaits(history).some(({ value }) => value.stuck !== undefined) ||
    (findAudit(history)?.value.outages.length ?? 0) > 0;
  if (verdict.valid !== true || !hasOutage) return verdict;
  return unknown(
    'Progress only on a new key',
    'A healthy majority served a new key, but some operations that worked before the faults did not work again.',
  );
}

/**
 * Fails if some kind of operation never succeeded, although clients tried it while a majority of the nodes was healthy.
 * `unknown` if the phase was interrupted, if no probe saw that the minority was gone, or if other operations did not
 * recover. It does not apply to histories without such a phase.
 */
export const progress: Checker & Named<'progress'> = {
  name: PROGRESS,
  applies: (history) => findProgress(history) !== undefined,
  check(history) {
    const phase = findProgress(history);
    if (phase !== undefined) return requireOldKeys(judge(phase), history);
    return unknown(
      'No majority was left alone',
      'The history has no phase that checks whether a healthy majority makes progress.',
    );
  },
};
