/**
 * Works on the reads that a checker's problems *blame*: a problem's `culprit` is the history index of the operation
 * that returned a wrong result.
 *
 * - `markIfAfterCrash` tells a node that has lost data from a replica that only lags. If n1 has returned 5, crashes,
 *   and then returns the older 4, it has lost data. If n1 has returned 5 and n2 then returns 4, n2 may just be behind.
 * - `discardBlamedReads` turns the reads into failed operations, which checkers ignore. A checker that stops at its
 *   first violation can then find the next one.
 */
import { canonical } from '../../base/json.ts';
import type { Problem } from '../../history/checker.ts';
import { type History, type Operation, pairCalls } from '../../history/operation.ts';
import { problemKind } from '../../history/problem-kind.ts';
import type { FaultRecord } from '../../store/results.ts';
import { readEffect } from '../../store/fault-record.ts';

/** The kinds of problem that a checker reports both for a replica that lags and for a node that has lost its data. */
const WRONG_READ_KINDS: ReadonlySet<string> = new Set(['stale read', 'impossible answer']);
/** The operations that change nothing. Turning such an operation into a failure cannot cause a new violation. */
const READ_OPERATIONS: ReadonlySet<string> = new Set(['read', 'get']);
/**
 * Each time that a node is blamed for the same key, this many times more of its reads are discarded: 1, 8, 64 and so
 * on. A frequent failure would otherwise need a check for each wrong read.
 */
const DISCARD_GROWTH = 8;

interface SuccessfulCall {
  readonly invoke: Operation;
  readonly completion: Operation;
}

export class BlamedReads {
  readonly #history: History;
  readonly #crashes: readonly FaultRecord[];
  /** Each successful call under two keys: the history index of its invocation, and the index of its completion. */
  readonly #callsByIndex = new Map<number, SuccessfulCall>();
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

  /** Sets `afterCrash` on a problem if its wrong read contradicts what the same node said before it crashed. */
  markIfAfterCrash(problem: Problem): Problem {
    const wrongRead = this.#findCulprit(problem);
    if (wrongRead === undefined || !WRONG_READ_KINDS.has(problemKind(problem))) return problem;
    const earlierCalls = this.#listContradictedCalls(problem, wrongRead);
    const isAfterCrash = earlierCalls.some((call) => this.#hasCrashedBetween(call, wrongRead));
    return isAfterCrash ? { ...problem, afterCrash: true } : problem;
  }

  /**
   * Discards the reads that these problems blame, and some later reads of the same node and key (`DISCARD_GROWTH`).
   * Returns the history with all reads that are discarded so far as failures, or undefined if no read was added.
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

  /**
   * Returns up to two earlier calls in which the wrong read's node has shown that it had the data: the last earlier
   * call that the problem names, and the node's last read of the key (or else its first call on the key). Returns none
   * if the named call went to another node, because the wrong read may then just come from a replica that lags.
   */
  #listContradictedCalls(problem: Problem, wrongRead: SuccessfulCall): SuccessfulCall[] {
    const isEarlier = ({ completion }: SuccessfulCall): boolean => completion.index < wrongRead.invoke.index;
    const namedCalls = (problem.operations ?? []).flatMap((index) => this.#callsByIndex.get(index) ?? []);
    const namedCall = namedCalls.findLast(isEarlier);
    if (namedCall !== undefined && namedCall.completion.node !== wrongRead.completion.node) return [];
    const earlierOnKey = this.#callsByNodeAndKey.get(nodeAndKey(wrongRead))?.filter(isEarlier) ?? [];
    const callOnKey = earlierOnKey.findLast(isRead) ?? earlierOnKey.at(0);
    return [namedCall, callOnKey].filter((call) => call !== undefined);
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

function nodeAndKey({ invoke, completion }: SuccessfulCall): string {
  return canonical([completion.node ?? null, invoke.key ?? null]);
}
