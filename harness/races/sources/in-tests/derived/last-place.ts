/**
 * Brings a test's data into a state in which a limit has exactly one place left, such as a room with one free seat. Two
 * requests that race for that place can exceed the limit. The limit is unknown, so it is found by sending the writer.
 */
import type { Trial } from '../../../execution/app-session.ts';
import type { PairSession } from './pair-session.ts';
import type { WayToLimit } from './pairs.ts';
import { NUMBERED_COPIES_MAX, withNewNames } from './respell.ts';
import { StoredRows } from './stored-rows.ts';

/** How many rows are removed to get below a limit. A test's data may be a little above the limit. */
const REMOVED_ROWS_MAX = 3;
/** In how many counted tables rows are removed, one table at a time. A statement that counts may join two tables. */
const REMOVAL_TABLES_MAX = 2;
/** How often the writer is repeated in search of a limit. A route without any limit costs this many requests. */
const REPETITIONS_MAX = NUMBERED_COPIES_MAX;

/**
 * Moves the starting state to the last place. Returns the trial in which the writer has succeeded from there, or
 * undefined if no such state was found.
 */
export function goToLastPlace(pairSession: PairSession, way: WayToLimit): Promise<Trial | undefined> {
  return way === 'remove' ? removeRowsUntilAccepted(pairSession) : repeatWriterUntilRefused(pairSession);
}

/** For a writer that was refused: removes the rows that it has counted, the newest first, until it succeeds. */
async function removeRowsUntilAccepted(pairSession: PairSession): Promise<Trial | undefined> {
  const { writer } = pairSession.pair;
  const { log } = pairSession.session;
  for (const access of writer.countingAccesses.slice(0, REMOVAL_TABLES_MAX)) {
    // This brings back the rows that were removed from the previous table.
    await pairSession.moveStart(writer.recorded.start);
    for (let removedCount = 1; removedCount <= REMOVED_ROWS_MAX; removedCount++) {
      const countedRows = await new StoredRows(writer, log.sql).listMatching(access);
      const isRemoved = (await countedRows.at(0)?.remove()) === true;
      if (!isRemoved) break;
      const rows = removedCount === 1 ? 'row' : `${removedCount} rows`;
      await pairSession.moveStart(await log.mark(), `without its last ${rows} of \`${access.table}\``);
      const trial = await pairSession.tryWriter();
      if (trial !== undefined) return trial;
    }
  }
  return undefined;
}

/** For a writer that has succeeded: repeats it until the limit refuses it, and then takes back the last success. */
async function repeatWriterUntilRefused(pairSession: PairSession): Promise<Trial | undefined> {
  const { writer } = pairSession.pair;
  // The position at index n is the state after n successful repetitions.
  const positions = [writer.recorded.start];
  for (let repetition = 1; repetition <= REPETITIONS_MAX; repetition++) {
    const outcome = await pairSession.sendWithoutUndo(withNewNames(writer, repetition));
    if (outcome === 'ok') {
      positions.push(await pairSession.session.log.mark());
      continue;
    }
    // One place was left before the last success. If that is the test's own state, there is nothing new to race.
    const successes = repetition - 1;
    const keptSuccesses = successes - 1;
    if (outcome !== 'refused' || keptSuccesses <= 0) return undefined;
    await pairSession.moveStart(positions[keptSuccesses], `after ${keptSuccesses} more of its requests`);
    return pairSession.tryWriter();
  }
  return undefined;
}
