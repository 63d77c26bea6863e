/**
 * Splits a failed run into one part for each finding that it shows, so that each is counted, excused and tried on the
 * base commit by itself. A search for races lists its findings in the line of its run. A search that keeps going writes
 * a line for each finding at its end, and those lines of all shards are joined.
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

/** One of the run's `failures`, with its cause if the run's line records one. */
export function readFinding({ findings }: Pick<RunLine, 'findings'>, failure: string): Finding {
  return decodeFinding(failure, findings?.[failure]?.cause);
}

/**
 * The sentence for one of the run's failures. A finding may have its own sentence. Otherwise the journal has only the
 * sentence of the run's first failure, which is then attributed to that failure's check.
 */
export function describeFailure(run: RunPart, failure: string): string {
  const hasOwnSentence = Boolean(run.findings ?? run.finding?.sentence);
  const source = hasOwnSentence ? run : (run.whole ?? run);
  const [first = failure] = source.failures ?? [];
  return attribute(run.sentence ?? '', parseName(first).check, parseName(failure).check);
}

/** Lower is better: a shrunk repro by its size, then a run with a report, then any stored run, then all others. */
export function rankRepro({
  shrunk,
  hasReport,
  directory,
}: Pick<FindingLine, 'shrunk' | 'hasReport' | 'directory'>): number {
  if (shrunk !== undefined) return shrunk.operations + shrunk.faults;
  const worst = Number.MAX_SAFE_INTEGER;
  if (hasReport === true) return worst - 2;
  return directory === undefined ? worst : worst - 1;
}

export function createSplitter(lines: readonly Line[] = []): (run: RunLine) => RunPart[] {
  // A joined finding keeps the fields of its first line, so the lines with the best repros go first.
  const findingLines = lines
    .filter((line) => line.line === 'finding')
    .sort((a, b) => rankRepro(a) - rankRepro(b));
  const joined = [...Map.groupBy(findingLines, ({ entry }) => entry).values()]
    .flatMap((entryLines) =>
      joinSymptoms(entryLines.map((line) => ({ ...line, ...decodeFinding(line.failure) }))),
    )
    .map((finding) => ({ ...finding, name: formatName(finding.key) }));
  const byRun = Map.groupBy(
    joined.flatMap((finding) => finding.seeds.map((seed) => ({ finding, seed }))),
    ({ finding, seed }) => `${finding.entry} ${seed}`,
  );
  return (run) => {
    const { entry, seed, failures, findings } = run;
    if (failures === undefined) return [run];
    const createPart = (fields: Partial<RunPart>): RunPart => ({ ...run, whole: run, ...fields });
    if (findings !== undefined)
      return failures.map((name) => createPart({ failures: [name], sentence: findings[name].sentence }));
    const parts = (byRun.get(`${entry} ${seed}`) ?? []).map(({ finding }) =>
      createPart({
        finding,
        failures: [finding.failure, ...failures.filter((name) => finding.also?.includes(name))],
        // The search has not matched this finding with a known failure, perhaps because it showed in a rerun with fewer
        // faults. So the faults of the whole run must not make it match now.
        faultKinds: undefined,
        sentence: finding.sentence ?? run.sentence,
        directory: finding.seed === seed ? finding.directory : undefined,
      }),
    );
    const others = failures.filter((name) => !parts.some((part) => part.failures?.includes(name)));
    return others.length === 0 ? parts : [...parts, createPart({ failures: others })];
  };
}
