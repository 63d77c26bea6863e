/**
 * Lists the runs of a suite for its pages, one row for each run in the journals. A run's directory only adds its
 * report: most runs have no directory, and a search stores several reruns for one run.
 */
import { join } from 'node:path';
import { html } from '../../../reports/html/report.ts';
import { NO_FAULTS } from '../../../reports/suite/runs.ts';
import {
  type FindingRuns,
  type ListedRun,
  commitLabel,
  labelFinding,
  targetLabel,
  toState,
} from '../../../reports/suite/suite.ts';
import { withVariables } from '../../base/environment.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { formatRunCommand } from '../../findings/gate/findings.ts';
import { describeFailure } from '../../findings/gate/split-runs.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { RUN_FILES } from '../../store/directory.ts';
import type { JournalRun } from '../../suite/attempts.ts';
import type { GateFinding } from '../../suite/gate.ts';
import type { Journal, RunLine } from '../../suite/journal.ts';
import type { Judgement } from '../../suite/judge.ts';

/** Reads a directory that a journal names. Undefined if it is gone. */
export type FindRun = (directory: string) => ListedRun | undefined;

export interface JournalRuns {
  /** The failed runs first. */
  readonly runs: readonly ListedRun[];
  /** In the order of the gate's findings. */
  readonly examples: readonly FindingRuns[];
}

export function listJournalRuns({ gate, joined, runsOfFindings }: Judgement, findRun: FindRun): JournalRuns {
  const findings = new Map<RunLine, GateFinding[]>();
  for (const [index, lines] of runsOfFindings.entries())
    for (const line of lines) findings.getOrInsert(line, []).push(gate.findings[index]);
  const keptDirectories = findKeptDirectories(joined.judged);
  const find = (directory: string | undefined): ListedRun | undefined =>
    directory === undefined ? undefined : findRun(directory);
  const rows = new Map<RunLine, ListedRun>();
  for (const { header, run } of joined.runs) {
    const runFindings = findings.get(run) ?? [];
    const directory = run.directory ?? keptDirectories.get(`${header.id} ${run.entry} ${run.seed}`);
    const stored = find(directory);
    // If the run itself has no full directory, its row links to the rerun that a finding has stored for its seed.
    const withRerun = runFindings.find(({ seed, report }) => seed === run.seed && report !== undefined);
    const linked = [stored, find(withRerun?.directory)].find(hasPlan) ?? stored;
    const repro = stored?.report === RUN_FILES.repro ? directory : undefined;
    const needsCommand = run.valid !== true && stored?.report !== html.file;
    rows.set(run, {
      ...describeRun({ header, run }, runFindings, stored),
      ...(linked && pickLocation(linked)),
      suite: joined.judged[0].header.id,
      command: needsCommand ? formatRepeat({ header, run }, joined.judged[0].store, repro) : undefined,
    });
  }
  return {
    runs: [...rows.values()],
    examples: gate.findings.map(({ seed, directory }, index) => {
      const runs = runsOfFindings[index].flatMap((line) => rows.get(line) ?? []);
      const row = runs.find((run) => run.seed === seed) ?? runs[0];
      const stored = find(directory);
      return { first: runs[0], example: hasPlan(stored) ? { ...row, ...pickLocation(stored) } : row };
    }),
  };
}

/** A search stores a failure after it has written the line of its run, so the directory is in a later line. */
function findKeptDirectories(journals: readonly Journal[]): Map<string, string> {
  const directories = new Map<string, string>();
  for (const { header, lines } of journals)
    for (const line of lines)
      if (line.line === 'kept') directories.set(`${header.id} ${line.entry} ${line.seed}`, line.directory);
  return directories;
}

/** False for a directory that has only a repro, or cannot be read. */
function hasPlan(run: ListedRun | undefined): run is ListedRun & { readonly runtime: string } {
  return run?.runtime !== undefined;
}

function pickLocation({ path, report, repro, shrunk }: ListedRun): Partial<ListedRun> {
  return { path, report, repro, shrunk };
}

/** @param stored the directory of the run itself, and not of a rerun with fewer faults */
function describeRun(
  { header, run }: JournalRun,
  findings: readonly GateFinding[],
  stored: ListedRun | undefined,
): ListedRun {
  const entry = header.entries[run.entry];
  const { name, targetName, variant, mistake, runtime } = entry;
  const { families, planned = families, trouble, seed } = run;
  const state = toState(run.valid);
  // A stored run describes the journal's run only if both have the same verdict.
  const matching = hasPlan(stored) && stored.state === state ? stored : undefined;
  // A journal lists planned faults only for simulated runs without a verdict. For other runs, the confirmed faults
  // stand in for them.
  const hadNoFaults = planned.length === 0 && trouble === undefined && matching?.families.length !== 0;
  const sentence = matching?.sentence ?? run.sentence ?? `A run of ${name} passed.`;
  // The run's sentence describes its first failure, which may not be among the findings of this row.
  const isFirstListed =
    findings.length === 0 || findings.some(({ failure }) => failure === run.failures?.[0]);
  return {
    path: '',
    target: targetLabel(targetName, variant),
    variant,
    mistake,
    state,
    sentence: isFirstListed ? sentence : describeFailure({ ...run, sentence }, findings[0].failure),
    isSentenceShrunk: matching?.isSentenceShrunk,
    started: stored?.started ?? header.started,
    families: hadNoFaults ? [NO_FAULTS] : families,
    seed,
    ...findRunTraits(entry).mark,
    runtime,
    commit: commitLabel(header.checkout),
    failures: findings.length === 0 ? undefined : findings.map(labelFinding),
  };
}

/** Prefers a repro, because the entry's command would also inject faults that the suite avoided in this run. */
function formatRepeat(
  { header, run }: JournalRun,
  store: string,
  repro: string | undefined,
): string | undefined {
  const entry = header.entries[run.entry];
  if (repro === undefined) return formatRunCommand(entry, run.seed);
  return withVariables(
    entry,
    `npx splitbrain replay ${quoted(fromHere(join(store, repro, RUN_FILES.repro)))}`,
  );
}
