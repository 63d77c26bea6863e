/** Judges journals, and writes the verdict into the store for people, the CI service and the next suite. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { sharesWords } from '../../../reports/coverage.ts';
import { gateJunit } from '../../../reports/suite/gate-junit.ts';
import { SIGNATURE } from '../../../reports/suite/view.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { fromHere } from '../../base/shell.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { hideInTexts } from '../../base/secrets/hide.ts';
import { writeRunJson } from '../../store/directory.ts';
import type { Expected, Joined } from '../../suite/attempts.ts';
import { ENTRY_STATES, type Gate } from '../../suite/gate.ts';
import { judgeJournals } from '../../suite/judge.ts';
import { sumCoverage } from '../../suite/reach.ts';
import { readDurations } from '../../suite/shards.ts';
import { Catalogue } from '../pages/catalogue.ts';
import { GATE_FILE } from '../pages/stored-suites.ts';
import { PAGE_FILES, assertNotUserFiles, createProgressPrinter, writePage } from '../pages/suite-page.ts';
import { LCOV, writeCoverage } from '../common/coverage-files.ts';
import type { Selection } from './plan.ts';

const FILES = { junit: 'junit.xml', gate: GATE_FILE, durations: 'durations.json' } as const;

/**
 * Removes the verdict of an earlier suite, which a suite that is killed would otherwise leave behind as its own. Throws
 * a UsageError rather than overwrite a file of the user.
 *
 * @param isRepeat `gate.json` stays, because `--last-failed` reads it, and it does not show a pass
 */
export function clearVerdict(store: string, isRepeat = false): void {
  const names = [...PAGE_FILES, FILES.junit, FILES.gate];
  assertNotUserFiles(store, names);
  // This file has no signature. Reading it throws unless it has splitbrain's format.
  if (existsSync(join(store, FILES.durations))) readDurations(join(store, FILES.durations));
  for (const name of names) if (!isRepeat || name !== FILES.gate) rmSync(join(store, name), { force: true });
}

export interface WrittenVerdict {
  /** The content of `gate.json`. */
  readonly gate: Gate;
  readonly page: string | undefined;
}

/** The verdict stands even if a file cannot be written. */
export async function writeVerdict(
  joined: Joined,
  store: string,
  expected: Expected,
): Promise<WrittenVerdict> {
  const catalogue = new Catalogue(store);
  const progress = createProgressPrinter();
  const judgement = judgeJournals(joined, store, expected);
  const judged = await catalogue.describeGateFindings(judgement.gate, progress);
  const header = joined.judged.at(-1)?.header;
  const runs = joined.runs.map(({ run }) => run);
  const files = header === undefined ? [] : sumCoverage(header, runs);
  const coverage = files.length === 0 ? undefined : writeCoverage(files, join(store, LCOV));
  const coveragePaths =
    coverage?.written === undefined ? '' : ` (${coverage.written.lcov}, ${coverage.written.list})`;
  const coverageNotes =
    coverage === undefined
      ? []
      : [`Code coverage: the runs reached ${sharesWords(coverage)}${coveragePaths}.`];
  const gate = hideInTexts({ ...judged, notes: [...coverageNotes, ...judged.notes] });
  const journals = joined.judged.map((journal) => journal.header.id);
  const data = { madeBy: SIGNATURE, ...gate, coverage, journals, shard: expected.shard };
  try {
    writeRunJson(store, FILES.gate, data);
    writeRunFile(store, FILES.junit, gateJunit(gate));
    writeRunJson(store, FILES.durations, measureDurations(judged, joined));
    const { page } = writePage(store, catalogue.readGateSuite({ ...judgement, gate }, progress));
    return { gate: data, page: fromHere(page) };
  } catch (error) {
    process.stderr.write(`note: ${messageOf(error)}\n`);
    return { gate: data, page: undefined };
  }
}

/** The mean time of a run; for a variant, the time until it was caught. */
function measureDurations({ entries }: Gate, { judged }: Joined): Record<string, number> {
  const kinds = new Map(judged.at(0)?.header.entries.map(({ name, kind }) => [name, kind]));
  const measured = entries.flatMap(({ name, ms, runs: { passed, failed, unknown } }) => {
    if (passed + failed === 0) return [];
    const durationMs = kinds.get(name) === 'caught' ? ms : ms / (passed + failed + unknown);
    return [[name, Math.max(1, Math.round(durationMs))] as const];
  });
  return Object.fromEntries(measured.sort(([left], [right]) => left.localeCompare(right, 'en')));
}

const lastGateShape = z.object({
  profile: z.string().optional(),
  seeds: z.array(z.string()),
  entries: z.array(
    z.object({
      name: z.string(),
      state: z.enum(Object.keys(ENTRY_STATES) as (keyof typeof ENTRY_STATES)[]),
      seeds: z.array(z.string()),
    }),
  ),
});

/** The entries that did not pass in the last suite in this store. Throws a UsageError if there are none. */
export function readLastFailed(store: string): Pick<Selection, 'only' | 'seed' | 'profile'> {
  const file = join(store, FILES.gate);
  const last = existsSync(file) ? lastGateShape.safeParse(readJson(file)).data : undefined;
  if (last === undefined)
    throw new UsageError(
      `--last-failed: ${file} has no suite results; run the suite first, or pass its results directory with --out`,
    );
  const notPassed = last.entries.filter(({ state }) => ENTRY_STATES[state].valid !== true);
  if (notPassed.length === 0)
    throw new UsageError(`--last-failed: no entry in ${file} failed; remove the option`);
  return {
    only: new Map(notPassed.map(({ name, seeds }) => [name, seeds])),
    seed: last.seeds[0],
    profile: last.profile,
  };
}
