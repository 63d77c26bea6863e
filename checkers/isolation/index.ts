/**
 * Determines which isolation levels a history of transactions satisfies, and shows the anomalies that rule out the
 * others. The histories are those of Jepsen's list-append, rw-register and closed-predicate workloads, and the method
 * is Elle's (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations", VLDB 2020):
 * reads tell how the transactions depend on each other, and each level forbids certain cycles of dependencies.
 */
import type { Examined, Validity } from '../../harness/history/checker.ts';
import type { Operation, StepSink } from '../../harness/history/operation.ts';
import { TIMED_OUT } from '../../harness/history/time-up.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Assumptions } from './graph/assumptions.ts';
import { findCycles } from './cycle-kinds.ts';
import { findUnknownReason, examinedIn } from './unknown-reasons.ts';
import { Explainer } from './explain.ts';
import type { CyclicParts } from './graph/cyclic-parts.ts';
import { Footprints } from './graph/footprints.ts';
import {
  COMPLETIONS,
  levels,
  strongestOf,
  TIMED,
  TIMELESS,
  weakestOf,
  type Level,
  type Scale,
} from './levels.ts';
import { StepRecorder, TransactionRecorder, type ObjectKind, type Recorded } from './recorder.ts';
import { questionOf } from './question.ts';
import { AnomalyReport, type Anomaly, type Violation } from './report.ts';
import { decideRepeated } from './repeated-values/index.ts';
import {
  redecideWithoutPhantoms,
  decideQuestion,
  findingsOf,
  levelsOf,
  type Decided,
  type Inquiry,
} from './scope.ts';
import { summaryOf } from './summary.ts';
import type { ContentOptions } from './versions/transactions.ts';

export interface IsolationOptions {
  /** The levels that the history should satisfy. Default: strict serializability. */
  readonly consistency?: readonly Level[];
  /** The anomalies that the history must not have, such as `G1a`. Use this option instead of `consistency`. */
  readonly anomalies?: readonly string[];
  /** The initial value of each register. Default null. */
  readonly init?: Json;
  /** What you know about the order of a register's values, in addition to what the reads show. */
  readonly assume?: Assumptions;
  /**
   * Set to false if the history's order says nothing about real time. Every isolation level then also requires that
   * each client's transactions take effect in the order in which the client ran them.
   */
  readonly isTimed?: boolean;
  /**
   * Set to true if nobody recorded when the transactions began. The levels that need real time cannot be checked then.
   * Unlike `isTimed: false`, this does not change what the other levels require.
   */
  readonly lacksStarts?: boolean;
  /** The time after which the verdict is `unknown`. Default: 60,000. */
  readonly timeoutMs?: number;
  /**
   * The extra time for checking the levels that `consistency` does not name. If this time runs out, those levels are
   * `unknown`. With 0, the check of a weak level needs far less time and memory. Default: 5 s, plus 1 s for every 4,000
   * reads and writes.
   */
  readonly othersMs?: number;
}

export interface IsolationResult {
  /** Whether the history satisfies the requested levels, or has none of the requested anomalies. */
  readonly valid: Validity;
  /** One or two sentences: which levels hold and which do not. */
  readonly summary: string;
  /** Why the verdict is `unknown`. Otherwise null. */
  readonly why: string | null;
  /** The isolation levels that you requested. Empty if you set `anomalies` instead. */
  readonly asked: readonly Level[];
  /** The kind of data that the transactions worked on, such as `list-append`. */
  readonly kind: ObjectKind;
  /** The number of transactions in the history. */
  readonly transactions: number;
  /** Counts the committed transactions that read something. */
  readonly examined: Examined;
  /** The verdict on each isolation level, including the levels that you did not request. */
  readonly levels: Readonly<Record<Level, Validity>>;
  /** The strongest levels that the history satisfies. */
  readonly strongest: readonly Level[];
  /** The weakest levels that the history violates, each with an anomaly as evidence. */
  readonly violated: readonly Violation[];
  /** The anomalies that were found. `isForbidden` is true for an anomaly that causes the verdict. */
  readonly anomalies: readonly (Anomaly & { readonly isForbidden: boolean })[];
  /** The real time that the check took. */
  readonly tookMs: number;
}

const DEFAULT_TIMEOUT_MS = 60_000;

/** Checks the transaction isolation of a history, given as a list of operations or in batches. */
export async function checkIsolation(
  history: Iterable<Operation> | AsyncIterable<readonly Operation[]>,
  options: IsolationOptions = {},
): Promise<IsolationResult> {
  return judgeTransactions(await recordTransactions(history, options), options);
}

/** Extracts the transactions from a history, as the input for `judgeTransactions`. */
export async function recordTransactions(
  history: Iterable<Operation> | AsyncIterable<readonly Operation[]>,
  options: ContentOptions = {},
): Promise<Recorded> {
  const recorder = new TransactionRecorder(options);
  if (Symbol.asyncIterator in history) {
    for await (const batch of history) for (const entry of batch) recorder.add(entry);
  } else for (const entry of history) recorder.add(entry);
  return recorder.end();
}

/** Like `recordTransactions`, for a reader that gives single steps. */
export async function recordSteps(
  read: (sink: StepSink) => Promise<void>,
  options: ContentOptions,
): Promise<Recorded> {
  const recorder = new StepRecorder(options);
  await read(recorder);
  return recorder;
}

/** Checks the isolation of the transactions that `recordTransactions` returned. */
export function judgeTransactions(recorded: Recorded, options: IsolationOptions): IsolationResult {
  const { transactions, kind, contents } = recorded;
  const begun = performance.now();
  const { timeoutMs = DEFAULT_TIMEOUT_MS, assume = {}, othersMs } = options;
  const scale = scaleOf(options);
  const question = questionOf(options, scale);
  const footprints = new Footprints(contents.versions(), transactions.length);
  const remainingMs = (): number => timeoutMs - (performance.now() - begun);
  const inquiry = { transactions, footprints, scale, question, kind, assume, othersMs, remainingMs };

  const decision = decideQuestion(inquiry);
  const { judge, graph } = decision;
  const withoutPhantoms = redecideWithoutPhantoms(inquiry, decision);
  const verdicts = completeVerdicts(recorded, inquiry, judge.verdicts, options);
  const levelsWith = (valid: Validity): readonly Level[] =>
    levelsOf(inquiry).filter((level) => verdicts[level] === valid);

  // Collect the evidence, and answer the question.
  const report = reportAnomalies(recorded, inquiry, decision, withoutPhantoms);
  const { anomalies } = report;
  const valid = question.judge(verdicts, anomalies);
  const violated = weakestOf(levelsWith(false)).map((level) =>
    report.violation(level, judge.evidence.get(level)),
  );

  // A history without anomalies passes only if it shows enough. For a question about anomalies, ambiguous reads are
  // harmless only if the strongest level holds, because a violated level does not tell which anomaly is the cause.
  const examined = examinedIn(transactions);
  const asksForLevels = question.asked.length > 0;
  const isProved = asksForLevels ? valid === true : verdicts[scale.strongest] === true;
  const unknownReason =
    valid === false
      ? null
      : findUnknownReason({ transactions, kind, examined, graph, question, anomalies, violated, isProved });
  const undecided = question.asked.filter((level) => verdicts[level] === 'unknown');
  const limitReason = valid === 'unknown' ? describeLimit(remainingMs(), undecided) : null;
  const outcome = {
    valid: unknownReason === null ? valid : 'unknown',
    why: unknownReason ?? limitReason,
    strongest: strongestOf(levelsWith(true)),
    violated,
    anomalies: anomalies.map((anomaly) => ({ ...anomaly, isForbidden: question.forbids(anomaly) })),
  } as const;
  // The summary of a failure names only the requested levels that are violated.
  const namedLevels = question.asked.filter((level) => valid !== false || verdicts[level] === false);
  return {
    ...outcome,
    summary: summaryOf(namedLevels, { ...outcome, isComplete: levelsWith('unknown').length === 0 }),
    asked: question.asked,
    kind,
    transactions: transactions.length,
    examined,
    levels: verdicts,
    tookMs: performance.now() - begun,
  };
}

/** A verdict for every level. The judge leaves ambiguous reads out, so these need a further search. */
function completeVerdicts(
  recorded: Recorded,
  inquiry: Inquiry,
  judged: ReadonlyMap<Level, boolean>,
  options: IsolationOptions,
): Record<Level, Validity> {
  const init = recorded.kind === 'rw-register' ? (options.init ?? null) : null;
  const hasAmbiguousReads = recorded.transactions.ambiguities.length > 0;
  const decided = hasAmbiguousReads ? decideRepeated(recorded, inquiry, init, judged) : judged;
  const entries = levels.map((level) => [
    level,
    decided.get(inquiry.scale.nameOf(level) ?? level) ?? 'unknown',
  ]);
  return Object.fromEntries(entries) as Record<Level, Validity>;
}

function reportAnomalies(
  { transactions, contents, kind }: Recorded,
  inquiry: Inquiry,
  { judge, lost, assumed }: Decided,
  withoutPhantoms: CyclicParts,
): AnomalyReport {
  const { footprints, scale, question, othersMs } = inquiry;
  const areLists = kind === 'list-append';
  const explainer = new Explainer({ transactions, footprints, contents, areLists, assumed });
  const report = new AnomalyReport(explainer, question.order);
  for (const found of findingsOf(inquiry)) report.addFindings(found);
  const holds = (level: Level): boolean => judge.verdicts.get(level) === true;
  // If the requested levels hold and no others are wanted, no cycle needs to be shown.
  const isAnswered = othersMs === 0 && question.asked.length > 0 && question.asked.every(holds);
  const isWanted = (level: Level): boolean => !isAnswered && !holds(scale.nameOf(level) ?? level);
  for (const found of findCycles(judge.known, { asked: question.order, isWanted, lost, withoutPhantoms }))
    report.addCycle(found, found.cycle);
  return report;
}

function scaleOf({ isTimed = true, lacksStarts }: IsolationOptions): Scale {
  if (!isTimed) return TIMELESS;
  return lacksStarts === true ? COMPLETIONS : TIMED;
}

/** Which limit of the search has left these levels undecided. */
function describeLimit(remainingMs: number, undecided: readonly Level[]): string {
  if (remainingMs <= 0) return TIMED_OUT;
  return undecided.some((level) => level === 'monotonic-view' || level === 'update-serializable')
    ? 'the likely order of the writes does not prove the isolation level, and there are too many others to try'
    : 'the search would take too long or too much memory';
}
