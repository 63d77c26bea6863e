/**
 * Writes and reads the file of a captured search: JSON Lines, which people can read and compare.
 * test/fixtures/captured-races/README.md describes the format.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import type { Experiment } from '../../../harness/races/observation/observation.ts';
import type { ProfileData } from '../../../harness/races/profile/data.ts';

export interface Capture {
  readonly profile: ProfileData;
  readonly experiments: readonly Experiment[];
}

const HEADER = { format: 'splitbrain races capture', version: 1 };
/** Shorter values are easier to read in place, and a reference would save little. */
const SHARED_CHARS_MIN = 60;
const TAGS = ['$map', '$set', '$ref', '$object', '$undefined'];

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

function mapValues(value: object, convert: (inner: unknown) => unknown): object {
  if (Array.isArray(value)) return value.map(convert);
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, convert(inner)]));
}

/** Replaces what JSON lacks by tagged objects. Throws for a value that would not come back as it is. */
function encode(value: unknown): unknown {
  if (value === undefined) return { $undefined: true };
  if (value instanceof Map) return { $map: encode([...value]) };
  if (value instanceof Set) return { $set: encode([...value]) };
  if (!isObject(value)) {
    const isJson = value === null || ['string', 'boolean'].includes(typeof value) || Number.isFinite(value);
    assert.ok(isJson, `a capture cannot hold ${String(value)}`);
    return value;
  }
  if (Array.isArray(value)) return value.map(encode);
  const fields = Object.entries(value).filter(([, inner]) => inner !== undefined);
  // The application's own data may have a field that looks like a tag, as JSON Schema has `$ref`.
  const looksTagged = fields.some(([name]) => TAGS.includes(name));
  return looksTagged ? { $object: encode(fields) } : mapValues(Object.fromEntries(fields), encode);
}

export function writeCapture(file: string, { profile, experiments }: Capture): void {
  const records = [{ profile }, ...experiments.map((experiment) => ({ experiment }))].map(encode);
  const counts = new Map<string, number>();
  const count = (value: unknown): void => {
    if (!isObject(value)) return;
    const text = JSON.stringify(value);
    counts.set(text, (counts.get(text) ?? 0) + 1);
    if (counts.get(text) === 1) mapValues(value, count);
  };
  for (const record of records) mapValues(record as object, count);

  const lines: unknown[] = [HEADER];
  const ids = new Map<string, number>();
  const share = (value: unknown): unknown => {
    if (!isObject(value)) return value;
    const text = JSON.stringify(value);
    if (counts.get(text) === 1 || text.length < SHARED_CHARS_MIN) return mapValues(value, share);
    if (!ids.has(text)) {
      const definition = mapValues(value, share);
      ids.set(text, ids.size + 1);
      lines.push({ id: ids.size, value: definition });
    }
    return { $ref: ids.get(text) };
  };
  for (const record of records) lines.push(mapValues(record as object, share));
  writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
}

export function readCapture(file: string): Capture {
  const [header, ...records] = readFileSync(file, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  assert.deepEqual(header, HEADER, `${file} is not a capture of version ${HEADER.version}`);
  const shared = new Map<number, unknown>();
  const decode = (value) => {
    if (!isObject(value)) return value;
    if ('$ref' in value)
      return shared.get(value.$ref) ?? assert.fail(`${file}: no line has the id ${value.$ref}`);
    if ('$undefined' in value) return undefined;
    if ('$map' in value) return new Map(decode(value.$map));
    if ('$set' in value) return new Set(decode(value.$set));
    if ('$object' in value) return Object.fromEntries(decode(value.$object));
    return mapValues(value, decode);
  };
  for (const { id, value } of records) if (id !== undefined) shared.set(id, decode(value));
  const listRecords = (name: string) =>
    records.filter((record) => name in record).map((record) => decode(record[name]));
  return { profile: listRecords('profile')[0], experiments: listRecords('experiment') };
}
