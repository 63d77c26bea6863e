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

/** Returns the exit code. `realRunsMin` is the least default number of runs on real clusters. */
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
  const supportsAllFaults = runtime.simulates && findKind(testbed.target).prefersSimulator;
  if (!supportsAllFaults) assertRuntimeSupports(stored, testbed, runtime);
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
  // The simulator has changed since this run was stored, so its seed gives another run. Find one that fails first.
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
  let change = 'use --runtime sim';
  if (options.runtime === undefined) change = 'add --runtime sim';
  else if (findKind(target).prefersSimulator) change = `leave out --runtime ${options.runtime}`;
  const remedy = canSimulate(target)
    ? change
    : `this system cannot be simulated, so omit ${flag} and read the nodes' logs in the report`;
  throw new UsageError(`${flag} works only in the simulator; ${remedy}`);
}

async function runSimulated(request: Replay, options: ReplayOptions): Promise<number> {
  const { testbed, watch } = request;
  // If the simulator or the setup (such as a server's version) has changed, the seed may give another run. A search
  // then tries similar runs, and its result is replayed. `changes` is undefined if the setups cannot be compared.
  const { changes, found: search } = await searchIfInexact(request.stored, request);
  const hasSetupChanged = changes !== undefined && changes.length > 0;
  let stored = search?.failing ?? request.stored;
  if (hasSetupChanged && !search?.failing && search?.passing)
    stored = { ...stored, scenario: search.passing };
  if (options.verifyDeterminism === true) {
    await verifyDeterminism(stored.scenario, testbed, watch);
    if (watch.signal.aborted) return EXIT.unknown;
  }
  const replayed = await replaySimulated({ ...request, stored }, options.trace === true);
  const { directory, record, verdicts, comparison, repeated } = replayed;
  const { plan, results } = withoutSecrets(record);
  watch.observer.end();
  const isSameEnvironment = changes?.length === 0 && testbed.changedVariables === undefined;
  if (isSameEnvironment && !watch.signal.aborted) requireExactReplay(stored, replayed);
  if (options.json) {
    print({ directory, plan, results, replay: { comparison, repeated, changes } });
  } else {
    print(terminalSummary(record, summaryOptions(directory, options.verbose)));
    if (hasSetupChanged) printLabelled('Replay', describeInexact(changes, search));
    else if (comparison) printLabelled('Replay', messages.formatComparison(comparison, stored));
    const hasFinishedOnce = repeated !== undefined || !watch.signal.aborted;
    if (stored.failure && hasFinishedOnce) {
      const check = findDecidingCheck(results, false, stored.failure.kind);
      printLabelled('Failure', messages.formatFailure(stored.failure, check));
    }
    if (repeated) printLabelled('Repeated', messages.formatRepeated(repeated));
    if (search && !hasSetupChanged) printLabelled('Repro', describeSearch(request.stored, search, directory));
  }
  // A passing replay does not count if the search could not show that the bug is fixed.
  const allVerdicts = search?.notFixed === undefined ? verdicts : [...verdicts, 'unknown' as const];
  return toExitCode(allVerdicts, results.harnessProblems.length > 0, watch.signal);
}

function requireExactReplay(stored: StoredRun, replayed: SimulatedReplay): void {
  const deviation = describeDeviation(stored, replayed);
  if (deviation === undefined) return;
  // A violation counts even if the replay was not exact, so the error must not replace its verdict.
  if (!replayed.verdicts.includes(false)) throw new InexactReplay(deviation);
  printError(new InexactReplay(deviation));
}

function describeDeviation(
  { failure }: StoredRun,
  { verdicts, comparison, repeated }: SimulatedReplay,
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
  if (stored.isOutdated && error === undefined && !watch.signal.aborted) {
    const { failing } = await concludeOutdatedRepro(request, runs, options);
    if (failing !== undefined) return EXIT.invalid;
  }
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
    const replayed = { number, runtime: runtime.name, ...(search && { findings }) };
    print({ directory, plan, results, replay: replayed });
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

/** Prints whether a repro of an older version still fails. If no replay has failed, similar runs are tried first. */
async function concludeOutdatedRepro(
  request: Replay,
  runs: readonly StoredVerdict[],
  { json }: ReplayOptions,
): Promise<SearchResult> {
  const { stored } = request;
  const failedReplay = runs.find(({ valid }) => valid === false);
  const search: SearchResult = failedReplay
    ? { runs: runs.length, failing: stored, isOwn: failedReplay.failure?.kind === stored.failure?.kind }
    : await searchOutdated(stored, request);
  const similarRun = search.notFixed?.run?.outcome;
  const directory = (failedReplay ?? similarRun)?.directory ?? '';
  const lines = describeSearch(stored, search, directory);
  // A failed replay has printed its own line already. A similar run has not, so its line follows the headline.
  if (similarRun?.failure) lines.splice(1, 0, `${similarRun.failure.kind} fails in ${fromHere(directory)}`);
  if (json) for (const line of lines) printNote(line);
  else printLabelled('Repro', lines);
  return search;
}
