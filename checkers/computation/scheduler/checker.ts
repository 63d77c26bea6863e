/** Builds a checker from a rule about a task queue, and explains the flaws that the rule finds. */
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import { formatCount } from '../../../harness/base/words.ts';
import type { Checker, Problem } from '../../../harness/history/checker.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { nodeOf } from '../../../harness/history/words.ts';
import { labelledCalls } from '../../common/blame.ts';
import { finding, undecided, verdictOn } from '../../common/findings.ts';
import { lastTimeOf } from '../../common/sketch.ts';
import { withExamined, type Vocabulary } from '../../common/vocabulary.ts';
import {
  collectEvidence,
  datedCalls,
  OPERATOR_FUNCTIONS,
  requestOf,
  type Answered,
  type Evidence,
} from './evidence.ts';
import { jobLanes, type Focus } from './picture.ts';
import type { Decided, Moment } from './records.ts';

const EARLIER_SHOWN = 3;

const FUNCTIONS: Omit<Vocabulary, 'what'> = {
  needed: [['submit'], ['work'], ['audit']],
  others: ['run', 'drain', 'inspect', ...OPERATOR_FUNCTIONS],
};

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

export const quoted = (id: string | null): string => JSON.stringify(id);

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

/** The time in the history at which the last of the flaw's commands and responses had happened. */
function endOfFlaw({ at }: Flaw, evidence: Evidence, startedMs: number | undefined): number {
  const events = at?.map((event) => event ?? evidence.audit) ?? [evidence.audit];
  return Math.max(
    ...events.map((event) => ('invoke' in event ? lastTimeOf(event) : timeOf(event, evidence, startedMs))),
  );
}

/** The `work` operation of the last wrong attempt. */
function findWrongShift(drawn: readonly Focus[], { shifts }: Evidence): Call | undefined {
  return drawn
    .flatMap(({ job: { attempts }, wrong = [] }) => attempts.filter(({ attempt }) => wrong.includes(attempt)))
    .flatMap(({ token }) => shifts.get(token) ?? [])
    .at(-1);
}

function explain(found: Flaw, evidence: Evidence, rule: string, startedMs: number | undefined): Problem {
  const { kind, value: id, explanation, sentence, other } = found;
  const end = endOfFlaw(found, evidence, startedMs);
  const job = evidence.byId.get(id);
  const drawn = [job && { ...found, job }, other].filter((focus) => focus !== undefined);
  const shift = findWrongShift(drawn, evidence);
  const node = shift && nodeOf(shift);
  // A report extends the period to the end of the culprit, so a call that outlasts the violation is not named as one.
  const isCulprit = shift !== undefined && kind !== 'lost' && lastTimeOf(shift) <= end;
  const picture =
    job === undefined ? requestsFigure(found, evidence) : { figures: [jobLanes(drawn, evidence.shifts)] };
  return {
    title: `${quoted(id)}: ${kind}`,
    // The default sentence already has the flaw's explanation.
    explanation: sentence === undefined ? rule : `${explanation} ${rule}`,
    operations: operationsOf(found, evidence),
    kind: `job ${kind}`,
    sentence: sentence ?? `${quoted(id)}: ${explanation}`,
    window: [Math.min(end, requestOf(id, evidence)?.invoke.time ?? end), end],
    ...(isCulprit && { culprit: shift.invoke.index }),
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
  /** Whether the history has anything for this rule to judge. Its evidence lacks the forgotten records. */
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
      const why = 'The check needs the records of all jobs from the healed cluster.';
      if (evidence === undefined) return undecided('No audit succeeded', why);
      const checked = count(evidence);
      const findings = [...Map.groupBy(flaws(evidence), ({ kind }) => kind)].map(([kind, sameKind]) =>
        finding(kind, sameKind, (found) => explain(found, evidence, rule, startedMs)),
      );
      const verdict = verdictOn(`${formatCount(checked)} ${subjects}`, findings, { checked });
      return withExamined({ ...FUNCTIONS, what: subjects }, history, checked, verdict);
    },
  };
}
