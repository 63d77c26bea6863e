/**
 * Keeps a known failure from hiding a new one in the same run. A wrong read after a crash gets a name of its own, a
 * checker that stops at its first violation is run again without the known one, and new problems come first, so that
 * reports and shrinking are about them.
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

/** A history alone gives these kinds both to a replica that lags and to a node that has lost its data. */
const WRONG_READS: ReadonlySet<string> = new Set(['stale read', 'impossible answer']);
/** A history stays as valid as it was if such an operation fails instead, because it changes nothing. */
const READS: ReadonlySet<string> = new Set(['read', 'get']);
const RECHECKS_MAX = 24;
/** Each time that a node is blamed for a key, this many times more of its reads are discarded. */
const DISCARD_GROWTH = 8;

export interface RunWithKnown {
  readonly history: History;
  readonly faults?: readonly FaultRecord[] | undefined;
  readonly known?: readonly string[] | undefined;
}

/**
 * Runs a check. While it finds only known failures, runs it again without the reads that they blame.
 *
 * @param check runs the checker on a history
 * @param timeoutMs the time that the check has. No further attempt begins after a quarter of it.
 */
export async function checkPastKnown(
  checker: Checker,
  { history, faults = [], known = [] }: RunWithKnown,
  timeoutMs: number,
  check: (history: History) => Promise<CheckResult>,
): Promise<CheckResult> {
  const deadline = performance.now() + timeoutMs / 4;
  const result = await check(history);
  if (result.valid !== false) return result;
  const reads = new Reads(history, faults);
  const kinds = confirmedKinds(faults);
  const isKnown = (problem: Problem): boolean =>
    isKnownFailure(known, failureName(checker.name, problem), kinds);
  const first = result.problems.map((problem) => reads.markCrash(problem));
  let latest = first;
  for (let round = 0; round < RECHECKS_MAX && isPrefixClosed(checker) && latest.every(isKnown); round++) {
    const rest = performance.now() < deadline ? reads.discard(latest) : undefined;
    const again = rest && (await check(rest));
    if (again?.valid !== false) break;
    latest = again.problems.map((problem) => reads.markCrash(problem));
  }
  const fresh = latest.filter((problem) => !isKnown(problem));
  const summary = first.slice(0, 1).some(isKnown) ? fresh.at(0)?.sentence : undefined;
  return { ...result, summary: summary ?? result.summary, problems: [...fresh, ...first.filter(isKnown)] };
}

/** Whether the check has failed, and in known ways only. */
export function hasOnlyKnown(
  check: CheckResult,
  known: readonly string[] = [],
  faults: readonly FaultRecord[] = [],
): boolean {
  const kinds = confirmedKinds(faults);
  return check.valid === false && namedFailures(check).every((name) => isKnownFailure(known, name, kinds));
}

interface Success {
  readonly invoke: Operation;
  readonly completion: Operation;
}

/** The successful operations of a run, set against the crashes of the nodes that served them. */
class Reads {
  readonly #history: History;
  readonly #crashes: readonly FaultRecord[];
  readonly #discarded = new Set<Operation>();
  /** By the index of the invocation, and by that of the completion. */
  readonly #calls = new Map<number, Success>();
  readonly #byPlace: ReadonlyMap<string, readonly Success[]>;
  readonly #discardCounts = new Map<string, number>();

  constructor(history: History, faults: readonly FaultRecord[]) {
    this.#history = history;
    this.#crashes = faults.filter(isCrash);
    const successes = pairCalls(history).filter((call): call is Success => call.completion?.type === 'ok');
    for (const call of successes) this.#calls.set(call.invoke.index, call).set(call.completion.index, call);
    this.#byPlace = Map.groupBy(successes, nodeAndKey);
  }

  /**
   * Marks a wrong read that contradicts its own node across a crash. The crash follows the operation that the read
   * contradicts, or else the node's last read of that key.
   */
  markCrash(problem: Problem): Problem {
    const read = this.#calls.get(problem.culprit ?? -1);
    if (read === undefined || !WRONG_READS.has(problemKind(problem))) return problem;
    const precedes = ({ completion }: Success): boolean => completion.index < read.invoke.index;
    const witness = (problem.operations ?? [])
      .flatMap((index) => this.#calls.get(index) ?? [])
      .findLast(precedes);
    // Evidence from another node is what a replica that lags gives too.
    if (witness !== undefined && witness.completion.node !== read.completion.node) return problem;
    const earlier = this.#byPlace.get(nodeAndKey(read))?.filter(precedes) ?? [];
    const before = [witness, earlier.findLast(isRead) ?? earlier.at(0)];
    return before.some((call) => call && this.#hasCrashed(call, read))
      ? { ...problem, afterCrash: true }
      : problem;
  }

  /**
   * The history in which each blamed read has failed, and some later reads of its node and key with it. A frequent
   * failure would otherwise take a check for each read. Undefined if no problem blames a read.
   */
  discard(problems: readonly Problem[]): History | undefined {
    const before = this.#discarded.size;
    for (const blamed of problems
      .flatMap(({ culprit = -1 }) => this.#calls.get(culprit) ?? [])
      .filter(isRead)) {
      const place = nodeAndKey(blamed);
      const count = this.#discardCounts.get(place) ?? 1;
      this.#discardCounts.set(place, DISCARD_GROWTH * count);
      const alike = this.#byPlace.get(place)?.filter(isRead) ?? [];
      // The reads after a crash stay, because they show whether the node has lost data.
      for (const read of alike.slice(alike.indexOf(blamed)).slice(0, count))
        if (read === blamed || !this.#hasCrashed(blamed, read)) this.#discarded.add(read.completion);
    }
    if (this.#discarded.size === before) return undefined;
    return this.#history.map((entry) => (this.#discarded.has(entry) ? { ...entry, type: 'fail' } : entry));
  }

  #hasCrashed({ invoke }: Success, { completion: { node = '', time } }: Success): boolean {
    return this.#crashes.some(
      ({ nodes, start }) => nodes.includes(node) && invoke.time <= start && start < time,
    );
  }
}

function isCrash(fault: FaultRecord): boolean {
  return fault.confirmed && fault.effect?.stops === true && readEffect(fault).by !== 'pause';
}

function isRead({ invoke }: Success): boolean {
  return READS.has(invoke.f);
}

function nodeAndKey({ invoke, completion }: Success): string {
  return canonical([completion.node ?? null, invoke.key ?? null]);
}
