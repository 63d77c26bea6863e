/**
 * A *known failure* is one that the user has listed by name, such as `linearizable: stale read`, so that it does not
 * fail their suite. This file keeps a known failure from hiding a new one in the same run. Every checker runs through
 * `checkBeyondKnownFailures`, which does three things:
 *
 * - It marks a wrong read that follows a crash of its node, which gives the failure another name. So a known stale read
 *   from a lagging replica does not cover a node that loses data.
 * - A checker may stop at its first violation. If that violation is known, the checker runs again without it.
 * - It puts new problems first, so that reports and shrinking are about them.
 */
import { canonical } from '../../base/json.ts';
import type { Checker, Problem } from '../../history/checker.ts';
import { failureName } from '../../history/failure-name.ts';
import { isKnownFailure } from '../../history/findings/finding.ts';
import { type History, type Operation, pairCalls } from '../../history/operation.ts';
import { problemKind } from '../../history/problem-kind.ts';
import { type CheckResult, type FaultRecord, confirmedKinds, namedFailures } from '../../store/results.ts';
import { readEffect } from '../../store/fault-record.ts';
import { isPrefixClosed } from './online-checks.ts';

/** The kinds of problem that a checker reports both for a replica that lags and for a node that has lost its data. */
const WRONG_READ_KINDS: ReadonlySet<string> = new Set(['stale read', 'impossible answer']);
/** The operations that change nothing. Turning such an operation into a failure cannot cause a new violation. */
const READ_OPERATIONS: ReadonlySet<string> = new Set(['read', 'get']);
// A run may have thousands of known violations. These two limits trade the chance of finding a new violation behind
// them against the time of the other checkers.
const RECHECKS_MAX = 24;
const RECHECK_TIME_SHARE = 0.25;
/**
 * Each time that a node is blamed for the same key, this many times more of its reads are discarded: 1, 8, 64 and so
 * on. A frequent failure would otherwise need a check for each wrong read.
 */
const DISCARD_GROWTH = 8;

export interface RunWithKnown {
  readonly history: History;
  /** A known failure can be limited to runs with certain faults. */
  readonly faults?: readonly FaultRecord[] | undefined;
  /** The names of the known failures. */
  readonly known?: readonly string[] | undefined;
}

/**
 * Runs a check. As long as the check finds only known failures, runs it again without the reads that they blame.
 * Returns the first result, with any new problems ahead of the known ones.
 *
 * @param timeoutMs the time limit of the check
 * @param check runs the checker on a history
 */
export async function checkBeyondKnownFailures(
  checker: Checker,
  { history, faults = [], known = [] }: RunWithKnown,
  timeoutMs: number,
  check: (history: History) => Promise<CheckResult>,
): Promise<CheckResult> {
  const lastRecheckMs = performance.now() + timeoutMs * RECHECK_TIME_SHARE;
  const result = await check(history);
  if (result.valid !== false) return result;
  const reads = new ReadIndex(history, faults);
  const faultKinds = confirmedKinds(faults);
  const isKnown = (problem: Problem): boolean =>
    isKnownFailure(known, failureName(checker.name, problem), faultKinds);

  const firstProblems = result.problems.map((problem) => reads.markIfAfterCrash(problem));
  let latestProblems = firstProblems;
  // A checker that is not prefix-closed may fail for lack of operations, so it must not get a history with fewer reads.
  const rechecksMax = isPrefixClosed(checker) ? RECHECKS_MAX : 0;
  for (let recheck = 0; recheck < rechecksMax && latestProblems.every(isKnown); recheck++) {
    if (performance.now() >= lastRecheckMs) break;
    const reducedHistory = reads.discardBlamedReads(latestProblems);
    if (reducedHistory === undefined) break;
    const recheckResult = await check(reducedHistory);
    if (recheckResult.valid !== false) break;
    latestProblems = recheckResult.problems.map((problem) => reads.markIfAfterCrash(problem));
  }

  const newProblems = latestProblems.filter((problem) => !isKnown(problem));
  // The checker's summary describes its first problem. If that problem is known, a new problem gives the summary.
  const isSummaryAboutKnown = firstProblems.length > 0 && isKnown(firstProblems[0]);
  const newSummary = isSummaryAboutKnown ? newProblems.at(0)?.sentence : undefined;
  const problems = [...newProblems, ...firstProblems.filter(isKnown)];
  return { ...result, summary: newSummary ?? result.summary, problems };
}

/** Whether the check has failed, and all of its problems are known failures. */
export function hasOnlyKnownFailures(
  check: CheckResult,
  known: readonly string[] = [],
  faults: readonly FaultRecord[] = [],
): boolean {
  const faultKinds = confirmedKinds(faults);
  return (
    check.valid === false && namedFailures(check).every((name) => isKnownFailure(known, name, faultKinds))
  );
}

interface SuccessfulCall {
  readonly invoke: Operation;
  readonly completion: Operation;
}

/** Finds the reads that problems blame, and relates them to the other calls and to the crashes of the same node. */
class ReadIndex {
  readonly #history: History;
  readonly #crashes: readonly FaultRecord[];
  /** Each successful call under two keys: the history index of its invocation, and the index of its completion. */
  readonly #callsByIndex = new Map<number, SuccessfulCall>();
  /** The successful calls by `nodeAndKey`, in the order of their invocations. */
  readonly #callsByNodeAndKey: ReadonlyMap<string, readonly SuccessfulCall[]>;
  /** How many reads to discard the next time that a read is blamed, by `nodeAndKey`. Default: 1. */
  readonly #nextDiscardCounts = new Map<string, number>();
  readonly #discardedCompletions = new Set<Operation>();

  constructor(history: History, faults: readonly FaultRecord[]) {
    this.#history = history;
    this.#crashes = faults.filter(isCrash);
    const calls = pairCalls(history).filter((call): call is SuccessfulCall => call.completion?.type === 'ok');
    for (const call of calls)
      this.#callsByIndex.set(call.invoke.index, call).set(call.completion.index, call);
    this.#callsByNodeAndKey = Map.groupBy(calls, nodeAndKey);
  }

  /**
   * Sets `afterCrash` on a problem if its wrong read contradicts what the same node said before it crashed. The earlier
   * call is the one that the problem names, or the node's last read of that key, or else its first call on that key.
   */
  markIfAfterCrash(problem: Problem): Problem {
    const wrongRead = this.#findCulprit(problem);
    if (wrongRead === undefined || !WRONG_READ_KINDS.has(problemKind(problem))) return problem;
    const isEarlier = ({ completion }: SuccessfulCall): boolean => completion.index < wrongRead.invoke.index;
    const namedCalls = (problem.operations ?? []).flatMap((index) => this.#callsByIndex.get(index) ?? []);
    const contradicted = namedCalls.findLast(isEarlier);
    // A read that contradicts another node may just come from a replica that lags.
    if (contradicted !== undefined && contradicted.completion.node !== wrongRead.completion.node)
      return problem;
    const earlierOnKey = this.#callsByNodeAndKey.get(nodeAndKey(wrongRead))?.filter(isEarlier) ?? [];
    const earlierCalls = [contradicted, earlierOnKey.findLast(isRead) ?? earlierOnKey.at(0)];
    const isAfterCrash = earlierCalls.some(
      (call) => call !== undefined && this.#hasCrashedBetween(call, wrongRead),
    );
    return isAfterCrash ? { ...problem, afterCrash: true } : problem;
  }

  /**
   * Returns a history in which the reads that these problems blame have failed, as have the reads of earlier calls of
   * this method. Some later reads of the same node and key fail too (`DISCARD_GROWTH`). Undefined if there is nothing
   * new to discard.
   */
  discardBlamedReads(problems: readonly Problem[]): History | undefined {
    const discarded = this.#discardedCompletions;
    const countBefore = discarded.size;
    const blamedReads = problems.flatMap((problem) => this.#findCulprit(problem) ?? []).filter(isRead);
    for (const blamed of blamedReads) {
      const group = nodeAndKey(blamed);
      const count = this.#nextDiscardCounts.get(group) ?? 1;
      this.#nextDiscardCounts.set(group, DISCARD_GROWTH * count);
      const groupReads = this.#callsByNodeAndKey.get(group)?.filter(isRead) ?? [];
      const blamedIndex = groupReads.indexOf(blamed);
      // The reads after a crash stay, because they show whether the node has lost data.
      for (const read of groupReads.slice(blamedIndex, blamedIndex + count))
        if (read === blamed || !this.#hasCrashedBetween(blamed, read)) discarded.add(read.completion);
    }
    if (discarded.size === countBefore) return undefined;
    return this.#history.map((entry) => (discarded.has(entry) ? { ...entry, type: 'fail' } : entry));
  }

  #findCulprit({ culprit }: Problem): SuccessfulCall | undefined {
    return culprit === undefined ? undefined : this.#callsByIndex.get(culprit);
  }

  /** Whether the node that served `later` crashed between the invocation of `earlier` and the completion of `later`. */
  #hasCrashedBetween(earlier: SuccessfulCall, later: SuccessfulCall): boolean {
    const { node = '', time: endNs } = later.completion;
    const isBetween = (timeNs: number): boolean => earlier.invoke.time <= timeNs && timeNs < endNs;
    return this.#crashes.some(({ nodes, start }) => nodes.includes(node) && isBetween(start));
  }
}

/** Whether the fault has ended its nodes' processes. A pause also stops a node, but the node keeps its memory. */
function isCrash(fault: FaultRecord): boolean {
  const hasStoppedNodes = fault.confirmed && fault.effect?.stops === true;
  return hasStoppedNodes && readEffect(fault).by !== 'pause';
}

function isRead({ invoke }: SuccessfulCall): boolean {
  return READ_OPERATIONS.has(invoke.f);
}

/** Returns a Map key for the node that served the call, together with the key that the call used. */
function nodeAndKey({ invoke, completion }: SuccessfulCall): string {
  return canonical([completion.node ?? null, invoke.key ?? null]);
}
