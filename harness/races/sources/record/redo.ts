/**
 * Lets races run in the middle of the user's tests. A race begins with an *undo*, which takes the databases back to the
 * data before some recorded request. The *redo* afterwards restores the present data, so that the tests can go on.
 */
import type { AppSession } from '../../execution/app-session.ts';
import type { StartingState } from '../../planning/starting-state.ts';

/**
 * Does work that takes the data back to earlier starting states, and then restores the present data.
 *
 * @param latestFirst the items in the order of their states, from the latest to the earliest, as undos reach them
 */
export async function withRedo<Item extends { readonly state: Pick<StartingState, 'start'> }>(
  { log }: AppSession,
  latestFirst: readonly Item[],
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const earliest = latestFirst.at(-1);
  if (earliest === undefined) return;
  const redo = await log.prepareRedo(earliest.state.start);
  for (const item of latestFirst) await work(item);
  await redo();
}
