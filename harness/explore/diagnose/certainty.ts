/**
 * Finds the event at which a failure became certain. That event depends on what may still go another way, so this file
 * chooses the futures that suit the problem. bisection.ts makes each search.
 */
import { HarnessError } from '../../base/errors.ts';
import { PROGRESS } from '../../history/progress.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Certain } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import type { Witnessed } from '../evaluate/witness.ts';
import { bisect, type Aim } from './bisection.ts';

type Search = (aim: Aim) => Promise<Certain | undefined>;

/** Undefined if no event makes the difference, or if the time is over. Rejects like the evaluator. */
export async function findCertain(
  scenario: Scenario,
  witnessed: Witnessed,
  evaluator: Evaluator,
  isOver: () => boolean,
): Promise<Certain | undefined> {
  const search: Search = (aim) => bisect(scenario, aim, evaluator, isOver);
  for (const aim of aimsOf(witnessed)) {
    const certain = await search(aim);
    if (certain !== undefined)
      return (await closer(certain, aim, witnessed, search).catch(unlessBug)) ?? certain;
  }
  return undefined;
}

/** A pool that is closed at a deadline rejects with a HarnessError. The steps before keep their results then. */
export function unlessBug(error: unknown): undefined {
  if (!(error instanceof HarnessError)) throw error;
}

/** The searches, in the order in which they are tried. */
function* aimsOf({ small, turns, invariant, culprit, wrongRead }: Witnessed): Generator<Aim> {
  const { checker, problem, faults } = small;
  const inTest = turns.filter(({ time }) => time > 0);
  const endless = { checker, turns: inTest.filter(({ what }) => what !== 'answer'), isEndless: true };
  const passing = { ...endless, isEndless: false, wrongRead };
  const isInLogs = problem.place !== undefined || (culprit ?? problem.operations?.at(0)) === undefined;
  // A run has failed once it breaks an invariant. Its clients may need much more bad luck to notice that.
  if (invariant !== undefined) yield { ...endless, invariant };
  // Losses would stop the progress of any system.
  if (checker === PROGRESS) yield { ...passing, only: 'delays' };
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
  // The nodes may still be at work when the trouble ends. The last request that they needed has decided then.
  yield { ...passing, only: 'requests' };
  // If the failure is certain from the start, the final operations bring it about, so they must meet trouble too.
  yield endless;
}

/** A better event than the one that this aim has found, if there is one. */
async function closer(
  { event }: Certain,
  { invariant, ...aim }: Aim,
  { culprit }: Witnessed,
  search: Search,
): Promise<Certain | undefined> {
  // The check itself may have failed before the invariant broke.
  if (invariant !== undefined)
    return search({ ...aim, turns: aim.turns.filter(({ time }) => time < event.time) });
  if (aim.wrongRead === undefined || culprit === undefined) return undefined;
  if (event.what !== 'request' || event.time < culprit.start) return undefined;
  // Nothing was damaged before the wrong read arrived. A message of a peer may still decide its result.
  const turns = aim.turns.filter(({ time }) => time > event.time && time <= culprit.end);
  const later = await search({ checker: aim.checker, turns, isEndless: true });
  return later?.event.what === 'message' ? later : undefined;
}
