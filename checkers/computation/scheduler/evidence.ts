/**
 * What a history shows about a task queue, for all its checkers. Clients alone see too little: after a lost answer,
 * any job may be hidden. So the history ends with an audit of the queue's records. outcomes.ts checks that the records
 * agree with what clients were told; order.ts and timing.ts can then judge the records exactly. The records that
 * the queue has forgotten by then come from the nodes' logs.
 */
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import { formatCount } from '../../../harness/base/words.ts';
import type { CheckContext, Checker, Problem } from '../../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../../harness/history/operation.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { finding, undecided, verdictOn } from '../../common/findings.ts';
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
  readonly waits: ReadonlyMap<number, Moment>;
  /** Requests for jobs and schedules that may have had an effect, by id. */
  readonly requests: ReadonlyMap<string, Call>;
  /** All `work` operations, by token. */
  readonly shifts: ReadonlyMap<string | null, Call>;
  readonly accepted: readonly Answered<{
    readonly moment: Moment;
    readonly submitted: Moment;
    readonly at?: number;
  }>[];
  readonly worked: readonly Answered<Worked>[];
  readonly decided: readonly Answered<Decided>[];
  /** The operations of the same kinds whose result is unknown. */
  readonly doubtful: readonly Call[];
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
  /** The violation was complete after these commands and answers. The audit stands in for an unknown one. */
  readonly at?: readonly (Moment | Call | null | undefined)[];
  /** Default: the id and the explanation. */
  readonly sentence?: string;
  readonly other?: Focus | undefined;
}

export function flaw(kind: string, id: string, explanation: string, more: Partial<Flaw> = {}): Flaw {
  return { kind, value: id, explanation, ...more };
}

export function quoted(id: string | null): string {
  return JSON.stringify(id);
}

/** The audit's records and the forgotten ones. Each node logs those, so they are told apart by their submission. */
function withForgotten<Kept extends Job | Schedule>(
  audited: readonly Kept[],
  forgotten: readonly (readonly [Kept | undefined, Moment])[],
  forgottenAt: Map<Job | Schedule, number>,
): Kept[] {
  const keyOf = ({ id, submitted }: Kept): string => `${submitted.index} ${id}`;
  const all = [...audited];
  const byKey = new Map(all.map((record) => [keyOf(record), record]));
  for (const [record, { index }] of forgotten) {
    if (record === undefined) continue;
    const known = byKey.get(keyOf(record));
    if (known === undefined) all.push(record);
    byKey.set(keyOf(record), known ?? record);
    forgottenAt.set(known ?? record, index);
  }
  return all;
}

function evidenceOf(history: History, logs: CheckContext['logs']): Evidence | undefined {
  const calls = pairCalls(history);
  const named = (...names: string[]): Call[] => calls.filter(({ invoke }) => names.includes(invoke.f));
  const audit = named('audit').findLast(({ completion }) => completion?.type === 'ok');
  const found = audit?.completion?.value;
  if (audit === undefined || !isJsonObject(found) || !Array.isArray(found.jobs)) return undefined;
  const { moment: horizon, jobs: audited, schedules = [] } = found as Audit;
  const logged = (name: string): Forgotten[] =>
    Object.values(logs).flatMap((log) => log.filter(({ event }) => event === name)) as unknown as Forgotten[];
  const forgotten = logged('forgotten');
  const forgottenAt = new Map<Job | Schedule, number>();
  const jobs = withForgotten(
    audited,
    forgotten.map(({ job, moment }) => [job, moment]),
    forgottenAt,
  );
  const isAnswered = ({ completion }: Call): boolean =>
    completion?.type === 'ok' && completion.index < audit.invoke.index;
  const possible = (...names: string[]): Call[] =>
    named(...names).filter(({ completion }) => completion?.type !== 'fail');
  const answered = <Result>(some: readonly Call[]): Answered<Result>[] =>
    some.filter(isAnswered).map((call) => ({ call, result: call.completion?.value as Result }));
  return {
    horizon,
    audit,
    jobs,
    byId: new Map(jobs.map((job) => [job.id, job])),
    schedules: withForgotten(
      schedules,
      forgotten.map(({ schedule, moment }) => [schedule, moment]),
      forgottenAt,
    ),
    forgottenAt,
    waits: new Map(logged('schedules-wait').map(({ moment }) => [moment.index, moment])),
    requests: new Map(
      possible('submit', 'run', 'schedule').map((call) => [(call.invoke.value as Submission).id, call]),
    ),
    shifts: new Map(named('work').map((call) => [(call.invoke.value as Shift).token, call])),
    accepted: answered(named('submit', 'run')),
    worked: answered(named('work', 'drain')),
    decided: answered(named(...DECIDED)),
    doubtful: possible(...DECIDED).filter((call) => !isAnswered(call)),
    inspected: answered(named('inspect')),
  };
}

/** The operation that asked for a job. A job that a schedule created has the id `<schedule>@<time>`. */
export function requestOf(id: string, { requests }: Evidence): Call | undefined {
  return requests.get(id.split('@')[0]);
}

function operationsOf({ value: id, calls = [] }: Flaw, evidence: Evidence): number[] {
  const shifts = evidence.byId.get(id)?.attempts.map(({ token }) => evidence.shifts.get(token)) ?? [];
  const indexes = [requestOf(id, evidence), ...shifts, ...calls].flatMap((call) => call?.invoke.index ?? []);
  return [...new Set(indexes)].sort((a, b) => a - b);
}

/** For a flaw without a job. The arguments and answers of requests are too long to draw. */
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

/** `accepted a late copy of "take"`. */
export function decisionWords({ call, result: { request, accepted } }: Answered<Decided>): string {
  return `${accepted ? 'accepted' : 'refused'} ${call.invoke.f === 'resend' ? 'a duplicate of ' : ''}"${request}"`;
}

/** The operations that tell the moment of their command. */
export function datedCalls({ accepted, worked, decided }: Evidence): Answered<{ readonly moment: Moment }>[] {
  return [...accepted, ...worked, ...decided];
}

/** A command's time in the history. The queue's clock may be wrong, so the operations around the command bound it. */
function timeOf({ index, time }: Moment, evidence: Evidence, startedMs: number | undefined): number {
  let [earliest, latest] = [0, lastTimeOf(evidence.audit)];
  for (const { call, result } of datedCalls(evidence)) {
    if (result.moment.index <= index) earliest = Math.max(earliest, call.invoke.time);
    if (result.moment.index >= index) latest = Math.min(latest, lastTimeOf(call));
  }
  const told = startedMs === undefined ? latest : (time - startedMs) * NANOS_PER_MS;
  return Math.max(earliest, Math.min(told, latest));
}

function problemOf(found: Flaw, evidence: Evidence, promise: string, startedMs: number | undefined): Problem {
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
  return {
    title: `${quoted(id)}: ${kind}`,
    explanation: found.sentence === undefined ? promise : `${explanation} ${promise}`,
    operations: operationsOf(found, evidence),
    kind: `job ${kind}`,
    sentence,
    window: [Math.min(end, requestOf(id, evidence)?.invoke.time ?? end), end],
    // A worker's call can outlast the violation, and a culprit would extend the period.
    ...(culprit && kind !== 'lost' && lastTimeOf(culprit) <= end && { culprit: culprit.invoke.index }),
    ...(node !== undefined && { nodes: [node] }),
    ...(job === undefined
      ? requestsFigure(found, evidence)
      : { figures: [jobLanes(drawn, evidence.shifts)] }),
  };
}

interface Rule {
  readonly name: string;
  /** What must hold, as a sentence. */
  readonly promise: string;
  /** What the rule is about, in the plural, and how many of these the history has. */
  readonly subjects: string;
  readonly count: (evidence: Evidence) => number;
  /** If this is false for the history without the logs, the other checkers decide the verdict. */
  readonly appliesTo?: (evidence: Evidence) => boolean;
  readonly flaws: (evidence: Evidence) => Iterable<Flaw>;
}

export function queueChecker({ name, promise, subjects, count, appliesTo, flaws }: Rule): Checker {
  return {
    name,
    applies(history) {
      const evidence = appliesTo && evidenceOf(history, {});
      return evidence === undefined || appliesTo?.(evidence) === true;
    },
    check(history, { logs, startedMs }) {
      const evidence = evidenceOf(history, logs);
      if (evidence === undefined)
        return undecided(
          'No audit succeeded',
          'The check needs the records of all jobs from the healed cluster.',
        );
      const checked = count(evidence);
      const findings = [...Map.groupBy(flaws(evidence), ({ kind }) => kind)].map(([kind, some]) =>
        finding(kind, some, (each) => problemOf(each, evidence, promise, startedMs)),
      );
      const verdict = verdictOn(`${formatCount(checked)} ${subjects}`, findings, { checked });
      return examinedBy({ ...FUNCTIONS, what: subjects }, history, checked, verdict);
    },
  };
}

export function countAttempts({ jobs }: Evidence): number {
  return jobs.reduce((total, { attempts }) => total + attempts.length, 0);
}
