/** The trials of the fuzzer of readers. Each writes its input to a file, and throws if it finds a fault. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { UsageError } from '../../../../harness/base/errors.ts';
import { isJsonObject, type Json } from '../../../../harness/base/json.ts';
import type { Random } from '../../../../harness/base/random.ts';
import { checkFile } from '../../../../harness/tasks/check/check-file.ts';
import { formatDetails } from '../../../../harness/cli/check/output.ts';
import { EdnReader, onlyForm } from '../../../../harness/history/formats/edn/reader.ts';
import { EntryScanner } from '../../../../harness/history/formats/entries/entry-scanner.ts';
import { JsonReader, parseExact } from '../../../../harness/history/formats/entries/json-reader.ts';
import { EntriesParser } from '../../../../harness/history/formats/entries/parser.ts';
import { formats } from '../../../../harness/history/formats/read.ts';
import { HistorySource } from '../../../../harness/history/formats/source.ts';
import { damaged, inflated, savedOddly } from './damage.ts';
import { anyWriter, foreignEntries, sampleHistory, sampleText, WORKLOADS } from './samples.ts';

type Notation = 'json' | 'edn';

/** A refusal names the file or an operation. The command adds the file to the latter. */
const PLACE = /\b(operation|entry|index|transaction|line) \d+/;

/** Any file and any question give a verdict, or a refusal that names its place. Returns which it was. */
export async function tryCheck(random: Random, path: string, check = checkFile): Promise<string> {
  const workload = random.pick(WORKLOADS);
  const small = damaged(random, sampleText(random, sampleHistory(random, workload)));
  const text = random.chance(0.05) ? inflated(random, small) : small;
  writeFileSync(path, random.chance(0.15) ? savedOddly(random, text) : text);
  const options = {
    ...random.pick((random.chance(0.8) ? workload : random.pick(WORKLOADS)).questions),
    ...(random.chance(0.05) && { format: random.pick(formats).name }),
    ...(random.chance(0.1) && random.pick([{ order: 'time' }, { key: 'tuple' }, { key: 'field' }] as const)),
  };
  try {
    const checked = await check(path, { ...options, timeoutMs: 2000, threads: 1 });
    assert.ok(formatDetails(checked, true).includes(path) && JSON.stringify(checked).includes('"valid"'));
    return `verdict on ${checked.format}`;
  } catch (error) {
    if (error instanceof UsageError && (error.message.includes(path) || PLACE.test(error.message)))
      return 'refusal';
    throw new Error(`no verdict and no refusal with a place, for ${JSON.stringify(options)}`, {
      cause: error,
    });
  }
}

/** What JSON.parse or the complete reader of EDN makes of the text. Undefined if the text is not one value. */
function oracle(notation: Notation, text: string): Json | undefined {
  try {
    return notation === 'json' ? parseExact(text) : onlyForm(text);
  } catch {
    return undefined;
  }
}

function anyEntries(random: Random): readonly Json[] {
  return foreignEntries(random, sampleHistory(random, random.pick(WORKLOADS)));
}

/** Whatever the scanner accepts, the oracle reads in the same way. */
export function tryScanner(random: Random, path: string, Scanner = EntryScanner): string {
  const notation = random.pick(['json', 'edn'] as const);
  const write = anyWriter(random, notation);
  const texts = anyEntries(random).map((entry) => Buffer.from(damaged(random, write(entry))));
  writeFileSync(path, texts.join('\n'));
  const scanner = new Scanner(notation);
  let outcome = 'nothing scanned';
  for (const bytes of texts) {
    scanner.begin(bytes);
    Object.assign(scanner.cursor, { position: 0, lines: 1 });
    const entry = scanner.scan();
    if (entry === undefined) continue;
    const text = bytes.toString('utf8', 0, scanner.cursor.position);
    assert.deepEqual([entry, scanner.cursor.lines], [oracle(notation, text), text.split('\n').length]);
    outcome = `scanned ${notation}`;
  }
  return outcome;
}

interface Split {
  readonly entries: Json[];
  readonly lines: number[];
  /** Notes, and the error if there is one. */
  readonly remarks: string[];
}

/** Splits a text into entries, in blocks of this size. */
export function split(notation: Notation, text: string, blockBytes?: number): Split {
  const found: Split = { entries: [], lines: [], remarks: [] };
  const source = new HistorySource('h', Buffer.from(text), blockBytes);
  const parser = new EntriesParser(notation === 'json' ? JsonReader : EdnReader, {
    source,
    add(entry, line) {
      found.entries.push(entry);
      found.lines.push(line);
    },
    note: (sentence) => found.remarks.push(sentence),
    noteTorn: (line) => found.remarks.push(`line ${line} is torn`),
  });
  try {
    for (const block of source.blocks()) parser.take(block);
    parser.end();
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    found.remarks.push(error.message);
  }
  return found;
}

/** The parser waits for this many bytes before it begins. */
const PADDING = 'x'.repeat(1 << 14);

/** Entries, lines and errors are the same for blocks of any size, and a valid list has the oracle's entries. */
export function tryBlocks(random: Random, path: string): string {
  const notation = random.pick(['json', 'edn'] as const);
  const write = anyWriter(random, notation);
  const list = [{ first: 'P' }, ...anyEntries(random)];
  const forms = [
    write(list),
    write({ a: [{}], ops: list, z: { y: {} } }),
    list.map(write).join(random.pick([' ', '\n'])),
  ];
  const text = damaged(random, random.pick(forms)).replace('"P"', `"${PADDING}"`);
  writeFileSync(path, text);
  const whole = split(notation, text);
  assert.deepEqual(split(notation, text, 20 + random.int(200)), whole);
  const value = oracle(notation, [...new HistorySource('h', Buffer.from(text)).lines()].join('\n'));
  const expected = isJsonObject(value) ? value['ops'] : value;
  if (!Array.isArray(expected) || expected.length === 0 || !expected.every(isJsonObject))
    return 'same in blocks';
  assert.deepEqual(whole.entries, expected);
  return 'same in blocks, and as the oracle';
}
