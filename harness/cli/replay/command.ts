/**
 * `splitbrain replay`: does an earlier run again. The simulator repeats it byte for byte. In containers or processes,
 * the same operations and faults come at the same times, and the question is how often the violation shows.
 */
import { Command, Option } from 'commander';
import { mapTargetsToSources } from '../../tasks/debug/sources.ts';
import type { ReplayOptions } from './replay.ts';
import { runsAlias } from '../common/runs.ts';
import { verboseOption } from '../common/verbose.ts';

const EXAMPLES = `
Examples:
  splitbrain replay store/latest                    repeat the newest run, and compare its history with the recorded one
  splitbrain replay repro.json --trace              write every message to trace.jsonl, and a diagram to report.html
  splitbrain replay store/latest --debug            wait for Chrome or VS Code, and stop at the report's event
  splitbrain replay store/latest --break-at 17      stop where a node handles the operation with the index 17
  splitbrain replay repro.json --break-at n3@1.25s  stop at the first thing that n3 does from this time on
  splitbrain replay store/latest --node n2          for a run on vm: stop at the violation, and open a shell in n2
  splitbrain replay repro.json --runs 100           count how often it fails: in the simulator always, or never
  splitbrain replay repro.json --runtime docker     the same operations and faults in containers, five times

A simulated run repeats byte for byte. If a failure predates the engine of this version of splitbrain, and does not come
back, the command tries similar runs. If none of them fails, the verdict is unknown.

A run in containers or processes cannot repeat exactly, because its messages and delays were not recorded. The command
repeats only the operations and the faults of such a run. For a node program, it repeats them in the simulator, unless
you choose another runtime with --runtime. A repro.json that was shrunk on real clusters is repeated on real clusters.

Containers and processes ignore the simulator's settings, such as message loss, delays and slow disks. On these
runtimes, a fault that was aimed at the leader hits whichever node leads at that moment.

For a run of "splitbrain races", the command tries one pair of requests for each finding. If the requests came from your
tests, the command runs those tests again.`;

/** Default for `--runs` on real runtimes, where each repetition is different. */
const REAL_RUNS = 5;

export function replayCommand(): Command {
  return new Command('replay')
    .argument('<run>', "a run's directory, such as store/latest, or a repro.json")
    .option(
      '--runtime <name>',
      'sim, vm, docker or process (default: sim; an external system uses its original runtime)',
    )
    .option(
      '--runs <number>',
      'number of runs. Alias: --times ' +
        `(default: 1 in the simulator and for races; otherwise ${REAL_RUNS}, or more if the repro fails rarely)`,
    )
    .addOption(runsAlias('--times'))
    .option(
      '--finding <name>',
      'for a run of races, repeat only this finding, such as "lost update [account.balance]"',
    )
    .option(
      '--trace',
      'record every message, timer, disk write and state change, and draw the messages in the report',
    )
    .option(
      '--verify-determinism',
      'first simulate the run twice. If the two runs differ, print the first difference and exit with 254',
    )
    .addOption(
      createDebugOption(
        '--debug',
        "wait for a debugger, and stop in the node's code. For a run on vm, stop at the violation, and open a shell " +
          'in a node. Writes no run directory',
      ),
    )
    .addOption(
      createDebugOption(
        '--break-at <point>',
        'like --debug, but stop at this time (1.25s) or at the operation with this index (17). ' +
          'To stop in one node, write n3@17',
      ),
    )
    .addOption(
      createDebugOption(
        '--debug-port <port>',
        'like --debug, but listen on this port of 127.0.0.1; 0 picks a free port (default: 9229)',
      ),
    )
    .addOption(
      createDebugOption('--node <name>', 'for a run on vm: like --debug, but open the shell in this node'),
    )
    .addOption(
      createDebugOption(
        '--pcap <file>',
        'for a run on vm: like --debug, and write the packets before the stop to this file',
      ),
    )
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .option('--json', 'print the result of each saved run as one line of JSON')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(async (path: string, options: ReplayOptions) => {
      // The action loads built-in targets, and a debugger must see those from their sources.
      if (options.debug === true) mapTargetsToSources();
      const { replay } = await import('./replay.ts');
      process.exitCode = await replay(path, options, REAL_RUNS);
    });
}

function createDebugOption(flags: string, description: string): Option {
  return new Option(flags, description)
    .implies({ debug: true })
    .conflicts(['runs', 'times', 'trace', 'verifyDeterminism', 'json']);
}
