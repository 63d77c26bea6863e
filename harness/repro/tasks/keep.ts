/**
 * `splitbrain keep`: saves a failure as a regression, which every later suite runs first. With `--renew`, it rewrites
 * the regressions that predate the engine.
 */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { inspect } from 'node:util';
import { EXIT, UsageError } from '../../base/errors.ts';
import { defaultReplayRuntime, selectFindings } from '../run/replay.ts';
import { type StoredRun, readStoredRun } from '../run/stored-run.ts';
import { formatName } from '../../findings/key.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { loadStoredTestbed } from '../../stock/testbed.ts';
import { type ReproDraft, formatCommand, formatRepro, prepareRepro, writeReproAs } from '../run/repro.ts';
import { needsMoreShrinking } from '../../explore/shrink/size.ts';
import { failsAlike } from '../../explore/shrink/same-failure.ts';
import type { Testbed } from '../../run/testbed.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { type Watch, prepareSimulator } from '../../tasks/common/cluster-steps.ts';
import { duration } from '../../plan/values.ts';
import { findRunKind } from '../../tasks/common/run-kinds.ts';
import { searchOutdated } from './outdated.ts';
import { plural, printable } from '../../base/words.ts';
import { findRegressions } from './suite-entry.ts';
import { withEvaluator } from '../../tasks/common/runs.ts';
import { formatKeptSize } from '../../tasks/failure/messages.ts';
import { shrinkRepeated } from './shrink-stored.ts';
import { isPath } from '../../run/target/reference.ts';
import { listRegressionRequirements, expectFailure } from './regression.ts';
import { type Shown, type Symptoms, findSymptoms } from '../../store/results.ts';
import { isSimulator } from '../../base/simulators.ts';

export interface KeepOptions {
  readonly name?: string;
  readonly finding?: string;
  readonly budget?: string;
}

export interface RegressionsFolder {
  readonly directory: string;
  readonly hasSuite: boolean;
}

/** The maximum number of characters that the failure contributes to the name of a file. */
const NAME_MAX = 100;

export async function keepRegression(
  path: string,
  { directory, hasSuite }: RegressionsFolder,
  options: KeepOptions,
  watch: Watch,
): Promise<string> {
  // Refuses a malformed budget before anything is read.
  if (options.budget !== undefined) duration('--budget', options.budget);
  if (options.name !== undefined && !/^\w[\w.-]*$/.test(options.name))
    throw new UsageError(`--name: expected letters, digits, ".", "_" and "-", got "${options.name}"`);
  const stored = await readStoredRun(path);
  const testbed = await loadStoredTestbed(stored);
  const drafts = splitFindings(stored, options) ?? [await shrinkIfSimulated(stored, testbed, options, watch)];
  const messages = drafts.map((kept) => {
    const file = writeRegression(directory, kept, testbed.target.name, options.name);
    const commit = `Commit it:\n  git add ${quoted(file)}`;
    const nextSteps = hasSuite
      ? `Every suite now runs it first. ${commit}`
      : `${commit}\nRepeat it:\n  ${formatCommand('replay', file, kept)}`;
    return [`Kept as ${file}. ${nextSteps}`, ...formatKeptSize(kept, stored.path)].join('\n');
  });
  if (!hasSuite) messages.push(suggestConfig(drafts[0]));
  return messages.join('\n');
}

/** Renews this file, or else all regressions of the suite. Tells the user about each, and returns the exit code. */
export async function renewRegressions(
  path: string | undefined,
  { directory }: RegressionsFolder,
  options: KeepOptions,
  watch: Watch,
  tell: (line: string) => void,
): Promise<number> {
  if (options.budget !== undefined) duration('--budget', options.budget);
  const files = path === undefined ? findRegressions(directory).map((name) => join(directory, name)) : [path];
  const wasRenewed: boolean[] = [];
  for (const file of files) {
    const stored = await readStoredRun(file);
    const isRunDirectory = stored.path !== stored.file;
    if (isRunDirectory)
      throw new UsageError(`--renew: ${file} is a run; pass a repro.json or a regression, or omit --renew`);
    if (!stored.isOutdated) continue;
    const { renewed, explanation } = await renew(stored, options, watch);
    if (watch.signal.aborted) return EXIT.unknown;
    if (renewed) writeReproAs(stored.path, renewed);
    tell(`${renewed ? 'Renewed' : 'Not renewed:'} ${fromHere(stored.path)}. ${printable(explanation)}`);
    wasRenewed.push(renewed !== undefined);
  }
  if (wasRenewed.length === 0) tell(`Nothing to renew among ${plural(files.length, 'file')}.`);
  return wasRenewed.includes(false) ? EXIT.unknown : EXIT.valid;
}

/**
 * If the failure comes back, the failing run replaces the stored one. If the bug seems fixed, no run can fail any more,
 * so the file keeps its scenario, provided that its runs still meet the regression's requirements.
 */
async function renew(
  stored: StoredRun,
  options: KeepOptions,
  watch: Watch,
): Promise<{ readonly renewed?: ReproDraft; readonly explanation: string }> {
  const testbed = await loadStoredTestbed(stored);
  const choice = { ...stored.scenario, runtime: stored.runtime };
  const runtime = await findRunKind(stored.scenario).resolveRuntime(testbed, choice, 'sim');
  if (runtime.simulates) await prepareSimulator(testbed, stored.scenario.variant, watch);
  const context = { testbed, runtime, store: 'store', watch };
  const { runs, notFixed, failing, isOwn } = await searchOutdated(stored, context);
  const unchanged = withoutVersions(toRepro(stored));
  if (notFixed === undefined) {
    const explanation = `Its bug seems fixed: ${plural(runs, 'run')} met its requirements, and none failed.`;
    return { renewed: unchanged, explanation };
  }
  const failure = notFixed.run?.outcome.failure;
  if (failing === undefined || failure === undefined) return { explanation: notFixed.why };
  if (!isOwn) return { explanation: `Its runs fail in another way, which \`replay\` shows: ${notFixed.why}` };
  const explanation = `Its bug is still there: ${failure.summary}`;
  // A run that still fails as it was stored needs no shrinking.
  if (failing.scenario === stored.scenario) return { renewed: { ...unchanged, failure }, explanation };
  const shrunk = await shrinkIfSimulated({ ...failing, failure }, testbed, options, watch);
  const kept = stored.kept && { kept: { failure: stored.kept.failure } };
  return { renewed: { ...kept, ...withoutVersions(shrunk) }, explanation };
}

function toRepro({ failure, ...stored }: StoredRun): ReproDraft {
  if (failure !== undefined) return { ...stored, failure };
  throw new UsageError(
    `${fromHere(stored.path)} did not fail; name the directory or the repro.json of a failure`,
  );
}

/** A repro without versions gets those of today when it is written, and so is no longer outdated. */
function withoutVersions({ versions: _versions, ...repro }: ReproDraft): ReproDraft {
  return repro;
}

function suggestConfig(kept: ReproDraft): string {
  const { target } = kept.scenario;
  const test = {
    target: isPath(target) ? `./${relative('', target)}` : target,
    ...findRunKind(kept.scenario).suggestEntry(kept),
  };
  return [
    '`npx splitbrain suite` runs all regressions, once there is a splitbrain.config.ts such as:',
    `  export default { tests: [${inspect(test, { breakLength: Infinity })}] };`,
  ].join('\n');
}

/** The name of the target, the failure and a hash of the scenario, such as `raft-linearizable-3fa2c1`. */
function makeFileName(target: string, repro: ReproDraft): string {
  // The summary of a finding is its name, as in `races: lost update [item.stock]`. The `]` would give a second dash.
  const failure = repro.findings === undefined ? repro.failure.kind : repro.failure.summary.replace(/]$/, '');
  const digest = hash('sha256', JSON.stringify(repro.scenario));
  return `${target}-${failure.slice(0, NAME_MAX)}-${digest.slice(0, 6)}`.replaceAll(/[^\w.-]+/g, '-');
}

function writeRegression(directory: string, draft: ReproDraft, target: string, givenName?: string): string {
  const repro = prepareRepro(directory, draft);
  const name = `${(givenName ?? makeFileName(target, repro)).replace(/\.json$/, '')}.json`;
  const file = fromHere(join(directory, name));
  if (existsSync(file) && readFileSync(file, 'utf8') !== formatRepro(repro, file))
    throw new UsageError(`${file} already contains a different regression; choose another --name`);
  writeReproAs(file, draft);
  return file;
}

/** One regression for each selected finding of a search for races. Undefined for any other run. */
function splitFindings(stored: StoredRun, options: KeepOptions): ReproDraft[] | undefined {
  const runKind = findRunKind(stored.scenario);
  runKind.assertKeepable?.(stored.scenario);
  const { narrow } = runKind;
  const selected = selectFindings(stored, options.finding);
  if (selected === undefined || narrow === undefined) return undefined;
  if (selected.length > 1 && options.name !== undefined)
    throw new UsageError(
      `--name: each finding gets a file; pick one with --finding ${quoted(formatName(selected[0].key))}`,
    );
  return selected.map((finding) => ({
    ...narrow(stored, [finding]),
    kept: { failure: formatName(finding.key) },
  }));
}

/** Shrinks a simulated failure. A real run is kept unchanged, because the simulator may not show its failure. */
async function shrinkIfSimulated(
  stored: StoredRun,
  testbed: Testbed,
  { budget }: KeepOptions,
  watch: Watch,
): Promise<ReproDraft> {
  const { failure } = toRepro(stored);
  const run = stored.smaller ?? stored;
  const given = toRepro(run);
  const symptoms = stored.results && findSymptoms(stored.results);
  // The stored results describe the run before shrinking, so `shown` is undefined if `run` is the smaller one.
  const asRecorded = withEvidence(given, { symptoms, shown: run.results?.shown });
  const runtime = run.runtime ?? defaultReplayRuntime(run, testbed);
  if (runtime === undefined || !isSimulator(runtime)) return asRecorded;
  await prepareSimulator(testbed, run.scenario.variant, watch);
  return await withEvaluator(poolEvaluator(testbed.modules), undefined, async (evaluator) => {
    const outcome = await evaluator.evaluate(run.scenario, expectFailure(run, testbed));
    // The bug may already be fixed, and the run may now show another. Then the scenario is kept as it is.
    const isSame = symptoms
      ? failsAlike(outcome, { failure, symptoms })
      : outcome.failure?.summary === failure.summary;
    if (!isSame) return asRecorded;
    if (!needsMoreShrinking(run, budget !== undefined)) return withEvidence(withoutVersions(given), outcome);
    // A smaller run has other events. If the repro named an event for the debugger, one is searched again in any case.
    const context = { testbed, evaluator, watch, isThorough: run.certain !== undefined };
    const shrunk = await shrinkRepeated(run, { failure, ...outcome }, budget, context);
    return withEvidence(shrunk.repro, shrunk.outcome);
  });
}

/** Adds `kept`: which failure the regression guards against, and which of its faults and operations took effect. */
function withEvidence(
  repro: ReproDraft,
  { symptoms, shown }: { readonly symptoms?: Symptoms | undefined; readonly shown?: Shown | undefined },
): ReproDraft {
  // A run that has ended its process has no named failure, so its regression goes by the name of its check.
  if (symptoms === undefined || isFatal(repro.failure.kind)) return repro;
  const kept = { failure: symptoms.names[0] };
  if (shown === undefined) return { ...repro, kept };
  const met = listRegressionRequirements({ scenario: repro.scenario, kept: { ...kept, met: shown.met } });
  return { ...repro, kept: { ...kept, met } };
}
