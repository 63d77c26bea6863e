/**
 * `splitbrain replay`: does an earlier run again. The simulator repeats it byte for byte. In containers or processes,
 * the same operations and faults come at the same times, and the question is how often the violation shows.
 */
import { Command, Option } from 'commander';
import { UsageError } from '../../base/errors.ts';
import { wholeNumber } from '../../plan/values.ts';
import type { Replay, ReplayOptions } from '../../tasks/replay/runs.ts';
import { terminalObserver } from '../../tasks/common/terminal.ts';

const EXAMPLES = `
Examples:
  splitbrain replay store/latest                    repeat the newest run, and compare its history with the recorded one
  splitbrain replay repro.json --trace              write every message to trace.jsonl, and a diagram to report.html
  splitbrain replay store/latest --debug            wait for Chrome or VS Code, and stop where the bug became certain
  splitbrain replay store/latest --break-at 17      stop where a node handles the operation with the index 17
  splitbrain replay repro.json --break-at n3@1.25s  stop at the first thing that n3 does from this time on
  splitbrain replay repro.json --times 100          count how often it fails: in the simulator always, or never
  splitbrain replay repro.json --runtime docker     the same operations and faults in containers, five times

Runs of the simulator ("test --runtime sim", "explore" or a repro.json) repeat byte for byte. Of a run in containers or
processes, only the operations and the faults are repeated, in the simulator unless --runtime says otherwise: its
messages and delays were not recorded. Real runtimes ignore the simulator's settings (loss, delays, slow disks), and a
fault at the leader looks up the leader again. A repro.json that was shrunk on real clusters is repeated there.

Exit codes: 0 all runs were valid, so the violation did not show, 1 a run was invalid, 2 no run was invalid but one has
            no verdict, 254 bad usage or configuration, 255 the harness failed.`;

/** Default for `--times` on real runtimes, where each repetition is different. */
const TIMES_REAL = 5;

export function replayCommand(): Command {
  return new Command('replay')
    .description('repeat an earlier run: byte for byte in the simulator, or in containers')
    .argument('<run>', "a run's directory, such as store/latest, or a repro.json")
    .option('--runtime <name>', 'sim, docker or process (default: sim; an outside system runs where it ran)')
    .option('--times <number>', `number of runs (default: 1 in the simulator, ${TIMES_REAL} elsewhere)`)
    .option(
      '--trace',
      'record every message, timer, disk write and state change, and draw the messages in the report',
    )
    .option(
      '--verify-determinism',
      'first run it twice; if the runs differ, name the first difference and exit with 254',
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
        'debug on this port of 127.0.0.1; 0 takes a free one (default: 9229)',
      ),
    )
    .option('--out <directory>', 'store for the run directories', 'store')
    .option('--json', 'print a JSON object a line for each run directory')
    .addHelpText('after', EXAMPLES)
    .action(async (path: string, options: ReplayOptions) => {
      process.exitCode = await replay(path, options);
    });
}

function debugOption(flags: string, description: string): Option {
  return new Option(flags, description)
    .implies({ debug: true })
    .conflicts(['times', 'trace', 'verifyDeterminism', 'json']);
}

async function replay(path: string, options: ReplayOptions): Promise<number> {
  // First, because the imports below load built-in targets.
  if (options.debug === true) (await import('../../tasks/debug/sources.ts')).mapTargetsToSources();
  const { runtimeFor } = await import('../../stock/registry.ts');
  const { testbedFor } = await import('../../stock/testbed.ts');
  const { readEarlier, usualRuntime } = await import('../../explore/replay.ts');
  const asked = options.times === undefined ? undefined : wholeNumber('--times', options.times, 1);
  const earlier = await readEarlier(path);
  const testbed = await testbedFor(earlier);
  const { target, modules } = testbed;
  const runtime = await runtimeFor(target, modules.targetModule, {
    runtime: options.runtime ?? usualRuntime(earlier, testbed),
    variant: earlier.scenario.variant,
  });
  const simulated = runtime.name === 'sim';
  const times = asked ?? (simulated ? 1 : TIMES_REAL);
  if (!simulated) refuseOptions(options, target.system !== undefined);
  for (const note of earlier.notes) process.stderr.write(`note: ${note}\n`);
  if (options.debug === true) return (await import('./debug.ts')).debug(earlier, testbed, options);
  const { interruptibly, reapLeftovers, requireRuntime } =
    await import('../../tasks/common/cluster-steps.ts');
  const { replayElsewhere, replaySimulated } = await import('../../tasks/replay/runs.ts');
  const observer = terminalObserver(options.json === true);
  const say = (line: string): void => observer.phase(line);
  await requireRuntime(runtime);
  await reapLeftovers(runtime, say);
  return interruptibly(say, (signal) => {
    const all: Replay = { earlier, testbed, runtime, times, options, watch: { observer, signal } };
    return simulated ? replaySimulated(all) : replayElsewhere(all);
  });
}

function refuseOptions(options: ReplayOptions, isOutside: boolean): void {
  const { runtime, trace, verifyDeterminism, breakAt, debug } = options;
  const given = {
    '--trace': trace,
    '--verify-determinism': verifyDeterminism,
    '--break-at': breakAt,
    '--debug': debug,
  };
  const option = Object.entries(given).find(([, value]) => value !== undefined)?.[0];
  if (option === undefined) return;
  const change = runtime === undefined ? 'add --runtime sim' : `leave out --runtime ${runtime}`;
  const remedy = isOutside
    ? `an outside system cannot run there, so leave out ${option} and read the nodes' logs in the report`
    : change;
  throw new UsageError(`${option} works only in the simulator; ${remedy}`);
}
