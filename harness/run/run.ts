/**
 * Performs one test run, from a plan to a verdict and its reports. `performRun` has the steps:
 *
 * 1. The plan and the fault schedule are written to the run's directory.
 * 2. The cluster starts (start.ts), and must be healthy (cluster-health.ts).
 * 3. Clients work on the cluster while the nemesis injects and heals faults (drive/). Every operation and fault is
 *    recorded in the history. Another kind of run, such as a search for races, replaces this step with its `Driver`.
 * 4. The nodes' logs and disks are collected, and the cluster is stopped whatever has happened. Steps 2 to 4 are in
 *    record-run.ts.
 * 5. Checkers read the history. Their verdicts and the target's claims give the verdict of the run (checks/).
 * 6. Secrets that were learned late are hidden in the files. The results and the reports are written.
 *
 * A failure of the harness never discards a verdict. If a report cannot be written or logs cannot be collected, the
 * results list that as a problem. A run that cannot go on is still checked as far as it got, and has reports.
 */
import { ownMark } from '../platform/owner.ts';
import { HarnessError } from '../base/errors.ts';
import { loadRunRepro } from '../repro/run/run-repro.ts';
import { RUN_FILES, writeRunJson, discardDisks } from '../store/directory.ts';
import { openTrace } from '../store/load.ts';
import { describeUnreadLogs, readNodeLogs } from '../store/node-logs.ts';
import { saveRun, saveWarnings } from '../store/save.ts';
import { CHECK_LIMIT_MS, checkRun } from './checks/check-run.ts';
import { toStorableResult } from './checks/run-checker.ts';
import { addCodeLocations } from './checks/places.ts';
import { addStatements } from './checks/evidence/statements.ts';
import { addClientHints } from './checks/evidence/client-hints.ts';
import { findClientCode } from './drive/find-client.ts';
import { ExchangeSpool, writeExchanges } from '../store/exchanges.ts';
import { addTimeoutAdvice } from '../history/time-up.ts';
import type { RunRecord } from '../store/reporter.ts';
import type { CheckResult, Gap } from '../store/results.ts';
import { RunLog } from './run-log.ts';
import { checkInThisThread } from './checks/check-in-thread.ts';
import { buildResults } from './checks/build-results.ts';
import { releaseMemory } from '../base/threads/memory.ts';
import { defined } from '../base/json.ts';
import { attempt } from '../base/attempt.ts';
import { RunSecrets, hideInRunFiles } from '../store/run-secrets.ts';
import type { TestRequest } from './test-request.ts';
import { type Recording, recordHistory } from './record-run.ts';
import type { OperationExchanges } from '../history/external/exchange.ts';

/** The error for a run that could not begin or not go on. `directory` has its reports and all that was recorded. */
export class UnfinishedRun extends HarnessError {
  readonly directory: string;

  constructor(cause: HarnessError, directory: string) {
    super(`${cause.message}\n  partial results of the run: ${directory}`, { cause });
    this.directory = directory;
  }
}

/**
 * Runs one test and writes its directory. Rejects with an UnfinishedRun when the test could not begin, or not go on
 * (its history cannot be written, its generator is stuck), unless it had shown a violation by then. Rejects with a
 * UsageError when the target itself is wrong.
 */
export async function runTest(request: TestRequest): Promise<RunRecord> {
  const exchangeSpool = new ExchangeSpool(request.directory);
  try {
    return await performRun(request, exchangeSpool);
  } catch (error) {
    // The caller needs this error, and not that of a full disk.
    if (!(error instanceof UnfinishedRun)) attempt(() => hideInRunFiles(request.directory));
    throw error;
  } finally {
    exchangeSpool.close();
  }
}

async function performRun(request: TestRequest, exchangeSpool: ExchangeSpool): Promise<RunRecord> {
  const { directory, target, schedule, operations, final, signal } = request;
  const log = new RunLog(directory, request.observer);
  const plan = { ...request.plan, schedule, ...defined({ operations }), final };
  log.saveFacts({ owner: ownMark() });
  const secrets = new RunSecrets(directory, plan);
  writeRunJson(directory, RUN_FILES.plan, plan);

  const recording = await recordHistory(request, log, exchangeSpool);
  const { error } = recording;
  const logs = readNodeLogs(directory, [...plan.nodes, ...(plan.spares ?? [])]);
  const gaps: Gap[] = [];
  if (error !== undefined || signal.aborted) gaps.push('history');
  if (describeUnreadLogs(logs) !== undefined || log.hasLostLogs) gaps.push('logs');
  if (gaps.length === 0) log.saveFacts({ recorded: true });

  log.phase(`checking ${recording.history.length} entries of history`, 'routine');
  for (const note of recording.notes) log.phase(note, 'routine');
  const plainChecks = await runCheckers(request, recording, logs, gaps);
  // The history is unpacked only now, so that this process and the checkers' do not both hold all of its entries.
  const history = recording.history.operations;
  releaseMemory(history);
  const { checks, exchanges } = await addEvidence(plainChecks, request, recording, exchangeSpool, log);

  // The checks of an interrupted run cannot confirm the violation at which it was stopped.
  const stopped = signal.aborted ? undefined : recording.stopped;
  const problems = [...recording.problems, ...log.problems];
  const judged = buildResults({ ...recording, plan, target, history, logs, checks, stopped, problems, gaps });

  // The disks help to debug a failure, but only take up space after a pass.
  if (judged.valid === true) discardDisks(directory, plan.nodes);
  const results = await clearSecrets(secrets, { history, logs, results: judged }, log);
  await log.attempt('The repro could not be written', () =>
    request.driver?.writeRepro?.(directory, plan, history),
  );
  const artifacts = {
    ...(exchanges.length > 0 && { exchanges }),
    ...openTrace(directory),
    ...loadRunRepro(directory, { plan, results, history }),
  };
  const record = await saveRecord({ plan: request.plan, results, history, logs, ...artifacts }, request, log);
  if (error !== undefined && results.valid !== false) throw new UnfinishedRun(error, directory);
  return record;
}

/** Checkers get a process of their own, unless they are known not to hang. */
async function runCheckers(
  { plan, target, targetModule, driver, inThreadCheckers, standardModule, signal }: TestRequest,
  { history, faults, startedMs, watched, misreports, problems }: Recording,
  logs: RunRecord['logs'],
  gaps: readonly Gap[],
): Promise<readonly CheckResult[]> {
  const input = { plan, history, logs, faults, startedMs, watched, misreports, problems };
  const isRecordComplete = startedMs !== undefined && gaps.length === 0;
  const quickCheckers = driver?.checkers ?? (isRecordComplete ? inThreadCheckers : undefined);
  if (quickCheckers !== undefined) {
    const run = { ...input, history: history.operations };
    return (await checkInThisThread(run, target, quickCheckers, CHECK_LIMIT_MS)).map(toStorableResult);
  }
  const { variant, workload, checkLimitMs: timeoutMs = CHECK_LIMIT_MS } = plan;
  return checkRun({ ...input, gaps, targetModule, standardModule, variant, workload, timeoutMs }, signal);
}

/**
 * Adds to the checks' problems what checkers cannot see: lines of code, hints about the client, and database
 * statements. Also stores and returns the exchanges that are worth keeping for these problems.
 */
async function addEvidence(
  plainChecks: readonly CheckResult[],
  request: TestRequest,
  recording: Recording,
  exchangeSpool: ExchangeSpool,
  log: RunLog,
): Promise<{ checks: readonly CheckResult[]; exchanges: readonly OperationExchanges[] }> {
  const { plan, directory } = request;
  const history = recording.history.operations;
  const withLocations = await addCodeLocations(addTimeoutAdvice(plainChecks, plan.invocation?.name), request);
  const exchanges = exchangeSpool.select(withLocations, history);
  await log.attempt('The exchanges could not be written', () => writeExchanges(directory, exchanges));
  const withHints = addClientHints(withLocations, history, exchanges, findClientCode(request));
  return { checks: await addStatements(withHints, directory, { ...recording, history }), exchanges };
}

/** Hides the secrets known by now in the run's files. Returns the results, with any note or problem from that. */
async function clearSecrets(
  secrets: RunSecrets,
  { results, ...recorded }: Pick<RunRecord, 'history' | 'logs' | 'results'>,
  log: RunLog,
): Promise<RunRecord['results']> {
  const notes = [...(results.notes ?? [])];
  const isDone = await log.attempt(
    'Secrets could not be hidden',
    () => void notes.push(...secrets.finish(recorded)),
  );
  const harnessProblems = [...results.harnessProblems, ...(isDone ? [] : log.problems.slice(-1))];
  return { ...results, harnessProblems, ...(notes.length > 0 && { notes }) };
}

/** Writes results and reports. Returns the record with a problem for each file that could not be written. */
async function saveRecord(
  record: RunRecord,
  { directory, reporters }: TestRequest,
  log: RunLog,
): Promise<RunRecord> {
  const saved = await saveRun(directory, record, reporters);
  for (const line of saveWarnings(saved)) log.phase(line);
  const harnessProblems = [...record.results.harnessProblems, ...saved.problems];
  return { ...record, results: { ...record.results, harnessProblems } };
}
