/**
 * Finds the writes that have broken an application's invariant, such as "no stock is negative". statements.ts calls it
 * with the *offending row* that the invariant's query returned, such as `{ item: 7, stock: -1 }`, and with the accesses
 * (writes.ts) to the tables that the invariant reads.
 *
 * The *suspects* are the writes since the invariant last held, narrowed to those that mention the row's values if any
 * do. Most suspects are still innocent, so the blame goes to what sets a write apart, in this order: a lost update,
 * another race, or a request that was interrupted. Without any of these, the last suspect has made the offending row.
 *
 * Only the saved statements are read, so this works for every database and does not disturb the run. A log of changed
 * rows would be exact, but would need triggers, which change both the schema and the timing.
 */
import { type Json, listScalars, ownField } from '../../../base/json.ts';
import { formatList, plural } from '../../../base/words.ts';
import { CLOCK_SLACK_NS, listCallInputs, listCallResults, measureMentions } from './attribute.ts';
import {
  type Access,
  type Race,
  findRaces,
  isInterrupted,
  isLostUpdate,
  isWrite,
  listColumnValues,
  mayOverlap,
} from './writes.ts';

/** The report's table has a column for each sender (a request, or a worker's connection). More columns do not fit. */
const SENDERS_MAX = 6;
/** The search for races is quadratic, and an `eventually` invariant may have a long window. So only the last count. */
const SUSPECTS_MAX = 2000;
/** The writes that a suspect may have missed go further back, so that the earliest suspects have rivals too. */
const RIVALS_MAX = 2 * SUSPECTS_MAX;
/** A value that can stand in any statement by chance: a number below 1000, a boolean, or at most one character. */
const COMMON_VALUE = /^(?:-?\d{1,3}|true|false|.?)$/;

export interface Culprits {
  /** The writes to show, in the order of their commits. */
  readonly writes: readonly Access[];
  /** The write that is most likely wrong. */
  readonly decisive: Access;
  /** Sentences that say who has written the offending row, and why those writes are blamed. */
  readonly explanation: string;
  /** What a reader who sees only the requests would miss: background writers and guesses. Empty if nothing. */
  readonly remark: string;
}

/** The values of the offending row as text, each with the name of its column. */
type RowFields = readonly (readonly [name: string, value: string])[];

interface Suspects {
  /** In the order of their commits. If `mentionRow` is true, they include writes from before the window. */
  readonly writes: readonly Access[];
  /** True if the writes were chosen because they mention the row's values, and false if only by their time. */
  readonly mentionRow: boolean;
}

/**
 * Returns the writes to blame, or undefined if no statement shows a write in the window.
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
  const { writes: suspects, mentionRow } = selectSuspects(writes, listScalars(offendingRow), isRecent);
  const recentSuspects = suspects.filter(isRecent).slice(-SUSPECTS_MAX);
  if (recentSuspects.length === 0) return undefined;

  const races = listRacesOfSuspects(writes.filter(isRecent), writes, new Set(suspects));
  const lostUpdates = races.filter(isLostUpdate);
  if (lostUpdates.length > 0)
    return describeCulprits(listRacingWrites(lostUpdates), {
      mentionRow,
      reason: 'They raced. One has overwritten a value that it had not read.',
    });

  const interrupted = recentSuspects.filter((write) => isInterrupted(write, violatedNs));
  // A race among writes that do not mention the row is weaker evidence than an interrupted request.
  if (races.length > 0 && (mentionRow || interrupted.length === 0))
    return describeCulprits(listRacingWrites(listLastConnectedRaces(races)), {
      mentionRow,
      reason: 'They raced. One has acted on a read that missed the write of another.',
    });

  const candidates = interrupted.length > 0 ? interrupted : recentSuspects;
  const lastCandidate = candidates[candidates.length - 1];
  const blamed = mentionRow ? withEarlierInserts(lastCandidate, suspects) : candidates.toReversed();
  if (interrupted.length > 0)
    return describeCulprits(blamed, {
      mentionRow,
      reason: 'The work was interrupted, unfinished or repeated.',
    });
  // Nothing tells the last write from equal writes, such as another increment of the same counter.
  const equalWrites = recentSuspects.filter(
    ({ statement }) => statement.text === lastCandidate.statement.text,
  );
  return describeCulprits([...blamed, ...equalWrites.toReversed()], { mentionRow });
}

/** Selects the writes by the strictest test that some recent write passes, or else takes all recent writes. */
function selectSuspects(
  writes: readonly Access[],
  row: RowFields,
  isRecent: (write: Access) => boolean,
): Suspects {
  const testsFromStrictest: ((write: Access) => boolean)[] = [
    (write) => mentionsRow(write, row) && !picksOtherRow(write, row),
    (write) => mentionsRow(write, row),
    (write) => row.some(([, value]) => !COMMON_VALUE.test(value) && senderMentions(write, value)),
  ];
  const matchesRow = testsFromStrictest.find((test) =>
    writes.some((write) => isRecent(write) && test(write)),
  );
  const selected = writes.filter(matchesRow ?? isRecent);
  return { writes: withoutReplacedInserts(selected, writes), mentionRow: matchesRow !== undefined };
}

/**
 * Whether the write's statement has one of the row's values. A common value, such as 7, counts only in a column with a
 * similar name, unless the statement's columns are unknown.
 */
function mentionsRow({ picks, sets, statement }: Access, row: RowFields): boolean {
  const columns = [...Object.entries(picks), ...Object.entries(sets)];
  return row.some(([name, value]) =>
    COMMON_VALUE.test(value) && columns.length > 0
      ? columns.some(([column, values]) => areSimilarNames(name, column) && values.includes(value))
      : measureMentions([value], statement.text) > 0,
  );
}

/** Whether one name contains the other, apart from case and underscores, as with `itemId`, `item_id` and `id`. */
function areSimilarNames(a: string, b: string): boolean {
  const normalize = (name: string): string => name.toLowerCase().replaceAll('_', '');
  return normalize(a).includes(normalize(b)) || normalize(b).includes(normalize(a));
}

/** Whether the write selects its rows by a column of the offending row, but with none of that row's values. */
function picksOtherRow({ picks }: Access, row: RowFields): boolean {
  // The log cuts long values, and marks the cut with an ellipsis.
  const isInRow = (picked: string): boolean =>
    row.some(([, value]) => value.startsWith(picked.replace(/…$/, '')));
  return row.some(([name]) => {
    const pickedValues = ownField(picks, name.toLowerCase());
    return pickedValues !== undefined && !pickedValues.some(isInRow);
  });
}

/**
 * Whether the value occurs anywhere in the request behind the write: in its statements, its arguments or its result.
 * For background work, only the write's transaction is searched.
 */
function senderMentions({ sender: { call, statements }, transaction }: Access, value: string): boolean {
  const texts =
    call === undefined
      ? transaction.map(({ text }) => text)
      : [...statements.map(({ text }) => text), ...listCallResults(call), ...listCallInputs(call)];
  return measureMentions([value], texts.join('\n')) > 0;
}

/**
 * Leaves out each insert whose row another sender deleted or updated before the last suspect insert. For example, after
 * "follow, unfollow, follow, follow", only the last two inserts make a duplicate. Keeps at most `SUSPECTS_MAX` writes.
 */
function withoutReplacedInserts(
  suspects: readonly Access[],
  allWrites: readonly Access[],
): readonly Access[] {
  const lastInsert = suspects.findLast(({ kind }) => kind === 'insert');
  const earlierWrites = lastInsert === undefined ? [] : allWrites.slice(0, allWrites.indexOf(lastInsert));
  const changes = earlierWrites.filter(({ kind }) => kind !== 'insert');
  const replaces = (change: Access, insert: Access): boolean => {
    if (change.commitNs < insert.commitNs || change.sender === insert.sender) return false;
    return (
      mayOverlap(change, insert) &&
      listColumnValues(change.picks).every((value) => senderMentions(insert, value))
    );
  };
  return suspects
    .slice(-SUSPECTS_MAX)
    .filter((write) => write.kind !== 'insert' || !changes.some((change) => replaces(change, write)));
}

/** Returns the races that involve suspects. Races between two suspects are preferred, and among those the sure ones. */
function listRacesOfSuspects(
  recentWrites: readonly Access[],
  allWrites: readonly Access[],
  suspects: ReadonlySet<Access>,
): readonly Race[] {
  const hasTwoSuspects = ({ late, missed }: Race): boolean => suspects.has(late) && suspects.has(missed);
  const hasSuspect = ({ late, missed }: Race): boolean => suspects.has(late) || suspects.has(missed);
  // Across tables, one suspect is enough. An orphan row comes from an insert that races with the deletion of its
  // parent, and that deletion need not mention the offending row's values.
  const races = findRaces(recentWrites.slice(-SUSPECTS_MAX), allWrites.slice(-RIVALS_MAX)).filter((race) =>
    race.late.table === race.missed.table ? hasTwoSuspects(race) : hasSuspect(race),
  );
  return prefer(prefer(races, hasTwoSuspects), ({ isSure }) => isSure);
}

/** Returns the items that pass the test, or all items if none passes. */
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

/**
 * Keeps the writes of the most important senders, and puts the finding into words.
 *
 * @param blamed the most important write first. A write may occur twice.
 * @param reason what sets these writes apart. Absent if they are only the last writes.
 */
function describeCulprits(
  blamed: readonly Access[],
  { mentionRow, reason }: { readonly mentionRow: boolean; readonly reason?: string },
): Culprits {
  const senders = [...new Set(blamed.map(({ sender }) => sender))];
  const shownSenders = senders.slice(0, SENDERS_MAX);
  const omittedSenderCount = senders.length - shownSenders.length;
  const writes = [...new Set(blamed)]
    .filter(({ sender }) => shownSenders.includes(sender))
    .sort((a, b) => a.commitNs - b.commitNs);
  const writers = formatList([...new Set(writes.map(describeWriter))]);
  const tables = formatList([...new Set(writes.map(({ table }) => table))]);

  const findings = [
    mentionRow
      ? `The violation's values were written to ${tables} by ${writers}.`
      : `No write mentions the violation's values. Since the invariant last held, ${writers} wrote to ${tables}.`,
  ];
  if (reason !== undefined) findings.push(reason);
  if (omittedSenderCount > 0)
    findings.push(`The same holds for ${plural(omittedSenderCount, 'more writer')}.`);

  const caveats: string[] = [];
  const isChosenOnlyByTime = reason === undefined && !mentionRow;
  if (isChosenOnlyByTime && senders.length > 1)
    caveats.push('These are only the last writers, and so a guess.');
  if (writes.some(({ statement }) => statement.isGuess))
    caveats.push('Which request sent which statement is a guess.');

  const hasBackgroundWriter = writes.some(({ sender }) => sender.call === undefined);
  const remarks = hasBackgroundWriter ? [`Written by ${writers}.`, ...caveats] : caveats;
  return {
    writes,
    decisive: blamed[0],
    explanation: [...findings, ...caveats].join(' '),
    remark: remarks.join(' '),
  };
}

function describeWriter({ statement: { operation, isGuess, from } }: Access): string {
  if (operation !== undefined) return 'the operations shown';
  return isGuess ? `background work or an unknown request on ${from}` : `background work on ${from}`;
}
