/**
 * Runs a node program as its own process. harness/platform/bundle.ts bundles this file with every program, for
 * containers and for local processes. If the program crashes, the node logs the error and exits. A node that
 * continued after an unexpected error would be a fault that the harness did not inject.
 */
import { inspect } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { messageOf } from '../base/errors.ts';
import { createRandom } from '../base/random.ts';
import { setAssertionsFinder, NodeAssertions, type AssertionsPlan } from './assertions.ts';
import { realClock } from './clock.ts';
import { EXIT_PORT_TAKEN, readNodeConfig, type NodeConfig } from './config.ts';
import { openNode } from './embedded.ts';
import { DIED_AT_MOMENT, DYING_OF_FAULT } from './fault-state.ts';
import { NodeFaults } from './faults.ts';
import { FunctionThread, serveFunctions } from './functions/function-thread.ts';
import { createLog } from './log.ts';
import type { NodeClock, NodeId, NodeLog, NodeProgram } from './program.ts';
import { hasFunctions, describeSlowStart } from './start.ts';

const EXIT_CRASHED = 1;
/** After this many milliseconds, the log says that the program is still starting. Runtimes wait twice as long. */
const UNSTARTED_MS = 5000;

/**
 * Reads the configuration, opens disk, network and client port, and starts the program. Resolves when the node is up.
 * Ends the process if anything fails, now or later.
 */
export async function runNode(program: NodeProgram): Promise<void> {
  if (!isMainThread) {
    // The thread for the program's functions loads this same bundle.
    installAssertions(readNodeConfig(process.env), serveFunctions(program));
    return;
  }
  // The reader of the log is gone, so there is no way to report the error.
  process.stdout.on('error', () => undefined);
  let log = createStdoutLog('unknown', realClock);
  let givenPorts: readonly unknown[] = [];
  const crash = (error: unknown): never => {
    const message = messageOf(error);
    if (givenPorts.includes(findTakenPort(error))) {
      // An error in the log would fail the run. The program has made no mistake, and the runtime tries again.
      log.warn('port-taken', { message });
      process.exit(EXIT_PORT_TAKEN);
    }
    log.error('crashed', { message, stack: error instanceof Error ? inspect(error) : '' });
    process.exit(EXIT_CRASHED);
  };
  process.on('uncaughtException', crash);
  process.on('unhandledRejection', crash);
  try {
    const config = readNodeConfig(process.env);
    givenPorts = [config.peerPort, config.clientPort];
    const faults = new NodeFaults(
      config,
      (place, ambush) => {
        if (ambush === undefined) log.info('died-at-fail-point', { point: place });
        else log.info(DIED_AT_MOMENT, { ambush, moment: place });
      },
      (family) => log.info(DYING_OF_FAULT, { family }),
    );
    log = createStdoutLog(config.id, faults.clock);
    if (config.exitWithParent === true) exitWithStandardInput();
    const warnOfSlowStart = (): void => log.warn('unstarted', { message: describeSlowStart(program) });
    const slowStartTimer = setTimeout(warnOfSlowStart, UNSTARTED_MS);
    const assertions = installAssertions(config, (level, event, fields) => log[level](event, fields));
    await openNode(program, {
      config,
      log,
      faults,
      assertions,
      ...(hasFunctions(program) && { functions: new FunctionThread((entry) => assertions.record(...entry)) }),
    });
    clearTimeout(slowStartTimer);
  } catch (error) {
    crash(error);
  }
}

function findTakenPort(error: unknown): unknown {
  return error instanceof Error && 'code' in error && error.code === 'EADDRINUSE' && 'port' in error
    ? error.port
    : undefined;
}

function installAssertions({ seed, rarePaths }: NodeConfig, log: AssertionsPlan['log']): NodeAssertions {
  const random = createRandom(seed).fork('rare');
  const assertions = new NodeAssertions({
    log,
    wall: () => realClock.wall(),
    rare: rarePaths && { ...rarePaths, random: () => random },
  });
  setAssertionsFinder(() => assertions);
  return assertions;
}

function createStdoutLog(node: NodeId, clock: NodeClock): NodeLog {
  return createLog(node, clock, (line) => process.stdout.write(line));
}

/** The harness holds the other end of standard input, which closes however the harness ends. */
function exitWithStandardInput(): void {
  process.stdin.on('close', () => process.exit(EXIT_CRASHED));
  process.stdin.resume();
}
