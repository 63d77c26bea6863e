/** Lists the failed runs of a suite as the findings of its gate: one for each bug of a target, over all its entries. */
import { join } from 'node:path';
import { withVariables } from '../../base/environment.ts';
import { defined } from '../../base/json.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { isSimulator, SIM } from '../../base/simulators.ts';
import { findRunTraits, isSearchName } from '../../history/external/run-traits.ts';
import { RUN_FILES } from '../../store/directory.ts';
import type { GateFinding } from '../../suite/gate.ts';
import type { FindingLine, JournalEntry, KeptLine, Line, RunLine } from '../../suite/journal.ts';
import { type Finding, groupByCause } from '../finding.ts';
import { parseName } from '../key.ts';
import { groupSymptoms } from '../search/group.ts';
import { findTriggersForName } from '../search/join.ts';
import { type FailedRuns, type Rules, formatRunCommand } from './findings.ts';
import type { JudgedShare } from './known-shares.ts';
import { type RunPart, describeFailure, rankRepro, readFinding } from './split-runs.ts';

export interface ListedFinding {
  readonly shown: GateFinding;
  readonly runs: readonly RunLine[];
}

/** The runs of one target with one failure, before findings with the same cause are linked. */
interface Candidate extends Finding, ListedFinding {
  readonly target: string;
  /** Present for a symptom of a search that keeps going. */
  readonly symptom: FindingLine | undefined;
}

interface CauseGroup {
  readonly members: readonly Candidate[];
  readonly mayBeOneWith?: readonly string[];
}

/** Returns the journal's line about the stored directory of a failed run, if the run was stored. */
type FindStored = (run: RunPart) => KeptLine | FindingLine | undefined;

const STATUS_ORDER: readonly GateFinding['status'][] = ['new', 'failed', 'old', 'known', 'caught'];

/** The findings that block come first. `allRuns` includes the runs that have passed. */
export function listGateFindings(
  { entries }: Rules,
  groups: readonly FailedRuns[],
  allRuns: readonly RunLine[],
  lines: readonly Line[],
  store: string,
): ListedFinding[] {
  const kept = new Map(lines.filter((line) => line.line === 'kept').map((line) => [identifyRun(line), line]));
  const findStored: FindStored = (run) => {
    // A symptom's own line describes its one stored run. Any other stored run has a line of the kind `kept`.
    if (run.finding === undefined) return kept.get(identifyRun(run));
    return run.finding.seed === run.seed ? run.finding : undefined;
  };
  const bySameFailure = Map.groupBy(groups, ({ entry, failure, finding, status, blocks }) =>
    JSON.stringify([entries[entry].target, entries[entry].variant, finding?.name ?? failure, status, blocks]),
  );
  const candidates = [...bySameFailure.values()].map((same) => joinEntries(same, entries, findStored, store));

  const countRuns = ({ target, shown }: Candidate): number =>
    allRuns.filter(
      ({ entry }) => entries[entry].target === target && entries[entry].variant === shown.variant,
    ).length;
  // Only findings with the same status are linked, so that a new finding is never shown under an excused one.
  const linkable = Map.groupBy(candidates, ({ target, shown }) =>
    JSON.stringify([target, shown.variant, shown.status, shown.blocks]),
  );
  const causeGroups = [...linkable.values()].flatMap((findings): CauseGroup[] => [
    ...groupTriaged(findings, countRuns(findings[0])),
    ...groupByCause(findings.filter(({ symptom }) => !symptom)).map((members) => ({ members })),
  ]);
  return causeGroups
    .sort((a, b) => candidates.indexOf(a.members[0]) - candidates.indexOf(b.members[0]))
    .flatMap(linkFollowers)
    .sort((a, b) => compareUrgency(a.shown, b.shown));
}

function compareUrgency(a: GateFinding, b: GateFinding): number {
  if (a.blocks !== b.blocks) return a.blocks ? -1 : 1;
  return STATUS_ORDER.indexOf(a.status) - STATUS_ORDER.indexOf(b.status);
}

/** Joins the groups of several entries that have the same failure. The run with the smallest repro is the example. */
function joinEntries(
  groups: readonly FailedRuns[],
  entries: readonly JournalEntry[],
  findStored: FindStored,
  store: string,
): Candidate {
  // The lowest rank wins. The replay of a regression comes before all other runs, if it has a report.
  const rankExample = (run: RunPart): number => {
    const { shrunk, hasReport = false } = findStored(run) ?? {};
    const isRegressionReplay = run.seed === entries[run.entry].kept?.seed;
    return hasReport && isRegressionReplay ? 0 : rankRepro({ shrunk, hasReport, directory: run.directory });
  };
  const [{ failure, finding, status, blocks, note }] = groups;
  const runs = groups.flatMap((group) => group.runs);
  const example = runs.reduce((best, run) => (rankExample(run) < rankExample(best) ? run : best));
  const entry = entries[example.entry];
  const shares = describeShares(groups);
  const shown: GateFinding = {
    targetName: entry.targetName,
    variant: entry.variant,
    failure,
    ...(finding && describeSymptom(finding)),
    also: [...new Set(runs.flatMap(({ failures = [] }) => failures))].filter((other) => other !== failure),
    status,
    blocks,
    note,
    ...(shares.length > 0 && { shares }),
    runs: runs.length,
    ...findRunTraits(entry).mark,
    entries: groups.map((group) => entries[group.entry].name),
    sentence: describeFailure(example, failure),
    ...describeExample(entry, example, findStored(example), store),
  };
  const wholeRuns = runs.map((run) => run.whole ?? run);
  const { target } = entry;
  return { ...readFinding(example, failure), target, shown, runs: wholeRuns, symptom: example.finding };
}

function describeSymptom(line: FindingLine): Pick<GateFinding, 'name' | 'faults'> {
  const { name, needs, triggers, isProved, smallest } = line;
  return { name, faults: { needs, triggers, isProved, smallest } };
}

/** A finding can span many entries, so each known failure is described only for the entry where it is worst. */
function describeShares(groups: readonly FailedRuns[]): string[] {
  // A share that blocks is worse than any that does not, because `failed / runs` is at most 1.
  const severity = ({ blocks, failed, runs }: JudgedShare): number => Number(blocks) + failed / runs;
  const worstFirst = groups.flatMap(({ shares = [] }) => shares).sort((a, b) => severity(b) - severity(a));
  return [...Map.groupBy(worstFirst, ({ known }) => known).values()].map(([{ words }]) => words);
}

function identifyRun({ entry, seed }: RunLine | KeptLine): string {
  return `${entry} ${seed}`;
}

/** Groups the symptoms of searches that keep going, by the same evidence as a single search does. */
function groupTriaged(findings: readonly Candidate[], runCount: number): CauseGroup[] {
  const symptoms = findings.flatMap((candidate) => {
    const { symptom, runs } = candidate;
    if (symptom === undefined) return [];
    const key = { ...candidate.key, triggers: findTriggersForName(symptom) };
    return { ...symptom, key, runs: runs.length, seeds: runs.map(identifyRun), candidate };
  });
  return groupSymptoms(symptoms, runCount).map(({ members, similar }) => ({
    members: members.map(({ symptom }) => symptom.candidate),
    mayBeOneWith: similar.map(({ name }) => name),
  }));
}

/** The first member gets the runs of the whole group, and lists the other members as its *followers*. */
function linkFollowers({ members, mayBeOneWith = [] }: CauseGroup): ListedFinding[] {
  const [first, ...others] = members;
  const runs = [...new Set(members.flatMap((member) => member.runs))];
  const followers = others
    .map((other) => other.shown)
    .map(({ failure, name, sentence }) => ({ failure, ...defined({ name }), sentence }));
  const shown = {
    ...first.shown,
    runs: runs.length,
    entries: [...new Set(members.flatMap((member) => member.shown.entries))],
    ...(followers.length > 0 && { followers }),
    ...(mayBeOneWith.length > 0 && { mayBeOneWith }),
  };
  const shownUnder = shown.failure;
  const linked = others.map((other) => ({ runs: other.runs, shown: { ...other.shown, shownUnder } }));
  return [{ shown, runs }, ...linked];
}

function describeExample(
  entry: JournalEntry,
  run: RunLine,
  stored: KeptLine | FindingLine | undefined,
  store: string,
): Pick<GateFinding, 'seed' | 'directory' | 'report' | 'repro' | 'shrunk' | 'command'> {
  const { seed } = run;
  const directory = stored?.directory ?? run.directory;
  const entryCommand = formatRunCommand(entry, seed);
  if (directory === undefined) return { seed, command: entryCommand };

  const pathTo = (name: string): string => fromHere(join(store, directory, name));
  const isSimulated = isSimulator(entry.runtime);
  const isRegression = entry.kind === 'regression';
  // The replay of a regression has its own command, which names the regression's file.
  const replaysRepro = isSimulated && (!isRegression || entryCommand === undefined);
  const [failure = ''] = run.failures ?? [];
  // A search for races has many findings in one run, so its replay must select one.
  const selectsFinding = isSearchName(parseName(failure).check) && !isRegression;
  const source = replaysRepro
    ? quoted(pathTo(RUN_FILES.repro))
    : `${quoted(pathTo(''))} --runtime ${entry.runtime}`;
  const selection = selectsFinding ? ` --finding ${quoted(failure)}` : '';
  const needsReplay = replaysRepro || selectsFinding || entryCommand === undefined;
  // A real run always writes its report.
  const hasReport = stored?.hasReport ?? !isSimulated;
  return {
    seed,
    directory,
    report: hasReport ? pathTo('report.html') : undefined,
    ...(replaysRepro && entry.runtime === SIM && { repro: pathTo(RUN_FILES.repro) }),
    shrunk: stored?.shrunk,
    command: needsReplay ? withVariables(entry, `npx splitbrain replay ${source}${selection}`) : entryCommand,
  };
}
