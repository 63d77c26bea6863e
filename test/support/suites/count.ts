/** Counts a suite from the text of its journals. It shares no code with the gate, so that it can contradict it. */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

interface CountedFailure {
  readonly name: string;
  readonly excuse?: 'known' | 'expected';
  /** Whether reports show it under another failure with the same cause. */
  readonly isFollower?: boolean;
}

export interface CountedRun {
  readonly entry: string;
  readonly target: string;
  readonly seed: string;
  readonly sentence: string | undefined;
  readonly state: 'pass' | 'fail' | 'unknown';
  readonly families: readonly string[];
  /** The failures under which the run must be listed, and whether each is known or expected. */
  readonly failures: readonly CountedFailure[];
}

export interface SuiteCount {
  /** The journals alone do not always tell whether the runs were enough for a pass. */
  readonly verdicts: readonly string[];
  readonly runs: readonly CountedRun[];
  readonly entries: number;
}

/**
 * @param store has the journals of one suite, and of each shard only one
 * @param causes the findings of the gate. Only which failures have one cause is taken from them, and no number.
 */
export function countJournals(store: string, causes = readCauses(store)): SuiteCount {
  const journals = readdirSync(join(store, 'gate')).map((name) =>
    readFileSync(join(store, 'gate', name), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  );
  const [[header]] = journals;
  const lines = journals.flat();
  const findings = lines.filter(({ line }) => line === 'finding');
  const runs = lines
    .filter(({ line }) => line === 'run')
    .map((run) => countRun(run, header, findings))
    .map((run) => addCauses(run, causes));
  const hasFailed = runs.some(({ entry, failures }) => {
    const { kind } = header.entries.find(({ name }) => name === entry);
    return kind !== 'caught' && failures.some(({ excuse }) => excuse === undefined);
  });
  const isWhole = lines.filter(({ line }) => line === 'end').length === header.shard.count;
  const isMissed = header.entries.some(
    ({ name, kind }) =>
      kind === 'caught' && !runs.some(({ entry, state }) => entry === name && state === 'fail'),
  );
  const isEvident = header.entries.every(({ name, requires }, place) => {
    const met = lines.flatMap((line) =>
      line.line === 'run' && line.entry === place ? (line.shown?.met ?? []) : [],
    );
    const own = runs.filter(({ entry }) => entry === name);
    return (
      own.length > 0 &&
      own.every(({ state }) => state !== 'unknown') &&
      requires.every((one) => met.includes(one))
    );
  });
  const verdicts = isWhole && !isMissed ? ['PASS', ...(isEvident ? [] : ['UNKNOWN'])] : ['UNKNOWN'];
  return {
    verdicts: hasFailed ? ['FAIL'] : [...verdicts, ...(isMissed ? ['FAIL'] : [])],
    runs,
    entries: header.entries.length,
  };
}

function readCauses(store: string) {
  return JSON.parse(readFileSync(join(store, 'gate.json'), 'utf8')).findings;
}

function addCauses(run: CountedRun, causes): CountedRun {
  const failures = run.failures.flatMap((failure) => {
    const cause = causes.find(
      ({ entries, followers = [] }) =>
        entries.includes(run.entry) && followers.some((one) => (one.name ?? one.failure) === failure.name),
    );
    return cause === undefined
      ? failure
      : [
          { ...failure, isFollower: true },
          { ...failure, name: cause.name ?? cause.failure },
        ];
  });
  return { ...run, failures: [...new Map(failures.map((failure) => [failure.name, failure])).values()] };
}

function countRun(run, header, findings): CountedRun {
  const { name: entry, targetName, variant, kind } = header.entries[run.entry];
  const known = header.known.flatMap(({ entries, failures }) =>
    entries.includes(run.entry) ? failures : [],
  );
  const own = findings.filter((finding) => finding.entry === run.entry && finding.seeds.includes(run.seed));
  const isFound = (name: string): boolean =>
    own.some(({ failure, also = [] }) => [failure, ...also].includes(name));
  const others = (run.failures ?? []).filter((name) => !isFound(name));
  // Without a finding, a run is listed once: under its first failure that is not known.
  const names = [...own.map(({ name }) => name), others.find((name) => !known.includes(name)) ?? others[0]];
  const excuse = (name: string) =>
    kind === 'caught' ? 'expected' : known.includes(name) ? 'known' : undefined;
  const hadNoFault = (run.planned ?? run.families).length === 0 && run.trouble === undefined;
  return {
    entry,
    target: variant === undefined ? targetName : `${targetName} / ${variant}`,
    seed: run.seed,
    sentence: run.sentence,
    state: { true: 'pass', false: 'fail', unknown: 'unknown' }[run.valid],
    families: hadNoFault ? ['no faults'] : run.families,
    failures:
      run.valid === false
        ? [...new Set(names)].flatMap((name) => (name === undefined ? [] : { name, excuse: excuse(name) }))
        : [],
  };
}
