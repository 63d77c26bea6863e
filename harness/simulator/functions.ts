/**
 * The functions of a simulated node. A function really runs within one event, under the same guard as the program. Its
 * outcome arrives after a virtual time that depends only on its steps, and the node goes on meanwhile.
 */
import { usedCpuMs } from '../node/clock.ts';
import { copyFunctionData, FunctionRunner } from '../node/functions/function-runner.ts';
import type { FunctionOutcome, NodeFunction, NodeFunctions } from '../node/program.ts';
import { runUnwatched } from './guard/blame.ts';
import { runOnHost } from './guard/host.ts';
import { supervisor } from './guard/supervisor.ts';

/** The virtual CPU time of a call, and of each of its steps. */
const COST_MS = { call: 2, step: 0.01 };

/** @param spendCpu calls `then` when the node has had this much CPU time, unless the node dies first */
export function simulatedFunctions(
  functions: Readonly<Record<string, NodeFunction>>,
  spendCpu: (cpuMs: number, then: () => void) => void,
): NodeFunctions {
  const steps = new Uint32Array(1);
  // On a host, the CPU time is always 0, so the real one is read outside the host.
  const runner = new FunctionRunner(functions, steps, () => runOnHost(undefined, usedCpuMs));
  let previousCall: Promise<unknown> = Promise.resolve();
  return {
    run(name, given, deadlineMs) {
      const input = copyFunctionData(given);
      const call = (settle: (outcome: FunctionOutcome) => void): void => {
        const runWithin = (ms: number): FunctionOutcome => runner.run({ name, input, deadlineMs: ms });
        const run = (): FunctionOutcome => supervisor?.call(deadlineMs, runWithin) ?? runWithin(deadlineMs);
        // A function with a deadline may compute for longer than the watchdog allows an event.
        const outcome = deadlineMs === Infinity ? run() : runUnwatched(run);
        const cpuMs = outcome.kind === 'timed-out' ? deadlineMs : COST_MS.call + COST_MS.step * steps[0];
        spendCpu(cpuMs, () => settle(outcome));
      };
      const outcome = previousCall.then(() => new Promise(call));
      previousCall = outcome;
      return outcome;
    },
  };
}
