/**
 * Loads a run from its directory. If the run was killed, everything that exists is loaded, with the verdict `unknown`
 * and a sentence about what is missing.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isAlive } from '../platform/owner.ts';
import { UsageError, ignoreErrors } from '../base/errors.ts';
import { readHistory, type ReadHistory } from '../history/formats/read.ts';
import { HistorySource } from '../history/formats/source.ts';
import { isJsonObject } from '../base/json.ts';
import type { RunRecord } from './reporter.ts';
import type { RunResults, TraceEntry } from './results.ts';
import { RUN_FILES, isRunDirectory } from './directory.ts';
import { loadExchanges } from './exchanges.ts';
import { readNodeLogs } from './node-logs.ts';
import { parseLine, readFacts, readPlan, readResults } from './shapes.ts';
import { unfinishedResults } from './unfinished.ts';

export interface RunOutline extends Pick<RunRecord, 'plan'> {
  readonly directory: string;
  /** Absent while the run goes on, and after it was killed. */
  readonly results?: RunResults;
}

export interface LoadedRun extends RunRecord {
  readonly directory: string;
  /** False if the run has written no results. Its verdict is then `unknown`. */
  readonly complete: boolean;
  /** What a reader should know about the files, one sentence each: a torn last line, a missing history, … */
  readonly notes: readonly string[];
}

/**
 * Loads the run in this directory. Throws a UsageError if it is not the directory of a run. If a file is malformed,
 * the error names the file and the field. The record has no repro; `withRepro` in repro/run/run-repro.ts adds it.
 */
export async function loadRun(directory: string): Promise<LoadedRun> {
  const { plan, results: written } = loadOutline(directory);
  const { history, notes } = await readRunHistory(directory);
  const results = written ?? unfinishedResults(directory, plan, history);
  const logs = readNodeLogs(directory, [...plan.nodes, ...(plan.spares ?? [])]);
  return {
    plan,
    results,
    history,
    logs,
    ...openTrace(directory),
    ...loadExchanges(directory),
    ...(await loadShrunkRun(directory, results)),
    directory,
    complete: written !== undefined,
    notes,
  };
}

/** The shrunk run as part of a run's record. Empty if it is missing or damaged: reports then use the diagnosis. */
export async function loadShrunkRun(
  directory: string,
  { diagnosis }: RunResults,
): Promise<Pick<RunRecord, 'shrunk'>> {
  if (diagnosis === undefined) return {};
  const shrunk = await loadRun(join(directory, RUN_FILES.shrunk)).catch(ignoreErrors(UsageError));
  return shrunk?.complete === true ? { shrunk } : {};
}

/** Like `loadRun`, without history, logs and trace: cheap enough for every run of a store. */
export function loadOutline(directory: string): RunOutline {
  if (!isRunDirectory(directory)) {
    throw new UsageError(
      `${directory}: not a run directory, because it has no ${RUN_FILES.plan}; pass one such as store/latest or ` +
        'store/<target>/<time>-<seed>',
    );
  }
  const plan = readPlan(directory);
  return existsSync(join(directory, RUN_FILES.results))
    ? { directory, plan, results: readResults(directory) }
    : { directory, plan };
}

/** Whether a harness on this machine is alive and has yet to write the results of this run. */
export function isRunning(directory: string): boolean {
  const { owner, fatal } = readFacts(directory);
  return owner !== undefined && fatal === undefined && isAlive(owner);
}

async function readRunHistory(directory: string): Promise<Pick<ReadHistory, 'history' | 'notes'>> {
  const path = join(directory, RUN_FILES.history);
  if (!existsSync(path) || statSync(path).size === 0) {
    return { history: [], notes: [`${path} is missing or empty: the run ended before the first operation`] };
  }
  return readHistory(path, { format: 'jsonl' });
}

/** The trace as part of a run's record, or nothing if the run has no trace. Each iteration reads the file again. */
export function openTrace(directory: string): Pick<RunRecord, 'trace'> {
  const path = join(directory, RUN_FILES.trace);
  return existsSync(path) ? { trace: { [Symbol.iterator]: () => readTraceEntries(path) } } : {};
}

/** Throws a UsageError for a malformed line, unless it is the last one and torn because the run was killed. */
function* readTraceEntries(path: string): Generator<TraceEntry, void> {
  const source = new HistorySource(path, readFileSync(path));
  let lineNumber = 0;
  let malformedLine: number | undefined;
  for (const line of source.lines()) {
    lineNumber++;
    if (malformedLine !== undefined) break;
    const entry = parseLine(line, isTraceEntry);
    if (entry === undefined) malformedLine = lineNumber;
    else yield entry;
  }
  const isTornLastLine = malformedLine === lineNumber && source.torn;
  if (malformedLine === undefined || isTornLastLine) return;
  throw source.malformed(malformedLine, 'expected an entry of a trace: an object with "time" and "what"');
}

function isTraceEntry(value: unknown): value is TraceEntry {
  return isJsonObject(value) && typeof value['time'] === 'number' && typeof value['what'] === 'string';
}
