/**
 * Splits a failed run into one part for each finding that it shows, so that each is counted, excused and tried on the
 * base by itself. A search for races names its findings in its run. A search that keeps going names them at its end,
 * and the lists of all shards are joined. Counts come from the runs, so a shard that was repeated counts once.
 */
import { joinFindings } from '../explore/findings/join.ts';
import { matchesFailure } from '../history/failure-name.ts';
import type { FindingLine, Line, RunLine } from './journal.ts';

export interface RunPart extends RunLine {
  /** The run of which this is a part. */
  readonly whole?: RunLine;
  readonly finding?: FindingLine;
}

/** Lower is better: the size of a shrunk repro, then a run with a report, then any stored run. */
export function rankRepro({
  shrunk,
  hasReport,
  directory,
}: Pick<FindingLine, 'shrunk' | 'hasReport' | 'directory'>): number {
  if (shrunk !== undefined) return shrunk.operations + shrunk.faults;
  return Number.MAX_SAFE_INTEGER - (hasReport === true ? 2 : directory === undefined ? 0 : 1);
}

/** @param lines those of all journals of one suite */
export function createSplitter(lines: readonly Line[] = []): (run: RunLine) => RunPart[] {
  const listed = lines.filter((line) => line.line === 'finding').sort((a, b) => rankRepro(a) - rankRepro(b));
  const byEntry = new Map(
    [...Map.groupBy(listed, ({ entry }) => entry)].map(([entry, own]) => [
      entry,
      // A run belongs to the first finding that fits, and a guess fits many.
      joinFindings(own).sort((a, b) => Number(b.isProved) - Number(a.isProved)),
    ]),
  );
  return (run) => {
    const { failures, findings } = run;
    if (failures === undefined) return [run];
    if (findings === undefined) return splitRun(run, failures, byEntry.get(run.entry) ?? []);
    return failures.map((name) => ({
      ...run,
      whole: run,
      failures: [name],
      sentence: findings[name].sentence,
    }));
  };
}

function splitRun(run: RunLine, failures: readonly string[], findings: readonly FindingLine[]): RunPart[] {
  // An example may be a rerun with fewer faults, which has shown what its run has not.
  const shown = findings.filter(({ seed }) => seed === run.seed);
  for (const name of failures) {
    if (shown.some(({ failure }) => failure === name)) continue;
    const fitting = findings.find(
      (one) => one.failure === name && matchesFailure(one.name, name, run.faultKinds),
    );
    if (fitting !== undefined) shown.push(fitting);
  }
  const parts = shown.map((finding) => ({
    ...run,
    whole: run,
    finding,
    failures: [finding.failure, ...failures.filter((name) => finding.also?.includes(name))],
    sentence: finding.sentence ?? run.sentence,
    ...(finding.seed === run.seed && { directory: finding.directory, faultKinds: [...finding.needs] }),
  }));
  const others = failures.filter((name) => !parts.some((part) => part.failures.includes(name)));
  return others.length === 0 ? parts : [...parts, { ...run, whole: run, failures: others }];
}
