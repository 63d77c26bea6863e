/**
 * Collects what a history shows about a task queue, and builds a checker from a rule about that evidence. Clients alone
 * see too little: after a lost response, any job may be hidden. So the history ends with an audit of the queue's
 * records. The records that the queue has forgotten by then come from the nodes' logs.
 */
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import { formatCount } from '../../../harness/base/words.ts';
import type { CheckContext, Checker, Problem } from '../../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../../harness/history/operation.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { finding, undecided, verdictOn } from '../../common/findings.ts';
import { requestIdOf } from './lives.ts';
import { jobLanes, type Focus } from './picture.ts';
import type {
  Audit,
  Decided,
  Forgotten,
  Inspected,
  Job,
  Moment,
  Schedule,
  Shift,
  Submission,
  Worked,
} from './records.ts';
import { examinedBy, type Vocabulary } from '../../common/vocabulary.ts';
import { labelledCalls } from '../../common/blame.ts';
import { lastTimeOf } from '../../common/sketch.ts';
import { nodeOf } from '../../../harness/history/words.ts';

const EARLIER_SHOWN = 3;
const DECIDED = ['cancel', 'retry', 'schedule', 'unschedule', 'resend', 'reuse'];

const FUNCTIONS: Omit<Vocabulary, 'what'> = {
  needed: [['submit'], ['work'], ['audit']],
  others: ['run', 'drain', 'inspect', ...DECIDED],
};

/** An operation that succeeded before the audit began. */
export interface Answered<Result> {
  readonly call: Call;
  readonly result: Result;
}

export interface Evidence {
  /** The records are complete up to this moment. */
  readonly horizon: Moment;
  readonly audit: Call;
  readonly jobs: readonly Job[];
  readonly byId: ReadonlyMap<string, Job>;
  readonly schedules: readonly Schedule[];
  /** The index of the command after which the queue forgot a record. */
  readonly forgottenAt: ReadonlyMap<Job | Schedule, number>;
  /** The commands at which occurrences were due and the queue was full, by index. Only then may they come late. */
  readonly fullAt: ReadonlyMap<number, Moment>;
  /** Requests for jobs and schedules that may have had an effect, by id. */
  readonly requests: ReadonlyMap<string, Call>;
  /** All `work` operations, by token. */
  readonly shifts: ReadonlyMap<string | null, Call>;
  /** The answered `submit` and `run` operations. */
  readonly accepted: readonly Answered<{
    readonly moment: Moment;
    readonly submitted: Moment;
    readonly at?: number;
  }>[];
  readonly worked: readonly Answered<Worked>[];
  /** The answered operations of an operator, such as `cancel`, and those whose result is unknown. */
  readonly decided: readonly Answered<Decided>[];
  readonly unknownDecisions: readonly Call[];
  readonly inspected: readonly Answered<Inspected>[];
}

export interface Flaw extends Omit<Focus, 'job'> {
  /** Completes "2 …" in a summary, such as `lost`. */
  readonly kind: string;
  /** The id of the job. */
  readonly value: string;
  readonly explanation: string;
  /** Operations to show with the flaw, besides those that submitted and took the job. */
  readonly calls?: readonly (Call | undefined)[];
  /** The violation was complete after these commands and responses. The audit stands in for an unknown one. */
  readonly at?: readonly (Moment | Call | null | undefined)[];
  /** Default: the id and the explanation. */
  readonly sentence?: string;
  /** A second job to draw. */
  readonly other?: Focus | undefined;
}

export function flaw(kind: string, id: string, explanation: string, more: Partial<Flaw> = {}): Flaw {
  return { kind, value: id, explanation, ...more };
}

export function quoted(id: string | null): string {
  return JSON.stringify(id);
}

/** The audited records plus the forgotten ones, which it adds to `forgottenAt`. Every node logs each forgotten one. */
function withForgotten<Kept extends Job | Schedule>(
  audited: readonly Kept[],
  forgotten: readonly (readonly [Kept | undefined, Moment])[],
  forgottenAt: Map<Job | Schedule, number>,
): Kept[] {
  const keyOf = ({ id, submitted }: Kept): string => `${submitted.index} ${id}`;
  const records = [...audited];
  const byKey = new Map(records.map((record) => [keyOf(record), record]));
  for (const [record, { index }] of forgotten) {
    if (record === undefined) continue;
    const known = byKey.getOrInsertComputed(keyOf(record), () => {
      records.push(record);
      return record;
    });
    forgottenAt.set(known, index);
  }
  return records;
}

function collectEvidence(history: History, logs: CheckContext['logs']): Evidence | undefined {
  const calls = pairCalls(history);
  const callsNamed = (...names: string[]): Call[] => calls.filter(({ invoke }) => names.includes(invoke.f));
  const audit = callsNamed('audit').findLast(({ completion }) => completion?.type === 'ok');
  const found = audit?.completion?.value;
  if (audit === undefined || !isJsonObject(found) || !Array.isArray(found.jobs)) return undefined;
  const { moment: horizon, jobs: audited, schedules = [] } = found as Audit;
  const logged = (name: string): Forgotten[] =>
    Object.values(logs).flatMap((log) => log.filter(({ event }) => event === name)) as unknown as Forgotten[];
  const forgotten = logged('forgotten');
  const forgottenAt = new Map<Job | Schedule, number>();
  const forgottenJobs = forgotten.map(({ job, moment }) => [job, moment] as const);
  const forgottenSchedules = forgotten.map(({ schedule, moment }) => [schedule, moment] as const);
  const jobs = withForgotten(audited, forgottenJobs, forgottenAt);
  const isAnswered = ({ completion }: Call): boolean =>
    completion?.type === 'ok' && completion.index < audit.invoke.index;
  const notFailed = (...names: string[]): Call[] =>
    callsNamed(...names).filter(({ completion }) => completion?.type !== 'fail');
  const answered = <Result>(candidates: readonly Call[]): Answered<Result>[] =>
    candidates.filter(isAnswered).map((call) => ({ call, result: call.completion?.value as Result }));
  return {
    horizon,
    audit,
    jobs,
    byId: new Map(jobs.map((job) => [job.id, job])),
    schedules: withForgotten(schedules, forgottenSchedules, forgottenAt),
    forgottenAt,
    fullAt: new Map(logged('schedules-wait').map(({ moment }) => [moment.index, moment])),
    requests: new Map(
      notFailed('submit', 'run', 'schedule').map((call) => [(call.invoke.value as Submission).id, call]),
    ),
    shifts: new Map(callsNamed('work').map((call) => [(call.invoke.value as Shift).token, call])),
    accepted: answered(callsNamed('submit', 'run')),
    worked: answered(callsNamed('work', 'drain')),
    decided: answered(callsNamed(...DECIDED)),
    unknownDecisions: notFailed(...DECIDED).filter((call) => !isAnswered(call)),
    inspected: answered(callsNamed('inspect')),
  };
}

/** The operation that asked for a job, or for its schedule. */
export function requestOf(id: string, { requests }: Evidence): Call | undefined {
  return requests.get(requestIdOf(id));
}

function operationsOf({ value: id, calls = [] }: Flaw, evidence: Evidence): number[] {
  const shifts = evidence.byId.get(id)?.attempts.map(({ token }) => evidence.shifts.get(token)) ?? [];
  const indexes = [requestOf(id, evidence), ...shifts, ...calls].flatMap((call) => call?.invoke.index ?? []);
  return [...new Set(indexes)].sort((a, b) => a - b);
}

/** Draws the last requests for an id that has no job. They get labels, because their values are too long. */
function requestsFigure(
  { value: id, calls = [] }: Flaw,
  evidence: Evidence,
): Pick<Problem, 'culprit' | 'figures'> {
  const wrong = evidence.decided.find(({ call }) => call === calls.at(-1));
  if (wrong === undefined) return {};
  const shown = evidence.decided
    .filter(({ result }) => result.id === id && result.moment.index < wrong.result.moment.index)
    .sort((a, b) => a.result.moment.index - b.result.moment.index)
    .slice(-EARLIER_SHOWN)
    .concat(wrong)
    .map((decided) => [decided.call, decisionWords(decided)] as const);
  const shift = evidence.shifts.get(id);
  const taken = shift === undefined ? [] : [[shift, 'takes a job with this token'] as const];
  return {
    culprit: wrong.call.invoke.index,
    figures: [labelledCalls(`Requests for ${quoted(id)}`, ...taken, ...shown)],
  };
}

/** Such as `accepted a duplicate of "take"`. */
export function decisionWords({ call, result: { request, accepted } }: Answered<Decided>): string {
  return `${accepted ? 'accepted' : 'refused'} ${call.invoke.f === 'resend' ? 'a duplicate of ' : ''}"${request}"`;
}

/** The operations that tell the moment of their command. */
export function datedCalls({ accepted, worked, decided }: Evidence): Answered<{ readonly moment: Moment }>[] {
  return [...accepted, ...worked, ...decided];
}

/** A command's time in the history. The queue's clock may be wrong, so the operations around the command bound it. */
function timeOf({ index, time }: Moment, evidence: Evidence, startedMs: number | undefined): number {
  let earliest = 0;
  let latest = lastTimeOf(evidence.audit);
  for (const { call, result } of datedCalls(evidence)) {
    if (result.moment.index <= index) earliest = Math.max(earliest, call.invoke.time);
    if (result.moment.index >= index) latest = Math.min(latest, lastTimeOf(call));
  }
  const byQueueClock = startedMs === undefined ? latest : (time - startedMs) * NANOS_PER_MS;
  return Math.max(earliest, Math.min(byQueueClock, latest));
}

function explain(found: Flaw, evidence: Evidence, rule: string, startedMs: number | undefined): Problem {
  const steps = found.at?.map((step) => step ?? evidence.audit) ?? [evidence.audit];
  const end = Math.max(
    ...steps.map((step) => ('invoke' in step ? lastTimeOf(step) : timeOf(step, evidence, startedMs))),
  );
  const { kind, value: id, explanation, sentence = `${quoted(id)}: ${explanation}`, other } = found;
  const job = evidence.byId.get(id);
  const drawn = [job && { ...found, job }, other].filter((focus) => focus !== undefined);
  const culprit = drawn
    .flatMap(({ job: { attempts }, wrong = [] }) => attempts.filter(({ attempt }) => wrong.includes(attempt)))
    .flatMap(({ token }) => evidence.shifts.get(token) ?? [])
    .at(-1);
  const node = culprit && nodeOf(culprit);
  // A report extends the period to the end of the culprit, so a call that outlasts the violation is not named as one.
  const isBlamed = culprit !== undefined && kind !== 'lost' && lastTimeOf(culprit) <= end;
  const picture =
    job === undefined ? requestsFigure(found, evidence) : { figures: [jobLanes(drawn, evidence.shifts)] };
  return {
    title: `${quoted(id)}: ${kind}`,
    explanation: found.sentence === undefined ? rule : `${explanation} ${rule}`,
    operations: operationsOf(found, evidence),
    kind: `job ${kind}`,
    sentence,
    window: [Math.min(end, requestOf(id, evidence)?.invoke.time ?? end), end],
    ...(isBlamed && { culprit: culprit.invoke.index }),
    ...(node !== undefined && { nodes: [node] }),
    ...picture,
  };
}

interface QueueRules {
  readonly name: string;
  /** What must hold, as a sentence. */
  readonly rule: string;
  /** What the rule is about, in the plural, and how many of these the history has. */
  readonly subjects: string;
  readonly count: (evidence: Evidence) => number;
  /** If this is false for the history without the logs, the other checkers decide the verdict. */
  readonly appliesTo?: (evidence: Evidence) => boolean;
  readonly flaws: (evidence: Evidence) => Iterable<Flaw>;
}

export function queueChecker({ name, rule, subjects, count, appliesTo, flaws }: QueueRules): Checker {
  return {
    name,
    applies(history) {
      if (appliesTo === undefined) return true;
      const evidence = collectEvidence(history, {});
      // Without an audit the checker applies, so that it can report the missing audit.
      return evidence === undefined || appliesTo(evidence);
    },
    check(history, { logs, startedMs }) {
      const evidence = collectEvidence(history, logs);
      if (evidence === undefined)
        return undecided(
          'No audit succeeded',
          'The check needs the records of all jobs from the healed cluster.',
        );
      const checked = count(evidence);
      const findings = [...Map.groupBy(flaws(evidence), ({ kind }) => kind)].map(([kind, sameKind]) =>
        finding(kind, sameKind, (found) => explain(found, evidence, rule, startedMs)),
      );
      const verdict = verdictOn(`${formatCount(checked)} ${subjects}`, findings, { checked });
      return examinedBy({ ...FUNCTIONS, what: subjects }, history, checked, verdict);
    },
  };
}

export function countAttempts({ jobs }: Evidence): number {
  return jobs.reduce((total, { attempts }) => total + attempts.length, 0);
}
