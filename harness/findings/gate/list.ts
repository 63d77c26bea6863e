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
import { type FailedRuns, type Rules, commandFor } from './findings.ts';
import type { JudgedShare } from './known-shares.ts';
import { type RunPart, describeFailure, rankRepro, readFinding } from './split-runs.ts';

export interface ListedFinding {
  readonly shown: GateFinding;
  /** Its runs, with those of its followers. */
  readonly runs: readonly RunLine[];
}

/** A finding can span many entries, so each known failure is told only for the entry where it is worst. */
function describeShares(groups: readonly FailedRuns[]): string[] {
  const weigh = ({ blocks, failed, runs }: JudgedShare): number => Number(blocks) + failed / runs;
  const ranked = groups.flatMap(({ shares = [] }) => shares).sort((a, b) => weigh(b) - weigh(a));
  return [...Map.groupBy(ranked, ({ known }) => known).values()].map(([{ words }]) => words);
}

const ORDER: readonly GateFinding['status'][] = ['new', 'failed', 'old', 'known', 'caught'];

/** @param allRuns the runs of the suite, whether they have failed or not */
export function listGateFindings(
  { entries }: Rules,
  groups: readonly FailedRuns[],
  allRuns: readonly RunLine[],
  lines: readonly Line[],
  store: string,
): ListedFinding[] {
  const kept = new Map(lines.filter((line) => line.line === 'kept').map((line) => [identifyRun(line), line]));
  const findKept = (run: RunPart): KeptLine | FindingLine | undefined => {
    if (run.finding === undefined) return kept.get(identifyRun(run));
    return run.finding.seed === run.seed ? run.finding : undefined;
  };
  const sizeOf = (run: RunPart): number => {
    const { shrunk, hasReport = false } = findKept(run) ?? {};
    if (hasReport && run.seed === entries[run.entry].kept?.seed) return 0;
    return rankRepro({ shrunk, hasReport, directory: run.directory });
  };
  const alike = Map.groupBy(groups, ({ entry, failure, finding, status, blocks }) =>
    JSON.stringify([entries[entry].target, entries[entry].variant, finding?.name ?? failure, status, blocks]),
  );
  const findings = [...alike.values()].map((same): Listed => {
    const [{ failure, finding, status, blocks, note }] = same;
    const runs = same.flatMap((group) => group.runs);
    const example = runs.reduce((best, run) => (sizeOf(run) < sizeOf(best) ? run : best));
    const entry = entries[example.entry];
    const shares = describeShares(same);
    const shown: GateFinding = {
      targetName: entry.targetName,
      variant: entry.variant,
      failure,
      ...(finding && {
        name: finding.name,
        faults: {
          needs: finding.needs,
          triggers: finding.triggers,
          isProved: finding.isProved,
          smallest: finding.smallest,
        },
      }),
      also: [...new Set(runs.flatMap(({ failures = [] }) => failures))].filter((other) => other !== failure),
      status,
      blocks,
      note,
      ...(shares.length > 0 && { shares }),
      runs: runs.length,
      ...findRunTraits(entry).mark,
      entries: same.map((group) => entries[group.entry].name),
      sentence: describeFailure(example, failure),
      ...exampleOf(entry, example, findKept(example), store),
    };
    const wholeRuns = runs.map((run) => run.whole ?? run);
    return {
      ...readFinding(example, failure),
      target: entry.target,
      shown,
      runs: wholeRuns,
      line: example.finding,
    };
  });
  const countRuns = ({ target, shown }: Listed): number =>
    allRuns.filter(
      ({ entry }) => entries[entry].target === target && entries[entry].variant === shown.variant,
    ).length;
  // Only findings with the same status share an entry, so that a new one never stands under an excused one.
  const comparable = Map.groupBy(findings, ({ target, shown }) =>
    JSON.stringify([target, shown.variant, shown.status, shown.blocks]),
  );
  const rank = ({ shown: { blocks, status } }: ListedFinding): number =>
    (blocks ? 0 : ORDER.length) + ORDER.indexOf(status);
  return [...comparable.values()]
    .flatMap((own) => [
      ...groupTriaged(own, countRuns(own[0])),
      ...groupByCause(own.filter(({ line }) => line === undefined)).map((members) => ({ members })),
    ])
    .sort((left, right) => findings.indexOf(left.members[0]) - findings.indexOf(right.members[0]))
    .flatMap(linkFollowers)
    .sort((left, right) => rank(left) - rank(right));
}

function identifyRun({ entry, seed }: RunLine | KeptLine): string {
  return `${entry} ${seed}`;
}

interface Listed extends Finding, ListedFinding {
  readonly target: string;
  /** Present for a symptom of a search that keeps going. */
  readonly line: FindingLine | undefined;
}

/** The findings with one cause, of which reports show the first. */
interface CauseGroup {
  readonly members: readonly Listed[];
  readonly mayBeOneWith?: readonly string[];
}

function groupTriaged(findings: readonly Listed[], runCount: number): CauseGroup[] {
  const symptoms = findings.flatMap((listed) => {
    const { key, line, runs } = listed;
    if (line === undefined) return [];
    const triggers = findTriggersForName(line);
    return { ...line, key: { ...key, triggers }, runs: runs.length, seeds: runs.map(identifyRun), listed };
  });
  return groupSymptoms(symptoms, runCount).map(({ members, similar }) => ({
    members: members.map(({ symptom }) => symptom.listed),
    mayBeOneWith: similar.map(({ name }) => name),
  }));
}

function linkFollowers({ members, mayBeOneWith = [] }: CauseGroup): ListedFinding[] {
  const [first, ...others] = members;
  const runs = [...new Set(members.flatMap((member) => member.runs))];
  const followers = others.map(({ shown: { failure, name, sentence } }) => ({
    failure,
    ...defined({ name }),
    sentence,
  }));
  const shown = {
    ...first.shown,
    runs: runs.length,
    entries: [...new Set(members.flatMap((member) => member.shown.entries))],
    ...(followers.length > 0 && { followers }),
    ...(mayBeOneWith.length > 0 && { mayBeOneWith }),
  };
  const shownUnder = shown.failure;
  return [
    { shown, runs },
    ...others.map((other) => ({ runs: other.runs, shown: { ...other.shown, shownUnder } })),
  ];
}

function exampleOf(
  entry: JournalEntry,
  run: RunLine,
  kept: KeptLine | FindingLine | undefined,
  store: string,
): Pick<GateFinding, 'seed' | 'directory' | 'report' | 'repro' | 'shrunk' | 'command'> {
  const { seed } = run;
  const place = kept?.directory ?? run.directory;
  const command = commandFor(entry, seed);
  if (place === undefined) return { seed, command };
  const path = (name: string): string => fromHere(join(store, place, name));
  const isSimulated = isSimulator(entry.runtime);
  const hasRepro = isSimulated && (entry.kind !== 'regression' || command === undefined);
  const replay = hasRepro ? quoted(path(RUN_FILES.repro)) : `${quoted(path(''))} --runtime ${entry.runtime}`;
  const [name = ''] = run.failures ?? [];
  const finding =
    isSearchName(parseName(name).check) && entry.kind !== 'regression' ? ` --finding ${quoted(name)}` : '';
  return {
    seed,
    directory: place,
    report: (kept?.hasReport ?? !isSimulated) ? path('report.html') : undefined,
    ...(hasRepro && entry.runtime === SIM && { repro: path(RUN_FILES.repro) }),
    shrunk: kept?.shrunk,
    command:
      hasRepro || finding !== '' || command === undefined
        ? withVariables(entry, `npx splitbrain replay ${replay}${finding}`)
        : command,
  };
}
