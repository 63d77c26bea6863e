/** The action of `splitbrain replay`. command.ts says why it is loaded late. */
import { explainOtherEnvironment } from '../../run/checks/unknown-reasons.ts';
import { terminalSummary } from '../../../reports/index.ts';
import { describeRecipe } from '../../../reports/recipe.ts';
import { verdictWords } from '../../../reports/words.ts';
import { EXIT, UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { plural, printable } from '../../base/words.ts';
import { type StoredRun, readStoredRun } from '../../run/repro/stored-run.ts';
import { assertRuntimeSupports, defaultReplayRuntime, selectFindings } from '../../run/repro/replay.ts';
import { slowDownForRealNodes } from '../../explore/slow-down.ts';
import { isSameFinding } from '../../history/findings/finding.ts';
import { formatName } from '../../history/findings/key.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { toFlag } from '../../plan/options.ts';
import { countRepeats, summarizeRecipe } from '../../run/repro/recipe.ts';
import { findKind } from '../../run/kind.ts';
import type { MeasuredFailureRate } from '../../run/repro/repro.ts';
import type { Target } from '../../run/target/target.ts';
import { canSimulate } from '../../stock/registry.ts';
import { loadStoredTestbed } from '../../stock/testbed.ts';
import { findDecidingCheck } from '../../store/results.ts';
import { withWatch } from '../../tasks/common/cluster-steps.ts';
import { findRunKind } from '../../tasks/common/run-kinds.ts';
import { verifyDeterminism } from '../../tasks/common/runs.ts';
import { summaryOptions } from '../../tasks/common/terminal.ts';
import * as messages from '../../tasks/replay/messages.ts';
import { describeSearch, searchOutdated } from '../../tasks/failure/outdated.ts';
import { type Replay, replayOnClusters, replaySimulated } from '../../tasks/replay/runs.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import { toExitCode } from '../common/exit-code.ts';
import { print, printError, printLabelled, printNote } from '../common/print.ts';
import { type RunsOptions, parseRuns } from '../common/runs.ts';
import { type DebugOptions, debug } from './debug.ts';

export interface ReplayOptions extends DebugOptions, RunsOptions {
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
export async function replay(path: string, options: ReplayOptions, realTimes: number): Promise<number> {
  const given = parseRuns(options);
  const stored = pickFindings(await readStoredRun(path), options.finding);
  const testbed = await loadStoredTestbed(stored);
  const runKind = findRunKind(stored.scenario);
  const flags = { ...options, simulatorFlag: findSimulatorFlag(options) };
  runKind.assertReplayable?.(testbed, stored.scenario, flags);
  const runtimeName = options.runtime ?? defaultReplayRuntime(stored, testbed);
  const runtime = await runKind.resolveRuntime(testbed, { ...stored.scenario, runtime: runtimeName });
  if (!runtime.simulates) refuseSimulatorFlags(options, testbed.target);
  else if (!findKind(testbed.target).prefersSimulator) assertRuntimeSupports(stored, testbed, runtime);
  for (const note of stored.notes) printNote(note);
  if (testbed.changedVariables) printNote(printable(explainOtherEnvironment(testbed.changedVariables)));
  const watchOptions = { json: options.json, brief: !options.verbose, runtime };
  if (options.debug === true) {
    if (!stored.isOutdated) return debug(stored, testbed, options);
    const context = { testbed, runtime, store: options.out };
    const found = await withWatch(watchOptions, (watch) => searchOutdated(stored, { ...context, watch }));
    if (found.failing) return debug(found.failing, testbed, options);
    printLabelled('Repro', describeSearch(stored, found));
    return EXIT.unknown;
  }
  const { isExhaustive, search } = findRunTraits(stored.scenario);
  const times =
    given ??
    (runtime.simulates || isExhaustive ? 1 : countRepeats(findFailureRate(stored, runtime.name), realTimes));
  const run = runtime.simulates ? runSimulated : search ? runSearch : runOnClusters;
  return withWatch(watchOptions, (watch) =>
    run({ stored, testbed, runtime, times, store: options.out, watch }, options),
  );
}

/** Of a search that has failed, only the findings are repeated. */
function pickFindings(stored: StoredRun, name: string | undefined): StoredRun {
  const runKind = findRunKind(stored.scenario);
  const findings = selectFindings(stored, name);
  const narrowed = findings && runKind.narrow?.(stored, findings);
  if (narrowed === undefined) return stored;
  const scenario = runKind.requireTested?.(narrowed.scenario, findings) ?? narrowed.scenario;
  return { ...stored, ...narrowed, scenario, requested: undefined };
}

/** A rate was measured for the repro on its runtime, and not for the whole run beside it. */
function findFailureRate(stored: StoredRun, runtime: string): MeasuredFailureRate | undefined {
  return stored.file === stored.path && stored.runtime === runtime ? stored.repro?.fails : undefined;
}

function findSimulatorFlag(options: ReplayOptions): string | undefined {
  return SIMULATOR_ONLY.filter((name) => options[name] !== undefined)
    .map(toFlag)
    .at(0);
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
  const found = request.stored.isOutdated ? await searchOutdated(request.stored, request) : undefined;
  const stored = found?.failing ?? request.stored;
  if (options.verifyDeterminism === true) {
    await verifyDeterminism(stored.scenario, testbed, watch);
    if (watch.signal.aborted) return EXIT.unknown;
  }
  const { directory, record, runs, comparison, repeated } = await replaySimulated(
    { ...request, stored },
    options.trace === true,
  );
  const { plan, results } = withoutSecrets(record);
  watch.observer.end();
  if (options.json) {
    print({ directory, plan, results, replay: { comparison, repeated } });
  } else {
    print(terminalSummary(record, summaryOptions(directory, options.verbose)));
    if (comparison) printLabelled('Replay', messages.formatComparison(comparison, stored));
    if (stored.failure && (repeated !== undefined || !watch.signal.aborted))
      printLabelled('Failure', messages.formatFailure(stored.failure, runs[0].failure));
    if (repeated) printLabelled('Repeated', messages.formatRepeated(repeated));
    if (found) printLabelled('Repro', describeSearch(request.stored, found, directory));
  }
  const verdicts = runs.map(({ valid }) => valid);
  return toExitCode(verdicts, results.harnessProblems.length > 0, watch.signal);
}

async function runOnClusters(request: Replay, { json }: ReplayOptions): Promise<number> {
  const { stored, testbed, times, watch } = request;
  const runtime = request.runtime.name;
  assertRuntimeSupports(stored, testbed, request.runtime);
  const { settings } = stored.scenario;
  // An external system's repro has other timing in any case, so only what it may need is named.
  const ignored = findKind(testbed.target).prefersSimulator
    ? messages.listIgnoredSettings(settings)
    : (['splits', 'joins', 'loss'] as const).filter((name) => (settings[name] ?? 0) > 0);
  const slowed = slowDownForRealNodes(stored, request.runtime);
  if (slowed) printNote('real timing varies, so this replay lengthens faults and may delay statements');
  if (ignored.length > 0)
    printNote(
      `${runtime} has a real network and real disks, so it ignores these settings of the simulator: ` +
        ignored.join(', '),
    );
  const fails = findFailureRate(stored, runtime);
  const recipe = stored.runtime === runtime ? summarizeRecipe(stored.scenario) : undefined;
  if (recipe) printNote(`this repro generates load: ${describeRecipe(recipe)}`);
  if (fails) printNote(`during shrinking, this repro failed in ${fails.times} of ${plural(fails.of, 'run')}`);
  const { runs, error } = await replayOnClusters(
    { ...request, stored: { ...stored, scenario: slowed ?? stored.scenario } },
    ({ directory, record: { plan, results } }, number) => {
      const label = `run ${number} of ${times}`.padEnd(16);
      const verdict =
        verdictWords(results.valid).word.padEnd(9) +
        (findDecidingCheck(results, false)?.kind ?? '').padEnd(16);
      watch.observer.end();
      print(
        json
          ? { directory, plan, results, replay: { number, runtime } }
          : label + verdict + fromHere(directory),
      );
      if (!json && results.valid === 'unknown') print(' '.repeat(label.length) + printable(results.summary));
    },
  );
  if (error) printError(error);
  if (!json) print(messages.formatFailureRate(stored.failure, runs, runtime));
  const verdicts = runs.map(({ valid }) => valid);
  if (stored.isOutdated && error === undefined && !watch.signal.aborted) {
    const failed = runs.find(({ valid }) => valid === false);
    const found = failed
      ? {
          runs: times,
          notFixed: undefined,
          failing: stored,
          isOwn: failed.failure?.kind === stored.failure?.kind,
        }
      : await searchOutdated(stored, request);
    const { directory, failure } = { ...found.notFixed?.run?.outcome, ...failed };
    if (failure) verdicts.push(false);
    const lines = describeSearch(stored, found, directory);
    if (failure && !failed) lines.splice(1, 0, `${failure.kind} fails in ${fromHere(directory ?? '')}`);
    if (json) for (const line of lines) printNote(line);
    else printLabelled('Repro', lines);
  }
  return toExitCode(verdicts, error !== undefined, watch.signal);
}

async function runSearch(request: Replay, { json, verbose }: ReplayOptions): Promise<number> {
  const { stored, testbed, runtime, watch } = request;
  assertRuntimeSupports(stored, testbed, runtime);
  const { runs, error } = await replayOnClusters(request, ({ directory, record }, number) => {
    const { plan, results } = withoutSecrets(record);
    const found = findRunTraits(plan).search?.listFindings(record.history) ?? [];
    const findings = (stored.findings ?? []).map(({ key }) => ({
      name: formatName(key),
      reproduced: found.some((finding) => isSameFinding(finding, key)),
    }));
    if (json) {
      print({ directory, plan, results, replay: { number, runtime: runtime.name, findings } });
      return;
    }
    print(terminalSummary(record, summaryOptions(directory, verbose)));
    printLabelled(
      'Replay',
      findings.map(({ name, reproduced }) => `${reproduced ? '' : 'not '}reproduced: ${printable(name)}`),
    );
  });
  if (error) printError(error);
  const verdicts = runs.map(({ valid }) => valid);
  return toExitCode(verdicts, error !== undefined, watch.signal);
}
