/**
 * Checks that a test's requests still work as copies, before they are raced. The databases can be reset, but the
 * application's memory and the test's mocks cannot. So a copy may hit a cache or a rate limit and take another path
 * than the original, and its races would then pass without testing anything.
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
import { explainUnrepeated } from '../../search/repeat.ts';

/** What the first copy of a neighbour has shown. */
type NeighbourCheck =
  | { readonly kind: 'raceable' }
  /** The copy tried something that copies may not do, such as calling a real service. */
  | { readonly kind: 'forbidden'; readonly obstacle: string }
  /** The neighbour writes neither in the test nor before the writer, perhaps because its input is invalid. */
  | { readonly kind: 'never-writes' };

/**
 * Sends one copy of each selected request alone, from the session's starting state. Returns the selection with only the
 * pairs that can be raced, and tells the tally why the others are left out.
 */
export async function sendFirstCopies(
  selection: RecordedSelection,
  session: AppSession,
  tally: Tally,
): Promise<StateTask> {
  const { writer } = selection.state;
  const { pairs, neighbourTrials } = await tryNeighbours(selection, session, tally);
  const isNothingLeft = pairs.length === 0 && selection.singles.length === 0;
  if (isNothingLeft) return { ...selection, pairs, firstRuns: neighbourTrials };

  // Without the longer wait for the request's jobs, a late write would look like a missing write.
  const writerTrial = await session.run([writer.name], ALONE, { awaitsSlowJobs: true });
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

/** Returns undefined if the writer's copy, like the original, has succeeded and written to these tables. */
function describeDifference(
  { outcomes, changes }: Trial,
  originalTables: readonly TableRef[],
  session: AppSession,
): string | undefined {
  const [{ type, message }] = outcomes;
  if (type === 'failed') return `its copy failed (${message})`;
  if (type === 'refused') return explainUnrepeated(session, `its copy was refused (${message})`);
  // A job queue's table does not count: the original may have been recorded while its job was still in the queue.
  const unwritten = originalTables.find(
    (table) => !hasTable(changes, table) && !session.profile.queues.isQueueTable(table),
  );
  if (unwritten === undefined) return undefined;
  return explainUnrepeated(session, `its copy did not write to \`${unwritten.table}\``);
}
