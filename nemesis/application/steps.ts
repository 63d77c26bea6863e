/**
 * Faults at the `step()` calls of an application. A test's code does no work between two statements, so the gap in
 * which a connection can break or a process can die is far shorter than in production. These faults hold an instance in
 * that gap. The instance confirms them by naming the step at which it is held.
 */
import { type Random, createRandom } from '../../harness/base/random.ts';
import { plural } from '../../harness/base/words.ts';
import type { Application } from '../../harness/cluster/application.ts';
import type { Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { BackgroundLoop } from '../common/background-loop.ts';
import { maskedBecause, confirmedIf } from '../common/confirm.ts';
import { defineFamily } from '../common/family.ts';
import { kill } from '../process/kill.ts';
import { pause } from '../process/pause.ts';
import { CANDIDATES, aimAtNode, findCandidates } from './aim.ts';

/** How long one attempt waits for a step. A repeating fault cannot end during that time. */
const AWAIT_STEP_MS = { repeating: 200, once: 1500 };
const WAIT_MS = [10, 300] as const;
/** The time between two steps that are held, so that most are not. */
const GAP_MS = [10, 100] as const;
/** A step goes on by itself after this long, in case its release is lost. */
const HOLD_MS_MAX = 10_000;

interface StepAttempt {
  readonly node: NodeId;
  readonly application: Application;
  readonly loop: BackgroundLoop;
  readonly random: Random;
  readonly countStep: () => void;
}

async function delayStep({ node, application, loop, random, countStep }: StepAttempt): Promise<void> {
  const release = await application.holdStep(node, AWAIT_STEP_MS.repeating, random.between(...WAIT_MS));
  if (release !== undefined) countStep();
  await loop.pause(random.between(...GAP_MS));
}

async function resetAtStep({ node, application, loop, random, countStep }: StepAttempt): Promise<void> {
  const waitMs = random.between(...WAIT_MS);
  const release = await application.holdStep(node, AWAIT_STEP_MS.repeating, HOLD_MS_MAX);
  if (release !== undefined) {
    if ((await application.resetConnections(node)) > 0) countStep();
    await loop.pause(waitMs).finally(release);
  }
  await loop.pause(random.between(...GAP_MS));
}

const DELAYS = { words: 'waits', disturb: delayStep };
const RESETS = { words: 'connections reset', disturb: resetAtStep };

function repeatAtSteps(
  { words, disturb }: typeof DELAYS,
  nodes: readonly NodeId[],
  application: Application,
  ledger: FaultLedger,
): Fault {
  let count = 0;
  const countStep = (): number => count++;
  const { time } = ledger.cluster;
  const loops = nodes.map((node) => {
    const random = createRandom(`${node}/${time.now()}`);
    return new BackgroundLoop(time, (loop) => disturb({ node, application, loop, random, countStep }));
  });
  const stop = (): Promise<unknown> => Promise.all(loops.map((loop) => loop.stop()));
  return {
    description: `${words} at the steps of ${nodes.join(' ')}`,
    nodes,
    async inject() {
      await Promise.all(loops.map((loop) => loop.start()));
    },
    confirm: () => Promise.resolve(maskedBecause('the steps are counted until the fault ends')),
    async conclude() {
      await stop();
      const failure = loops.map((loop) => loop.failure).find(Boolean);
      return failure ?? confirmedIf(count > 0, `${plural(count, 'step')} held`);
    },
    async heal() {
      await stop();
      return { confirmed: true, evidence: 'no further step is held' };
    },
  };
}

function onceAtStep(inner: Fault, node: NodeId, application: Application): Fault {
  let release: (() => Promise<void>) | undefined;
  const missed = maskedBecause(`${node} reached no step within ${AWAIT_STEP_MS.once} ms`);
  // `named` is the plan of a plain kill or pause, so a replay of it would not wait for a step.
  const { named: _named, ...fault } = inner;
  return {
    ...fault,
    description: `${inner.description} at a step`,
    async inject() {
      release = await application.holdStep(node, AWAIT_STEP_MS.once, HOLD_MS_MAX);
      if (release !== undefined) await inner.inject();
    },
    confirm: () => (release === undefined ? Promise.resolve(missed) : inner.confirm()),
    async heal() {
      if (release === undefined) return { confirmed: true, evidence: 'there was nothing to heal' };
      return inner.heal().finally(release);
    },
  };
}

export const steps = defineFamily({
  name: 'steps',
  summary: 'injects faults at the places that an application marks with `await step()`',
  kinds: {
    wait: 'makes steps take up to 300 ms',
    reset: "breaks the instance's connections during a step, and lets its drivers reconnect",
    pause: 'freezes the instance during a step',
    kill: 'kills the instance during a step',
  },
  ...CANDIDATES,
  needs: {
    wait: ['steps'],
    reset: ['steps', 'statements'],
    pause: ['steps', 'pause'],
    kill: ['steps', 'kill'],
  },

  async aim({ kind, parameters }, ledger) {
    const found = findCandidates('instances', parameters.nodes, ledger);
    if (typeof found === 'string') return found;
    const { application, nodes } = found;
    if (!(await application.hasSteps())) return 'the application has not called step()';
    if (kind === 'wait') return repeatAtSteps(DELAYS, nodes.toSorted(), application, ledger);
    if (kind === 'reset') return repeatAtSteps(RESETS, nodes.slice(0, 1), application, ledger);
    const inner = await aimAtNode(kind === 'kill' ? kill : pause, nodes[0], ledger);
    return typeof inner === 'string' ? inner : onceAtStep(inner, nodes[0], application);
  },
});
