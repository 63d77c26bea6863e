/**
 * An operator's requests. `job-cancel`: a cancelled job ends at once and has no effect. `job-retry`: a dead letter that
 * is sent back gets a new life, which `jobs-kept` and `job-timing` then judge like the first. `job-schedules`: a
 * schedule runs exactly while it is added. `job-copies`: a late copy of a request changes nothing.
 * `job-ids`: an id in use is refused for other fields.
 *
 * Each answer names its place in the order of commands, so refusals are judged too. And each change in the records
 * needs a request that asked for it.
 */
import type { Checker } from '../../../harness/history/checker.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { decisionWords, flaw, queueChecker, quoted, type Evidence, type Flaw } from './evidence.ts';
import { idsOf, isActiveAt, phaseAt, removalOf } from './lives.ts';
import type { Decided, Job, Moment, Submission } from './records.ts';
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
    const [{ id, submitted }, removal] = [schedule, removalOf(schedule)];
    yield { request: 'schedule', id, moment: submitted };
    if (removal !== null) yield { request: 'unschedule', id, moment: removal };
  }
}

const keyOf = ({ request, id, moment }: Change): string => `${request} ${moment.index} ${id}`;

/** Finds changes of this kind beyond the number of requests that may have made them. */
function* unasked(request: string, evidence: Evidence): Generator<Flaw> {
  const { decided, doubtful, requests } = evidence;
  const accepted = decided.filter(({ call, result }) => call.invoke.f === request && result.accepted);
  const unknown = doubtful.filter(({ invoke }) => invoke.f === request).map(({ invoke }) => invoke.value);
  // The argument of `retry` names no job.
  let anonymous = unknown.filter((value) => !isJsonObject(value)).length;
  const ids = [
    ...accepted.map(({ result }) => result.id),
    ...unknown.filter(isJsonObject).map(({ id }) => id),
  ];
  const asked = Map.groupBy(ids, (id) => id);
  for (const { id, ...change } of changesOf(evidence)) {
    if (change.request !== request || (request === 'schedule' && requests.get(id)?.invoke.f === 'submit'))
      continue;
    if (asked.get(id)?.pop() === undefined && anonymous-- <= 0)
      yield flaw(
        'not asked for',
        id,
        `The records show more "${request}" requests than the queue accepted.`,
        { at: [change.moment] },
      );
  }
}

/** Says what is wrong with a decision, if anything is. */
type Judge = (decision: Decided) => string | false;

const PROMISES = {
  'job-cancel': 'A cancelled job must end at once, and have no effect.',
  'job-retry': 'A dead-lettered job must run again if and only if it is requeued.',
  'job-schedules': 'A schedule must create every due job while it is active, and none at other times.',
  'job-copies': 'A delayed duplicate of a request must change nothing.',
  'job-ids': 'A request that reuses an id with different fields must be rejected.',
};

function controlChecker(
  name: keyof typeof PROMISES,
  functions: readonly string[],
  judgeBy: (evidence: Evidence, changes: ReadonlySet<string>) => Judge,
  more: (evidence: Evidence) => Iterable<Flaw> = () => [],
): Checker {
  const own = ({ decided }: Evidence): Evidence['decided'] =>
    decided.filter(({ call }) => functions.includes(call.invoke.f));
  return queueChecker({
    name,
    promise: PROMISES[name],
    subjects: 'requests',
    count: (evidence) => own(evidence).length,
    appliesTo: (evidence) => own(evidence).length > 0,
    *flaws(evidence) {
      const changes = new Set(Array.from(changesOf(evidence), keyOf));
      const judge = judgeBy(evidence, changes);
      for (const { call, result } of own(evidence)) {
        const { id, accepted, moment } = result;
        const wrong = !accepted && changes.has(keyOf(result)) ? 'the request took effect' : judge(result);
        if (wrong === false) continue;
        const did = decisionWords({ call, result });
        const explanation = `The queue ${did}, but ${wrong}.`;
        yield flaw(accepted ? 'wrongly accepted' : 'wrongly refused', id, explanation, {
          calls: [call],
          at: [call],
          marks: [wrongAt(moment.time, did)],
        });
      }
      for (const request of functions) yield* unasked(request, evidence);
      yield* more(evidence);
    },
  });
}

function isAliveAfter({ index }: Moment, { attempts, committed, effect }: Job): boolean {
  const goesOn = attempts.some(
    ({ state, ended }) => state === 'committed' || (ended?.index ?? Infinity) > index,
  );
  return goesOn || committed !== null || effect !== null;
}

export const jobCancel = controlChecker(
  'job-cancel',
  ['cancel'],
  ({ byId }) =>
    ({ id, moment, accepted }) => {
      const phase = phaseAt(moment.index, byId.get(id));
      return (
        (accepted ? phase !== 'cancelled' : phase === 'open') &&
        `the job was ${phase === 'open' ? 'still open' : phase} afterwards`
      );
    },
  ({ jobs }) =>
    jobs
      .filter((job) => job.state === 'cancelled' && isAliveAfter(job.ended ?? job.submitted, job))
      .map(({ id }) =>
        flaw('not stopped', id, 'The job was cancelled, but it has an effect, or an attempt kept running.'),
      ),
);

export const jobRetry = controlChecker(
  'job-retry',
  ['retry'],
  ({ byId, forgottenAt }, changes) =>
    (decision) => {
      const { id, moment, accepted } = decision;
      if (accepted) return !changes.has(keyOf(decision)) && 'the job was not requeued';
      const job = byId.get(id);
      if (job === undefined || (forgottenAt.get(job) ?? Infinity) <= moment.index) return false;
      const canRun = job.spec.after.every((other) =>
        ['open', 'done'].includes(phaseAt(moment.index, byId.get(other))),
      );
      return (
        canRun && phaseAt(moment.index, job) === 'dead' && 'the job was dead-lettered and could be requeued'
      );
    },
);

/** Compares the jobs of each id of the operation `schedule` with the periods in which it was added. */
function* occurrences({ requests, schedules, jobs, horizon, waits }: Evidence): Generator<Flaw> {
  const made = Map.groupBy(jobs, ({ id }) => id.split('@')[0]);
  const periods = Map.groupBy(schedules, ({ id }) => id);
  for (const [name, { invoke }] of requests) {
    if (invoke.f !== 'schedule') continue;
    /** Each occurrence, with whether it may still have waited for room when its period ended. */
    const due = new Map(
      periods.get(name)?.flatMap((schedule) => {
        const removal = removalOf(schedule);
        const until = removal !== null && removal.index < horizon.index ? removal : horizon;
        const ids = idsOf(invoke.value as Submission, schedule.submitted, until.time);
        return ids.map((id, count) => [id, waits.has(until.index) && count >= schedule.occurred] as const);
      }),
    );
    for (const { id, submitted } of made.get(name) ?? []) {
      if (!due.delete(id) && submitted.index <= horizon.index)
        yield flaw(
          'invented',
          id,
          `The schedule ${quoted(name)} had been removed or had ended by that time.`,
          {
            at: [submitted],
          },
        );
    }
    for (const [id, mayWait] of due)
      if (!mayWait)
        yield flaw('lost', id, `The schedule ${quoted(name)} was active, but did not create this job.`);
  }
}

export const jobSchedules = controlChecker(
  'job-schedules',
  ['schedule', 'unschedule'],
  ({ schedules }) => {
    const byId = Map.groupBy(schedules, ({ id }) => id);
    return ({ request, id, moment, accepted }) => {
      const isActive = byId.get(id)?.some((schedule) => isActiveAt(moment.index, schedule)) === true;
      if (request === 'unschedule') return isActive && 'the schedule kept running';
      return accepted ? !isActive && 'the schedule did not start' : 'its id always has the same fields';
    };
  },
  occurrences,
);

export const jobCopies = controlChecker('job-copies', ['resend'], ({ jobs }, changes) => {
  const byToken = Map.groupBy(
    jobs.flatMap(({ attempts }) => attempts),
    ({ token }) => token,
  );
  return (decision) => {
    const { request, id, moment, accepted } = decision;
    if (request !== 'take') return changes.has(keyOf(decision)) && 'the request had already taken effect';
    const isHeld = byToken
      .get(id)
      ?.some(
        ({ started, ended }) => started.index < moment.index && (ended?.index ?? Infinity) > moment.index,
      );
    return accepted && isHeld !== true && 'the job attempt with that token had already ended';
  };
});

/** `reuse` keeps the `since` of the first request, so it is outdated once the id is free again. */
export const jobIds = controlChecker('job-ids', ['reuse'], ({ byId, schedules, forgottenAt }) => {
  const isInUse = ({ request, id, moment: { index } }: Decided): boolean => {
    if (request === 'schedule') return schedules.some((one) => one.id === id && isActiveAt(index, one));
    const job = byId.get(id);
    return job !== undefined && (forgottenAt.get(job) ?? Infinity) > index;
  };
  return (decision) => {
    if (decision.accepted) return 'an earlier request had used that id with different fields';
    return decision.reason !== 'id-in-use' && isInUse(decision) && 'did not say that the id was in use';
  };
});
