/**
 * Record append, as in GFS. Each key is a file. `append` takes a record, which is a line of ASCII text with its line
 * break, and returns `{ offset }`. `read` returns the text of the whole file.
 *
 * A record may be in its file several times, because a client repeats an attempt that failed. A record whose append
 * has an unknown outcome may be there or not.
 */
import { assert } from '../common/assert.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type Call, type Operation } from '../../harness/history/operation.ts';
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { byKey, entriesOf, nameOf } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import {
  answered,
  callsOf,
  Element,
  Elements,
  hasAnswer,
  listInvokesAndReturns,
  unexpected,
  type Answered,
} from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { blame, earlierWords, labelledCalls, labelRead } from '../common/blame.ts';
import { withExamined, withUnreadable, type Vocabulary } from '../common/vocabulary.ts';

/** Only nil counts as an unreadable result. Any other wrong type throws a UsageError. */
const RESULTS = { read: (result: Json) => result !== null, append: (result: Json) => result !== null };
const VOCABULARY: Vocabulary = {
  what: 'reads with records',
  needed: [['read']],
  excusing: ['append'],
  results: { read: RESULTS.read },
};
const LETTERS_SHOWN = 8;

/** An acknowledged record. */
interface Placed {
  readonly value: string;
  readonly offset: number;
  readonly append: Call;
}

/** A record, and the first read that does not have it at its offset. */
type Missed = Placed & { readonly read: Answered };

/**
 * Fails if a read lacks a record that was acknowledged before the read began, or has only part of that record.
 * `unknown` if no record was acknowledged, or if one was never read afterwards.
 */
export const recordAppend: Checker = {
  name: 'record-append',
  check(history) {
    const calls = pairCalls(history);
    const records = answered(calls, 'append').length;
    const files = byKey(calls).map(checkFile);
    const missed = files.flatMap((file) => file.missed);
    const unread = files.flatMap((file) => file.unread);
    const checked = `${plural(records, 'acknowledged record')} in ${plural(files.length, 'file')}`;
    const verdict = {
      ...verdictOn(checked, [finding('lost', missed, explain)], { records }),
      examined: {
        judged: records - unread.length,
        what: 'acknowledged records',
        leftOut:
          unread.length === 0 ? [] : [{ f: 'append', count: unread.length, matters: missed.length === 0 }],
        remedy: 'An "append" must succeed, and a "read" of each file after its last append.',
      },
    };
    return requireEvidence(withUnreadable(verdict, history, RESULTS));
  },
};

/**
 * Fails if a read of a file returns anything other than whole records that clients appended. `unknown` if no read
 * returned any text.
 */
export const recordIntegrity: Checker = {
  name: 'record-integrity',
  check(history) {
    const calls = pairCalls(history);
    const reads = answered(calls, 'read').filter(({ completion }) => completion.value !== '').length;
    const wrong = byKey(calls).flatMap(findUnexpectedLines);
    const findings = [finding('corrupt or unexpected', wrong, (line) => explainCorrupt(line, calls))];
    const verdict = verdictOn(`The records in ${plural(reads, 'read')}`, findings, { reads });
    return withExamined(VOCABULARY, history, reads, verdict);
  },
};

/** Looks for each acknowledged record of one file in every later read, until one read has missed it. */
function checkFile(calls: readonly Call[]): { missed: Missed[]; unread: Placed[] } {
  const expected = new Set<Placed>();
  const missed: Missed[] = [];
  const unread: Placed[] = [];
  let previousText = '';
  for (const { call, isReturn } of listInvokesAndReturns(calls)) {
    if (!hasAnswer(call)) continue;
    if (isReturn && call.invoke.f === 'append') unread.push(placedBy(call));
    if (isReturn || call.invoke.f !== 'read') continue;
    // This read begins now, so it must show the records that were acknowledged since the last read began.
    const added = unread.splice(0);
    for (const record of added) expected.add(record);
    const text = textOf(call.completion);
    // Most reads begin with the text of the previous read. Then only the records since that read need to be checked.
    // V8 compares two strings much faster than `startsWith` does.
    const prefix = text.slice(0, previousText.length);
    const toCheck = prefix === previousText ? added : expected;
    previousText = text;
    for (const record of toCheck) {
      if (text.startsWith(record.value, record.offset)) continue;
      missed.push({ ...record, read: call });
      expected.delete(record);
    }
  }
  return { missed, unread };
}

function explain({ value, offset, append, read }: Missed): Problem {
  const text = textOf(read.completion);
  const found =
    text.length <= offset
      ? `has only ${plural(text.length, 'byte')}`
      : `has ${show(text.slice(offset, offset + value.length))} there`;
  const record = beginning(value);
  const caption = `The record at offset ${offset}`;
  const did = `missed the record ${record}, which had been acknowledged ${earlierWords(append, read)}`;
  return {
    title: `Record ${record} was lost`,
    explanation:
      `The append at operation ${append.invoke.index} put it at offset ${offset} of ` +
      `${nameOf('file', append.invoke)}. The read at operation ${read.invoke.index} began afterwards, and ${found}.`,
    operations: entriesOf([append, read]),
    ...blame('lost record', read, did),
    mismatch: mismatchOf(value, offset, text),
    figures: [labelledCalls(caption, [append, `append ${record}`], [read, 'read without it'])],
  };
}

/** What the file has in place of a record. Records that begin alike are shown from the first byte that differs. */
function mismatchOf(record: string, offset: number, text: string): NonNullable<Problem['mismatch']> {
  let same = 0;
  while (same < record.length && record[same] === text[offset + same]) same++;
  const skipped = same < LETTERS_SHOWN ? 0 : same;
  const at = offset + skipped;
  return {
    expected: `${skipped === 0 ? '' : 'it to continue with '}${beginning(record.slice(skipped))} at byte ${at}`,
    got: offset + same < text.length ? beginning(text.slice(at)) : `a file of ${plural(text.length, 'byte')}`,
  };
}

function beginning(text: string): string {
  return show(text.length > LETTERS_SHOWN ? `${text.slice(0, LETTERS_SHOWN)}…` : text);
}

function explainCorrupt(line: Element, calls: readonly Call[]): Problem {
  const { value, unexpectedIn: read } = line;
  assert(read !== undefined && typeof value === 'string', 'an unexpected line must come from a read');
  const record = beginning(value);
  const append = line.failed ?? line.begun;
  // A damaged record would look like its original, because only their beginnings are shown.
  const original = callsOf(calls, 'append').find(
    ({ invoke }) =>
      equal(invoke.key ?? null, read.invoke.key ?? null) && beginning(textOf(invoke)) === record,
  );
  if (append === undefined && original !== undefined) return explainDamaged(line, original, read);
  const appends = append === undefined ? [] : [[append, `append ${record}`] as const];
  const words = `${append === undefined ? 'the corrupt or unexpected' : 'the'} record ${record}`;
  return {
    ...unexpected('Record', line, words),
    figures: [
      labelledCalls('A record that cannot be in the file', ...appends, [read, `read with ${record}`]),
    ],
  };
}

function explainDamaged(line: Element, append: Call, read: Answered): Problem {
  const written = textOf(append.invoke);
  const found = line.value as string;
  const record = beginning(written);
  const { expected, got } = mismatchOf(written, 0, found);
  const caption = 'A record and its damaged copy';
  return {
    ...unexpected('Record', line),
    ...blame('unexpected record', read, `returned the record ${record} with other bytes than were appended`),
    operations: entriesOf([append, read]),
    labels: labelRead(read, `has a damaged ${record}`),
    mismatch: { expected: `${expected} of the record`, got: written.startsWith(found) ? 'its end' : got },
    figures: [labelledCalls(caption, [append, `append ${record}`], [read, 'read with other bytes'])],
  };
}

function findUnexpectedLines(calls: readonly Call[]): Element[] {
  const lines = new Elements(Element);
  for (const append of callsOf(calls, 'append')) lines.of(textOf(append.invoke)).attempt(append);
  for (const read of answered(calls, 'read')) {
    for (const line of textOf(read.completion).match(/[^\n]+\n?|\n/g) ?? []) lines.of(line).appear(read);
  }
  return lines.all().filter(({ unexpectedIn }) => unexpectedIn !== undefined);
}

function placedBy(append: Answered): Placed {
  const { index, value } = append.completion;
  if (isJsonObject(value) && typeof value.offset === 'number' && value.offset >= 0) {
    return { value: textOf(append.invoke), offset: value.offset, append };
  }
  throw new UsageError(`operation ${index}: expected append to return { offset }, got ${show(value)}`);
}

function textOf({ f, index, value }: Operation): string {
  if (typeof value === 'string') return value;
  throw new UsageError(`operation ${index}: expected a string as the value of ${f}, got ${show(value)}`);
}
