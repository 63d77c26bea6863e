/**
 * Reads the clues of a failed run: the operations that the checker's problem cites, the time that they span, and the
 * operations and faults that came before the violation. For a lost write, for example, the problem cites the write and
 * the read that missed it.
 *
 * Histories count in nanoseconds. Clues count in milliseconds since the start of the test, as scenarios do.
 */
import { canonical } from '../../../base/json.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { FaultPlan } from '../../../cluster/fault.ts';
import type { Problem } from '../../../history/checker.ts';
import { faultSpans } from '../../../history/faults.ts';
import { type Call, type History, callsAt, pairCalls } from '../../../history/operation.ts';
import type { Access } from '../../../run/checks/evidence/accesses.ts';
import type { ScheduledFault } from '../../../run/script/schedule.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { withRecordedOperations } from '../../../repro/run/recorded-scenario.ts';
import type { Evidence } from '../../evaluate/evaluate.ts';
import { listSetupOperations } from '../simplify/operations.ts';
import { pickTimedProblem } from './pick-problem.ts';

/** The cause of a violation is looked for this far beyond its evidence. A wider margin makes larger guesses. */
export const EVIDENCE_MARGIN_MS = 1000;

export interface RunEvidence extends Evidence {
  /** What the database statements of an application have read and written. Empty for other systems. */
  readonly accesses?: readonly Access[];
  /** The faults in the order of their injection, with the nodes that they actually hit. Default: as planned. */
  readonly injectedPlans?: readonly FaultPlan[];
}

export interface RecordedCall extends Call {
  readonly operation: ScheduledOperation;
  /** When the call starts in a new scenario. This is `operation.at`, unless a guess has moved the call. */
  readonly at: number;
  /** The node that served the call. Undefined if the history does not say, as after a timeout. */
  readonly node: string | undefined;
}

export interface Clues extends RunEvidence {
  /** The scenario as it was planned. Its operations may be left to the workload's generator. */
  readonly scenario: Scenario;
  /** The problem around which the guesses are cut. It is empty if the check has named none. */
  readonly problem: Omit<Problem, 'title' | 'explanation'>;
  /** Whether the problem says when it occurred, by its operations or by a time window. */
  readonly hasTime: boolean;
  /** The scenario with a list of the operations that the run has performed. */
  readonly recorded: Scenario;
  /** When the evidence begins. 0 if the problem has no time. */
  readonly fromMs: number;
  /** When the violation showed. The end of the run if the problem has no time. */
  readonly toMs: number;
  readonly allCalls: readonly RecordedCall[];
  /** The calls at the beginning that set the system up. Every excerpt of the run needs them. */
  readonly setupCalls: readonly RecordedCall[];
  /** The calls after the setup that began until `toMs`. Empty if the problem has no time. */
  readonly calls: readonly RecordedCall[];
  readonly citedCalls: readonly RecordedCall[];
  /** The cited calls. If the problem cites none, as one from the nodes' logs: the calls in flight when it began. */
  readonly focusCalls: readonly RecordedCall[];
  /** The members of `calls` on the problem's keys. All of them if the problem has neither a key nor operations. */
  readonly sameKeyCalls: readonly RecordedCall[];
  /** The faults that began until `toMs`, with their actual times and nodes. */
  readonly faults: readonly ScheduledFault[];
}

export function toMsSinceStart(ns: number): number {
  return Math.max(0, ns) / NANOS_PER_MS;
}

export function getEndMs({ invoke, completion }: Call): number {
  return toMsSinceStart((completion ?? invoke).time);
}

export function readClues(scenario: Scenario, run: RunEvidence): Clues {
  const { history, kind } = run;
  const problem: Clues['problem'] = pickTimedProblem(run.problems, run.startedMs) ?? {};
  const recorded = withRecordedOperations(scenario, history);
  const { evidence, span } = locateEvidence(problem, history);
  const { fromMs, toMs } = span ?? { fromMs: 0, toMs: scenario.timeLimitMs };

  const allCalls = listRecordedCalls(recorded, history);
  // Setup operations are recognised by having no arguments, which is also true of an application's ordinary requests.
  const setupCount = kind === 'application' ? 0 : listSetupOperations(recorded.operations).length;
  const calls = span === undefined ? [] : allCalls.slice(setupCount).filter(({ at }) => at <= toMs);
  const citedIndexes = new Set(evidence.map(({ invoke }) => invoke.index));
  const citedCalls = calls.filter(({ invoke }) => citedIndexes.has(invoke.index));
  const isInFlight = (call: RecordedCall): boolean => call.at <= fromMs && getEndMs(call) >= fromMs;
  const keyOwners = problem.key === undefined ? evidence.map(({ invoke }) => invoke) : [problem];
  const keys = new Set(keyOwners.map(formatKey));
  return {
    ...run,
    scenario,
    problem,
    hasTime: span !== undefined,
    recorded,
    fromMs,
    toMs,
    allCalls,
    setupCalls: allCalls.slice(0, setupCount),
    calls,
    citedCalls,
    focusCalls: citedCalls.length > 0 ? citedCalls : calls.filter(isInFlight),
    sameKeyCalls: calls.filter(({ operation }) => keys.size === 0 || keys.has(formatKey(operation))),
    faults: listActualFaults(run, recorded).filter(({ start }) => start <= toMs),
  };
}

/** The violation shows when the culprit ends. `span` is undefined if the problem has neither calls nor a time. */
function locateEvidence(
  problem: Clues['problem'],
  history: History,
): { evidence: Call[]; span: Pick<Clues, 'fromMs' | 'toMs'> | undefined } {
  const culprit = problem.culprit === undefined ? undefined : callsAt([problem.culprit], history).at(0);
  const evidence = [...callsAt(problem.operations ?? [], history), ...(culprit ? [culprit] : [])];
  const timesMs = [
    ...(problem.window ?? []).map(toMsSinceStart),
    ...evidence.flatMap((call) => [toMsSinceStart(call.invoke.time), getEndMs(call)]),
  ].sort((a, b) => a - b);
  if (timesMs.length === 0) return { evidence, span: undefined };
  const toMs = culprit === undefined ? timesMs[timesMs.length - 1] : getEndMs(culprit);
  return { evidence, span: { fromMs: timesMs[0], toMs } };
}

/** A recorded scenario lists its operations in the order of their invocations, so the two lists match by index. */
function listRecordedCalls({ operations = [] }: Scenario, history: History): RecordedCall[] {
  const calls = pairCalls(history);
  return operations.map((operation, index) => {
    const call = calls[index];
    return { ...call, operation, at: operation.at, node: call.completion?.node };
  });
}

function formatKey({ key = null }: Pick<Problem, 'key'>): string {
  return canonical(key);
}

/** The faults with the times and nodes that they really had. On a fresh cluster, "the leader" may be another node. */
function listActualFaults(
  { history, injectedPlans = [] }: RunEvidence,
  scenario: Scenario,
): ScheduledFault[] {
  const plansById = new Map(scenario.faults.map(({ id, plan }) => [id, plan]));
  return faultSpans(history).flatMap(({ id, start: startNs, stop: healingNs, end: healedNs }, index) => {
    const planned = plansById.get(id);
    if (planned === undefined) return [];
    // The stored plans have no ids, so they are matched by their order. If the families differ, that match is wrong,
    // and the planned fault is the safe choice.
    const injected = injectedPlans.at(index);
    const plan = injected?.family === planned.family ? injected : planned;
    // A fault of statements stays in force while it is being healed, because it waits for commits.
    const endNs = planned.family === 'statements' ? healedNs : healingNs;
    const end = Math.min(toMsSinceStart(endNs), scenario.timeLimitMs);
    return [{ id, start: toMsSinceStart(startNs), end, plan }];
  });
}
