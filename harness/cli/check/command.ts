/**
 * `splitbrain check`: checks recorded histories, which may come from any tool.
 *
 * To follow a check from here: files.ts finds the histories, and jobs.ts checks them in this thread or in others. For
 * each history, source.ts decides how to read the file, properties.ts runs the requested check, and output.ts prints
 * the result.
 */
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
  splitbrain check etcd.log                                   the format tells the model
  splitbrain check history.edn --model cas-register --init 0  a register of Jepsen's that starts with 0
  splitbrain check history.json --model register --key tuple  independent registers, whose values are [key, value]
  splitbrain check log.json --model kv --order time           a log whose entries are not in the order of their times
  splitbrain check calls.csv --model kv --field process=who   a row for each call, with the client in the column who
  splitbrain check kv.jsonl --model kv --only-key user-17     one key; the others take no memory
  splitbrain check store/latest                               a run of splitbrain, by its own checkers
  splitbrain check store/latest --model kv                    the history of that run, by this model alone
  splitbrain check queue.jsonl --model ./my-model.ts          your own model, the default export of the module
  splitbrain check logs --timeout 10s --json                  all histories in a directory, a JSON object a line
  splitbrain check 'logs/**/*.log.gz'                         all files that match, even if your shell knows no **
  zcat big.log.gz | splitbrain check -                        standard input
  splitbrain check etcd.log --witness --json                  an order of the operations that explains the history
  splitbrain check hard.log --algorithm wgl --memory 4GB      a second opinion, by another algorithm
  splitbrain check kv.jsonl --consistency staleness --max-staleness 50ms
                                                              how stale the reads were, and whether that is too much
  splitbrain check txns.edn                                   transactions: the strongest isolation level that holds
  splitbrain check txns.edn --consistency snapshot-isolation  the same as a yes or no
  splitbrain check txns.edn --checker durability              whether the final reads show all committed writes
  splitbrain check history.edn --checker set-full             a workload of Jepsen's, by the rules of its checker
  splitbrain check bank.json --checker bank --total 100       the same for a bank whose accounts hold 100 together
  splitbrain check hits.edn --checker counter --rename incr=add,get=read
                                                              a history with its own names for the functions

Promises for --consistency:
${describeProperties(consistencies)}
The last three work for registers (read and write, get and put) if no value is written twice. staleness also prints how
stale the reads were.

Isolation levels for --consistency, for transactions that read and append or read and write, the weakest first:
${fold(`  ${isolationLevels.join(', ')}`, 118)}
A history of transactions is recognised. Without --consistency, the question is whether it is strict-serializable, and
the answer names the strongest level that holds.

Checkers for workloads, for --checker:
${describeProperties(checkers)}

Fields for --field; their usual names are recognised without it:
${fold(`  ${FIELDS.join(', ')}`, 118)}

A pass says what was judged and left out. A history is undecided if nothing in it could have shown a violation, or if
the check had to leave out operations that could change its answer.

Files are recognised by content, gzip or not. In directories and patterns, files without a history are skipped.
The directory of a run of Jepsen or Maelstrom is one history. Maelstrom's is checked by the rule of its workload.

Exit codes: 0 every history keeps the promise, 1 one breaks it, 2 one is undecided, 254 bad usage or an unreadable file
            (the other files are checked nevertheless), 255 the harness failed.`;

function describeProperties(names: readonly (Consistency | CheckerName)[]): string {
  return formatTable(...names.map((name) => [name, PROPERTIES[name].meaning])).join('\n');
}

export function checkCommand(): Command {
  const names = FORMAT_NAMES.join(', ');
  return new Command('check')
    .description('check recorded histories for linearizability, or for a weaker promise')
    .argument('<history...>', 'history files, directories, patterns, or - for standard input')
    .option(
      '--model <name>',
      "the kind of object: a model's name (see splitbrain list), or ./module.ts[#export]",
    )
    .option(
      '--consistency <name>',
      'the promise or the isolation level to check, or several levels (default: linearizable, or for ' +
        'transactions strict-serializable)',
    )
    .addOption(
      new Option(
        '--checker <name>',
        "check a workload of Jepsen's or Maelstrom's instead, by these rules",
      ).choices(checkers),
    )
    .option(
      '--init <value>',
      "first state, as JSON or in the notation of the file (default: the format's, or the model's own)",
    )
    .addOption(
      new Option(
        '--key <place>',
        'place of the key of an independent object: its field, [key, value], or none ' +
          '(default: the field, or [key, value] if reads show it)',
      ).choices(['field', 'tuple', 'none']),
    )
    .option(
      '--field <field=name>',
      'where entries keep a field, such as process=worker,key=request.id; repeatable',
      collect,
    )
    .option(
      '--rename <old=new>',
      'read a function under another name, such as incr=add,get=read; repeatable',
      collect,
    )
    .option(
      '--ignore <functions>',
      'leave out functions that change nothing, such as ping,compact; repeatable',
      collect,
    )
    .option('--only-key <value>', 'check only the operations of this key')
    .addOption(
      new Option(
        '--order <by>',
        'order the entries by their place in the file, or by their time (default: both, if they conflict)',
      ).choices(['file', 'time']),
    )
    .option('--format <name>', `format of the files: ${names} (default: recognised by content)`)
    .addOption(new Option('--algorithm <name>', 'search algorithm (default: auto)').choices(algorithms))
    .option('--memory <size>', 'memory limit for the search of one key, such as 512MB (default: 1GB)')
    .option('--witness', 'also give an order of the operations that explains the history, if there is one')
    .option(
      '--max-staleness <duration>',
      'largest staleness that --consistency staleness (default: 0) or --checker set-full (default: no limit) allows',
    )
    .option(
      '--total <amount>',
      'sum of all balances, for --checker bank (default: what most of the first reads show)',
    )
    .option('--negative-balances', 'allow negative balances, for --checker bank')
    .option('--at-least-once', 'allow an element to come out again, for --checker total-queue')
    .option('--group <size>', 'number of keys in each read, for --checker long-fork (default: not fixed)')
    .option('--unordered', 'ignore the order of lists that reads return, for --checker causal-reverse')
    .option('--siblings', 'reads return all concurrent values as a list, for --checker durability')
    .option('--anomalies <names>', 'check that transactions have none of these, such as G1,lost-update')
    .option('--wfr-keys', 'assume that a transaction which reads and writes a register replaces what it read')
    .option('--sequential-keys', 'assume that no process sees a register go back')
    .option('--linearizable-keys', 'assume that each register by itself is linearizable')
    .option(
      '--transaction-order <order>',
      'assume that transactions took effect in this order, such as 1,3,2: numbers in the order of invocation',
    )
    .option('--timeout <duration>', 'time limit for one file; its verdict is unknown after that', '60s')
    .option('--json', 'print a JSON object a line for each file')
    .addHelpText('after', examples)
    .action(check);
}

async function check(paths: readonly string[], given: CheckArguments): Promise<void> {
  const options = parseCheckOptions(given);
  const { jobs, skipped } = await planJobs(paths, options);
  if (skipped > 0)
    process.stderr.write(`splitbrain: ${formatFileCount(skipped)} without a history skipped\n`);
  const isJson = given.json === true;
  const isOne = jobs.length === 1;
  const all: FileVerdict[] = [];
  const adjectives = new Set<string>();
  // A reader such as `head` may close the output early. The command must then not exit with success.
  process.stdout.once('error', () => exitNow(EXIT.harness));
  const progress = new CheckProgress(jobs.length, options.timeoutMs);
  let timedOut = 0;
  const onOutcome = (outcome: CheckOutcome): void => {
    if (outcome.kind === 'error' && isOne) throw new UsageError(outcome.message);
    progress.clear();
    if (outcome.kind === 'history') adjectives.add(getAdjective(outcome.checked));
    const verdict = print(outcome, { isJson, isOne, witness: given.witness === true });
    all.push(verdict);
    // Each kind of check has its reason in another field.
    if (verdict.valid === 'unknown' && mentionsTimeout(JSON.stringify(outcome))) timedOut++;
  };
  // With several files, each gets one line, which has no room for an explanation.
  const explain = isOne || isJson;
  try {
    await runJobs(jobs, { options: { ...options, explain }, progress, onOutcome });
  } finally {
    progress.end();
  }
  if (!isOne && !isJson)
    process.stdout.write(
      `${printableLines(formatTotals(all, adjectives.size > 1 ? 'as promised' : [...adjectives].at(0)))}\n`,
    );
  if (timedOut > 0 && !isJson)
    process.stderr.write(
      `splitbrain: the time was up${isOne ? '' : ` for ${formatFileCount(timedOut)}`}. ${MORE_TIME.check}\n`,
    );
  process.exitCode = chooseExitCode(all);
}

/** How to print an outcome. `witness`: the user asked for an order of the operations. */
interface Style {
  readonly isJson: boolean;
  readonly isOne: boolean;
  readonly witness: boolean;
}

function print(outcome: CheckOutcome, { isJson, isOne, witness }: Style): FileVerdict {
  // Programs parse the one-line results of several files, so these are never wrapped.
  const width = (isOne ? knownWidth() : undefined) ?? Infinity;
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
    write({ path, valid: 'unknown', summary }, () => formatEnded(path, summary, isOne));
    return { path, valid: 'unknown' };
  }
  if (outcome.kind === 'run') {
    const { rechecked, text } = outcome;
    write(rechecked, () => (isOne ? text : formatRunBrief(rechecked)));
    return { path: rechecked.directory, valid: rechecked.valid };
  }
  const { checked } = outcome;
  write(checked, () => (isOne ? formatDetails(checked, witness) : formatBrief(checked)));
  return { path: checked.path, valid: checked.valid };
}

/** A violation outranks everything else. A file that could not be read must not count as success. */
function chooseExitCode(all: readonly FileVerdict[]): number {
  const validity = worst(all.flatMap(({ valid }) => valid ?? []));
  if (validity === false) return EXIT.invalid;
  if (all.some(({ valid }) => valid === undefined)) return EXIT.usage;
  return validity === true ? EXIT.valid : EXIT.unknown;
}
