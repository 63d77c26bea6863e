/**
 * Checks batch jobs from the outside: the result of a job equals that of a sequential run over the same input, and it
 * is committed once. The key of an operation names the job.
 *
 * - `submit` takes `{ name, lines, parameters }`.
 * - `result` returns `{ state: 'succeeded', parts, counters }`, `{ state: 'failed', error }`, `{ state: 'cancelled' }`,
 *   or `{ state: 'unknown' }` if the system has no such job. Each part is `{ partition, file, lines }`. It fails while
 *   the job runs. A forgotten job is `unknown`. In every state, `parts` can show the job's output folder.
 * - `cancel` allows the job to end as `cancelled`. batch-ends.ts judges its response.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { lowerBound } from '../../harness/base/searching.ts';
import type { CheckContext, Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { jobsIn, type Job } from './jobs.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { canonical, equal, type Json } from '../../harness/base/json.ts';
import {
  runSequentially,
  findFlaw,
  type Flaw,
  type Result,
  type SequentialJob,
  type Submission,
} from './batch-flaws.ts';
import { drawJob } from './batch-picture.ts';
import { entriesOf } from '../common/calls.ts';
import { labelledCalls } from '../common/blame.ts';
import { answered, callsOf, type Answered } from '../common/elements.ts';
import { findingsByKind, verdictOn } from '../common/findings.ts';
import { lastTimeOf } from '../common/sketch.ts';

const SHOWN = 3;

const TITLES = {
  'committed twice': 'was committed more than once',
  wrong: 'has a wrong result',
  miscounted: 'has wrong counters',
  failed: 'failed without a reason',
  lost: 'was lost',
  unexpected: 'ran without being accepted',
} as const;

/** Each completes "Job 7 …". */
const SENTENCES: Readonly<Record<keyof typeof TITLES, string>> = {
  'committed twice': 'committed its output more than once',
  wrong: 'produced a different result from a sequential run over the same input',
  miscounted: 'produced the right output, but different counters from a sequential run over the same input',
  failed: 'failed, but a sequential run over the same input succeeds',
  lost: 'was accepted, but the system later had no record of it',
  unexpected: 'has a result, but no submission of it can have succeeded',
};

/** Whether the system may have forgotten a job by the end of a read. */
type MayForget = (submit: Call, read: Answered) => boolean;

type Found = Omit<Flaw, 'kind'> & {
  readonly kind: keyof typeof TITLES;
  readonly value: Json;
  readonly calls: readonly Call[];
};

/**
 * Fails if the result of a batch job differs from the result of its sequential version. The system may forget a job
 * once `jobsKept` others have ended after it.
 */
export function batchResult(jobs: Readonly<Record<string, SequentialJob>>, jobsKept = Infinity): Checker {
  return {
    name: 'batch-result',
    check(history, { logs = {} }: Partial<CheckContext> = {}) {
      const jobCalls = callsByJob(history);
      const mayForget = makeMayForget(jobCalls, jobsKept);
      const found = jobCalls.flatMap((calls) => judge(calls, jobs, mayForget) ?? []);
      const outcomes = jobCalls.map(outcomeReadsIn);
      const ended = outcomes.filter((reads) => reads.length > 0).length;
      // A cancelled job has no result that could be wrong.
      const judged = outcomes.filter((reads) => reads.some((read) => resultOf(read).state !== 'cancelled'));
      const open = jobCalls.filter(isOpen).length;
      const logged = new Map((found.length === 0 ? [] : jobsIn(logs)).map((job) => [job.id as Json, job]));
      const explain = (each: Found): Problem => explainFlaw(each, logged.get(each.value));
      const findings = findingsByKind(Object.keys(TITLES), found, explain);
      return requireEvidence({
        ...verdictOn(`${ended} ${ended === 1 ? 'job' : 'jobs'}`, findings, { ended, open }),
        examined: {
          judged: judged.length,
          what: 'jobs that succeeded or failed',
          leftOut: open === 0 ? [] : [{ f: 'submit', count: open, matters: found.length === 0 }],
          remedy: 'Read the "result" of every accepted job after all faults are healed.',
        },
      });
    },
  };
}

/** Unlike `byKey`, this takes a missing key and a null key for the same job. */
export function callsByJob(history: History): Call[][] {
  return [...Map.groupBy(pairCalls(history), ({ invoke }) => canonical(invoke.key ?? null)).values()];
}

const resultOf = ({ completion }: Answered): Result => completion.value as Result;
const hasOutput = (read: Answered): boolean => (resultOf(read).parts ?? []).length > 0;

/** The reads that show how the job ended. */
function outcomeReadsIn(calls: readonly Call[]): Answered[] {
  return answered(calls, 'result').filter((read) => resultOf(read).state !== 'unknown' || hasOutput(read));
}

/** Whether the job may have been accepted, and no later read has shown its outcome. */
function isOpen(calls: readonly Call[]): boolean {
  if (submissionIn(calls) === undefined || outcomeReadsIn(calls).length > 0) return false;
  const acceptedAt = acceptanceIn(calls)?.completion?.index;
  // A submission without a response can start its job at any time, even after a read that did not find it.
  if (acceptedAt === undefined) return callsOf(calls, 'result').at(-1)?.completion?.type !== 'ok';
  return answered(calls, 'result').every(({ invoke }) => invoke.index < acceptedAt);
}

/** A job may be forgotten if more than `jobsKept` jobs can have ended between its submission and the end of a read. */
function makeMayForget(jobCalls: readonly (readonly Call[])[], jobsKept: number): MayForget {
  const submitted = jobCalls
    .flatMap((calls) => submissionIn(calls)?.invoke.index ?? [])
    .sort((a, b) => a - b);
  const ended = jobCalls
    .flatMap((calls) => outcomeReadsIn(calls).at(0)?.completion.index ?? [])
    .sort((a, b) => a - b);
  return (submit, read) => {
    const submittedBeforeRead = lowerBound(submitted, read.completion.index);
    const endedBeforeSubmit = lowerBound(ended, submit.invoke.index);
    return submittedBeforeRead - endedBeforeSubmit > jobsKept;
  };
}

function submissionIn(calls: readonly Call[]): Call | undefined {
  return callsOf(calls, 'submit').find(({ completion }) => completion?.type !== 'fail');
}

function acceptanceIn(calls: readonly Call[]): Call | undefined {
  return callsOf(calls, 'submit').find(({ completion }) => completion?.type === 'ok');
}

function judge(
  calls: readonly Call[],
  jobs: Readonly<Record<string, SequentialJob>>,
  mayForget: MayForget,
): Found | undefined {
  const value = calls[0].invoke.key ?? null;
  const outcomes = outcomeReadsIn(calls);
  const submit = submissionIn(calls);
  /** The first call to show that the system has the job. */
  const proof = acceptanceIn(calls) ?? outcomes.at(0);
  if (proof?.completion === undefined) return undefined;
  if (submit === undefined) {
    const explanation = 'The job has a result, although no submission can have succeeded.';
    return { kind: 'unexpected', explanation, value, calls };
  }
  const submission = submit.invoke.value as Submission;
  if (!Object.hasOwn(jobs, submission.name))
    throw new UsageError(
      `operation ${submit.invoke.index}: no sequential program for the job '${submission.name}'`,
    );
  const job = jobs[submission.name];
  const mayBeCancelled = callsOf(calls, 'cancel').some(({ completion }) => completion?.type !== 'fail');
  const mustHaveOutput = (): boolean =>
    outcomes.length > 0
      ? hasOutput(outcomes[0])
      : !mayBeCancelled && runSequentially(submission, job) !== undefined;
  const deniesJob = (read: Answered): boolean => {
    if (resultOf(read).state !== 'unknown') return false;
    // The system may forget an old job, but not its output.
    return !mayForget(submit, read) || (!hasOutput(read) && mustHaveOutput());
  };
  const provenAt = proof.completion.index;
  const laterReads = answered(calls, 'result').filter(({ invoke }) => invoke.index > provenAt);
  const denial = laterReads.findLast(deniesJob);
  if (denial !== undefined) {
    const explanation = 'The system accepted the job, and later had no record of it.';
    return { kind: 'lost', explanation, value, calls: [proof, denial] };
  }
  if (outcomes.length === 0) return undefined;
  const first = resultOf(outcomes[0]);
  const flaw = first.state === 'cancelled' && mayBeCancelled ? undefined : findFlaw(first, submission, job);
  if (flaw !== undefined) return { ...flaw, value, calls: [submit, outcomes[0]] };
  const changed = outcomes.find((read) => !isSameResult(resultOf(read), first));
  const explanation = 'The result changed after the job had ended.';
  return changed && { kind: 'committed twice', explanation, value, calls: [outcomes[0], changed] };
}

/** Only the parts are left of a forgotten job. */
function isSameResult(a: Result, b: Result): boolean {
  return a.state === 'unknown' || b.state === 'unknown' ? equal(a.parts ?? [], b.parts ?? []) : equal(a, b);
}

/** `job` has the job's stages and attempts, if the logs show them. */
function explainFlaw(
  { kind, value, explanation, calls, mismatch, partition }: Found,
  job: Job | undefined,
): Problem {
  const name = `Job ${canonical(value)}`;
  const labelled = calls.slice(-SHOWN).map((call) => [call, call.invoke.f] as const);
  return {
    title: `${name} ${TITLES[kind]}`,
    explanation,
    operations: entriesOf(calls),
    kind: `job ${TITLES[kind]}`,
    sentence: `${name} ${SENTENCES[kind]}.`,
    ...(mismatch && { mismatch }),
    // A flaw names a partition if that was committed twice. Any other flaw may date from any time up to the last read.
    ...(partition === undefined && { window: [calls[0].invoke.time, lastTimeOf(calls[calls.length - 1])] }),
    figures: [labelledCalls(name, ...labelled)],
    ...(job === undefined ? { culprit: calls[calls.length - 1].invoke.index } : drawJob(job, partition)),
  };
}
