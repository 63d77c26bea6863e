/**
 * Sends one copy of each request of a state. The application's memory and the test's mocks are as the test has left
 * them, so a copy may take another path than the test's own request. It would then pass without testing anything.
 */
import { ALONE } from '../../observation/observation.ts';
import { type InTable, hasTable } from '../../observation/state.ts';
import type { Pair } from '../../planning/starting-state.ts';
import type { StateTask } from '../../search/state-search.ts';
import type { Tally } from '../../search/tally.ts';
import { type RecordedSelection, describeUnraced } from '../record/coverage.ts';
import { findOccurrence } from '../record/states.ts';
import type { AppSession, Trial } from '../../execution/app-session.ts';

/** Returns the pairs that can be raced. Any other pair is unknown, or is dropped if it has nothing to race. */
export async function sendFirstCopies(
  selection: RecordedSelection,
  session: AppSession,
  tally: Tally,
): Promise<StateTask> {
  const { name, tables } = selection.state.writer;
  const firstRuns: Trial[] = [];

  async function tryNeighbour(neighbour: string, pair: Pair): Promise<boolean> {
    const { other } = findOccurrence(selection.state, pair);
    const run = await session.run([neighbour], ALONE);
    firstRuns.push(run);
    const lead = `${neighbour} was not raced with ${name}`;
    const obstacle = other.findObstacle?.();
    if (obstacle !== undefined) {
      tally.markUnknown(pair, `${lead}: ${obstacle}`);
      return false;
    }
    if (other.tables.length > 0 || session.profile.noise.hasEffect(run)) return true;
    // It writes in neither state, as a request with invalid input does.
    tally.drop(pair);
    if (run.outcomes[0].type === 'failed') tally.note(`${lead}, because it fails if it comes first.`);
    return false;
  }

  const pairs = [];
  for (const pair of selection.pairs) {
    const neighbour = pair.find((other) => other !== name);
    if (neighbour === undefined || (await tryNeighbour(neighbour, pair))) pairs.push(pair);
  }
  if (pairs.length + selection.singles.length === 0) return { ...selection, pairs, firstRuns };
  const copy = await session.run([name], ALONE, { isCareful: true });
  const obstacle = findObstacle(copy, tables, session);
  if (obstacle !== undefined) tally.markUnknown([name], describeUnraced(name, obstacle));
  return { ...selection, pairs: obstacle === undefined ? pairs : [], firstRuns: [copy, ...firstRuns] };
}

function findObstacle(
  { outcomes, changes }: Trial,
  tables: readonly InTable[],
  session: AppSession,
): string | undefined {
  const [{ type, message }] = outcomes;
  if (type === 'failed') return `its copy failed (${message})`;
  if (type === 'refused') return session.explainUnrepeated(`its copy was refused (${message})`);
  // The test's own request may have been recorded while its job was still in the queue.
  const lost = tables.find((table) => !hasTable(changes, table) && !session.profile.queues.has(table));
  if (lost === undefined) return undefined;
  return session.explainUnrepeated(`its copy did not write to \`${lost.table}\``);
}
