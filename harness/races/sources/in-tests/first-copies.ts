/**
 * Checks that a test's requests still work when they are sent again (as *copies*), before recorded-pairs.ts races them.
 * The databases can be reset, but the application's memory and the test's mocks stay as the test has left them. So a
 * copy may hit a cache or a rate limit, and take another path than the original request. Its races would then pass
 * without testing anything.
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
import type { RecordedRequest } from '../record/requests.ts';
import { findOccurrence } from '../record/states.ts';
import type { AppSession, Trial } from '../../execution/app-session.ts';

/** What the first copy of a neighbour has shown. */
type NeighbourCheck =
  | { readonly kind: 'raceable' }
  /** The copy tried something that copies may not do, such as calling a real service. */
  | { readonly kind: 'forbidden'; readonly obstacle: string }
  /** The neighbour writes neither in the test nor before the writer, perhaps because its input is invalid. */
  | { readonly kind: 'never-writes' };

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
  const { pairs, neighbourTrials } = await tryNeighbours(selection, session, tally);
  // A *single* is a request that is tested alone, and so needs no pair.
  const isNothingLeft = pairs.length === 0 && selection.singles.length === 0;
  if (isNothingLeft) return { ...selection, pairs, firstRuns: neighbourTrials };

  // A careful run waits longer for the request's jobs, so that a late write does not look like a missing write.
  const writerTrial = await session.run([writer.name], ALONE, { isCareful: true });
  const firstRuns = [writerTrial, ...neighbourTrials];
  const difference = describeDifference(writerTrial, writer.tables, session);
  if (difference === undefined) return { ...selection, pairs, firstRuns };
  tally.markUnknown([writer.name], describeUnraced(writer.name, difference));
  return { ...selection, pairs: [], firstRuns };
}

/** Sends each neighbour alone. Returns those runs, and the pairs that have no neighbour or a raceable neighbour. */
async function tryNeighbours(
  { state, pairs: selectedPairs }: RecordedSelection,
  session: AppSession,
  tally: Tally,
): Promise<{ pairs: Pair[]; neighbourTrials: Trial[] }> {
  const pairs: Pair[] = [];
  const neighbourTrials: Trial[] = [];
  for (const pair of selectedPairs) {
    const neighbour = pair.find((name) => name !== state.writer.name);
    if (neighbour === undefined) {
      pairs.push(pair);
      continue;
    }
    const { partner: original } = findOccurrence(state, pair);
    const trial = await session.run([neighbour], ALONE);
    neighbourTrials.push(trial);
    const check = checkNeighbour(trial, original, session);
    switch (check.kind) {
      case 'raceable':
        pairs.push(pair);
        break;
      case 'forbidden':
        tally.markUnknown(pair, `${neighbour} was not raced with ${state.writer.name}: ${check.obstacle}`);
        break;
      case 'never-writes':
        // No race is possible, so the verdict does not become unknown.
        tally.dropPair(pair);
        break;
    }
  }
  return { pairs, neighbourTrials };
}

function checkNeighbour(copy: Trial, original: RecordedRequest, { profile }: AppSession): NeighbourCheck {
  const obstacle = original.findObstacle?.();
  if (obstacle !== undefined) return { kind: 'forbidden', obstacle };
  const hasWrittenInTest = original.tables.length > 0;
  if (hasWrittenInTest || profile.noise.hasEffect(copy)) return { kind: 'raceable' };
  return { kind: 'never-writes' };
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
    (table) => !hasTable(changes, table) && !session.profile.queues.isQueueTable(table),
  );
  if (unwritten === undefined) return undefined;
  return session.explainUnrepeated(`its copy did not write to \`${unwritten.table}\``);
}
