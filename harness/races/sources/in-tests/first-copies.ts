/**
 * Checks that a test's requests still work when they are sent again (as *copies*), before search.ts races them. The
 * databases can be reset, but the application's memory and the test's mocks stay as the test has left them. So a copy
 * may hit a cache or a rate limit, and take another path than the original request. Its races would then pass without
 * testing anything.
 *
 * The races begin at a *starting state*: the data just before one request of the test, which is called the *writer*.
 * The writer is paired with itself, and with *neighbours*, which are related requests of the same test.
 */
import { ALONE } from '../../observation/observation.ts';
import { type TableRef, hasTable } from '../../observation/state.ts';
import type { Pair } from '../../planning/starting-state.ts';
import type { StateTask } from '../../search/state-search.ts';
import type { Tally } from '../../search/tally.ts';
import { type RecordedSelection, describeUnraced } from '../record/coverage.ts';
import { findOccurrence } from '../record/states.ts';
import type { AppSession, Trial } from '../../execution/app-session.ts';

/**
 * Sends one copy of each selected request alone, and returns the selection with only the pairs that can be raced. The
 * tally, which collects the results, is told why each other pair is left out. The session must be in the starting
 * state.
 */
export async function sendFirstCopies(
  selection: RecordedSelection,
  session: AppSession,
  tally: Tally,
): Promise<StateTask> {
  const { writer } = selection.state;
  const neighbourTrials: Trial[] = [];

  /** Returns whether the neighbour can be raced with the writer. */
  async function tryNeighbour(neighbour: string, pair: Pair): Promise<boolean> {
    const { partner: original } = findOccurrence(selection.state, pair);
    const trial = await session.run([neighbour], ALONE);
    neighbourTrials.push(trial);
    const notRaced = `${neighbour} was not raced with ${writer.name}`;
    const forbiddenAction = original.findObstacle?.();
    if (forbiddenAction !== undefined) {
      tally.markUnknown(pair, `${notRaced}: ${forbiddenAction}`);
      return false;
    }
    const hasWrittenInTest = original.tables.length > 0;
    if (hasWrittenInTest || session.profile.noise.hasEffect(trial)) return true;
    // The neighbour writes neither in the test nor here, perhaps because its input is invalid. It cannot race.
    tally.dropPair(pair);
    if (trial.outcomes[0].type === 'failed') tally.note(`${notRaced}, because it fails if it comes first.`);
    return false;
  }

  const pairs = [];
  for (const pair of selection.pairs) {
    const neighbour = pair.find((name) => name !== writer.name);
    if (neighbour === undefined || (await tryNeighbour(neighbour, pair))) pairs.push(pair);
  }
  const isNothingLeft = pairs.length === 0 && selection.singles.length === 0;
  if (isNothingLeft) return { ...selection, pairs, firstRuns: neighbourTrials };

  const writerTrial = await session.run([writer.name], ALONE, { isCareful: true });
  const difference = describeDifference(writerTrial, writer.tables, session);
  if (difference !== undefined) tally.markUnknown([writer.name], describeUnraced(writer.name, difference));
  return {
    ...selection,
    pairs: difference === undefined ? pairs : [],
    firstRuns: [writerTrial, ...neighbourTrials],
  };
}

/**
 * Says how the writer's copy differs from the original, which succeeded and wrote to these tables. Undefined if not.
 */
function describeDifference(
  { outcomes, changes }: Trial,
  originalTables: readonly TableRef[],
  session: AppSession,
): string | undefined {
  const [{ type, message }] = outcomes;
  if (type === 'failed') return `its copy failed (${message})`;
  if (type === 'refused') return session.explainUnrepeated(`its copy was refused (${message})`);
  // A job queue's table does not count: the original may have been recorded while its job was still in the queue.
  const unwritten = originalTables.find(
    (table) => !hasTable(changes, table) && !session.profile.queues.has(table),
  );
  if (unwritten === undefined) return undefined;
  return session.explainUnrepeated(`its copy did not write to \`${unwritten.table}\``);
}
