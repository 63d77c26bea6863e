/** The commands of the merge gate: `suite`, `merge` and `keep`. */
import { Command } from 'commander';
import { gateSummary } from '../../../reports/suite/gate-terminal.ts';
import { findingTitle } from '../../../reports/suite/gate-words.ts';
import { quoted } from '../../base/shell.ts';
import { printable } from '../../base/words.ts';
import { annotate } from '../../tasks/common/annotations.ts';
import { withWatch } from '../../tasks/common/cluster-steps.ts';
import { terminalStyle } from '../../tasks/common/terminal.ts';
import { type KeepOptions, keepRegression } from '../../tasks/suite/keep.ts';
import { runPod } from '../../tasks/suite/kubernetes/pod.ts';
import { type MergeOptions, mergeShards } from '../../tasks/suite/merge.ts';
import { type SubmitOptions, submitSuite } from '../../tasks/suite/submit.ts';
import { type SuiteOptions, prepareSuite, runSuite } from '../../tasks/suite/suite.ts';
import type { WrittenVerdict } from '../../tasks/suite/verdict.ts';
import { print } from '../common/print.ts';
import { formatPlan } from './list.ts';

const EXIT_CODES = `
Exit codes: 0 green; 1 a violation, a variant that was not caught, or a known failure that has expired; 2 an entry
            without a verdict, or a shard that is missing, cut off or foreign; 254 bad usage or configuration; 255 the
            harness failed. 1 outranks all others.`;

const SUITE_EXAMPLES = `
Examples:
  splitbrain suite                               all tests of splitbrain.config.ts, on all cores
  splitbrain suite --base origin/main            and says of each failure whether it is new
  splitbrain suite --profile night               with the settings and the tests of a profile
  splitbrain suite --grep raft --runtime sim     some entries; --list names them
  splitbrain suite --last-failed                 only the runs that failed last time
  splitbrain suite --shard 3/20                  one machine's part; splitbrain merge joins the parts
  splitbrain suite --kubernetes staging/tests --image gate:4f2a --shards 20
                                                 all parts in pods, and their merge

The store gets index.html, summary.md, junit.xml, gate.json and durations.json.
${EXIT_CODES}`;

const MERGE_EXAMPLES = `
Examples:
  splitbrain merge shards                        the stores of all shards lie somewhere below this directory
  splitbrain merge a b c --commit "$GITHUB_SHA"

Give it every attempt of every shard: a repeated shard cannot erase a violation.
${EXIT_CODES}`;

const KEEP_EXAMPLES = `
Examples:
  splitbrain keep store/latest                   writes regressions/<name>.json beside the configuration
  splitbrain keep repro.json --name lost-like`;

const FOR_KUBERNETES = ['kubernetes', 'image', 'shards', 'podTemplate', 'startTimeout', 'deadline'] as const;

export function suiteCommand(): Command {
  return new Command('suite')
    .description('run all tests of a configuration, and give one verdict for a merge')
    .argument('[config]', 'the configuration (default: splitbrain.config.ts)')
    .option('--profile <name>', 'a profile of the configuration')
    .option('--grep <pattern>', 'only the entries whose names fit this regular expression')
    .option('--runtime <name>', 'only the entries on this runtime')
    .option('--last-failed', 'only the entries and seeds that were red in the last suite of the store')
    .option('--list', 'show the plan, and run nothing')
    .option('--budget <duration>', "real time after which no run begins (default: the configuration's)")
    .option('--seed <seed>', "the seed from which all others derive (default: the commit's tree)")
    .option('--base <ref>', 'try each failure on this commit, to tell old failures from new ones')
    .option('--shard <i/n>', 'this part of the runs, for one of n machines')
    .option('--durations <file>', 'balances the shards (default: splitbrain.durations.json, if it exists)')
    .option('--jobs <number>', 'runs at a time (default: one for each core)')
    .option('--out <directory>', 'store for the runs and the verdict', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .optionsGroup('On Kubernetes:')
    .option('--kubernetes <context/namespace>', 'run the shards as a job there, and merge them')
    .option('--image <image>', 'an image of this project, built from this commit')
    .option('--shards <number>', 'the number of pods')
    .option('--pod-template <file>', "YAML that is laid over the pods' own: resources, tolerations, secrets")
    .option('--start-timeout <duration>', 'give up when no pod has run for this long (default: 5m)')
    .option('--deadline <duration>', 'the cluster ends the job after this time (default: 3 budgets and 15m)')
    .addHelpText('after', SUITE_EXAMPLES)
    .action(async (config: string | undefined, options: SubmitOptions) => {
      if (FOR_KUBERNETES.every((name) => options[name] === undefined)) await runHere(config, options);
      else printVerdict(await submitSuite(config, options), options.json);
    });
}

async function runHere(config: string | undefined, options: SuiteOptions): Promise<void> {
  const suite = await prepareSuite(config, options);
  const { shard, warnings = [] } = suite.header;
  if (options.list) {
    for (const warning of warnings) process.stderr.write(`warning: ${printable(warning)}\n`);
    print(formatPlan(suite, options.json === true));
  } else {
    // One shard of several leaves its annotations to `merge`, or a line would get the same one from each shard.
    printVerdict(await runSuite(suite, options), options.json, shard.count === 1);
  }
}

function printVerdict({ gate, page }: WrittenVerdict, json = false, annotates = true): void {
  print(json ? gate : gateSummary(gate, { ...terminalStyle(), page }));
  const blocking = gate.findings.filter(({ blocks }) => blocks);
  if (annotates) annotate(blocking.map((one) => ({ ...one, title: findingTitle(one) })));
  process.exitCode = gate.exitCode;
}

/** Only the pods of `suite --kubernetes` call this command. */
export function podCommand(): Command {
  return new Command('pod')
    .description('run one shard of a job, and send its results into the log')
    .argument('<shards>')
    .argument('[arguments of suite...]')
    .action(async (shards: string, suite: string[]) => {
      process.exitCode = await runPod(shards, suite);
    });
}

export function mergeCommand(): Command {
  return new Command('merge')
    .description('join the shards of a suite or a search into one page and one verdict')
    .argument('<directory...>', 'the stores of the shards, or directories above them')
    .option(
      '--commit <ref>',
      "the commit that they must have tested (default: this checkout's, if it is their project)",
    )
    .option('--out <directory>', 'store for the runs and the verdict', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .addHelpText('after', MERGE_EXAMPLES)
    .action(async (directories: string[], options: MergeOptions) => {
      printVerdict(await mergeShards(directories, options), options.json);
    });
}

export function keepCommand(): Command {
  return new Command('keep')
    .description('shrink a failure, and keep it as a regression that every suite runs first')
    .argument('<run>', "the failed run's directory, or its repro.json")
    .option('--name <name>', 'of the file (default: made from the target and the failure)')
    .option('--config <file>', 'the configuration (default: splitbrain.config.ts)')
    .option('--budget <duration>', 'real time for shrinking, if that has not finished yet', '60s')
    .addHelpText('after', KEEP_EXAMPLES)
    .action(async (run: string, options: KeepOptions) => {
      const interruption = 'keeping the smallest run so far';
      const file = await withWatch({ interruption }, (watch) => keepRegression(run, options, watch));
      print(`Kept as ${file}. Every suite now runs it first. Commit it:\n  git add ${quoted(file)}`);
    });
}
