/**
 * Finds the first line of a node program that a turn runs. Only V8 knows where a program resumes after an `await`, so a
 * second thread single-steps into the turn (stepper-main.ts). This needs a run of its own, because an attached debugger
 * would show each step to the user.
 */
import { EventEmitter, once } from 'node:events';
import type { Debugger } from 'node:inspector';
import { runInThisContext } from 'node:vm';
import { HarnessError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { sourceOf, type StackFrame } from '../../base/stack.ts';
import { startThread } from '../../base/threads/thread.ts';
import type { Testbed } from '../../run/testbed.ts';
import { revisitTurns, type Rehearsal, type Turn } from './rehearsal.ts';
import { TARGETS } from './sources.ts';
import type { FirstFrame, StepPlan } from './stepper-main.ts';

/** The debugger stops when this turn first comes to this location. */
export interface Stop {
  readonly turn: Turn;
  readonly location: Debugger.Location;
  readonly place: Pick<StackFrame, 'file' | 'line'>;
}

export async function findFirstLine(
  turns: readonly Turn[],
  { run, timeouts }: Rehearsal,
  testbed: Testbed,
): Promise<Stop | undefined> {
  const inTurn = createSharedFlag();
  const found = createSharedFlag();
  const isBuiltIn = testbed.target.nodeModule?.startsWith(TARGETS) === true;
  let [turn] = turns;
  let isLastTurn = false;
  const frame = await withStepper({ inTurn, found, targets: TARGETS, isBuiltIn }, () =>
    revisitTurns({ scenario: run.scenario, testbed, timeouts, turns }, (visited, world, endRun) => {
      isLastTurn = visited === turns.at(-1);
      // One event can end several disk operations. The stepping covers all of them.
      if (Atomics.load(inTurn, 0) === 1) return;
      turn = visited;
      world.whenSettled(() => {
        Atomics.store(inTurn, 0, 0);
        if (isLastTurn || Atomics.load(found, 0) === 1) endRun();
      });
      Atomics.store(inTurn, 0, 1);
      // Pauses this thread, so that the stepper can take over. It recognizes the script by its empty name.
      runInThisContext('debugger', { filename: '' });
    }),
  );
  return frame && { turn, location: frame.location, place: sourceOf(frame.file, frame.location) };
}

function createSharedFlag(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
}

async function withStepper(plan: StepPlan, work: () => Promise<unknown>): Promise<FirstFrame> {
  const events = new EventEmitter();
  const thread = startThread(moduleBeside(import.meta.url, './stepper-main'), {
    data: plan,
    isUnwatched: true,
    onMessage: (frame) => events.emit('message', frame),
    onEnded: (why) => events.emit('error', new HarnessError(`cannot find the line to stop at: ${why}`)),
  });
  try {
    // The thread's first message says that it is ready. Its second is the result, which it sends on request.
    await once(events, 'message');
    await work();
    thread.post(undefined);
    const [frame] = (await once(events, 'message')) as [FirstFrame];
    return frame;
  } finally {
    await thread.end();
  }
}
