/**
 * Background jobs: every job whose `enqueue` succeeded runs, and no other does. The harness waits while the queue
 * advances. A job that is still missing then is *lost* if the queue ran a job that was enqueued after it and after all
 * faults. Otherwise it is *stuck*: the queue may still have it.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import { formatDuration } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import { DRAINED, type Drained, RAN, backgroundEntries } from '../../harness/history/external/background.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { type Lane, callMark, nameProcessLane } from '../../harness/history/figure.ts';
import { type Call, type History, type Operation, pairCalls } from '../../harness/history/operation.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import type { Named } from '../../harness/history/tag.ts';
import { show } from '../../harness/history/words.ts';
import { finding, undecided, verdictOn, type Finding } from '../common/findings.ts';

const RUNS_SHOWN = 4;

interface Job {
  readonly value: Json;
  /** Undefined if no client has enqueued it. */
  readonly call: Call | undefined;
  readonly runs: readonly Operation[];
}

function listJobs(history: History): Job[] {
  const runs = Map.groupBy(backgroundEntries(history, RAN), ({ value }) => canonical(value));
  const enqueued = pairCalls(history)
    .filter(({ invoke }) => invoke.f === 'enqueue')
    .map((call) => ({ value: call.invoke.value, call, runs: runs.get(canonical(call.invoke.value)) ?? [] }));
  for (const { value } of enqueued) runs.delete(canonical(value));
  const unknown = [...runs.values()].map((same) => ({ value: same[0].value, call: undefined, runs: same }));
  return [...enqueued, ...unknown];
}

const isAccepted = ({ call }: Job): boolean => call?.completion?.type === 'ok';
const isMissing = (job: Job): boolean => isAccepted(job) && job.runs.length === 0;

/** Whether no value that the target passed to `ran()` is an enqueued job. Then the target has a bug, not the queue. */
function isMisreported(jobs: readonly Job[]): boolean {
  const reported = jobs.filter(({ runs }) => runs.length > 0);
  return reported.length > 0 && reported.every(({ call }) => call === undefined);
}

export function countWaitingJobs(history: History): number {
  const jobs = listJobs(history);
  return isMisreported(jobs) ? 0 : jobs.filter(isMissing).length;
}

export function hasRepeatedJob(history: History): boolean {
  return listJobs(history).some(({ runs }) => runs.length > 1);
}

function explain({ value, call, runs }: Job, kind: string, sentence: string, explanation: string): Problem {
  const shown = runs.slice(0, RUNS_SHOWN);
  const workers = [...Map.groupBy(shown, ({ node = 'a worker' }) => node)].map(([node, nodeRuns]): Lane => ({
    name: node,
    node,
    marks: nodeRuns.map(({ time }) => ({ from: time, label: `ran ${show(value)}`, look: 'wrong' })),
  }));
  const client = call && {
    name: nameProcessLane(call.invoke.process),
    marks: [callMark(call, runs.length === 0)],
  };
  return {
    title: `Job ${show(value)}: ${kind}`,
    kind: `${kind} job`,
    sentence,
    explanation,
    ...(call && { operations: [call.invoke.index] }),
    ...(runs.length > 0 && { nodes: workers.map(({ name }) => name) }),
    figures: [{ shape: 'lanes', title: `Job ${show(value)}`, lanes: [client ?? [], workers].flat() }],
  };
}

function judgeMissing(jobs: readonly Job[], history: History, { idleMs }: Drained): Finding[] {
  const healedNs = faultSpans(history).reduce((latest, { end }) => Math.max(latest, end), 0);
  const enqueuesThatRan = jobs.flatMap(({ call, runs }) => (call && runs.length > 0 ? call : []));
  const newestNs = enqueuesThatRan.reduce((latest, { invoke }) => Math.max(latest, invoke.time), 0);
  const isOvertaken = ({ call }: Job): boolean => newestNs > Math.max(healedNs, call?.completion?.time ?? 0);
  const missing = jobs.filter(isMissing);
  const stuck = missing.filter((job) => !isOvertaken(job));
  const idle = formatDuration(idleMs);
  const raiseLimit = 'If your queue waits longer before it retries a job, raise redeliveryMs.';
  const hint =
    enqueuesThatRan.length === 0 ? 'No job has ever run: does the worker call ran(value)?' : raiseLimit;
  const explainLost = (job: Job): Problem => {
    const sentence = `Job ${show(job.value)} was accepted and never ran, though later jobs did.`;
    return explain(
      job,
      'lost',
      sentence,
      `The run waited ${idle} after the queue last advanced. ${raiseLimit}`,
    );
  };
  const explainStuck = (job: Job): Problem => {
    const sentence = `The queue is stuck: ${plural(stuck.length, 'accepted job')} did not run within ${idle}.`;
    const explanation = `No later job ran either, so the queue may still have job ${show(job.value)}. ${hint}`;
    return explain(job, 'stuck', sentence, explanation);
  };
  return [finding('lost', missing.filter(isOvertaken), explainLost), finding('stuck', stuck, explainStuck)];
}

function explainUnexpected(job: Job): Problem {
  const why = job.call ? 'its enqueue had failed' : 'nobody had enqueued it';
  const sentence = `Job ${show(job.value)} ran, but ${why}.`;
  return explain(job, 'unexpected', sentence, 'Only a job that may have been accepted is allowed to run.');
}

function explainRepeated(job: Job): Problem {
  const sentence = `Job ${show(job.value)} ran ${job.runs.length} times.`;
  return explain(job, 'repeated', sentence, "The workload's delivery is 'exactly-once'.");
}

function check(history: History, isExactlyOnce: boolean): Verdict {
  const jobs = listJobs(history);
  if (isMisreported(jobs)) {
    const example = show(jobs.find(({ call }) => call === undefined)?.value);
    const remedy = 'Pass ran() the number that enqueue got as its value.';
    return undecided(`ran() got ${example}, which is not a job`, remedy);
  }
  const drained = backgroundEntries<Drained>(history, DRAINED).at(-1)?.value;
  const unaccepted = jobs.filter(
    ({ call, runs }) => runs.length > 0 && (call === undefined || call.completion?.type === 'fail'),
  );
  const repeated = jobs.filter(({ runs }) => runs.length > 1);
  const findings = [
    ...(drained === undefined ? [] : judgeMissing(jobs, history, drained)),
    finding('unexpected', unaccepted, explainUnexpected),
    finding('repeated', isExactlyOnce ? repeated : [], explainRepeated),
  ];
  const accepted = jobs.filter(isAccepted).length;
  const counts = { accepted, ranMoreThanOnce: repeated.length };
  const examined = { judged: accepted, what: 'accepted jobs' };
  const verdict = verdictOn(plural(accepted, 'accepted job'), findings, counts, examined);
  const waiting = jobs.filter(isMissing).length;
  // To rule out a second run, the harness must have watched the drained queue for a while.
  const isUnwatched = isExactlyOnce && accepted > 0 && drained?.watchedMs === undefined;
  if (verdict.valid === false || (waiting === 0 && !isUnwatched)) return verdict;
  const reason =
    waiting > 0 ? `${plural(waiting, 'job')} had not run yet` : 'A job could still have run a second time';
  return undecided(reason, 'The run ended before it could wait for the queue.', counts);
}

/** Fails if an accepted job never ran, if a job ran that was not accepted, or with `isExactlyOnce` if one ran twice. */
export function jobsRun(isExactlyOnce: boolean): Checker & Named<'jobs-run'> {
  return { name: 'jobs-run', prefixClosed: true, check: (history) => check(history, isExactlyOnce) };
}
