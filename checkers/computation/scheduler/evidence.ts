/**
 * Collects what a history shows about a task queue. Clients alone see too little: after a lost response, any job may be
 * hidden. So the history ends with an audit of the queue's records. The records that the queue has forgotten by then
 * come from the nodes' logs.
 */
import type { CheckContext } from '../../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../../harness/history/operation.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { listLogged } from '../../common/logs.ts';
import { requestIdOf } from './lives.ts';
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

export const OPERATOR_FUNCTIONS = ['cancel', 'retry', 'schedule', 'unschedule', 'resend', 'reuse'];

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

/** Adds the forgotten records to the audited ones, each once, although every node logs it and the audit may have it. */
function mergeRecords<Kept extends Job | Schedule>(
  audited: readonly Kept[],
  forgotten: readonly { readonly record: Kept; readonly moment: Moment }[],
): { readonly records: Kept[]; readonly forgottenAt: Map<Kept, number> } {
  // Two records can have the same id, for example if a schedule was removed and created again.
  const keyOf = ({ id, submitted }: Kept): string => `${submitted.index} ${id}`;
  const records = [...audited];
  const byKey = new Map(records.map((record) => [keyOf(record), record]));
  const forgottenAt = new Map<Kept, number>();
  for (const { record, moment } of forgotten) {
    const key = keyOf(record);
    if (!byKey.has(key)) records.push(record);
    forgottenAt.set(byKey.getOrInsert(key, record), moment.index);
  }
  return { records, forgottenAt };
}

function readRecords(
  audit: Audit,
  logs: CheckContext['logs'],
): Pick<Evidence, 'horizon' | 'jobs' | 'byId' | 'schedules' | 'forgottenAt' | 'fullAt'> {
  const forgotten = listLogged(logs, 'forgotten').map(({ entry }) => entry as unknown as Forgotten);
  const jobs = mergeRecords(
    audit.jobs,
    forgotten.flatMap(({ job, moment }) => (job ? { record: job, moment } : [])),
  );
  const schedules = mergeRecords(
    audit.schedules ?? [],
    forgotten.flatMap(({ schedule, moment }) => (schedule ? { record: schedule, moment } : [])),
  );
  const fullMoments = listLogged(logs, 'schedules-wait').map(({ entry }) => entry['moment'] as Moment);
  return {
    horizon: audit.moment,
    jobs: jobs.records,
    byId: new Map(jobs.records.map((job) => [job.id, job])),
    schedules: schedules.records,
    forgottenAt: new Map<Job | Schedule, number>([...jobs.forgottenAt, ...schedules.forgottenAt]),
    fullAt: new Map(fullMoments.map((moment) => [moment.index, moment])),
  };
}

/** Undefined if no audit succeeded. */
export function collectEvidence(history: History, logs: CheckContext['logs']): Evidence | undefined {
  const calls = pairCalls(history);
  const callsNamed = (...names: string[]): Call[] => calls.filter(({ invoke }) => names.includes(invoke.f));
  const audit = callsNamed('audit').findLast(({ completion }) => completion?.type === 'ok');
  const audited = audit?.completion?.value;
  if (audit === undefined || !isJsonObject(audited) || !Array.isArray(audited.jobs)) return undefined;

  const mayHaveEffect = ({ completion }: Call): boolean => completion?.type !== 'fail';
  const isAnswered = ({ completion }: Call): boolean =>
    completion?.type === 'ok' && completion.index < audit.invoke.index;
  const answered = <Result>(candidates: readonly Call[]): Answered<Result>[] =>
    candidates.filter(isAnswered).map((call) => ({ call, result: call.completion?.value as Result }));
  const requests = callsNamed('submit', 'run', 'schedule').filter(mayHaveEffect);
  const operatorCalls = callsNamed(...OPERATOR_FUNCTIONS);
  return {
    ...readRecords(audited as Audit, logs),
    audit,
    requests: new Map(requests.map((call) => [(call.invoke.value as Submission).id, call])),
    shifts: new Map(callsNamed('work').map((call) => [(call.invoke.value as Shift).token, call])),
    accepted: answered(callsNamed('submit', 'run')),
    worked: answered(callsNamed('work', 'drain')),
    decided: answered(operatorCalls),
    unknownDecisions: operatorCalls.filter((call) => mayHaveEffect(call) && !isAnswered(call)),
    inspected: answered(callsNamed('inspect')),
  };
}

/** The operation that asked for a job, or for its schedule. */
export function requestOf(id: string, { requests }: Evidence): Call | undefined {
  return requests.get(requestIdOf(id));
}

/** The operations that tell the moment of their command. */
export function datedCalls({ accepted, worked, decided }: Evidence): Answered<{ readonly moment: Moment }>[] {
  return [...accepted, ...worked, ...decided];
}

export function countAttempts({ jobs }: Evidence): number {
  return jobs.reduce((total, { attempts }) => total + attempts.length, 0);
}
