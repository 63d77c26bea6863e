/**
 * Checkers of an operator's requests to a task queue.
 *
 * Each response names its moment, so a decision is compared with the records at exactly that command, whether the
 * request was accepted or refused. In turn, each change in the records needs a request that asked for it.
 */
import type { Checker } from '../../../harness/history/checker.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { decisionWords, flaw, queueChecker, quoted, type Flaw } from './checker.ts';
import type { Evidence } from './evidence.ts';
import { idsOf, isActiveAt, phaseAt, removalOf, requestIdOf } from './lives.ts';
import type { Decided, Submission } from './records.ts';
import { wrongAt } from './picture.ts';

/** A change in the records, and the kind of request that makes it. */
type Change = Omit<Decided, 'accepted'>;

function* changesOf({ jobs, schedules }: Evidence): Generator<Change> {
  for (const { id, submitted, state, ended, revivals, attempts } of jobs) {
    yield { request: 'submit', id, moment: submitted };
    if (state === 'cancelled' && ended !== null) yield { request: 'cancel', id, moment: ended };
    for (const { at } of revivals) yield { request: 'retry', id, moment: at };
    for (const attempt of attempts) {
      if (attempt.ended !== null && ['committed', 'failed'].includes(attempt.state))
        yield { request: attempt.state === 'failed' ? 'fail' : 'ack', id, moment: attempt.ended };
    }
  }
  for (const schedule of schedules) {
    const { id, submitted } = schedule;
    const removal = removalOf(schedule);
    yield { request: 'schedule', id, moment: submitted };
    if (removal !== null) yield { request: 'unschedule', id, moment: removal };
  }
}

const keyOf = ({ request, id, moment }: Change): string => `${request} ${moment.index} ${id}`;

/** Each change uses up one request that may have made it. Finds the changes for which no request is left. */
function* findUnrequested(request: string, evidence: Evidence): Generator<Flaw> {
  const { decided, unknownDecisions, requests } = evidence;
  const accepted = decided.filter(({ call, result }) => call.invoke.f === request && result.accepted);
  const unknown = unknownDecisions
    .filter(({ invoke }) => invoke.f === request)
    .map(({ invoke }) => invoke.value);
  const ids = [
    ...accepted.map(({ result }) => result.id),
    ...unknown.filter(isJsonObject).map(({ id }) => id),
  ];
  const unusedById = Map.groupBy(ids, (id) => id);
  // The argument of `retry` names no job, so one with an unknown outcome can explain a change of any job.
  let unusedAnonymous = unknown.filter((value) => !isJsonObject(value)).length;
  const explanation = `The records show more "${request}" requests than the queue accepted.`;
  for (const { id, ...change } of changesOf(evidence)) {
    // A `submit` with `recurs` creates a schedule too.
    const isMadeBySubmit = request === 'schedule' && requests.get(id)?.invoke.f === 'submit';
    if (change.request !== request || isMadeBySubmit) continue;
    const unused = unusedById.get(id) ?? [];
    if (unused.length > 0) unused.pop();
    else if (unusedAnonymous > 0) unusedAnonymous--;
    else yield flaw('not asked for', id, explanation, { at: [change.moment] });
  }
}

/** Says why a decision is wrong, in words that follow "but". Undefined if it is right. */
type Judge = (decision: Decided) => string | undefined;

interface ControlRules {
  readonly name: string;
  readonly rule: string;
  /** The operations whose decisions are judged. */
  readonly functions: readonly string[];
  /** `changes` has the `keyOf` of every change in the records. */
  readonly makeJudge: (evidence: Evidence, changes: ReadonlySet<string>) => Judge;
  /** Finds flaws that belong to no single decision. */
  readonly findOtherFlaws?: (evidence: Evidence) => Iterable<Flaw>;
}

function controlChecker({ name, rule, functions, makeJudge, findOtherFlaws }: ControlRules): Checker {
  const decisionsIn = ({ decided }: Evidence): Evidence['decided'] =>
    decided.filter(({ call }) => functions.includes(call.invoke.f));
  return queueChecker({
    name,
    rule,
    subjects: 'requests',
    count: (evidence) => decisionsIn(evidence).length,
    appliesTo: (evidence) => decisionsIn(evidence).length > 0,
    *flaws(evidence) {
      const changes = new Set(Array.from(changesOf(evidence), keyOf));
      const judge = makeJudge(evidence, changes);
      for (const { call, result } of decisionsIn(evidence)) {
        const { id, accepted, moment } = result;
        const why = !accepted && changes.has(keyOf(result)) ? 'the request took effect' : judge(result);
        if (why === undefined) continue;
        const did = decisionWords({ call, result });
        const focus = { calls: [call], at: [call], marks: [wrongAt(moment.time, did)] };
        const kind = accepted ? 'wrongly accepted' : 'wrongly refused';
        yield flaw(kind, id, `The queue ${did}, but ${why}.`, focus);
      }
      for (const request of functions) yield* findUnrequested(request, evidence);
      yield* findOtherFlaws?.(evidence) ?? [];
    },
  });
}

/** An accepted cancel leaves the job cancelled. Only a job that is not open may refuse it. */
function judgeCancels({ byId }: Evidence): Judge {
  return ({ id, moment, accepted }) => {
    const phase = phaseAt(moment.index, byId.get(id));
    const isRight = accepted ? phase === 'cancelled' : phase !== 'open';
    if (isRight) return undefined;
    return `the job was ${phase === 'open' ? 'still open' : phase} afterwards`;
  };
}

function* findUnstopped({ jobs }: Evidence): Generator<Flaw> {
  for (const { id, state, submitted, ended, attempts, committed, effect } of jobs) {
    if (state !== 'cancelled') continue;
    const { index } = ended ?? submitted;
    const keptRunning = attempts.some((attempt) => (attempt.ended?.index ?? Infinity) > index);
    const hasCommitted = committed !== null || attempts.some((attempt) => attempt.state === 'committed');
    const explanation = 'The job was cancelled, but it has an effect, or an attempt kept running.';
    if (keptRunning || hasCommitted || effect !== null) yield flaw('not stopped', id, explanation);
  }
}

export const jobCancel = controlChecker({
  name: 'job-cancel',
  rule: 'A cancelled job must end at once, and have no effect.',
  functions: ['cancel'],
  makeJudge: judgeCancels,
  findOtherFlaws: findUnstopped,
});

/** An accepted retry requeues the job. It must be accepted for a remembered dead letter without failed dependencies. */
function judgeRetries({ byId, forgottenAt }: Evidence, changes: ReadonlySet<string>): Judge {
  return (decision) => {
    const { id, moment, accepted } = decision;
    if (accepted) return changes.has(keyOf(decision)) ? undefined : 'the job was not requeued';
    const job = byId.get(id);
    if (job === undefined || (forgottenAt.get(job) ?? Infinity) <= moment.index) return undefined;
    const isDead = phaseAt(moment.index, job) === 'dead';
    const canRun = job.spec.after.every((other) =>
      ['open', 'done'].includes(phaseAt(moment.index, byId.get(other))),
    );
    return isDead && canRun ? 'the job was dead-lettered and could be requeued' : undefined;
  };
}

export const jobRetry = controlChecker({
  name: 'job-retry',
  rule: 'A dead-lettered job must run again if and only if it is requeued.',
  functions: ['retry'],
  makeJudge: judgeRetries,
});

/** Compares the jobs of each schedule with the periods in which that schedule was active. */
function* findWrongOccurrences({ requests, schedules, jobs, horizon, fullAt }: Evidence): Generator<Flaw> {
  const jobsBySchedule = Map.groupBy(jobs, ({ id }) => requestIdOf(id));
  const periods = Map.groupBy(schedules, ({ id }) => id);
  for (const [name, { invoke }] of requests) {
    if (invoke.f !== 'schedule') continue;
    /** The ids of the due occurrences. One may be missing if the queue was full when its period ended. */
    const due = new Map<string, { readonly mayBeMissing: boolean }>();
    for (const schedule of periods.get(name) ?? []) {
      const removal = removalOf(schedule);
      const until = removal !== null && removal.index < horizon.index ? removal : horizon;
      for (const [count, id] of idsOf(invoke.value as Submission, schedule.submitted, until.time).entries())
        due.set(id, { mayBeMissing: fullAt.has(until.index) && count >= schedule.occurred });
    }
    const subject = `The schedule ${quoted(name)}`;
    const notDue = `${subject} had been removed or had ended by that time.`;
    for (const { id, submitted } of jobsBySchedule.get(name) ?? []) {
      const wasDue = due.delete(id);
      if (!wasDue && submitted.index <= horizon.index)
        yield flaw('invented', id, notDue, { at: [submitted] });
    }
    for (const [id, { mayBeMissing }] of due)
      if (!mayBeMissing) yield flaw('lost', id, `${subject} was active, but did not create this job.`);
  }
}

/** A schedule is active after `schedule`, which the workload gives no reason to refuse, and not after `unschedule`. */
function judgeSchedules({ schedules }: Evidence): Judge {
  const byId = Map.groupBy(schedules, ({ id }) => id);
  return ({ request, id, moment, accepted }) => {
    const isActive = byId.get(id)?.some((schedule) => isActiveAt(moment.index, schedule)) === true;
    if (request === 'unschedule') return isActive ? 'the schedule kept running' : undefined;
    if (!accepted) return 'its id always has the same fields';
    return isActive ? undefined : 'the schedule did not start';
  };
}

export const jobSchedules = controlChecker({
  name: 'job-schedules',
  rule: 'A schedule must create every due job while it is active, and none at other times.',
  functions: ['schedule', 'unschedule'],
  makeJudge: judgeSchedules,
  findOtherFlaws: findWrongOccurrences,
});

/** A resent request changes no record. A resent `take` may succeed only while the attempt with its token runs. */
function judgeResends({ jobs }: Evidence, changes: ReadonlySet<string>): Judge {
  const attempts = jobs.flatMap((job) => job.attempts);
  const byToken = Map.groupBy(attempts, ({ token }) => token);
  return (decision) => {
    const { request, id, moment, accepted } = decision;
    if (request !== 'take')
      return changes.has(keyOf(decision)) ? 'the request had already taken effect' : undefined;
    const isRunning = (byToken.get(id) ?? []).some(
      ({ started, ended }) => started.index < moment.index && (ended?.index ?? Infinity) > moment.index,
    );
    return accepted && !isRunning ? 'the job attempt with that token had already ended' : undefined;
  };
}

export const jobCopies = controlChecker({
  name: 'job-copies',
  rule: 'A delayed duplicate of a request must change nothing.',
  functions: ['resend'],
  makeJudge: judgeResends,
});

/** A `reuse` is always refused: as `id-in-use` while the queue has the id, and as an outdated request afterwards. */
function judgeReuses({ byId, schedules, forgottenAt }: Evidence): Judge {
  const isInUse = ({ request, id, moment: { index } }: Decided): boolean => {
    if (request === 'schedule')
      return schedules.some((schedule) => schedule.id === id && isActiveAt(index, schedule));
    const job = byId.get(id);
    return job !== undefined && (forgottenAt.get(job) ?? Infinity) > index;
  };
  return (decision) => {
    if (decision.accepted) return 'an earlier request had used that id with different fields';
    if (decision.reason === 'id-in-use' || !isInUse(decision)) return undefined;
    return 'did not say that the id was in use';
  };
}

export const jobIds = controlChecker({
  name: 'job-ids',
  rule: 'A request that reuses an id with different fields must be rejected.',
  functions: ['reuse'],
  makeJudge: judgeReuses,
});
