/**
 * Writes the reports and the results of a run, for every command that does so. A report that cannot be made or does not
 * fit on the disk is tried again with less content, and then says what it leaves out.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { formatProblem } from './results.ts';
import { messageOf } from '../base/errors.ts';
import type { Problem } from '../history/checker.ts';
import type { Reporter, RunRecord } from './reporter.ts';
import { writeRunFile } from '../base/files/run-file.ts';
import { RUN_FILES, writeRunJson } from './directory.ts';
import { releaseDiskSpace } from './running.ts';
import { withoutSecrets } from './secrets.ts';

export interface WrittenReports {
  readonly paths: readonly string[];
  readonly notes: readonly string[];
  readonly problems: readonly Problem[];
}

/** Ever smaller versions of a record to fall back on, each with the words for what it lacks. */
const FALLBACKS: readonly (readonly [lacks: string, reduce: (record: RunRecord) => RunRecord])[] = [
  ["the nodes' logs and messages", withoutLogs],
  ["the history, the figures, the repro and the nodes' logs", withOnlyText],
];

/** Writes these reports into the run's directory. Never rejects: one report that fails must not prevent the others. */
export async function writeReports(
  directory: string,
  record: RunRecord,
  reporters: readonly Reporter[],
): Promise<WrittenReports> {
  const written = { paths: [] as string[], notes: [] as string[], problems: [] as Problem[] };
  const withCompanions = reporters.flatMap((reporter) => [
    reporter,
    ...(reporter.companions ?? []).filter((companion) => companion.wanted?.(record) ?? true),
  ]);
  for (const reporter of withCompanions) {
    try {
      written.notes.push(...(await writeReport(directory, record, reporter)));
      written.paths.push(join(directory, reporter.file));
    } catch (error) {
      written.problems.push({
        title: `The report ${reporter.name} could not be written`,
        explanation: messageOf(error),
      });
    }
  }
  return written;
}

async function writeReport(directory: string, record: RunRecord, reporter: Reporter): Promise<string[]> {
  const write = async (part: RunRecord): Promise<void> =>
    writeRunFile(directory, reporter.file, await reporter.render(part));
  try {
    await write(record);
    return [];
  } catch (error) {
    // A partial report must not replace a whole one.
    if (existsSync(join(directory, reporter.file))) throw error;
    for (const [lacks, reduce] of FALLBACKS) {
      const note = `${reporter.file} omits ${lacks}, because writing the full report failed: ${messageOf(error)}.`;
      const isWritten = await write(withNote(reduce(record), note)).then(
        () => true,
        () => false,
      );
      if (isWritten) return [note];
    }
    throw error;
  }
}

function withoutLogs({
  trace: _trace,
  exchanges: _exchanges,
  shrunk: _shrunk,
  ...record
}: RunRecord): RunRecord {
  return { ...record, logs: {} };
}

function withOnlyText({ plan, results }: RunRecord): RunRecord {
  const checks = results.checks.map(({ details: _details, ...check }) => ({
    ...check,
    problems: check.problems.map(withoutIllustrations),
  }));
  const harnessProblems = results.harnessProblems.map(withoutIllustrations);
  return { plan, results: { ...results, checks, harnessProblems }, history: [], logs: {} };
}

function withoutIllustrations(problem: Problem): Problem {
  const {
    operations: _operations,
    culprit: _culprit,
    figures: _figures,
    linearization: _order,
    ...text
  } = problem;
  return text;
}

export function withNote<Run extends RunRecord>(record: Run, note: string): Run {
  return { ...record, results: { ...record.results, notes: [note, ...(record.results.notes ?? [])] } };
}

/**
 * Writes the results and the reports that this run wants. The verdict stands even if nothing can be written.
 *
 * @param reporters the first one is written before the results: it gets the room on a disk that is almost full
 */
export async function saveRun(
  directory: string,
  record: RunRecord,
  reporters: readonly Reporter[],
): Promise<Omit<WrittenReports, 'paths'>> {
  const wanted = reporters.filter((reporter) => reporter.wanted?.(record) ?? true);
  releaseDiskSpace(directory);
  const first = await writeReports(directory, record, wanted.slice(0, 1));
  const problems = [...first.problems];
  try {
    writeRunJson(directory, RUN_FILES.results, withoutSecrets(record).results);
    rmSync(join(directory, RUN_FILES.running), { force: true });
  } catch (error) {
    problems.push({ title: 'The results could not be written', explanation: messageOf(error) });
  }
  const others = await writeReports(directory, record, wanted.slice(1));
  return { notes: [...first.notes, ...others.notes], problems: [...problems, ...others.problems] };
}

export function saveWarnings({ notes, problems }: Omit<WrittenReports, 'paths'>): string[] {
  return [...notes, ...problems.map(formatProblem)];
}
