/** `splitbrain job`: runs a batch job, or follows or cancels the jobs of a running cluster. */
import { Command, Option } from 'commander';
import { addClusterOptions } from '../../../harness/cli/common/options.ts';
import type { JobOptions } from './plan.ts';
import { runJob } from './run.ts';
import { watchJobs } from './watch.ts';
import { collect } from '../../../harness/cli/common/repeatable.ts';
import { EXIT } from '../../../harness/base/errors.ts';
import { printable } from '../../../harness/base/words.ts';
import { Master } from './master.ts';

const RUN_EXAMPLES = `
Examples:
  splitbrain job run word-count book.txt                        in containers; the result goes to standard output
  splitbrain job run sort a.txt b.txt --output sorted.txt --runtime process
  splitbrain job run page-rank links.txt --engine dataflow --set iterations=10
  splitbrain job run lengths book.txt --module ./jobs.ts        the job that jobs.ts exports as "lengths"`;

const WATCH_EXAMPLES = `
The master is the node n1. Its address is the first that "splitbrain up" or "splitbrain test" prints. The command runs
until you press Ctrl-C, or until the master has been unreachable for 30 s.`;

export function jobCommand(): Command {
  return new Command('job').addCommand(runCommand()).addCommand(watchCommand()).addCommand(cancelCommand());
}

function runCommand(): Command {
  const command = new Command('run')
    .description('upload text files, run a job over their lines, and write its result')
    .argument(
      '<name>',
      'job to run: word-count, inverted-index, sort, page-rank, join, k-means, fingerprint, reachable, frequent, ' +
        'or an export of --module',
    )
    .argument('<input...>', 'text files, in UTF-8 or UTF-16')
    .addOption(
      new Option('--engine <name>', 'batch engine that runs the job')
        .choices(['mapreduce', 'dataflow'])
        .default('mapreduce'),
    )
    .option('--module <file>', 'module that exports your own job definitions')
    .option('--output <file>', 'file for the result (default: standard output)')
    .option('--set <name=value>', 'a parameter of the job, as JSON or text; repeatable', collect)
    .option('--partitions <number>', 'number of reduce tasks in each stage (default: set by the engine)')
    .option(
      '--deadline <duration>',
      "CPU time limit for the job's functions in one task (default: set by the engine)",
    )
    .option('--workers <number>', 'number of workers', '4');
  const at = new Option('--at <address>', 'use the running cluster whose master has this address');
  return addClusterOptions(command)
    .addOption(at.conflicts(['engine', 'module', 'runtime', 'workers', 'memory']))
    .addHelpText('after', RUN_EXAMPLES)
    .action(async (name: string, inputs: string[], options: JobOptions) => {
      process.exitCode = await runJob(name, inputs, options);
    });
}

function cancelCommand(): Command {
  return new Command('cancel')
    .description('cancel a job on a running cluster. A cancelled job produces no output')
    .argument('<id>', 'the id that job run and job watch print')
    .requiredOption('--at <address>', "address of the cluster's master node (n1)")
    .action(cancel);
}

async function cancel(id: string, { at }: { readonly at: string }): Promise<void> {
  const state = await (await Master.at(at)).cancel(id);
  if (state === 'cancelled') process.stdout.write(`${id} is cancelled, and has no output\n`);
  else
    process.stderr.write(`splitbrain: ${printable(id)} was not cancelled, because it has already ${state}\n`);
  process.exitCode = state === 'cancelled' ? EXIT.valid : EXIT.invalid;
}

function watchCommand(): Command {
  return new Command('watch')
    .description('follow the stages, tasks and attempts of the jobs on a running cluster')
    .requiredOption('--at <address>', "address of the cluster's master node (n1)")
    .addHelpText('after', WATCH_EXAMPLES)
    .action(({ at }: { readonly at: string }) => watchJobs(at));
}
