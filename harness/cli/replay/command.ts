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
  splitbrain replay repro.json --runs 100           count how often it fails: in the simulator always, or never
  splitbrain replay repro.json --runtime docker     the same operations and faults in containers, five times

Runs of the simulator ("test --runtime sim", "explore" or a repro.json) repeat byte for byte. Of a run in containers or
processes, only the operations and the faults are repeated, in the simulator unless --runtime says otherwise: its
messages and delays were not recorded. Real runtimes ignore the simulator's settings (loss, delays, slow disks), and a
fault at the leader looks up the leader again. A repro.json that was shrunk on real clusters is repeated there.

After "races", one pair of requests of each finding is tried again. Tests that sent the requests run again for that.

Exit codes: 0 all runs passed, so the violation was not reproduced, 1 a run failed, 2 no run failed but one is
            unknown, 254 bad usage or configuration, 255 the harness failed.`;

/** Default for `--runs` on real runtimes, where each repetition is different. */
const TIMES_REAL = 5;

export function replayCommand(): Command {
  return new Command('replay')
    .argument('<run>', "a run's directory, such as store/latest, or a repro.json")
    .option(
      '--runtime <name>',
      'sim, docker or process (default: sim; an external system uses its original runtime)',
    )
    .option(
      '--runs <number>',
      'number of runs; also --times ' +
        `(default: 1 in the simulator and after races, ${TIMES_REAL} elsewhere, more if the repro fails rarely)`,
    )
    .addOption(runsAlias('--times'))
    .option(
      '--finding <name>',
      'after races: repeat only this finding, such as "lost update [account.balance]"',
    )
    .option(
      '--trace',
      'record every message, timer, disk write and state change, and draw the messages in the report',
    )
    .option(
      '--verify-determinism',
      'first simulate the run twice; if the two differ, print the first difference and exit with 254',
    )
    .addOption(
      debugOption('--debug', "wait for a debugger, and stop in the node's code; writes no run directory"),
    )
    .addOption(
      debugOption(
        '--break-at <point>',
        "debug, and stop at a time (1.25s, n3@1.25s) or at an operation's index (17, n3@17)",
      ),
    )
    .addOption(
      debugOption(
        '--debug-port <port>',
        'debug on this port of 127.0.0.1; 0 picks a free port (default: 9229)',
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
      process.exitCode = await replay(path, options, TIMES_REAL);
    });
}

function debugOption(flags: string, description: string): Option {
  return new Option(flags, description)
    .implies({ debug: true })
    .conflicts(['runs', 'times', 'trace', 'verifyDeterminism', 'json']);
}
