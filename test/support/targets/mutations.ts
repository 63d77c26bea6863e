/** Generated changes to the body of a request. Some leave it well-formed, some do not, and some reach the limits. */
import * as fc from 'fast-check';
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../targets/lib/sizes.ts';

export interface Mutation {
  /** Chooses one of the body's parts, at any depth. */
  readonly place: number;
  /** What takes its place. Nothing removes it. */
  readonly value: Json | undefined;
}

const nested = (depth: number): Json => (depth === 0 ? 1 : [nested(depth - 1)]);
/** With its quotes, the text has this many bytes. */
const text = (bytes: number): string => 'x'.repeat(bytes - 2);

const NUMBERS = [0, 1, 2, -1, 0.5, 1e9, 2 ** 53, 1e300, -1e300];
const TEXTS = ['', '/', 'n1', 'n99', '__proto__', 'constructor', 'toString', '\0', '\ud800', 'a b/../é'];
const SHAPES = [null, true, false, [], {}, [[]], [null], [null, null], JSON.parse('{"__proto__":{"a":1}}')];
const AT_LIMITS = [
  text(KEY_BYTES_MAX),
  text(KEY_BYTES_MAX + 1),
  nested(60),
  nested(1000),
  Array.from({ length: 2000 }, (_, at) => at),
];
const LARGE = [text(VALUE_BYTES_MAX), text(VALUE_BYTES_MAX + 1), text(3 * VALUE_BYTES_MAX)];

export const mutation: fc.Arbitrary<Mutation> = fc.record({
  place: fc.noBias(fc.nat(10_000)),
  value: fc.noBias(
    fc.oneof(
      { weight: 3, arbitrary: fc.constant(undefined) },
      { weight: 8, arbitrary: fc.constantFrom(...NUMBERS) },
      { weight: 6, arbitrary: fc.constantFrom(...TEXTS) },
      { weight: 6, arbitrary: fc.constantFrom(...SHAPES) },
      { weight: 4, arbitrary: fc.jsonValue({ maxDepth: 2 }) as fc.Arbitrary<Json> },
      { weight: 3, arbitrary: fc.constantFrom(...AT_LIMITS) },
      { weight: 1, arbitrary: fc.constantFrom(...LARGE) },
    ),
  ),
});

type Holder = Record<string, Json>;

function placesIn(value: Json): [Holder, string][] {
  if (typeof value !== 'object' || value === null) return [];
  const holder = value as Holder;
  return Object.keys(holder).flatMap((key): [Holder, string][] => [[holder, key], ...placesIn(holder[key])]);
}

/** `fields` are those of other requests. The mutation can add one of them. */
export function mutated(body: JsonObject, { place, value }: Mutation, fields: readonly string[]): JsonObject {
  const copy = structuredClone(body) as Holder;
  const own = placesIn(copy);
  const isAdded = own.length === 0 || place % 5 === 0;
  const places = isAdded ? fields.map((field): [Holder, string] => [copy, field]) : own;
  const [holder, key] = places[Math.floor(place / 5) % places.length];
  if (value !== undefined) holder[key] = value;
  else if (Array.isArray(holder)) holder.splice(Number(key), 1);
  else Reflect.deleteProperty(holder, key);
  return copy;
}
