/**
 * Finds the writes behind the violation of an invariant. It reads only the saved statements, so it changes nothing in a
 * run, and serves every database. A log of changes would need triggers, which change both schema and timing.
 *
 * The suspects are the writes to the invariant's tables since it last held, and among them those that mention the
 * violation's values. Most of those are still innocent, so what sets a write apart decides: a lost update, another
 * race, or a request that was interrupted. Without any of these, the last write has made the offending row.
 */
import { type Json, listScalars, ownField } from '../../../base/json.ts';
import { formatList, plural } from '../../../base/words.ts';
import { SLACK_NS, listValues, measureMentions } from './attribute.ts';
import {
  type Access,
  type Race,
  findRaces,
  isInterrupted,
  isLostUpdate,
  isWrite,
  listAll,
  mayOverlap,
} from './writes.ts';

/** More requests than these do not fit side by side. */
const SENDERS_MAX = 6;
/** Limits the search for races in a long window, as that of an `eventually`. */
const SUSPECTS_MAX = 2000;
/** Such a value can stand anywhere by chance. */
const COMMON = /^(?:-?\d{1,3}|true|false|.?)$/;

export interface Culprits {
  /** In the order of their commits. */
  readonly writes: readonly Access[];
  /** The write that is most likely wrong. */
  readonly decisive: Access;
  readonly explanation: string;
  /** The part of it that a list of the requests would hide. Empty if there is none. */
  readonly remark: string;
}

type Fields = ReturnType<typeof listScalars>;

/** The items that pass the test, or all if none does. */
function prefer<Item>(items: readonly Item[], test: (item: Item) => boolean): readonly Item[] {
  const passed = items.filter(test);
  return passed.length > 0 ? passed : items;
}

/** Undefined if no statement shows a write in the window. */
export function findCulprits(
  accesses: readonly Access[],
  row: Json,
  [heldNs, seenNs]: readonly [number, number],
): Culprits | undefined {
  const all = accesses.filter((one) => isWrite(one) && one.commitNs <= seenNs);
  const isRecent = ({ doneNs, commitNs }: Access): boolean => commitNs >= 0 && doneNs >= heldNs - SLACK_NS;
  const fields = listScalars(row);
  const tests = [
    (write: Access) => mentions(write, fields) && !contradicts(write, fields),
    (write: Access) => mentions(write, fields),
    (write: Access) => fields.some(([, value]) => !COMMON.test(value) && senderMentions(write, value)),
  ];
  const named = tests.find((test) => all.some((write) => isRecent(write) && test(write)));
  const suspects = dropReplaced(all.filter(named ?? isRecent), all);
  const recent = suspects.filter(isRecent).slice(-SUSPECTS_MAX);
  if (recent.length === 0) return undefined;

  const races = listRaces(all.filter(isRecent).slice(-SUSPECTS_MAX), all, new Set(suspects));
  const lost = races.filter(isLostUpdate);
  const interrupted = recent.filter((write) => isInterrupted(write, seenNs));
  const isNamed = named !== undefined;
  if (lost.length > 0) return blameRaces(lost, isNamed, 'One has overwritten a value that it had not read.');
  if (races.length > 0 && (isNamed || interrupted.length === 0))
    return blameRaces(
      listLastCluster(races),
      isNamed,
      'One has acted on a read that missed the write of another.',
    );
  const last = interrupted.length > 0 ? interrupted : recent;
  const chosen = isNamed ? addEarlierRows(last[last.length - 1], suspects) : last.toReversed();
  if (interrupted.length > 0)
    return explain(chosen, isNamed, 'The work was interrupted, unfinished or repeated.');
  // Nothing tells the last write from equal ones, such as another increment of the same counter.
  const equal = recent.filter(({ statement }) => statement.text === chosen[0].statement.text);
  return explain([...chosen, ...equal.toReversed()], isNamed, undefined);
}

function mentions({ picks, sets, statement }: Access, fields: Fields): boolean {
  const plain = (name: string): string => name.toLowerCase().replaceAll('_', '');
  const isAlike = (a: string, b: string): boolean =>
    plain(a).includes(plain(b)) || plain(b).includes(plain(a));
  const columns = [picks, sets].flatMap((given) => Object.entries(given));
  return fields.some(([name, value]) =>
    COMMON.test(value) && columns.length > 0
      ? columns.some(([column, values]) => isAlike(name, column) && values.includes(value))
      : measureMentions([value], statement.text) > 0,
  );
}

/** Whether it picks another row by one of the violation's columns. */
function contradicts({ picks }: Access, fields: Fields): boolean {
  const isKnown = (own: string): boolean =>
    fields.some(([, value]) => value.startsWith(own.replace(/…$/, '')));
  return fields.some(([name]) => ownField(picks, name.toLowerCase())?.some(isKnown) === false);
}

function senderMentions({ sender: { call, statements }, transaction }: Access, value: string): boolean {
  const texts = (call === undefined ? transaction : statements).map(({ text }) => text);
  const result = listScalars(call?.completion?.value ?? null).map(([, scalar]) => scalar);
  return measureMentions([value], [...texts, ...result, ...(call ? listValues(call) : [])].join('\n')) > 0;
}

/** Leaves out the inserts whose rows were deleted or updated before the last insert. */
function dropReplaced(suspects: readonly Access[], all: readonly Access[]): readonly Access[] {
  const last = suspects.findLast(({ kind }) => kind === 'insert');
  const changes = all.slice(0, last && all.indexOf(last)).filter(({ kind }) => kind !== 'insert');
  const isReplaced = (row: Access): boolean =>
    changes.some(
      (change) =>
        change.commitNs >= row.commitNs &&
        change.sender !== row.sender &&
        mayOverlap(change, row) &&
        listAll(change.picks).every((value) => senderMentions(row, value)),
    );
  return suspects.slice(-SUSPECTS_MAX).filter((write) => write.kind !== 'insert' || !isReplaced(write));
}

function listRaces(
  recent: readonly Access[],
  all: readonly Access[],
  suspects: Set<Access>,
): readonly Race[] {
  const isSuspect = (write: Access): boolean => suspects.has(write);
  // The other side of an orphan is in another table, and need not mention the violation's values.
  const races = findRaces(recent, all.slice(-2 * SUSPECTS_MAX)).filter(({ late, missed }) =>
    late.table === missed.table ? [late, missed].every(isSuspect) : [late, missed].some(isSuspect),
  );
  const closest = prefer(races, ({ late, missed }) => isSuspect(late) && isSuspect(missed));
  return prefer(closest, ({ isSure }) => isSure);
}

/** The last race, and those that share a request with it. Earlier ones may have done no harm. */
function listLastCluster(races: readonly Race[]): Race[] {
  const senders = new Set([races[races.length - 1].late.sender]);
  return races.toReversed().filter(({ late, missed }) => {
    if (!senders.has(late.sender) && !senders.has(missed.sender)) return false;
    senders.add(late.sender).add(missed.sender);
    return true;
  });
}

/** An insert that breaks an invariant mostly does so with earlier rows: as their duplicate, or as one too many. */
function addEarlierRows(write: Access, suspects: readonly Access[]): Access[] {
  const inserts = suspects.filter(({ kind, table }) => kind === 'insert' && table === write.table);
  const isOnlyTable = suspects.every(({ table }) => table === write.table);
  const alike = inserts.filter(({ statement }) => isOnlyTable || statement.text === write.statement.text);
  return write.kind === 'insert' ? [write, ...alike.toReversed()] : [write];
}

function blameRaces(races: readonly Race[], isNamed: boolean, why: string): Culprits {
  const writes = races.flatMap(({ late, missed }) => [late, missed]);
  return explain(writes, isNamed, `They raced. ${why}`);
}

/** @param chosen the most important first */
function explain(chosen: readonly Access[], isNamed: boolean, why: string | undefined): Culprits {
  const senders = [...new Set(chosen.map(({ sender }) => sender))];
  const writes = [...new Set(chosen)]
    .filter(({ sender }) => senders.indexOf(sender) < SENDERS_MAX)
    .sort((a, b) => a.commitNs - b.commitNs);
  const writers = formatList([...new Set(writes.map(nameWriter))]);
  const tables = formatList([...new Set(writes.map(({ table }) => table))]);
  const rest = senders.length - SENDERS_MAX;
  const sentences = [
    isNamed
      ? `The violation's values were written to ${tables} by ${writers}.`
      : `No write mentions the violation's values. Since the invariant last held, ${writers} wrote to ${tables}.`,
    why,
    rest > 0 && `The same holds for ${plural(rest, 'more writer')}.`,
  ];
  const doubts = [
    why === undefined && !isNamed && senders.length > 1 && 'These are only the last writers, and so a guess.',
    writes.some(({ statement }) => statement.isGuess) && 'Which request sent which statement is a guess.',
  ];
  const hasOtherWork = writes.some(({ sender }) => sender.call === undefined);
  return {
    writes,
    decisive: chosen[0],
    explanation: [...sentences, ...doubts].filter(Boolean).join(' '),
    remark: [hasOtherWork && `Written by ${writers}.`, ...doubts].filter(Boolean).join(' '),
  };
}

function nameWriter({ statement: { operation, isGuess, from } }: Access): string {
  if (operation !== undefined) return 'the operations shown';
  return isGuess ? `background work or an unknown request on ${from}` : `background work on ${from}`;
}
