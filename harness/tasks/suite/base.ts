/**
 * `--base`: repeats failed runs with the code from before the change, and notes their outcomes in the journal. If
 * anything goes wrong here, the failure still blocks the merge.
 */
import { existsSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXIT, HarnessError, messageOf } from '../../base/errors.ts';
import { RUN_AWAY } from '../../explore/evaluate/pool.ts';
import { fatalName } from '../../history/failure-name.ts';
import { type Finding, isSameFinding } from '../../history/findings/finding.ts';
import { parseName } from '../../history/findings/key.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { readRepro, reproFor, reproText } from '../../run/repro/repro.ts';
import { findKind } from '../../run/kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { isPath } from '../../run/load-target.ts';
import { symptomsOf } from '../../store/results.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { type FailedRuns, groupFailures, isKept } from '../../suite/findings.ts';
import { isUnchanged } from '../../suite/git.ts';
import type { BaseLine, JournalWriter } from '../../suite/journal.ts';
import { type RunPart, readFinding } from '../../suite/split-runs.ts';
import { withProgress, type Watch } from '../common/cluster-steps.ts';
import { findRunKind } from '../common/run-kinds.ts';
import { type BaseSettings, type InBase, launchOnBase, prepareBase } from './base-checkout.ts';
import type { PlannedEntry } from '../../suite/plan-entry.ts';
import { LAUNCHER } from './launch.ts';
import type { SuitePlan } from './plan.ts';

/** The most failed runs of one kind that are repeated on the base. */
const TRIED_MAX = { sim: 6, real: 2 };
/** Attempts for each real run, because a real run does not fail every time. */
const REAL_TRIES = 3;

interface BaseRequest {
  readonly base: BaseSettings;
  readonly inBase: InBase;
  readonly scratch: string;
  /** The store of the failed runs. */
  readonly store: string;
  readonly jobs: number;
  readonly signal: AbortSignal;
}

export async function tryOnBase(
  base: BaseSettings,
  { entries, header }: SuitePlan,
  journal: JournalWriter,
  { jobs, watch }: { readonly jobs: number; readonly watch: Watch },
): Promise<void> {
  const runs = journal.lines.filter((line) => line.line === 'run');
  // The failure that a regression guards against always blocks. Its simulated neighbours may also find an older one.
  const groups = groupFailures(header, runs, journal.lines).filter(
    ({ blocks, entry, failure, runs: [run] }) => {
      const { about } = entries[entry];
      const mayFindOthers = about.runtime === 'sim' || findRunTraits(about).isExhaustive;
      return (
        blocks && (about.kind === 'test' || (mayFindOthers && !isKept(about, readFinding(run, failure))))
      );
    },
  );
  const { signal } = watch;
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'splitbrain-base-')));
  let prepared: Promise<InBase> | undefined;
  try {
    for (const group of groups) {
      if (signal.aborted) return;
      const entry = entries[group.entry];
      const phase = `trying to reproduce the failure of ${entry.name} on the base commit ${base.commit.slice(0, 10)}`;
      const found = await withProgress(phase, watch, async () => {
        const inBase = await (prepared ??= prepareBase(base, scratch, signal));
        return tryGroup(entry, group, { base, inBase, scratch, store: journal.store, jobs, signal });
      }).catch((error: unknown) => ({ tried: 0, same: 0, seen: [], doubt: messageOf(error) }));
      const seed = group.finding && group.runs[0].seed;
      journal.add({ line: 'base', entry: group.entry, failure: group.failure, seed, ...found });
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function tryGroup(
  entry: PlannedEntry,
  { runs: all, failure, finding }: FailedRuns,
  request: BaseRequest,
): Promise<Omit<BaseLine, 'line' | 'entry' | 'failure'>> {
  const { target, runtime } = entry.about;
  if (isPath(target) && request.inBase(target) === undefined)
    throw new HarnessError(`the base commit does not contain ${target}`);
  // The other runs of a finding had more faults, under which the base may fail in the same way for another reason.
  const runs = all.filter(({ seed }) => finding === undefined || seed === finding.seed);
  // Try one run of each symptom first. The failure counts as old only if the base shows every symptom.
  const unlike = [...Map.groupBy(runs, ({ failures }) => String(failures)).values()].map(([first]) => first);
  const chosen = [...new Set([...unlike, ...runs])].slice(0, TRIED_MAX[runtime === 'sim' ? 'sim' : 'real']);
  const wanted = readFinding(all[0], failure);
  const width = runtime === 'running' ? 1 : request.jobs;
  const shown: string[][] = [];
  for (let at = 0; at < chosen.length; at += width)
    shown.push(
      ...(await Promise.all(chosen.slice(at, at + width).map((run) => tryRun(entry, run, wanted, request)))),
    );
  const same = shown.filter((kinds) => includesFinding(kinds, wanted)).length;
  return {
    tried: chosen.length,
    same,
    seen: [...new Set(shown.flat())],
    doubt: findDoubt(entry, request.base),
  };
}

function includesFinding(names: readonly string[], finding: Finding): boolean {
  return names.some((name) => isSameFinding(finding, parseName(name)));
}

function findDoubt({ testbed }: PlannedEntry, base: BaseSettings): string | undefined {
  if (isUnchanged(base)) return 'the base commit is identical to the code under test';
  return base.setup === undefined ? findKind(testbed.target).baseDoubt : undefined;
}

/** The kinds of failures that the run shows on the base. Rejects if it cannot be run there. */
async function tryRun(
  entry: PlannedEntry,
  run: RunPart,
  wanted: Finding,
  request: BaseRequest,
): Promise<string[]> {
  const { inBase, scratch, signal } = request;
  // If splitbrain is among the project's own files, the base must run its own copy.
  const there = {
    store: join(scratch, 'store'),
    known: entry.known,
    signal,
    launcher: inBase(LAUNCHER) ?? LAUNCHER,
  };
  const cwd = inBase('.');
  if (cwd === undefined) throw new HarnessError('the base commit does not contain the working directory');
  const seen: string[] = [];
  for (const words of listRepeatCommands(entry, run, request)) {
    signal.throwIfAborted();
    const { run: made, code, error } = await launchOnBase(words, { ...there, cwd }, request);
    if (made === undefined && code !== EXIT.invalid) throw new HarnessError(error);
    seen.push(
      ...(made === undefined ? [fatalName(RUN_AWAY, error)] : (symptomsOf(made.results)?.names ?? [])),
    );
    if (includesFinding(seen, wanted)) break;
    // A search that could not try its pairs does not show that the failure is new.
    if (findRunTraits(entry.about).isExhaustive && made?.results.valid === 'unknown')
      throw new HarnessError(made.results.summary.replace(/\.$/, ''));
  }
  return seen;
}

/** The commands that repeat a run. A shrunk run is tried too, because a short run survives more changes to the code. */
function listRepeatCommands(
  entry: PlannedEntry,
  { seed, directory, failures = [], findings, finding }: RunPart,
  request: BaseRequest,
): string[][] {
  if (entry.createScenario === undefined) return Array.from({ length: REAL_TRIES }, () => entry.words(seed));
  const planned = entry.createScenario(seed);
  const narrowed = findRunKind(planned).narrowForBase?.(planned, findings?.[failures[0]].pairs ?? []);
  if (narrowed !== undefined)
    return [['replay', writeBaseRepro(narrowed, request), `--runtime=${entry.about.runtime}`]];
  const file = directory === undefined ? '' : join(request.store, directory, RUN_FILES.repro);
  const repro = existsSync(file) ? readRepro(file) : undefined;
  const shrunk = repro?.shrunk === undefined ? [] : [repro.scenario];
  const scenarios = finding?.seed === seed && repro !== undefined ? [repro.scenario] : [planned, ...shrunk];
  return scenarios.map((scenario) => ['replay', writeBaseRepro(scenario, request), '--runtime=sim']);
}

function writeBaseRepro(scenario: Scenario, { inBase, scratch }: BaseRequest): string {
  const home = mkdtempSync(join(scratch, 'repro-'));
  const target = isPath(scenario.target) ? (inBase(scenario.target) ?? '') : scenario.target;
  const file = join(home, RUN_FILES.repro);
  const failure = { kind: 'none', summary: 'a run of the change' };
  writeFileSync(file, reproText(reproFor(home, { scenario: { ...scenario, target }, failure })));
  return file;
}
