/**
 * The runs of a suite, as its pages list them: one for each run that the gate has judged. Verdict, seed and faults come
 * from the journal. A directory only adds its report, because most runs have none, and some have several: a search
 * stores a rerun for each finding.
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
import { getOrInsert } from '../../base/collections.ts';
import { withVariables } from '../../base/environment.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { commandFor } from '../../findings/gate/findings.ts';
import { describeFailure } from '../../findings/gate/split-runs.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { RUN_FILES } from '../../store/directory.ts';
import type { JournalRun } from '../../suite/attempts.ts';
import type { GateFinding } from '../../suite/gate.ts';
import type { RunLine } from '../../suite/journal.ts';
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
  for (const [place, lines] of runsOfFindings.entries())
    for (const line of lines) getOrInsert(findings, line, () => []).push(gate.findings[place]);
  // A search stores a failure after it has written the run's line.
  const kept = new Map<string, string>();
  for (const { header, lines } of joined.own)
    for (const line of lines)
      if (line.line === 'kept') kept.set(`${header.id} ${line.entry} ${line.seed}`, line.directory);
  const find = (directory: string | undefined): ListedRun | undefined =>
    directory === undefined ? undefined : findRun(directory);
  const rows = new Map<RunLine, ListedRun>();
  for (const { header, run } of joined.runs) {
    const own = findings.get(run) ?? [];
    const directory = run.directory ?? kept.get(`${header.id} ${run.entry} ${run.seed}`);
    const stored = find(directory);
    const example = find(
      own.find(({ seed, report }) => seed === run.seed && report !== undefined)?.directory,
    );
    const shown = [stored, example].find(hasPlan) ?? stored;
    const repro = stored?.report === RUN_FILES.repro ? directory : undefined;
    const needsCommand = run.valid !== true && stored?.report !== html.file;
    rows.set(run, {
      ...describeRun({ header, run }, own, stored),
      ...(shown && locate(shown)),
      suite: joined.own[0].header.id,
      command: needsCommand ? formatRepeat({ header, run }, joined.own[0].store, repro) : undefined,
    });
  }
  return {
    runs: [...rows.values()],
    examples: gate.findings.map(({ seed, directory }, place) => {
      const runs = runsOfFindings[place].flatMap((line) => rows.get(line) ?? []);
      const row = runs.find((run) => run.seed === seed) ?? runs[0];
      const stored = find(directory);
      return { first: runs[0], example: hasPlan(stored) ? { ...row, ...locate(stored) } : row };
    }),
  };
}

/** False for a directory that has only a repro, or cannot be read. */
function hasPlan(run: ListedRun | undefined): run is ListedRun & { readonly runtime: string } {
  return run?.runtime !== undefined;
}

function locate({ path, report, repro, shrunk }: ListedRun): Partial<ListedRun> {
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
  const checked = hasPlan(stored) && stored.state === state ? stored : undefined;
  // A journal has the planned faults only of simulated runs without a verdict.
  const isQuiet = planned.length === 0 && trouble === undefined && checked?.families.length !== 0;
  const sentence = checked?.sentence ?? run.sentence ?? `A run of ${name} passed.`;
  const isFirstListed =
    findings.length === 0 || findings.some(({ failure }) => failure === run.failures?.[0]);
  return {
    path: '',
    target: targetLabel(targetName, variant),
    variant,
    mistake,
    state,
    sentence: isFirstListed ? sentence : describeFailure({ ...run, sentence }, findings[0].failure),
    isSentenceShrunk: checked?.isSentenceShrunk,
    started: stored?.started ?? header.started,
    families: isQuiet ? [NO_FAULTS] : families,
    seed,
    ...findRunTraits(entry).mark,
    runtime,
    commit: commitLabel(header.checkout),
    failures: findings.length === 0 ? undefined : findings.map(labelFinding),
  };
}

/** A repro is better than the entry's command, which does not know the faults that a suite has avoided. */
function formatRepeat(
  { header, run }: JournalRun,
  store: string,
  repro: string | undefined,
): string | undefined {
  const entry = header.entries[run.entry];
  if (repro === undefined) return commandFor(entry, run.seed);
  return withVariables(
    entry,
    `npx splitbrain replay ${quoted(fromHere(join(store, repro, RUN_FILES.repro)))}`,
  );
}
