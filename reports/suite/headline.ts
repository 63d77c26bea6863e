/** The verdict at the top of the suite page and of its summary. */
import { plural } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import { type RunState, isExcused, tallyRuns } from './runs.ts';
import { type Suite, isLater, toState } from './suite.ts';

const WORST_FIRST = ['fail', 'unknown', 'running', 'pass'] as const;

/** One suite has the verdict of its gate. A store passes only if its current suites and all later runs have passed. */
export function buildHeadline(suite: Suite): { state: RunState; counts: string; found: string } {
  const { runs, gate, suites = [] } = suite;
  const remark = describeEarlierRuns(suite);
  if (gate !== undefined) {
    const found = `${gate.effort} ${gate.origin}${remark}`;
    return { state: toState(gate.valid), counts: gate.headline, found };
  }
  const current = suites.filter(({ isEarlier }) => !isEarlier);
  const suiteStates = current.map((listed) => ({ state: toState(listed.gate.valid) }));
  const laterRuns = runs.filter((run) => isLater(run, suites));
  const tallies = [
    tallyRuns(suiteStates, 'suite'),
    tallyRuns(laterRuns, suites.length === 0 ? 'run' : 'later run'),
  ].filter(({ state }) => state !== 'untested');
  const state = WORST_FIRST.find((candidate) => tallies.some((tally) => tally.state === candidate));
  if (state === undefined) return { state: 'unknown', counts: 'No test has run yet', found: '' };
  const counts = tallies.map(({ words }) => words).join('; ');
  return { state, counts, found: `${describeOpenFailures(suite)}.${remark}` };
}

/** Mentions the runs that are listed, but do not count for the verdict because a suite has replaced them. */
function describeEarlierRuns({ runs, suites = [] }: Suite): string {
  const currentIds = new Set(suites.filter(({ isEarlier }) => !isEarlier).map(({ id }) => id));
  const outside = runs.filter(({ state, suite = '' }) => state !== 'other' && !currentIds.has(suite));
  const count = outside.filter((run) => !isLater(run, suites)).length;
  return suites.length === 0 || count === 0 ? '' : ` The tables also have ${plural(count, 'earlier run')}.`;
}

function describeOpenFailures({ failures }: Suite): string {
  const open = failures.filter((failure) => !isExcused(failure) && !failure.isEarlier);
  const newCount = open.filter(({ isNew }) => isNew).length;
  const deliberateCount = open.filter(({ first }) => first.mistake !== undefined).length;
  return compact([
    plural(open.length, 'distinct failure'),
    newCount > 0 && `${newCount} new`,
    deliberateCount > 0 && `${deliberateCount} in variants with deliberate bugs`,
  ]).join(', ');
}
