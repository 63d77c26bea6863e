/**
 * What the runs of a suite have reached. Claims and assertions add up over all entries of one *program*, which is a
 * target with its variant. So an assertion that only a real cluster reaches also counts for a simulated entry.
 */
import { plural } from '../base/words.ts';
import {
  type AssertionCount,
  type FileCoverage,
  CoverageTally,
  formatAssertionName,
  joinCoverage,
} from '../explore/coverage/tally.ts';
import { findRunTraits } from '../history/external/run-traits.ts';
import type { Header, JournalEntry, RunLine } from './journal.ts';

const NAMED_MAX = 5;

function tallyRuns(runs: readonly RunLine[]): CoverageTally {
  return runs.reduce((tally, run) => tally.add(run), new CoverageTally());
}

function identifyProgram({ target, variant }: JournalEntry): string {
  return JSON.stringify([target, variant]);
}

export function listUntestedClaims(claims: readonly string[], runs: readonly RunLine[]): string[] {
  const judged = runs.filter(({ valid }) => valid !== 'unknown');
  if (judged.length === 0) return [];
  const tested = new Set(judged.flatMap((run) => run.tested));
  return claims.filter((_, index) => !tested.has(index));
}

/** The claims that no entry of their program has tested. One entry may test what another leaves out. */
export function listNeverTested({ entries }: Header, runs: readonly RunLine[]): string[] {
  const tests = runs.filter(
    ({ entry }) => entries[entry].kind === 'test' && findRunTraits(entries[entry]).hasClients,
  );
  const runsByProgram = Map.groupBy(tests, ({ entry }) => identifyProgram(entries[entry]));
  const untested = runsByProgram
    .values()
    .flatMap((programRuns) => listUntestedClaims(entries[programRuns[0].entry].claims, programRuns));
  return [...new Set(untested)];
}

/** For each entry, the assertions of its program. The entries of one program share one list. */
export function countAssertionsByEntry(
  { entries }: Header,
  runs: readonly RunLine[],
): (readonly AssertionCount[])[] {
  const programs = entries.map(identifyProgram);
  const runsByProgram = Map.groupBy(runs, ({ entry }) => programs[entry]);
  const counts = new Map<string, AssertionCount[]>();
  for (const [program, programEntries] of Map.groupBy(entries, identifyProgram)) {
    const inSource = programEntries.flatMap(({ assertions = [] }) => assertions);
    const required = programEntries.flatMap((entry) => entry.required ?? []);
    counts.set(program, tallyRuns(runsByProgram.get(program) ?? []).countAssertions(inSource, required));
  }
  return programs.map((program) => counts.get(program) ?? []);
}

/** A note for each program with assertions that no run has reached. Its entries share one list in `countsByEntry`. */
export function describeUnreachedAssertions(
  { entries }: Header,
  countsByEntry: readonly (readonly AssertionCount[])[],
): string[] {
  return [...new Set(countsByEntry)].flatMap((counts) => {
    const unreached = counts.filter(({ runs }) => runs === 0);
    if (unreached.length === 0) return [];
    const { targetName, variant } = entries[countsByEntry.indexOf(counts)];
    const program = variant === undefined ? targetName : `${targetName} / ${variant}`;
    const names = formatAssertionNames(unreached);
    return `No checked run of ${program} reached ${plural(unreached.length, 'assertion')}: ${names}.`;
  });
}

export function formatAssertionNames(assertions: readonly AssertionCount[]): string {
  const more = assertions.length > NAMED_MAX ? [`${assertions.length - NAMED_MAX} more`] : [];
  return [...assertions.slice(0, NAMED_MAX).map(formatAssertionName), ...more].join(', ');
}

export function sumCoverage({ entries }: Header, runs: readonly RunLine[]): FileCoverage[] {
  const runsByEntry = Map.groupBy(runs, ({ entry }) => entry);
  return joinCoverage(
    entries.flatMap(({ points }, index) =>
      points ? tallyRuns(runsByEntry.get(index) ?? []).countCoverage(points) : [],
    ),
  );
}
