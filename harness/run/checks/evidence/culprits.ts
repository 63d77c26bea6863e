/**
 * Finds the writes that have broken an application's invariant, such as "no stock is negative". The input is the
 * *offending row* that the invariant's query returned, such as `{ item: 7, stock: -1 }`, and the accesses (accesses.ts)
 * to the tables that the invariant reads.
 *
 * Most suspects (suspects.ts) have done no harm, so the blame goes to those with a sign of trouble (writes.ts). The
 * first of these signs that applies decides:
 *
 * 1. a race that has lost an update;
 * 2. any other race, unless the suspects do not mention the row and 3 applies;
 * 3. a request that was interrupted;
 * 4. no sign: the last suspect has made the offending row.
 *
 * Only the saved statements are read, so this works for every database and does not disturb the run. A log of changed
 * rows would be exact, but would need triggers, which change both the schema and the timing.
 */
import { type Json, listScalars } from '../../../base/json.ts';
import { CLOCK_SLACK_NS } from './attribute.ts';
import { type Access, isWrite } from './accesses.ts';
import { type Race, findRaces, isInterrupted, isLostUpdate } from './writes.ts';
import { SUSPECTS_MAX, type Suspects, selectSuspects } from './suspects.ts';
import { type Culprits, type Blame, describeCulprits } from './describe-culprits.ts';

/**
 * A *rival* is a write that a suspect's read may have missed. The search for rivals goes further back than the search
 * for suspects, so that the earliest suspects have rivals too.
 */
const RIVALS_MAX = 2 * SUSPECTS_MAX;
const REASONS = {
  lostUpdate: 'They raced. One has overwritten a value that it had not read.',
  race: 'They raced. One has acted on a read that missed the write of another.',
  interrupted: 'The work was interrupted, unfinished or repeated.',
};

/**
 * Returns the writes to blame, or undefined if no suspect has written since the invariant last held.
 *
 * @param accesses in the order of their commits
 * @param window when the invariant last held, and when the violation was seen
 */
export function findCulprits(
  accesses: readonly Access[],
  offendingRow: Json,
  window: readonly [lastHeldNs: number, violatedNs: number],
): Culprits | undefined {
  const [lastHeldNs, violatedNs] = window;
  const writes = accesses.filter((access) => isWrite(access) && access.commitNs <= violatedNs);
  // A negative time belongs to the setup before the test.
  const isRecent = ({ doneNs, commitNs }: Access): boolean =>
    commitNs >= 0 && doneNs >= lastHeldNs - CLOCK_SLACK_NS;
  const suspects = selectSuspects(writes, listScalars(offendingRow), isRecent);
  const recentSuspects = suspects.writes.filter(isRecent).slice(-SUSPECTS_MAX);
  if (recentSuspects.length === 0) return undefined;
  const races = listRacesOfSuspects(writes.filter(isRecent), writes, new Set(suspects.writes));
  return describeCulprits(chooseBlame({ suspects, recentSuspects, races, violatedNs }), suspects);
}

interface Signs {
  readonly suspects: Suspects;
  /** The suspects since the invariant last held. Not empty. */
  readonly recentSuspects: readonly Access[];
  readonly races: readonly Race[];
  readonly violatedNs: number;
}

function chooseBlame({ suspects, recentSuspects, races, violatedNs }: Signs): Blame {
  const lostUpdates = races.filter(isLostUpdate);
  if (lostUpdates.length > 0) return { blamed: listRacingWrites(lostUpdates), reason: REASONS.lostUpdate };

  const interrupted = recentSuspects.filter((write) => isInterrupted(write, violatedNs));
  // A race among writes that do not mention the row is weaker evidence than an interrupted request.
  if (races.length > 0 && (suspects.mentionRow || interrupted.length === 0))
    return { blamed: listRacingWrites(listLastConnectedRaces(races)), reason: REASONS.race };
  if (interrupted.length > 0)
    return { blamed: pickLastWrites(interrupted, suspects), reason: REASONS.interrupted };

  // Writes with the same text as the last one, such as other increments of a counter, are just as much to blame.
  const lastText = recentSuspects[recentSuspects.length - 1].statement.text;
  const equalWrites = recentSuspects.filter(({ statement }) => statement.text === lastText);
  return { blamed: [...pickLastWrites(recentSuspects, suspects), ...equalWrites.toReversed()] };
}

/**
 * If the suspects mention the row, the last candidate has given the row its wrong state. Otherwise nothing singles out
 * a candidate, so all are returned, the latest first.
 */
function pickLastWrites(candidates: readonly Access[], suspects: Suspects): Access[] {
  if (!suspects.mentionRow) return candidates.toReversed();
  return withEarlierInserts(candidates[candidates.length - 1], suspects.writes);
}

/** Returns the races that involve suspects. Races between two suspects are preferred, and among those the sure ones. */
function listRacesOfSuspects(
  recentWrites: readonly Access[],
  allWrites: readonly Access[],
  suspects: ReadonlySet<Access>,
): readonly Race[] {
  // In a race, the sender of the `late` write has acted on a read that lacked the `missed` write.
  const hasTwoSuspects = ({ late, missed }: Race): boolean => suspects.has(late) && suspects.has(missed);
  const hasSuspect = ({ late, missed }: Race): boolean => suspects.has(late) || suspects.has(missed);
  // Across tables, one suspect is enough. An orphan row comes from an insert that races with the deletion of its
  // parent, and that deletion need not mention the offending row's values.
  const races = findRaces(recentWrites.slice(-SUSPECTS_MAX), allWrites.slice(-RIVALS_MAX)).filter((race) =>
    race.late.table === race.missed.table ? hasTwoSuspects(race) : hasSuspect(race),
  );
  return prefer(prefer(races, hasTwoSuspects), ({ isSure }) => isSure);
}

function prefer<Item>(items: readonly Item[], test: (item: Item) => boolean): readonly Item[] {
  const passed = items.filter(test);
  return passed.length > 0 ? passed : items;
}

/**
 * Returns the last race, and the races that are connected to it through shared senders, latest first. Unrelated earlier
 * races may have done no harm.
 */
function listLastConnectedRaces(races: readonly Race[]): Race[] {
  const senders = new Set([races[races.length - 1].late.sender]);
  const connected: Race[] = [];
  for (const race of races.toReversed()) {
    const { late, missed } = race;
    if (!senders.has(late.sender) && !senders.has(missed.sender)) continue;
    senders.add(late.sender).add(missed.sender);
    connected.push(race);
  }
  return connected;
}

function listRacingWrites(races: readonly Race[]): Access[] {
  return races.flatMap(({ late, missed }) => [late, missed]);
}

/**
 * An insert mostly breaks an invariant together with earlier rows: as their duplicate, or as one row too many. So this
 * returns the write, followed by the suspect inserts into its table. If the suspects write to several tables, only
 * inserts with the same text are added.
 */
function withEarlierInserts(write: Access, suspects: readonly Access[]): Access[] {
  if (write.kind !== 'insert') return [write];
  const inserts = suspects.filter(({ kind, table }) => kind === 'insert' && table === write.table);
  const isOnlyTable = suspects.every(({ table }) => table === write.table);
  const related = inserts.filter(({ statement }) => isOnlyTable || statement.text === write.statement.text);
  return [write, ...related.toReversed()];
}
