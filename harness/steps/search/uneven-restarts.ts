/**
 * *Uneven restarts*: sequences of steps (step-faults.ts) in which nodes come back in another order than they left, so
 * that the cluster must go on with a node that has missed much. All nodes are down for a moment, so the search must
 * allow crashes of one node and of all.
 */
import type { NodeId } from '../../node/program.ts';
import { countLargestMinority } from '../../explore/strategies/covering.ts';
import { EXTRA_FAULTS, type Step, type StepFault, cut, drawMs, hitVictim, request } from './step-faults.ts';

/** When a crashed node returns: from almost at once, to after the other nodes have tried to elect a leader. */
const RETURN_MS = { low: 10, high: 1500 };
/** The chance that the node that is back first crashes once more, in the election or while it catches up. */
const CRASH_AGAIN_CHANCE = 0.5;
const MISSED_STEPS = { least: 1, extra: 1 };

type Crash = (node: NodeId, lastsMs?: number) => StepFault[];

function createCrash(step: Step): Crash {
  const families = step.random
    .shuffle(['kill', 'power'])
    .filter((name) => step.parts.some(({ family, kinds }) => family.name === name && kinds.includes('all')));
  return (node, lastsMs) =>
    families
      .flatMap((family) =>
        request(step, family, 'one', { exactKind: node, ...(lastsMs !== undefined && { lastsMs }) }),
      )
      .slice(0, 1);
}

/**
 * All nodes crash, apart from the node that was away last and is therefore behind. The others return in any order, but
 * only as many as a majority needs.
 */
function planLaggardFirst(step: Step, crash: Crash): StepFault[] {
  const { nodes, random } = step;
  const others = random.shuffle(nodes.filter((node) => node !== nodes[1]));
  const stayingDown = countLargestMinority(nodes);
  return [
    ...others.flatMap((node, index) =>
      crash(node, index < stayingDown ? undefined : drawMs(step, RETURN_MS)),
    ),
    ...(random.chance(CRASH_AGAIN_CHANCE) ? EXTRA_FAULTS.catchUp(step) : []),
  ];
}

/** The leader stays down for several steps, in each of which its successor restarts. */
function planAbsence(step: Step, crash: Crash): StepFault[][] {
  const [leader] = step.nodes;
  const missed = MISSED_STEPS.least + step.random.int(MISSED_STEPS.extra + 1);
  return [
    crash(leader).map((fault) => ({ ...fault, lastsSteps: 1 + missed })),
    ...Array.from({ length: missed }, () => crash(leader, 0)),
  ];
}

/**
 * Cuts off the leader, and lets only `favourite` reach a majority, so that it is elected. With three nodes, it wins
 * without further cuts, because the only other candidate was away last and is behind.
 */
function planPromotion(step: Step): StepFault[] {
  const { nodes } = step;
  const [leader, , favourite] = nodes;
  if (nodes.length <= 3) return hitVictim({ ...step, victim: leader }, 'partition');
  const isKept = (link: readonly NodeId[]): boolean => link.includes(favourite) && !link.includes(leader);
  const links = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => [from, to]));
  return cut(
    step,
    'one-way',
    links.filter((link) => !isKept(link)).map((link) => link.join('>')),
  );
}

/** @param isLong whether the node that is back first has missed several steps */
export function planUnevenRestart(step: Step, isLong: boolean): StepFault[][] {
  const crash = createCrash(step);
  if (countLargestMinority(step.nodes) === 0 || crash(step.victim).length === 0) return [];
  const steps = [
    ...(isLong ? planAbsence(step, crash) : []),
    planLaggardFirst(step, crash),
    planPromotion(step),
  ];
  return steps.filter((faults) => faults.length > 0);
}
