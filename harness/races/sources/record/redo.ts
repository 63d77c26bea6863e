/** Lets races run in the middle of the user's tests, by restoring the present data after them. */
import type { AppSession } from '../../execution/app-session.ts';
import type { StartingState } from '../../planning/starting-state.ts';

/** @param latestFirst the items from the latest state to the earliest, because an undo only leads backwards */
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
