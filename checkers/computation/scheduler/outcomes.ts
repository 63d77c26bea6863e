/**
 * The outcomes of jobs. `jobs-kept`: each accepted job and each occurrence of a schedule is in the queue once, and
 * stays there until it has ended for a valid reason. `job-effects`: a job that is done has the effect of one attempt,
 * and only the worker of that attempt was told so.
 */
import { canonical, equal, type JsonObject } from '../../../harness/base/json.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { datedCalls, flaw, queueChecker, quoted, requestOf, type Evidence, type Flaw } from './evidence.ts';
import { endOf, failuresOf, idsOf, livesOf } from './lives.ts';
import { period } from './picture.ts';
import type { Job, Shift, Submission } from './records.ts';
import { lastTimeOf } from '../../common/sketch.ts';

/** Compares the accepted requests with the records. */
function* unkept(evidence: Evidence): Generator<Flaw> {
  const { accepted, jobs, byId, horizon, waits } = evidence;
  const byRequest = Map.groupBy(jobs, ({ id }) => requestOf(id, evidence));
  for (const { id, submitted } of byRequest.get(undefined) ?? [])
    yield flaw(
      'invented',
      id,
      'The queue has this job, but no client asked for it, or the request was refused.',
      { at: [submitted] },
    );
  for (const { call, result } of accepted) {
    const { value } = call.invoke;
    const fields: JsonObject = {
      ...(value as JsonObject),
      ...(result.at !== undefined && { at: result.at }),
    };
    const ids = new Set(idsOf(value as Submission, result.submitted, horizon.time));
    for (const id of ids)
      if (!byId.has(id) && !(id.includes('@') && waits.has(horizon.index)))
        yield flaw('lost', id, 'The job was accepted, but is missing from the final audit.');
    for (const { id, spec, submitted, state } of byRequest.get(call) ?? []) {
      if (call.invoke.f === 'run' && state !== 'done')
        yield flaw('changed', id, `A client saw the job finish, but the final audit lists it as ${state}.`);
      if (!ids.has(id) && submitted.index <= horizon.index)
        yield flaw('invented', id, 'The schedule has no such occurrence up to the time of the audit.', {
          at: [submitted],
        });
      for (const [field, kept] of Object.entries(spec)) {
        const { [field]: asked = kept } = fields;
        if (!equal(asked, kept))
          yield flaw(
            'changed',
            id,
            `The job's "${field}" was submitted as ${canonical(asked)}, but the audit has ${canonical(kept)}.`,
          );
      }
    }
  }
}

/** Finds jobs that the queue abandoned, according to their records. */
function* dropped(evidence: Evidence): Generator<Flaw> {
  const { jobs, byId, horizon, forgottenAt } = evidence;
  const moments = datedCalls(evidence)
    .map(({ result }) => result.moment)
    .sort((a, b) => a.index - b.index);
  const times = Float64Array.from(moments, ({ time }) => time);
  for (const job of jobs) {
    const { id, spec, attempts, ended } = job;
    const twin = byId.get(id) ?? job;
    if (twin !== job)
      yield flaw('duplicated', id, 'The audit has two jobs with this id.', {
        other: { job },
        at: [job.submitted, twin.submitted],
      });
    if (endOf(job) === 'open' && (forgottenAt.get(job) ?? Infinity) <= horizon.index)
      yield flaw('lost', id, `The queue forgot the job while it was ${job.state}.`);
    const last = attempts.at(-1);
    if (last?.state === 'running' && last.renewedAt + spec.visibilityMs <= horizon.time) {
      const silence = `Attempt ${last.attempt} sent no heartbeat for ${horizon.time - last.renewedAt} ms`;
      yield flaw(
        'lost',
        id,
        `${silence}, but the job was not requeued after its timeout of ${spec.visibilityMs} ms.`,
        {
          wrong: [last.attempt],
          // The first command after the time-out had to return the job.
          at: [moments.at(lowerBound(times, last.renewedAt + spec.visibilityMs))],
          marks: [period('time-out', last.renewedAt, last.renewedAt + spec.visibilityMs)],
        },
      );
    }
    if (ended === null || ended.index <= horizon.index) yield* wrongDeaths(job, byId);
  }
}

/** Each life of a job ends when its attempts are spent or a dependency fails, and only then. */
function* wrongDeaths(job: Job, byId: Evidence['byId']): Generator<Flaw> {
  const { id, spec } = job;
  const failures = spec.after.flatMap((other) => failuresOf(byId.get(other)));
  for (const { attempts, died } of livesOf(job)) {
    const spent = attempts.filter(({ state }) => state === 'failed' || state === 'expired').length;
    const usage = `${spent} of its ${spec.attemptsMax} attempts failed or expired`;
    if (died !== null && spent < spec.attemptsMax) {
      if (!failures.some(({ from, until }) => from <= died.index && died.index <= until))
        yield flaw(
          'lost',
          id,
          `The job was dead-lettered, but only ${usage}, and no dependency was dead or cancelled.`,
          {
            at: [died],
          },
        );
    }
    if (attempts.length > spec.attemptsMax || (died === null && spent === spec.attemptsMax))
      yield flaw('past the last attempt', id, `The job did not become a dead letter in time: ${usage}.`, {
        at: [attempts.at(spec.attemptsMax)?.started],
      });
  }
}

/** Fails if the job queue loses, duplicates or changes an accepted job. */
export const jobsKept = queueChecker({
  name: 'jobs-kept',
  promise: 'The queue must keep each accepted job once, until it has ended for a valid reason.',
  subjects: 'jobs',
  count: ({ jobs }) => jobs.length,
  flaws: (evidence) => [...unkept(evidence), ...dropped(evidence)],
});

/** Compares what workers were told with the records of their attempts. */
function* misinformed({ worked, byId }: Evidence): Generator<Flaw> {
  for (const { call, result } of worked) {
    if (call.invoke.f !== 'work' || result.job === null) continue;
    const { token, end } = call.invoke.value as Shift;
    const { id, attempt } = result.job;
    const record = byId.get(id)?.attempts.at(attempt - 1);
    if (record?.token !== token) {
      yield flaw(
        'forgotten',
        id,
        `${quoted(token)} got attempt ${attempt}, but the audit does not show that.`,
        { calls: [call], wrong: [attempt] },
      );
      continue;
    }
    const isRecorded = record.state === (end === 'ack' ? 'committed' : 'failed');
    if (result.accepted !== undefined && result.accepted !== isRecorded) {
      const did = `${result.accepted ? 'accepted' : 'refused'} the "${end}" of attempt ${attempt}`;
      yield flaw(
        'wrongly answered',
        id,
        `The queue ${did}, but the audit shows that attempt as ${record.state}.`,
        {
          wrong: [attempt],
          // An attempt that outlived the answer may have lost its end to a later fault.
          at: [call, record.ended],
          marks: [{ from: lastTimeOf(call), label: did, look: 'wrong' }],
        },
      );
    }
  }
}

function* wrongEffect(
  { id, spec, state, attempts, committed, effect }: Job,
  evidence: Evidence,
): Generator<Flaw> {
  const commits = attempts.filter((attempt) => attempt.state === 'committed');
  if (commits.length !== (state === 'done' ? 1 : 0)) {
    yield flaw(
      'not committed once',
      id,
      `The job is ${state}, and ${commits.length} of its attempts committed.`,
      { wrong: commits.map(({ attempt }) => attempt), at: [commits.at(1)?.ended] },
    );
    return;
  }
  for (const { attempt, token } of commits) {
    if (attempt !== attempts.length || attempt !== committed)
      yield flaw(
        'not fenced',
        id,
        `Attempt ${attempt} of ${attempts.length} committed, and the job records ${String(committed)} as committed.`,
        { wrong: [attempt] },
      );
    const submission = requestOf(id, evidence)?.invoke.value as Submission | undefined;
    const shift = evidence.shifts.get(token)?.invoke.value as Shift | undefined;
    const acknowledged = shift === undefined || shift.end === 'ack' ? token : undefined;
    const produced = spec.function === null ? acknowledged : submission?.returns;
    if (produced === undefined || !equal(produced, effect)) {
      const own = produced === undefined ? 'no effect' : canonical(produced);
      yield flaw(
        'with a wrong effect',
        id,
        `Attempt ${attempt} committed ${canonical(effect)}, but it produced ${own}.`,
        { wrong: [attempt] },
      );
    }
  }
}

/** Fails unless each completed job has the effect of exactly one attempt. */
export const jobEffects = queueChecker({
  name: 'job-effects',
  promise: 'A job must have the effect of one attempt, and only the worker of that attempt may be told so.',
  subjects: 'jobs taken by workers',
  count: ({ jobs }) => jobs.filter(({ attempts }) => attempts.length > 0).length,
  *flaws(evidence) {
    yield* misinformed(evidence);
    for (const job of evidence.jobs) yield* wrongEffect(job, evidence);
  },
});
