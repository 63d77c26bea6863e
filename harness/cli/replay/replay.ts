/** The action of `splitbrain replay`. It is imported late, after `--debug` has installed its hook for source maps. */
import { explainOtherEnvironment } from '../../run/checks/unknown-reasons.ts';
import { terminalSummary } from '../../../reports/index.ts';
import { describeRecipe } from '../../../reports/recipe.ts';
import { verdictWords } from '../../../reports/words.ts';
import { EXIT, UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { VM } from '../../base/simulators.ts';
import { plural, printable } from '../../base/words.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { type StoredRun, readStoredRun } from '../../repro/run/stored-run.ts';
import { assertRuntimeSupports, defaultReplayRuntime, selectFindings } from '../../repro/run/replay.ts';
import { slowDownForRealNodes } from '../../repro/tasks/slow-down.ts';
import { isSameFinding } from '../../findings/finding.ts';
import { formatName } from '../../findings/key.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { toFlag } from '../../plan/options.ts';
import { countRepeats, summarizeRecipe } from '../../repro/run/recipe.ts';
import { findKind } from '../../run/kind.ts';
import type { Target } from '../../run/target/target.ts';
import type { WrittenRun } from '../../run/write-run.ts';
import { canSimulate } from '../../stock/registry.ts';
import { loadStoredTestbed } from '../../stock/testbed.ts';
import { findDecidingCheck } from '../../store/results.ts';
import { withWatch } from '../../tasks/common/cluster-steps.ts';
import { findRunKind } from '../../tasks/common/run-kinds.ts';
import { verifyDeterminism } from '../../tasks/common/runs.ts';
import { summaryOptions } from '../../tasks/common/terminal.ts';
import * as messages from '../../repro/tasks/messages.ts';
import {
  type SearchResult,
  describeSearch,
  searchOutdated,
  describeInexact,
  searchIfInexact,
} from '../../repro/tasks/outdated.ts';
import {
  type Replay,
  type StoredVerdict,
  replayOnClusters,
  replaySimulated,
  type SimulatedReplay,
} from '../../repro/tasks/replay.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import { toExitCode } from '../common/exit-code.ts';
import { print, printError, printLabelled, printNote } from '../common/print.ts';
import { type RunsOptions, parseRuns } from '../common/runs.ts';
import { type DebugOptions, debug } from './debug.ts';
import type { GuestDebugOptions } from './debug-guest.ts';
import { InexactReplay } from '../../repro/run/exactness.ts';
import { assertSeesNodes } from '../../plan/plan.ts';

export interface ReplayOptions extends DebugOptions, GuestDebugOptions, RunsOptions {
  readonly runtime?: string;
  readonly finding?: string;
  readonly trace?: boolean;
  readonly verifyDeterminism?: boolean;
  readonly debug?: boolean;
  readonly out: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

const SIMULATOR_ONLY = ['trace', 'verifyDeterminism', 'breakAt', 'debug'] as const;

/** Returns the exit code. `realTimes` is the least default number of runs on real clusters. */
export async function replay(path: string, options: ReplayOptions, realRunsMin: number): Promise<number> {
  const requestedRuns = parseRuns(options);
  const stored = pickFindings(await readStoredRun(path), options.finding);
  const testbed = await loadStoredTestbed(stored, options.runtime);
  const runKind = findRunKind(stored.scenario);
  const flags = { ...options, simulatorFlag: findSimulatorFlag(options) };
  runKind.assertReplayable?.(testbed, stored.scenario, flags);
  const runtimeName = options.runtime ?? defaultReplayRuntime(stored, testbed);
  const runtime = await runKind.resolveRuntime(testbed, { ...stored.scenario, runtime: runtimeName });
  assertFlagsFitRuntime(options, runtime, testbed.target);
  // The simulator supports every fault that a node program can get on any runtime.
  if (!runtime.simulates || !findKind(testbed.target).prefersSimulator)
    assertRuntimeSupports(stored, testbed, runtime);
  for (const note of stored.notes) printNote(note);
  if (testbed.changedVariables) printNote(printable(explainOtherEnvironment(testbed.changedVariables)));
  // A failure rate applies only to the runtime on which it was measured.
  const fails = stored.runtime === runtime.name ? stored.fails : undefined;
  const isRepeatable = runtime.simulates === true || findRunTraits(stored.scenario).isExhaustive;
  const times = requestedRuns ?? (isRepeatable ? 1 : countRepeats(fails, realRunsMin));
  const request = { stored, testbed, runtime, times, store: options.out };
  const watchOptions = { json: options.json, brief: !options.verbose, runtime };
  if (options.debug !== true) {
    const run = runtime.simulates ? runSimulated : runOnClusters;
    return withWatch(watchOptions, (watch) => run({ ...request, watch }, options));
  }
  if (runtime.isOpaque) {
    const { debugGuest } = await import('./debug-guest.ts');
    return withWatch(watchOptions, (watch) => debugGuest({ ...request, watch }, options));
  }
  if (!stored.isOutdated) return debug(stored, testbed, options);
  const found = await withWatch(watchOptions, (watch) => searchOutdated(stored, { ...request, watch }));
  if (found.failing) return debug(found.failing, testbed, options);
  printLabelled('Repro', describeSearch(stored, found));
  return EXIT.unknown;
}

/** For a failed search for races, only the findings are repeated, and not the whole search. */
function pickFindings(stored: StoredRun, name: string | undefined): StoredRun {
  const runKind = findRunKind(stored.scenario);
  const findings = selectFindings(stored, name);
  const narrowed = findings && runKind.narrow?.(stored, findings);
  if (narrowed === undefined) return stored;
  const scenario = runKind.requireTested?.(narrowed.scenario, findings) ?? narrowed.scenario;
  return { ...stored, ...narrowed, scenario, requested: undefined };
}

function findSimulatorFlag(options: ReplayOptions): string | undefined {
  const name = SIMULATOR_ONLY.find((option) => options[option] !== undefined);
  return name && toFlag(name);
}

function assertFlagsFitRuntime(options: ReplayOptions, runtime: Runtime, target: Target): void {
  for (const name of ['node', 'pcap'] as const)
    if (options[name] !== undefined && !runtime.isOpaque)
      throw new UsageError(`${toFlag(name)} works only for a run with --runtime ${VM}; omit it`);
  if (!runtime.simulates) refuseSimulatorFlags(options, target);
  for (const name of ['trace', 'debugPort'] as const)
    if (options[name] !== undefined) assertSeesNodes(`${toFlag(name)}:`, runtime);
}

function refuseSimulatorFlags(options: ReplayOptions, target: Target): void {
  const flag = findSimulatorFlag(options);
  if (flag === undefined) return;
  const other = findKind(target).prefersSimulator
    ? `leave out --runtime ${options.runtime}`
    : 'use --runtime sim';
  const change = options.runtime === undefined ? 'add --runtime sim' : other;
  const remedy = canSimulate(target)
    ? change
    : `this system cannot be simulated, so omit ${flag} and read the nodes' logs in the report`;
  throw new UsageError(`${flag} works only in the simulator; ${remedy}`);
}

async function runSimulated(request: Replay, options: ReplayOptions): Promise<number> {
  const { testbed, watch } = request;
  // After a change of the engine or the setup, the seed may give another run, so similar runs are tried too.
  const { changes, found } = await searchIfInexact(request.stored, request);
  const isInexact = changes !== undefined && changes.length > 0;
  const passingScenario = isInexact ? found?.passing : undefined;
  const stored = found?.failing ?? {
    ...request.stored,
    ...(passingScenario && { scenario: passingScenario }),
  };
  if (options.verifyDeterminism === true) {
    await verifyDeterminism(stored.scenario, testbed, watch);
    if (watch.signal.aborted) return EXIT.unknown;
  }
  const { directory, record, verdicts, comparison, repeated } = await replaySimulated(
    { ...request, stored },
    options.trace === true,
  );
  const { plan, results } = withoutSecrets(record);
  watch.observer.end();
  const mustBeExact =
    changes?.length === 0 && testbed.changedVariables === undefined && !watch.signal.aborted;
  const deviation = mustBeExact ? describeDeviation(stored, { verdicts, comparison, repeated }) : undefined;
  if (deviation !== undefined) {
    // A violation counts even if the replay was not exact, so the error must not replace its verdict.
    if (!verdicts.includes(false)) throw new InexactReplay(deviation);
    printError(new InexactReplay(deviation));
  }
  if (options.json) {
    print({ directory, plan, results, replay: { comparison, repeated, changes } });
  } else {
    print(terminalSummary(record, summaryOptions(directory, options.verbose)));
    if (isInexact) printLabelled('Replay', describeInexact(changes, found));
    else if (comparison) printLabelled('Replay', messages.formatComparison(comparison, stored));
    if (stored.failure && (repeated !== undefined || !watch.signal.aborted))
      printLabelled(
        'Failure',
        messages.formatFailure(stored.failure, findDecidingCheck(results, false, stored.failure.kind)),
      );
    if (repeated) printLabelled('Repeated', messages.formatRepeated(repeated));
    if (found && !isInexact) printLabelled('Repro', describeSearch(request.stored, found, directory));
  }
  const searchVerdicts = found?.notFixed === undefined ? [] : (['unknown'] as const);
  return toExitCode([...verdicts, ...searchVerdicts], results.harnessProblems.length > 0, watch.signal);
}

/** How the replays differ from the stored run or from each other. Undefined if they do not. */
function describeDeviation(
  { failure }: StoredRun,
  { verdicts, comparison, repeated }: Pick<SimulatedReplay, 'verdicts' | 'comparison' | 'repeated'>,
): string | undefined {
  if (comparison?.same === false) return `its history differs from entry ${comparison.entry} on`;
  if (repeated?.same === false) return 'its repetitions have different histories';
  return failure !== undefined && verdicts.includes(true) ? 'it has passed' : undefined;
}

async function runOnClusters(request: Replay, options: ReplayOptions): Promise<number> {
  const { stored, runtime, watch } = request;
  const { hasClients } = findRunTraits(stored.scenario);
  const slowed = slowDownForRealNodes(stored, runtime);
  if (slowed) printNote('real timing varies, so this replay lengthens faults and may delay statements');
  if (hasClients) printClusterNotes(request);
  const { runs, error } = await replayOnClusters(
    { ...request, stored: { ...stored, scenario: slowed ?? stored.scenario } },
    (run, number) => printClusterRun(run, number, request, options),
  );
  if (error) printError(error);
  if (hasClients && !options.json) print(messages.formatFailureRate(stored.failure, runs, runtime.name));
  const needsSearch = stored.isOutdated === true && error === undefined && !watch.signal.aborted;
  if (needsSearch && (await findOutdatedFailure(request, runs, options))) return EXIT.invalid;
  const verdicts = runs.map(({ valid }) => valid);
  return toExitCode(verdicts, error !== undefined, watch.signal);
}

function printClusterNotes({ stored, testbed, runtime }: Replay): void {
  const { scenario, fails } = stored;
  // An external system's timing differs on real nodes anyway, so only settings that can cause a failure are named.
  const ignored = findKind(testbed.target).prefersSimulator
    ? messages.listIgnoredSettings(scenario.settings)
    : (['splits', 'joins', 'loss'] as const).filter((name) => (scenario.settings[name] ?? 0) > 0);
  if (ignored.length > 0)
    printNote(
      `${runtime.name} has a real network and real disks, so it ignores these settings of the simulator: ` +
        ignored.join(', '),
    );
  if (stored.runtime !== runtime.name) return;
  const recipe = summarizeRecipe(scenario);
  if (recipe) printNote(`this repro generates load: ${describeRecipe(recipe)}`);
  if (fails) printNote(`during shrinking, this repro failed in ${fails.times} of ${plural(fails.of, 'run')}`);
}

/** A test gets one line, because it is repeated many times. A search gets its summary, and a line for each finding. */
function printClusterRun(
  { directory, record }: WrittenRun,
  number: number,
  { stored, runtime, times }: Replay,
  { json, verbose }: ReplayOptions,
): void {
  const { plan, results } = withoutSecrets(record);
  const { search } = findRunTraits(plan);
  const found = search?.listFindings(record.history) ?? [];
  const findings = (stored.findings ?? []).map(({ key }) => ({
    name: formatName(key),
    reproduced: found.some((finding) => isSameFinding(finding, key)),
  }));
  if (json) {
    print({
      directory,
      plan,
      results,
      replay: { number, runtime: runtime.name, ...(search && { findings }) },
    });
  } else if (search) {
    print(terminalSummary(record, summaryOptions(directory, verbose)));
    printLabelled(
      'Replay',
      findings.map(({ name, reproduced }) => `${reproduced ? '' : 'not '}reproduced: ${printable(name)}`),
    );
  } else {
    const label = `run ${number} of ${times}`.padEnd(16);
    const check = findDecidingCheck(results, false)?.kind ?? '';
    print(label + verdictWords(results.valid).word.padEnd(9) + check.padEnd(16) + fromHere(directory));
    if (results.valid === 'unknown') print(' '.repeat(label.length) + printable(results.summary));
  }
}

/** Tries similar runs if none of the replays has failed. Returns whether any run has failed. */
async function findOutdatedFailure(
  request: Replay,
  runs: readonly StoredVerdict[],
  { json }: ReplayOptions,
): Promise<boolean> {
  const { stored } = request;
  const failed = runs.find(({ valid }) => valid === false);
  const found: SearchResult = failed
    ? { runs: runs.length, failing: stored, isOwn: failed.failure?.kind === stored.failure?.kind }
    : await searchOutdated(stored, request);
  const { directory = '', failure } = failed ?? found.notFixed?.run?.outcome ?? {};
  const lines = describeSearch(stored, found, directory);
  if (failure && !failed) lines.splice(1, 0, `${failure.kind} fails in ${fromHere(directory)}`);
  if (json) for (const line of lines) printNote(line);
  else printLabelled('Repro', lines);
  return found.failing !== undefined;
}
