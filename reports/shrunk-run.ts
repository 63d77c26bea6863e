/**
 * A shrunk failure has two runs, whose nodes, times and faults differ. A report that mixed them would contradict
 * itself, so each report describes the one run that this file selects.
 */
import { defined } from '../harness/base/json.ts';
import { countOutcomes, type Operation } from '../harness/history/operation.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import { type Diagnosis, type RunResults, decides, findDecidingCheck } from '../harness/store/results.ts';
import { type RunFaults, type RunModel, buildRunModel, sumOperations } from '../harness/store/run-model.ts';
import { SIM, isSimulator } from '../harness/base/simulators.ts';
import { NANOS_PER_MS } from '../harness/base/time.ts';

export interface ReportedRun extends RunRecord {
  /** Present if this is a shrunk run: the run in which the failure was found. */
  readonly original?: RunRecord;
  /** Present if this is that original run. */
  readonly isOriginal?: true;
  /** Present if the shrunk run's own files are missing, so that its history may lack operations. */
  readonly isSketch?: true;
}

/** A reader can follow a run of this size step by step. */
const SMALL = { operations: 10, faults: 4 };

export function isLarge({ operations, faults }: typeof SMALL): boolean {
  return operations > SMALL.operations || faults > SMALL.faults;
}

/** A diagnosis names its runtime only if the shrunk run was not made in the simulator. */
export function isSimulated({ runtime }: Diagnosis): boolean {
  return runtime === undefined;
}

/** Cached, because the sections of a page compare problems by identity. */
const reportedRuns = new WeakMap<RunRecord, ReportedRun>();

/** The shrunk run if there is one, or else the given run. The result keeps a diagnosis only if that describes it. */
export function selectReportedRun(record: ReportedRun): ReportedRun {
  const { diagnosis, valid } = record.results;
  if (diagnosis === undefined || record.original !== undefined) return record;
  return reportedRuns.getOrInsertComputed(record, () => {
    // Shrinking a real run in the simulator may find another failure.
    const isSameFailure =
      valid === false && diagnosis.checker === findDecidingCheck(record.results, false)?.kind;
    if (!isSameFailure) return withoutDiagnosis(record);
    if (isDescribedBy(record, diagnosis)) return record;
    const { shrunk } = record;
    const isStored = shrunk !== undefined && isDescribedBy(shrunk, diagnosis);
    return joinRuns(isStored ? shrunk : sketchRun(record, diagnosis), diagnosis, record);
  });
}

export function selectOriginalRun(record: RunRecord): ReportedRun {
  return { ...withoutDiagnosis(record), isOriginal: true };
}

function withoutDiagnosis({ shrunk: _shrunk, results, ...record }: RunRecord): RunRecord {
  const { diagnosis: _diagnosis, ...rest } = results;
  return { ...record, results: rest };
}

/** The model of the run that the user started, even if the report describes its shrunk run. */
export function buildOriginalModel(run: ReportedRun): RunModel {
  return buildRunModel(run.original ?? run);
}

/** The fault settings of a shrunk run are those that its repro lists. */
export function countReportedFaults(run: ReportedRun): RunFaults {
  const { faults } = buildRunModel(run);
  const shrunk = run.original && buildRunModel(run.original).shrunk;
  return shrunk === undefined ? faults : { ...faults, settings: shrunk.faults.settings };
}

/** Whether this is the run of the diagnosis. No id links the two, so their contents are compared. */
function isDescribedBy({ history, results }: RunRecord, diagnosis: Diagnosis): boolean {
  const isInHistory = ({ index, time, type, f }: Operation): boolean => {
    const entry = history.at(index);
    return entry?.time === time && entry.type === type && entry.f === f;
  };
  return (
    sumOperations(results.counts).all === diagnosis.operations &&
    results.faults.length === diagnosis.faults.length &&
    diagnosis.history.every(isInHistory) &&
    findDecidingCheck(results, false)?.kind === diagnosis.checker
  );
}

/** Rebuilds a shrunk run from the diagnosis, for when the run's own files are missing or damaged. */
function sketchRun({ plan, results }: RunRecord, diagnosis: Diagnosis): ReportedRun {
  const { checker, problem, history, faults, startedMs, concurrency, nodes } = diagnosis;
  const runtime = diagnosis.runtime ?? (isSimulator(plan.runtime) ? plan.runtime : SIM);
  const times = [...history.map(({ time }) => time), ...faults.map(({ start, end = start }) => end)];
  const durationNs = Math.max(0, ...times, ...(problem.window ?? []));
  const summary = problem.explanation;
  // A shrunk run replays a list of operations, so the original's rate does not apply.
  const { rate: _rate, ...planWithoutRate } = plan;
  const timeLimitMs = durationNs / NANOS_PER_MS;
  return {
    plan: { ...planWithoutRate, runtime, concurrency, nodes: plan.nodes.slice(0, nodes), timeLimitMs },
    results: {
      valid: false,
      summary,
      claims: results.claims,
      checks: [{ checker, valid: false, summary, problems: [problem], tookMs: 0 }],
      faults,
      counts: countOutcomes(history),
      startedMs,
      durationNs,
      harnessProblems: [],
    },
    history,
    logs: {},
    isSketch: true,
  };
}

/** Adds what only the original run knows. A few operations cannot support a pass, so only failed checks are kept. */
function joinRuns(shrunk: RunRecord, diagnosis: Diagnosis, original: RunRecord): ReportedRun {
  const { claims, replays, canSimulate } = original.results;
  const failed = shrunk.results.checks.filter(
    ({ checker, valid }) => valid === false && decides(checker, claims),
  );
  // The simulator's diagnosis also knows the order of simultaneous statements, and when a fault at a step began.
  const diagnosed = isSimulated(diagnosis) ? diagnosis.problem : {};
  // Some signs of a bug in the client show only among many operations.
  const { clientHint } =
    original.results.checks.find(({ checker }) => checker === diagnosis.checker)?.problems.at(0) ?? {};
  const checks = failed.map((check) => {
    if (check.checker !== diagnosis.checker || check.problems.length === 0) return check;
    const problem = { ...defined({ clientHint }), ...check.problems[0], ...diagnosed };
    return { ...check, problems: check.problems.with(0, problem) };
  });
  const results: RunResults = {
    ...shrunk.results,
    checks,
    claims: claims.filter(
      ({ checker, valid }) => valid === false && failed.some((check) => check.checker === checker),
    ),
    faults: diagnosis.faults,
    notes: [],
    diagnosis,
    ...(replays && { replays }),
    ...(canSimulate && { canSimulate }),
  };
  const plan = { ...shrunk.plan, runId: original.plan.runId };
  return { ...shrunk, plan, results, ...(original.repro && { repro: original.repro }), original };
}
