/** The commands of the merge gate: `suite`, `merge` and `keep`. */
import { Command, Option } from 'commander';
import { listCauses } from '../../../reports/findings/finding.ts';
import { gateSummary } from '../../../reports/suite/gate-terminal.ts';
import { findingTitle } from '../../../reports/suite/gate-words.ts';
import { UsageError } from '../../base/errors.ts';
import { printable } from '../../base/words.ts';
import { annotate } from '../../tasks/common/annotations.ts';
import { withWatch } from '../../tasks/common/cluster-steps.ts';
import { terminalStyle } from '../../tasks/common/terminal.ts';
import { type KeepOptions, keepRegression, renewRegressions } from '../../repro/tasks/keep.ts';
import { runPod } from '../../tasks/suite/kubernetes/pod.ts';
import { type MergeOptions, mergeShards } from '../../tasks/suite/merge.ts';
import { type SubmitOptions, submitSuite } from '../../tasks/suite/submit.ts';
import { type SuiteOptions, locateRegressions, prepareSuite, runSuite } from '../../tasks/suite/suite.ts';
import type { WrittenVerdict } from '../../tasks/suite/verdict.ts';
import { print } from '../common/print.ts';
import { verboseOption } from '../common/verbose.ts';
import { formatPlan } from './list.ts';

const VERDICTS = `
The suite fails if a test finds a violation, if a broken variant is not caught, or if a known failure has expired.
The suite is unknown if a test is unknown, or if a shard is missing or incomplete. It is also unknown if a shard tested
a different commit or configuration. A failure takes precedence over every other result.`;

const SUITE_EXAMPLES = `
Examples:
  splitbrain suite                               run all tests in splitbrain.config.ts, on all cores
  splitbrain suite --base origin/main            also report whether each failure occurs on origin/main
  splitbrain suite --profile night               use the settings and tests of the profile "night"
  splitbrain suite --grep raft --runtime sim     run only simulated tests with "raft" in their name
  splitbrain suite --last-failed                 repeat only the runs that failed last time
  splitbrain suite --shard 3/20                  run shard 3 of 20; splitbrain merge combines the results
  splitbrain suite --kubernetes staging/tests --image gate:4f2a --shards 20
                                                 run 20 shards as pods, and merge their results

The command writes index.html, summary.md, junit.xml, gate.json and durations.json to the results directory.
${VERDICTS}`;

const MERGE_EXAMPLES = `
Examples:
  splitbrain merge shards                        merge all shard results found under ./shards
  splitbrain merge a b c --commit "$GITHUB_SHA"

If you have retried a shard, pass the results of all its attempts. A violation in any attempt fails the suite.
${VERDICTS}`;

const KEEP_EXAMPLES = `
Examples:
  splitbrain keep store/latest                   writes regressions/<name>.json next to the configuration
  splitbrain keep repro.json --name lost-like
  splitbrain keep --renew                        after an upgrade, rewrites the regressions that predate the engine

With --renew, the command searches runs that are similar to each such file. If one of them has the file's failure, that
run replaces the file. If none fails, and they meet the regression's requirements, the file only gets a new stamp.
Otherwise the file stays as it is, and the exit code is 2.`;

const KUBERNETES_OPTIONS = [
  'kubernetes',
  'image',
  'shards',
  'podTemplate',
  'startTimeout',
  'deadline',
] as const;

export function suiteCommand(): Command {
  return new Command('suite')
    .argument('[config]', 'suite configuration file (default: splitbrain.config.ts)')
    .option(
      '--profile <name>',
      'use this profile (a named set of settings and tests) from the configuration file',
    )
    .option('--grep <pattern>', 'run only the tests whose names match this regular expression')
    .option('--last-failed', 'rerun only the tests and seeds that did not pass in the previous suite run')
    .option('--list', 'list the tests that would run, without running them')
    .option(
      '--budget <duration>',
      'stop starting new runs after this much wall-clock time (default: budget in the configuration)',
    )
    .option(
      '--base <ref>',
      'rerun each failure on this base branch or commit, to find out whether the failure is new',
    )
    .option('--shard <i/n>', 'split the runs into n shards, and run only shard i, such as 3/20')
    .option(
      '--durations <file>',
      'file of test durations used to balance the shards (default: splitbrain.durations.json, if it exists)',
    )
    .option('--jobs <number>', 'number of runs to execute in parallel (default: one per CPU core)')
    .option('--out <directory>', 'directory to write results to', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .addOption(verboseOption())
    .optionsGroup('Selection options:')
    .option('--runtime <name>', 'run only the tests that use this runtime')
    .option(
      '--seed <seed>',
      "random seed from which each run's seed is derived (default: derived from the commit's git tree)",
    )
    .optionsGroup('Kubernetes options:')
    .option(
      '--kubernetes <context/namespace>',
      'run the suite as a Kubernetes Job in this context and namespace, and merge the results',
    )
    .option(
      '--image <image>',
      'container image for the pods; must contain this project at the current commit',
    )
    .option('--shards <number>', 'number of pods to split the suite across')
    .option(
      '--pod-template <file>',
      'YAML file merged into the pod template, to set resources, tolerations or secrets',
    )
    .option('--start-timeout <duration>', 'give up if no pod has been running for this long (default: 5m)')
    .option(
      '--deadline <duration>',
      'time after which Kubernetes stops the Job (default: three times the budget plus 15m)',
    )
    .addHelpText('after', SUITE_EXAMPLES)
    .action(async (config: string | undefined, options: SubmitOptions) => {
      if (KUBERNETES_OPTIONS.every((name) => options[name] === undefined)) await runLocally(config, options);
      else printVerdict(await submitSuite(config, options), options);
    });
}

async function runLocally(config: string | undefined, options: SuiteOptions): Promise<void> {
  const suite = await prepareSuite(config, options);
  const { shard, warnings = [] } = suite.header;
  if (options.list) {
    for (const warning of warnings) process.stderr.write(`warning: ${printable(warning)}\n`);
    print(formatPlan(suite, options.json === true));
  } else {
    // One shard of several leaves its annotations to `merge`, or a line would get the same one from each shard.
    printVerdict(await runSuite(suite, options), options, { annotates: shard.count === 1 });
  }
}

type OutputOptions = Pick<SuiteOptions, 'json' | 'verbose'>;

function printVerdict(
  { gate, page }: WrittenVerdict,
  { json, verbose }: OutputOptions,
  { annotates = true } = {},
): void {
  print(json ? gate : gateSummary(gate, { ...terminalStyle(), page, brief: !verbose }));
  const blocking = listCauses(gate).filter(({ blocks }) => blocks);
  if (annotates) annotate(blocking.map((finding) => ({ ...finding, title: findingTitle(finding) })));
  process.exitCode = gate.exitCode;
}

/** Only the pods of `suite --kubernetes` call this command. */
export function podCommand(): Command {
  return new Command('pod')
    .argument('<shards>')
    .argument('[arguments of suite...]')
    .action(async (shards: string, suite: string[]) => {
      process.exitCode = await runPod(shards, suite);
    });
}

export function mergeCommand(): Command {
  return new Command('merge')
    .argument('<directory...>', 'results directories of the shards, or directories that contain them')
    .option(
      '--commit <ref>',
      'commit that the shards must have tested (default: HEAD, if you run merge in the tested project)',
    )
    .option('--out <directory>', 'directory to write results to', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .addOption(verboseOption())
    .addHelpText('after', MERGE_EXAMPLES)
    .action(async (directories: string[], options: MergeOptions & OutputOptions) => {
      printVerdict(await mergeShards(directories, options), options);
    });
}

export function keepCommand(): Command {
  return new Command('keep')
    .argument('[run]', "the failed run's directory, or its repro.json")
    .addOption(
      new Option(
        '--renew',
        "rewrite the given file, or all regressions, if they predate splitbrain's engine",
      ).conflicts(['name', 'finding']),
    )
    .option('--name <name>', 'name of the regression file (default: derived from the target and the failure)')
    .option(
      '--finding <name>',
      'for a run of races, keep only this finding (default: all findings, each in its own file)',
    )
    .option('--config <file>', 'suite configuration file (default: splitbrain.config.ts)')
    .option(
      '--budget <duration>',
      'time limit for shrinking the failed run, unless it is already fully shrunk (default: 60s, or 5m on vm)',
    )
    .addHelpText('after', KEEP_EXAMPLES)
    .action(async (run: string | undefined, options: KeepOptions & { config?: string; renew?: boolean }) => {
      const folder = await locateRegressions(options.config);
      if (options.renew === true) {
        process.exitCode = await withWatch({}, (watch) =>
          renewRegressions(run, folder, options, watch, print),
        );
        return;
      }
      if (run === undefined) throw new UsageError('name a failed run, such as store/latest, or pass --renew');
      const interruption = 'keeping the smallest failing run so far';
      print(await withWatch({ interruption }, (watch) => keepRegression(run, folder, options, watch)));
    });
}
