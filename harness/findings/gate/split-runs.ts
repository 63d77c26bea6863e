/**
 * Splits a failed run into one part for each finding that it shows, so that each is counted, excused and tried on the
 * base by itself. A search for races names its findings in its run. A search that keeps going names them at its end,
 * and the lists of all shards are joined. Counts come from the runs, so a shard that was repeated counts once.
 */
import { joinSymptoms } from '../search/join.ts';
import { attribute } from '../../history/failure-name.ts';
import { type Finding, decodeFinding } from '../finding.ts';
import { formatName, parseName } from '../key.ts';
import type { FindingLine, Line, RunLine } from '../../suite/journal.ts';

export interface RunPart extends RunLine {
  /** The run of which this is a part. */
  readonly whole?: RunLine;
  readonly finding?: FindingLine;
}

/** One of the run's `failures`, with what else its line knows of it. */
export function readFinding({ findings }: Pick<RunLine, 'findings'>, failure: string): Finding {
  return decodeFinding(failure, findings?.[failure]?.cause);
}

/** The sentence under one of the run's failures. A journal has only that of the first, and those of findings. */
export function describeFailure(run: RunPart, failure: string): string {
  const source = (run.findings ?? run.finding?.sentence) ? run : (run.whole ?? run);
  const [first = failure] = source.failures ?? [];
  return attribute(run.sentence ?? '', parseName(first).check, parseName(failure).check);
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
  const joined = [...Map.groupBy(listed, ({ entry }) => entry).values()]
    .flatMap((own) => joinSymptoms(own.map((line) => ({ ...line, ...decodeFinding(line.failure) }))))
    .map((finding) => ({ ...finding, name: formatName(finding.key) }));
  const byRun = Map.groupBy(
    joined.flatMap((finding) => finding.seeds.map((seed) => ({ finding, seed }))),
    ({ finding, seed }) => `${finding.entry} ${seed}`,
  );
  return (run) => {
    const { entry, seed, failures, findings } = run;
    if (failures === undefined) return [run];
    const part = (own: Partial<RunPart>): RunPart => ({ ...run, whole: run, ...own });
    if (findings !== undefined)
      return failures.map((name) => part({ failures: [name], sentence: findings[name].sentence }));
    const parts = (byRun.get(`${entry} ${seed}`) ?? []).map(({ finding }) =>
      part({
        finding,
        failures: [finding.failure, ...failures.filter((name) => finding.also?.includes(name))],
        // The search has set known failures aside. What it lists has shown without their faults, perhaps in a rerun.
        faultKinds: undefined,
        sentence: finding.sentence ?? run.sentence,
        directory: finding.seed === seed ? finding.directory : undefined,
      }),
    );
    const others = failures.filter((name) => !parts.some((one) => one.failures?.includes(name)));
    return others.length === 0 ? parts : [...parts, part({ failures: others })];
  };
}
