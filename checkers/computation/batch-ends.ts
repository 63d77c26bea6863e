/**
 * Checks that all responses agree on how a batch job ended, and that a cancelled or failed job has no output. The key
 * of an operation names the job, and batch-result.ts describes `submit` and `result`.
 *
 * - `cancel` returns `{ state }`: how the job has ended, `running` if that is not decided yet, or `unknown`.
 * - `events` returns the states that the system has announced for the job, in order. The first ones may be missing.
 */
import { canonical, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import type { Call } from '../../harness/history/operation.ts';
import { labelledCalls } from '../common/blame.ts';
import { entriesOf } from '../common/calls.ts';
import { answered, type Answered } from '../common/elements.ts';
import { findingsByKind, verdictOn } from '../common/findings.ts';
import { callsByJob } from './batch-result.ts';

/** Each completes "Job 7 …". */
const TITLES = {
  'ended twice': 'ended in two ways',
  'cancelled with output': 'was cancelled, but has output',
  'failed with output': 'failed, but has output',
} as const;

interface Found {
  readonly kind: keyof typeof TITLES;
  readonly value: Json;
  readonly explanation: string;
  readonly calls: readonly Call[];
}

/** Fails if responses disagree about the end of a job, or if a cancelled or failed job has output. */
export const batchEnds: Checker = {
  name: 'batch-ends',
  check(history) {
    const jobs = callsByJob(history);
    const found = jobs.flatMap((calls) => judge(calls) ?? []);
    const countSources = (calls: readonly Call[]): number =>
      new Set(endsIn(calls).map(({ call }) => call.invoke.f)).size;
    const compared = jobs.filter((calls) => countSources(calls) > 1).length;
    const findings = findingsByKind(Object.keys(TITLES), found, explain);
    const examined = {
      judged: compared,
      what: 'jobs whose outcome was reported twice',
      remedy: 'Read the "result" of a job after its "cancel" or its "events".',
    };
    const checked = `${compared} ${compared === 1 ? 'job' : 'jobs'}`;
    return requireEvidence(verdictOn(checked, findings, { compared }, examined));
  },
};

function statesIn(response: Json): readonly Json[] {
  if (isJsonObject(response)) return [response.state];
  return Array.isArray(response) ? (response as readonly Json[]) : [response];
}

/** The final states that responses name. A malformed state counts as final, and so disagrees with any other. */
function endsIn(calls: readonly Call[]): { readonly call: Answered; readonly state: Json }[] {
  return ['cancel', 'events', 'result']
    .flatMap((f) => answered(calls, f))
    .flatMap((call) => statesIn(call.completion.value).map((state) => ({ call, state })))
    .filter(({ state }) => state !== 'running' && state !== 'unknown');
}

function judge(calls: readonly Call[]): Found | undefined {
  const value = calls[0].invoke.key ?? null;
  const ends = endsIn(calls);
  const stopped =
    ends.find(({ state }) => state === 'cancelled') ?? ends.find(({ state }) => state === 'failed');
  const output = answered(calls, 'result').find(
    ({ completion: { value: result } }) => isJsonObject(result) && [result.parts ?? []].flat().length > 0,
  );
  if (stopped !== undefined && output !== undefined) {
    const hasFailed = stopped.state === 'failed';
    const end = hasFailed ? 'failed' : 'was cancelled';
    return {
      kind: hasFailed ? 'failed with output' : 'cancelled with output',
      value,
      explanation: `The system reported that the job ${end}, and its output folder has files.`,
      calls: [...new Set([stopped.call, output])],
    };
  }
  const other = ends.find(({ state }) => state !== ends[0].state);
  if (other === undefined) return undefined;
  const [firstClaim, otherClaim] = [ends[0], other].map(
    ({ call, state }) => `"${call.invoke.f}" says ${canonical(state)}`,
  );
  return {
    kind: 'ended twice',
    value,
    explanation: `${firstClaim}, but ${otherClaim}.`,
    calls: [...new Set([ends[0].call, other.call])],
  };
}

function explain({ kind, value, explanation, calls }: Found): Problem {
  const name = `Job ${canonical(value)}`;
  return {
    title: `${name} ${TITLES[kind]}`,
    explanation,
    operations: entriesOf(calls),
    kind: `job ${TITLES[kind]}`,
    sentence: `${name} ${TITLES[kind]}.`,
    figures: [labelledCalls(name, ...calls.map((call) => [call, call.invoke.f] as const))],
    culprit: Math.max(...calls.map(({ invoke }) => invoke.index)),
  };
}
