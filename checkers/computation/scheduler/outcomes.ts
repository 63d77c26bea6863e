/**
 * The outcomes of jobs. `jobs-kept`: each accepted job and each occurrence of a schedule is in the queue once, and
 * stays there until it has ended for a valid reason. `job-effects`: a job that is done has the effect of one attempt,
 * and only the worker of that attempt was told so.
 */
import { canonical, equal, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { flaw, queueChecker, quoted, type Flaw } from './checker.ts';
import { datedCalls, requestOf, type Evidence } from './evidence.ts';
import { endOf, failuresOf, idsOf, isOccurrence, livesOf } from './lives.ts';
import { period } from './picture.ts';
import type { Job, Moment, Shift, Submission } from './records.ts';
import { lastTimeOf } from '../../common/sketch.ts';

/** Compares the jobs in the records with the clients' requests. */
function* findMismatchedJobs(evidence: Evidence): Generator<Flaw> {
  const { accepted, jobs, byId, horizon, fullAt } = evidence;
  const byRequest = Map.groupBy(jobs, ({ id }) => requestOf(id, evidence));
  const unrequested = 'The queue has this job, but no client asked for it, or the request was refused.';
  for (const { id, submitted } of byRequest.get(undefined) ?? [])
    yield flaw('invented', id, unrequested, { at: [submitted] });
  for (const { call, result } of accepted) {
    const { value } = call.invoke;
    // For a request with `inMs`, only the result has the `at` that the client sent.
    const fields = { ...(value as JsonObject), ...(result.at !== undefined && { at: result.at }) };
    const ids = new Set(idsOf(value as Submission, result.submitted, horizon.time));
    for (const id of ids) {
      const mayWaitForRoom = isOccurrence(id) && fullAt.has(horizon.index);
      if (!byId.has(id) && !mayWaitForRoom)
        yield flaw('lost', id, 'The job was accepted, but is missing from the final audit.');
    }
    for (const job of byRequest.get(call) ?? []) {
      const { id, submitted, state } = job;
      if (call.invoke.f === 'run' && state !== 'done')
        yield flaw('changed', id, `A client saw the job finish, but the final audit lists it as ${state}.`);
      if (!ids.has(id) && submitted.index <= horizon.index) {
        const explanation = 'The schedule has no such occurrence up to the time of the audit.';
        yield flaw('invented', id, explanation, { at: [submitted] });
      }
      yield* findChangedFields(job, fields);
    }
  }
}

/** A field that the request left out has a default, which is not checked. */
function* findChangedFields({ id, spec }: Job, requested: JsonObject): Generator<Flaw> {
  for (const [field, kept] of Object.entries(spec)) {
    const { [field]: asked = kept } = requested;
    if (equal(asked, kept)) continue;
    const difference = `was submitted as ${canonical(asked)}, but the audit has ${canonical(kept)}`;
    yield flaw('changed', id, `The job's "${field}" ${difference}.`);
  }
}

/** Finds jobs that the queue duplicated or abandoned, according to their records. */
function* findMishandledJobs(evidence: Evidence): Generator<Flaw> {
  const { jobs, byId, horizon, forgottenAt } = evidence;
  const moments = datedCalls(evidence)
    .map(({ result }) => result.moment)
    .sort((a, b) => a.index - b.index);
  const times = Float64Array.from(moments, ({ time }) => time);
  for (const job of jobs) {
    const { id, spec, attempts, ended } = job;
    const lastWithId = byId.get(id) ?? job;
    if (lastWithId !== job) {
      const at = [job.submitted, lastWithId.submitted];
      yield flaw('duplicated', id, 'The audit has two jobs with this id.', { other: { job }, at });
    }
    if (endOf(job) === 'open' && (forgottenAt.get(job) ?? Infinity) <= horizon.index)
      yield flaw('lost', id, `The queue forgot the job while it was ${job.state}.`);
    const last = attempts.at(-1);
    if (last?.state === 'running' && last.renewedAt + spec.visibilityMs <= horizon.time) {
      const expiry = last.renewedAt + spec.visibilityMs;
      const silence = `Attempt ${last.attempt} sent no heartbeat for ${horizon.time - last.renewedAt} ms`;
      const explanation = `${silence}, but the job was not requeued after its timeout of ${spec.visibilityMs} ms.`;
      // The first command after the timeout had to requeue the job.
      const at = [moments.at(lowerBound(times, expiry))];
      const marks = [period('time-out', last.renewedAt, expiry)];
      yield flaw('lost', id, explanation, { wrong: [last.attempt], at, marks });
    }
    // The audit is read in pages, so it may show a death after the horizon without the failure that caused it.
    if (ended === null || ended.index <= horizon.index) yield* findWrongDeaths(job, byId);
  }
}

/** Each life of a job ends when its attempts are spent or a dependency fails, and only then. */
function* findWrongDeaths(job: Job, byId: Evidence['byId']): Generator<Flaw> {
  const { id, spec } = job;
  const failures = spec.after.flatMap((other) => failuresOf(byId.get(other)));
  const hadFailedDependency = ({ index }: Moment): boolean =>
    failures.some(({ from, until }) => from <= index && index <= until);
  for (const { attempts, died } of livesOf(job)) {
    const spent = attempts.filter(({ state }) => state === 'failed' || state === 'expired').length;
    const usage = `${spent} of its ${spec.attemptsMax} attempts failed or expired`;
    if (died !== null && spent < spec.attemptsMax && !hadFailedDependency(died)) {
      const explanation = `The job was dead-lettered, but only ${usage}, and no dependency was dead or cancelled.`;
      yield flaw('lost', id, explanation, { at: [died] });
    }
    if (attempts.length > spec.attemptsMax || (died === null && spent === spec.attemptsMax)) {
      const at = [attempts.at(spec.attemptsMax)?.started];
      const explanation = `The job did not become a dead letter in time: ${usage}.`;
      yield flaw('past the last attempt', id, explanation, { at });
    }
  }
}

/** Fails if the job queue loses, duplicates or changes an accepted job. */
export const jobsKept = queueChecker({
  name: 'jobs-kept',
  rule: 'The queue must keep each accepted job once, until it has ended for a valid reason.',
  subjects: 'jobs',
  count: ({ jobs }) => jobs.length,
  flaws: (evidence) => [...findMismatchedJobs(evidence), ...findMishandledJobs(evidence)],
});

/** Compares what workers were told with the records of their attempts. */
function* findWrongResponses({ worked, byId }: Evidence): Generator<Flaw> {
  for (const { call, result } of worked) {
    if (call.invoke.f !== 'work' || result.job === null) continue;
    const { token, end } = call.invoke.value as Shift;
    const { id, attempt } = result.job;
    const record = byId.get(id)?.attempts.at(attempt - 1);
    if (record?.token !== token) {
      const explanation = `${quoted(token)} got attempt ${attempt}, but the audit does not show that.`;
      yield flaw('forgotten', id, explanation, { calls: [call], wrong: [attempt] });
      continue;
    }
    const isRecorded = record.state === (end === 'ack' ? 'committed' : 'failed');
    if (result.accepted !== undefined && result.accepted !== isRecorded) {
      const did = `${result.accepted ? 'accepted' : 'refused'} the "${end}" of attempt ${attempt}`;
      const explanation = `The queue ${did}, but the audit shows that attempt as ${record.state}.`;
      yield flaw('wrongly answered', id, explanation, {
        wrong: [attempt],
        // If the attempt ended after the response, a later fault may have changed its outcome.
        at: [call, record.ended],
        marks: [{ from: lastTimeOf(call), label: did, look: 'wrong' }],
      });
    }
  }
}

/** The effect that the attempt with this token produced: its token, or the result of the job's function. */
function findProducedEffect({ id, spec }: Job, token: string | null, evidence: Evidence): Json | undefined {
  if (spec.function !== null)
    return (requestOf(id, evidence)?.invoke.value as Submission | undefined)?.returns;
  const shift = evidence.shifts.get(token)?.invoke.value as Shift | undefined;
  return shift === undefined || shift.end === 'ack' ? token : undefined;
}

function* findWrongEffect(job: Job, evidence: Evidence): Generator<Flaw> {
  const { id, state, attempts, committed, effect } = job;
  const commits = attempts.filter((attempt) => attempt.state === 'committed');
  if (commits.length !== (state === 'done' ? 1 : 0)) {
    const explanation = `The job is ${state}, and ${commits.length} of its attempts committed.`;
    const wrong = commits.map(({ attempt }) => attempt);
    yield flaw('not committed once', id, explanation, { wrong, at: [commits.at(1)?.ended] });
    return;
  }
  for (const { attempt, token } of commits) {
    const focus = { wrong: [attempt] };
    if (attempt !== attempts.length || attempt !== committed) {
      const recorded = `the job records ${String(committed)} as committed`;
      const explanation = `Attempt ${attempt} of ${attempts.length} committed, and ${recorded}.`;
      yield flaw('not fenced', id, explanation, focus);
    }
    const produced = findProducedEffect(job, token, evidence);
    if (produced !== undefined && equal(produced, effect)) continue;
    const actual = produced === undefined ? 'no effect' : canonical(produced);
    const explanation = `Attempt ${attempt} committed ${canonical(effect)}, but it produced ${actual}.`;
    yield flaw('with a wrong effect', id, explanation, focus);
  }
}

/** Fails unless each completed job has the effect of exactly one attempt. */
export const jobEffects = queueChecker({
  name: 'job-effects',
  rule: 'A job must have the effect of one attempt, and only the worker of that attempt may be told so.',
  subjects: 'jobs taken by workers',
  count: ({ jobs }) => jobs.filter(({ attempts }) => attempts.length > 0).length,
  *flaws(evidence) {
    yield* findWrongResponses(evidence);
    for (const job of evidence.jobs) yield* findWrongEffect(job, evidence);
  },
});
