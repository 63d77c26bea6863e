/**
 * The main phase of a run (drive.ts): the clients work while the nemesis injects faults, and then go on until the
 * system has recovered (phases/recovery.ts). The phase has one of three forms:
 *
 * - Normally, the faults follow the times of the schedule.
 * - In a run *in steps*, a loop injects each fault as soon as the system serves again after the previous fault. The
 *   simulator has one such loop (steps/loop.ts).
 * - Real nodes have another loop for runs in steps (steps/real/loop.ts).
 */
import { Bell } from '../../base/time.ts';
import { restoreSecrets } from '../../base/secrets/operations.ts';
import { followsRule } from '../../cluster/rules.ts';
import type { Generator } from '../../generator/generator.ts';
import { clientsAndNemesis } from '../../generator/index.ts';
import { withDeadline } from '../../generator/time.ts';
import type { StepSettings } from '../../store/step-settings.ts';
import { watchNodes } from '../cluster-watchers.ts';
import { scheduleGenerator } from '../faults/schedule-generator.ts';
import { createScriptedGenerator } from '../operations.ts';
import type { OperationSink } from './interpreter.ts';
import type { LiveRun } from './live-run.ts';
import { StepLoop } from './steps/loop.ts';
import { RealStepLoop } from './steps/real/loop.ts';

export async function runMainPhase(run: LiveRun): Promise<void> {
  const { plan, observer, operations } = run.request;
  observer.live(() => run.liveCounts());
  const finished = new Bell();
  const triggerWatch = run.triggers.watch(finished);
  watchForExits(run, finished);
  try {
    // A fixed list of operations, as in a shrunk repro, replaces the loop that once chose them.
    if (plan.steps === undefined || operations !== undefined) await runSchedule(run);
    else if (run.isSimulated) await runSimulatedSteps(run, plan.steps);
    else await runRealSteps(run, plan.steps);
  } finally {
    run.clients.impatience?.end();
    run.failovers.pace.stop();
    finished.ring();
    await triggerWatch;
    await run.recovery.startingMembers;
  }
}

/** Watches for nodes that exit on their own. A real run only tells the user, while a simulated run may stop early. */
function watchForExits(run: LiveRun, finished: Bell): void {
  const announceExit = (node: string): void =>
    run.announce(`${node} has exited on its own; see nodes/${node}/node.log in the run's directory`);
  if (!run.isSimulated) void watchNodes(run.ledger, finished, announceExit);
  else if (run.stopsAtExit) void watchNodes(run.ledger, finished, (node) => run.onExit(node));
}

/** The faults follow the schedule's times, and the clients work at the plan's rate. */
function runSchedule(run: LiveRun): Promise<void> {
  const { plan, schedule, operations, mainPhaseTimeUp } = run.request;
  // A search ends the main phase early if its budget runs out.
  mainPhaseTimeUp?.addEventListener('abort', () =>
    run.recovery.setWorkEnd(Math.min(run.recovery.endNs, run.time.now())),
  );
  const faults = scheduleGenerator(schedule, {
    triggers: run.triggers,
    recovery: run.recovery,
    // With `nemesis`, a fault waits until a probe has confirmed the previous fault of its type. Plans with the rule
    // `quickFaults` skip that wait.
    nemesis: followsRule(plan, 'quickFaults') ? undefined : run.nemesis,
    pace: run.failovers.pace,
  });
  const work =
    operations === undefined
      ? run.failovers.createWork()
      : createScriptedGenerator(restoreSecrets(operations));
  return run.interpret(untilRecovered(clientsAndNemesis(work, faults), run));
}

async function runSimulatedSteps(run: LiveRun, settings: StepSettings): Promise<void> {
  const loop = new StepLoop(run, settings);
  // The loop's load follows the history too, to see when a node serves again.
  const sink: OperationSink = {
    record(entry) {
      const operation = run.sink.record(entry);
      loop.load.add?.(operation);
      return operation;
    },
  };
  loop.dispatcher.spawn(loop.run());
  await run.interpret(untilRecovered(loop.load.generator, run), { sink }).finally(() => loop.stop());
}

async function runRealSteps(run: LiveRun, settings: StepSettings): Promise<void> {
  const loop = new RealStepLoop(run, settings);
  loop.dispatcher.spawn(loop.run());
  await run.interpret(untilRecovered(loop.generator, run)).finally(() => loop.stop());
}

/** Ends the generator when the time for faults is over and the wait for recovery has ended. */
function untilRecovered(generator: Generator, { recovery }: LiveRun): Generator {
  return withDeadline(generator, ({ time, free }) => recovery.updateDeadline(time, free));
}
