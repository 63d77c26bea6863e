/**
 * What the runs of a suite have reached. Claims and assertions add up over all entries of one target and variant,
 * whatever their runtimes, seeds and shards: a state that only real clusters reach meets the requirement of a simulated
 * entry too.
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

function tallyOf(runs: readonly RunLine[]): CoverageTally {
  return runs.reduce((tally, run) => tally.add(run), new CoverageTally());
}

function nameProgram({ target, variant }: JournalEntry): string {
  return JSON.stringify([target, variant]);
}

/** The claims that have a verdict in no run. */
export function listUntestedClaims(claims: readonly string[], runs: readonly RunLine[]): string[] {
  const judged = runs.filter(({ valid }) => valid !== 'unknown');
  if (judged.length === 0) return [];
  const tested = new Set(judged.flatMap((run) => run.tested));
  return claims.filter((_, at) => !tested.has(at));
}

/** The same for the whole suite, in which one entry may test what another leaves out. */
export function listNeverTested({ entries }: Header, runs: readonly RunLine[]): string[] {
  const tests = runs.filter(
    ({ entry }) => entries[entry].kind === 'test' && findRunTraits(entries[entry]).hasClients,
  );
  const programs = Map.groupBy(tests, ({ entry }) => nameProgram(entries[entry]));
  return [
    ...new Set(
      [...programs.values()].flatMap((own) => listUntestedClaims(entries[own[0].entry].claims, own)),
    ),
  ];
}

/** For each entry, the assertions of its program. The entries of one program share one list. */
export function assertionsOf({ entries }: Header, runs: readonly RunLine[]): (readonly AssertionCount[])[] {
  const programs = entries.map(nameProgram);
  const runsOf = Map.groupBy(runs, ({ entry }) => programs[entry]);
  const counts = new Map<string, AssertionCount[]>();
  for (const [program, own] of Map.groupBy(entries, (_, place) => programs[place])) {
    const written = own.flatMap(({ assertions = [] }) => assertions);
    const required = own.flatMap((entry) => entry.required ?? []);
    counts.set(program, tallyOf(runsOf.get(program) ?? []).countAssertions(written, required));
  }
  return programs.map((program) => counts.get(program) ?? []);
}

/** A note for each program with assertions that no run has reached. */
export function unreachedNotes(
  { entries }: Header,
  counts: readonly (readonly AssertionCount[])[],
): string[] {
  return [...new Set(counts)].flatMap((own) => {
    const never = own.filter(({ runs }) => runs === 0);
    const { targetName, variant } = entries[counts.indexOf(own)];
    const program = variant === undefined ? targetName : `${targetName} / ${variant}`;
    return never.length === 0
      ? []
      : `No checked run of ${program} reached ${plural(never.length, 'assertion')}: ${namedWords(never)}.`;
  });
}

export function namedWords(assertions: readonly AssertionCount[]): string {
  const more = assertions.length > NAMED_MAX ? [`${assertions.length - NAMED_MAX} more`] : [];
  return [...assertions.slice(0, NAMED_MAX).map(formatAssertionName), ...more].join(', ');
}

/** The sum over the entries that ask for coverage. Empty if there are none. */
export function coverageOf({ entries }: Header, runs: readonly RunLine[]): FileCoverage[] {
  const runsOf = Map.groupBy(runs, ({ entry }) => entry);
  return joinCoverage(
    entries.flatMap(({ points }, place) =>
      points ? tallyOf(runsOf.get(place) ?? []).countCoverage(points) : [],
    ),
  );
}
