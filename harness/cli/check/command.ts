/** `splitbrain check`: checks recorded histories, which may come from any tool. The work is in tasks/check. */
import { Command, Option } from 'commander';
import { levels as isolationLevels } from '../../../checkers/isolation/levels.ts';
import { algorithms } from '../../../checkers/linearizable/search.ts';
import { EXIT, UsageError } from '../../base/errors.ts';
import { exitNow } from '../../base/threads/exit-guard.ts';
import { printableLines, formatTable } from '../../base/words.ts';
import { MORE_TIME, mentionsTimeout } from '../../history/time-up.ts';
import { knownWidth } from '../../base/shell.ts';
import { worst } from '../../history/checker.ts';
import { FIELDS } from '../../history/formats/fields/vocabulary.ts';
import { FORMAT_NAMES } from '../../history/formats/read.ts';
import { formatFileCount } from '../../tasks/check/files.ts';
import { NIL_MEANINGS } from '../../tasks/check/reading/nil-reads.ts';
import { planJobs, runJobs } from '../../tasks/check/jobs.ts';
import { parseCheckOptions, type CheckArguments } from './options.ts';
import type { CheckerName, Consistency } from '../../tasks/check/property.ts';
import { getAdjective, checkers, consistencies, PROPERTIES } from '../../tasks/check/properties.ts';
import {
  formatDetails,
  formatBrief,
  formatEnded,
  fold,
  formatRunBrief,
  formatTotals,
  type FileVerdict,
} from './output.ts';
import type { CheckOutcome } from '../../tasks/check/job.ts';
import { CheckProgress } from '../../tasks/check/progress.ts';
import { collect } from '../common/repeatable.ts';

const examples = (): string => `
Examples:
  splitbrain check etcd.log                                   detect the model from the file format
  splitbrain check history.edn --model cas-register --init 0  check a compare-and-set register that starts at 0
  splitbrain check txns.edn                                   transactions: the strongest isolation level that holds
  splitbrain check bank.json --checker bank --total 100       check that the balances always add up to 100
  splitbrain check history.json --model register --key tuple  independent registers, whose values are [key, value]
  splitbrain check log.json --model kv --order time           sort the entries by timestamp before checking
  splitbrain check calls.csv --model kv --field process=who   read the client id from the CSV column "who"
  splitbrain check kv.jsonl --model kv --only-key user-17     check one key only, to save memory
  splitbrain check store/latest                               check a stored run again with its own checkers
  splitbrain check store/latest --model kv                    check a stored run against the kv model only
  splitbrain check queue.jsonl --model ./my-model.ts          your own model, the default export of the module
  splitbrain check queue.jsonl --checker ./my-checker.ts      your own checker, the default export of the module
  splitbrain check etcd.log --report page.html                also write a page with the timeline and the evidence
  splitbrain check logs --timeout 10s --json                  check a directory, and print one JSON line per file
  splitbrain check 'logs/**/*.log.gz'                         check all files that match a glob pattern
  zcat big.log.gz | splitbrain check -                        read the history from standard input
  splitbrain check etcd.log --witness --json                  also print a valid order of the operations
  splitbrain check hard.log --algorithm wgl --memory 4GB      confirm a result with a different algorithm
  splitbrain check kv.jsonl --consistency staleness --max-staleness 50ms
                                                              fail if a read is more than 50 ms out of date
  splitbrain check txns.edn --consistency snapshot-isolation  check one isolation level
  splitbrain check txns.edn --checker durability              whether the final reads show all committed writes
  splitbrain check history.edn --checker set-full             check a history of Jepsen's set workload
  splitbrain check hits.edn --checker counter --rename incr=add,get=read
                                                              map the file's operation names to the checker's

Consistency models for --consistency:
${describeProperties(consistencies)}
The last three models work only for registers, whose operations are read and write, or get and put. They require that
no value is written twice. The model staleness also prints how stale the reads were.

Isolation levels for --consistency, from the weakest to the strongest:
${fold(`  ${isolationLevels.join(', ')}`, 118)}
These levels apply to transactions that append to lists or write registers. splitbrain recognises these transactions.
Without --consistency, it checks strict-serializable, and also names the strongest level that holds.

Checkers for workloads, for --checker:
${describeProperties(checkers)}

--model also takes the names of elle-cli: list-append, rw-register, bank, set-full, long-fork, comments, sequential.

Fields for --field, which you need only if your file has an unusual name for a field:
${fold(`  ${FIELDS.join(', ')}`, 118)}

The output of a pass says what was checked and what was skipped. The verdict is unknown if no operation could have shown
a violation. It is also unknown if the check had to skip operations that could change the result.

splitbrain recognises the format of a file by its content, also if the file is compressed with gzip. If you pass a
directory or a pattern, files that contain no history are skipped. A run directory from Jepsen or Maelstrom counts as
one history. For a run from Maelstrom, splitbrain picks the checker that belongs to the run's workload.`;

function describeProperties(names: readonly (Consistency | CheckerName)[]): string {
  return formatTable(...names.map((name) => [name, PROPERTIES[name].meaning])).join('\n');
}

export function checkCommand(): Command {
  const formats = FORMAT_NAMES.join(', ');
  return new Command('check')
    .argument('<history...>', 'history files, directories, patterns, or - for standard input')
    .option(
      '--model <name>',
      'data type to check against: a model name (see splitbrain list), or your own as ./module.ts[#export]',
    )
    .option(
      '--consistency <name>',
      'consistency model, or one or more isolation levels (default: linearizable; for transactions, ' +
        'strict-serializable)',
    )
    .option(
      '--checker <name>',
      'use a checker instead of a consistency model: one for a workload, or your own as ./module.ts[#export]',
    )
    .option(
      '--init <value>',
      "initial value of the object, as JSON or in the file's notation (default: set by the format or model)",
    )
    .option('--report <file>', 'write an HTML page with the timeline and the evidence, for one history')
    .option('--verbose', 'print the full explanation of a violation')
    .option('--json', 'print one line of JSON for each file')
    .optionsGroup('Input options:')
    .addOption(
      new Option(
        '--key <place>',
        'where each operation has its key: in a key field, in a [key, value] tuple, as its value (the name of a ' +
          'lock), or nowhere (default: detected)',
      ).choices(['field', 'tuple', 'value', 'none']),
    )
    .option(
      '--field <field=name>',
      'map a history field to its name in your file, such as process=worker,key=request.id; repeatable',
      collect,
    )
    .option(
      '--rename <old=new>',
      'rename operations while reading the file, such as incr=add,get=read; repeatable',
      collect,
    )
    .option(
      '--ignore <functions>',
      'skip these operations, such as ping,compact. They must not change the state; repeatable',
      collect,
    )
    .option(
      '--ignore-results <functions>',
      'updates whose results mean nothing to the check, such as the revision that a put returns; repeatable',
      collect,
    )
    .option(
      '--skip-lines <pattern>',
      'skip the lines that match this regular expression, because they are no operations',
    )
    .addOption(
      new Option(
        '--nil-reads <meaning>',
        'what a read of nil means: either the object was absent, or the value is unknown (the read is then skipped)',
      ).choices(NIL_MEANINGS),
    )
    .option(
      '--overlap-ties',
      'accept a pass that needs calls with equal times to overlap, even those of one client',
    )
    .option('--only-key <value>', 'check only the operations of this key')
    .addOption(
      new Option(
        '--order <by>',
        'order the history by position in the file or by timestamp (default: check both if they differ)',
      ).choices(['file', 'time']),
    )
    .option('--format <name>', `format of the files: ${formats} (default: recognised by content)`)
    .optionsGroup('Search options:')
    .option('--timeout <duration>', 'time limit for each file, after which its verdict is unknown', '60s')
    .addOption(
      new Option('--algorithm <name>', 'algorithm for the linearizability check (default: auto)').choices(
        algorithms,
      ),
    )
    .option('--memory <size>', 'memory limit for the search of one key, such as 512MB (default: 1GB)')
    .option('--witness', 'if the check passes, also print a valid sequential order of the operations')
    .optionsGroup('Checker options:')
    .option(
      '--max-staleness <duration>',
      'how stale a read may be (default: 0 for --consistency staleness, no limit for --checker set-full)',
    )
    .option(
      '--total <amount>',
      'sum of all balances, for --checker bank (default: the sum that most of the first reads show)',
    )
    .option('--negative-balances', 'allow negative balances, for --checker bank')
    .option('--at-least-once', 'allow an element to be dequeued more than once, for --checker total-queue')
    .option('--group <size>', 'number of keys in each read, for --checker long-fork (default: not fixed)')
    .option('--unordered', 'ignore the order of lists that reads return, for --checker causal-reverse')
    .option('--siblings', 'assume reads return all concurrent values as a list, for --checker durability')
    .optionsGroup('Transaction options:')
    .option(
      '--anomalies <names>',
      'check that transactions have none of these anomalies, such as G1,lost-update',
    )
    .option(
      '--wfr-keys',
      'if a transaction reads a register and then writes it, assume that its value is newer than the value read',
    )
    .option('--sequential-keys', 'assume that no client reads an older value of a key after a newer one')
    .option('--linearizable-keys', 'assume that each register by itself is linearizable')
    .option(
      '--transaction-order <order>',
      'assume that the transactions took effect in this order, such as 1,3,2, where 1 is the first to be invoked',
    )
    .addHelpText('after', examples)
    .action(check);
}

async function check(paths: readonly string[], flags: CheckArguments): Promise<void> {
  const options = parseCheckOptions(flags);
  const { jobs, skipped } = await planJobs(paths, options);
  if (skipped > 0)
    process.stderr.write(`splitbrain: ${formatFileCount(skipped)} skipped (not in a known history format)\n`);
  const isJson = flags.json === true;
  const isSingleFile = jobs.length === 1;
  const style = { isJson, isSingleFile, witness: flags.witness === true, verbose: flags.verbose === true };
  const verdicts: FileVerdict[] = [];
  const adjectives = new Set<string>();
  // A reader such as `head` may close the output early. The command must then not exit with success.
  process.stdout.once('error', () => exitNow(EXIT.harness));
  const progress = new CheckProgress(jobs.length, options.timeoutMs);
  let timedOut = 0;
  const onOutcome = (outcome: CheckOutcome): void => {
    if (outcome.kind === 'error' && isSingleFile) throw new UsageError(outcome.message);
    progress.clear();
    if (outcome.kind === 'history') adjectives.add(getAdjective(outcome.checked));
    const verdict = printOutcome(outcome, style);
    verdicts.push(verdict);
    if (options.report !== undefined) printReportPath(outcome, isJson);
    // Each kind of check reports a timeout in a different field, so the whole outcome is searched.
    if (verdict.valid === 'unknown' && mentionsTimeout(JSON.stringify(outcome))) timedOut++;
  };
  // With several files, each gets one line, which has no room for an explanation.
  const explain = isSingleFile || isJson;
  try {
    await runJobs(jobs, {
      options: { ...options, explain, isOneOfSeveral: !isSingleFile },
      progress,
      onOutcome,
    });
  } finally {
    progress.end();
  }
  // The totals say "linearizable" or the like only if all files were checked for the same property.
  const adjective = adjectives.size > 1 ? 'passed' : [...adjectives].at(0);
  if (!isSingleFile && !isJson)
    process.stdout.write(`${printableLines(formatTotals(verdicts, adjective))}\n`);
  if (timedOut > 0 && !isJson)
    process.stderr.write(
      `splitbrain: the check timed out${isSingleFile ? '' : ` for ${formatFileCount(timedOut)}`}. ${MORE_TIME.check}\n`,
    );
  process.exitCode = chooseExitCode(verdicts);
}

function printReportPath(outcome: CheckOutcome, isJson: boolean): void {
  const report = outcome.kind === 'history' ? outcome.report : undefined;
  if (report === undefined)
    process.stderr.write('splitbrain: no page was written, because the check did not end\n');
  else if (!isJson) process.stdout.write(`\nReport: ${printableLines(report)}\n`);
}

interface Style {
  readonly isJson: boolean;
  readonly isSingleFile: boolean;
  /** Whether the user asked for a valid order of the operations. */
  readonly witness: boolean;
  readonly verbose: boolean;
}

function printOutcome(outcome: CheckOutcome, { isJson, isSingleFile, witness, verbose }: Style): FileVerdict {
  // Programs parse the one-line results of several files, so these are never wrapped.
  const width = (isSingleFile ? knownWidth() : undefined) ?? Infinity;
  const write = (value: unknown, text: () => string): void =>
    void process.stdout.write(`${isJson ? JSON.stringify(value) : fold(text(), width)}\n`);
  if (outcome.kind === 'error') {
    const { path, message } = outcome;
    process.stderr.write(`splitbrain: ${printableLines(message)}\n`);
    if (isJson) write({ path, error: message }, () => '');
    return { path, valid: undefined };
  }
  if (outcome.kind === 'ended') {
    const { path, summary } = outcome;
    write({ path, valid: 'unknown', summary }, () => formatEnded(path, summary, isSingleFile));
    return { path, valid: 'unknown' };
  }
  if (outcome.kind === 'run') {
    const { rechecked, text } = outcome;
    write(rechecked, () => (isSingleFile ? text : formatRunBrief(rechecked)));
    return { path: rechecked.directory, valid: rechecked.valid };
  }
  const { checked, report } = outcome;
  write({ ...checked, report }, () =>
    isSingleFile ? formatDetails(checked, witness, verbose) : formatBrief(checked),
  );
  return { path: checked.path, valid: checked.valid };
}

/** A violation outranks everything else. A file that could not be read must not count as success. */
function chooseExitCode(verdicts: readonly FileVerdict[]): number {
  const validity = worst(verdicts.flatMap(({ valid }) => valid ?? []));
  if (validity === false) return EXIT.invalid;
  if (verdicts.some(({ valid }) => valid === undefined)) return EXIT.usage;
  return validity === true ? EXIT.valid : EXIT.unknown;
}
