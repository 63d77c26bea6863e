/**
 * Finds the event at which a failure became certain. That event depends on what may still go another way, so this file
 * chooses the futures that suit the problem. bisection.ts makes each search.
 */
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Certain } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import type { Witnessed } from '../evaluate/witness.ts';
import { bisect, type Aim } from './bisection.ts';

/** Undefined if no event makes the difference, or if the time is over. Rejects like the evaluator. */
export async function findCertain(
  scenario: Scenario,
  witnessed: Witnessed,
  evaluator: Evaluator,
  isOver: () => boolean,
): Promise<Certain | undefined> {
  for (const aim of aimsOf(witnessed)) {
    const certain = await bisect(scenario, aim, evaluator, isOver);
    if (certain === undefined) continue;
    const within = withinRead(aim, certain, witnessed);
    const closer = within && (await bisect(scenario, within, evaluator, isOver));
    return closer?.event.what === 'message' ? closer : certain;
  }
  return undefined;
}

/** The searches, in the order in which they are tried. */
function* aimsOf({ small, turns, invariant, culprit, wrongRead }: Witnessed): Generator<Aim> {
  const { checker, problem, faults } = small;
  const inTest = turns.filter(({ time }) => time > 0);
  const endless = { checker, turns: inTest.filter(({ what }) => what !== 'answer'), isEndless: true };
  const passing = { ...endless, isEndless: false, wrongRead };
  const isInLogs = problem.place !== undefined || (culprit ?? problem.operations?.at(0)) === undefined;
  // A run has failed once it breaks an invariant. Its clients may need much more bad luck to notice that.
  if (invariant !== undefined) yield { ...endless, invariant, checker: isInLogs ? checker : undefined };
  if (isInLogs) {
    // Such a problem needs no client to look, and it may even precede the test.
    yield endless;
    if (problem.place === undefined) yield passing;
    yield { ...endless, turns: turns.filter(({ time }) => time <= 0), alsoLost: 'start' };
    return;
  }
  if (culprit !== undefined && wrongRead === undefined) {
    // The operation is a wrong decision. A node that restarts before it could still recover what it knew.
    yield { ...passing, alsoLost: 'start' };
    // Its client could still decide well, unless a node has misled it by a wrong clock.
    if (culprit.isComputed && !faults.some(({ family }) => family === 'clock'))
      yield { ...endless, turns: inTest, alsoLost: 'answer' };
  }
  yield passing;
  // If the failure is certain from the start, the final operations bring it about, so they must meet trouble too.
  yield endless;
}

/** If nothing was damaged before the wrong read arrived, the search goes on to the message that fixes its result. */
function withinRead(aim: Aim, { event }: Certain, { culprit }: Witnessed): Aim | undefined {
  if (aim.wrongRead === undefined || culprit === undefined) return undefined;
  if (event.what !== 'request' || event.time < culprit.start) return undefined;
  const turns = aim.turns.filter(({ time }) => time > event.time && time <= culprit.end);
  return { ...aim, turns, isEndless: true };
}
