/**
 * JSON values, used in histories, messages, configuration and results. Everything that leaves a process has this
 * type, so that it can be written, read back and compared without surprises.
 *
 * JSON has no sets. splitbrain writes a set as an object whose only property `$set` lists the elements:
 * `{"$set": [1, 3]}`. The order of the elements does not matter, like the order of properties.
 */

/** Any JSON value. Properties of objects can be absent, but are never `undefined` in transit. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

/** A read-only JSON object. */
export type JsonObject = Readonly<Record<string, Json>>;

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function asList(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : [];
}

/** The elements of a set, or undefined for any other value. */
export function setElements(value: JsonObject): readonly Json[] | undefined {
  const elements = value['$set'];
  return Array.isArray(elements) && Object.keys(value).length === 1
    ? (elements as readonly Json[])
    : undefined;
}

/**
 * `canonical` hands longer lists to JSON.stringify, which is faster because it does not make a string for each item.
 */
const SHORT_LIST_MAX = 8;

/**
 * A canonical string for a JSON value, independent of the order of properties and set elements. It makes keys and
 * states comparable and usable in maps.
 */
export function canonical(value: Json): string {
  if (typeof value === 'number' && Number.isFinite(value)) return String(value);
  if (typeof value === 'string') return quoted(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  let text = '';
  if (Array.isArray(value)) {
    const items = value as readonly Json[];
    if (items.length > SHORT_LIST_MAX && items.every(isPrimitive)) return JSON.stringify(items);
    for (const item of items) text += text === '' ? canonical(item) : `,${canonical(item)}`;
    return `[${text}]`;
  }
  const elements = setElements(value as JsonObject);
  if (elements !== undefined) return `{"$set":[${[...new Set(elements.map(canonical))].sort().join(',')}]}`;
  for (const name of Object.keys(value).sort()) {
    const entry = `${quoted(name)}:${canonical((value as JsonObject)[name] ?? null)}`;
    text += text === '' ? entry : `,${entry}`;
  }
  return `{${text}}`;
}

/** Matches a text of printable ASCII characters, without quotes and backslashes. */
const PLAIN = /^[ !#-[\]-~]*$/;

/** The text as JSON. For a short text, a call of JSON.stringify costs much more than the test. */
function quoted(text: string): string {
  return PLAIN.test(text) ? `"${text}"` : JSON.stringify(text);
}

function isPrimitive(value: Json): boolean {
  return typeof value !== 'object' || value === null;
}

/** Deep equality of JSON values, independent of the order of properties and set elements. */
export function equal(a: Json, b: Json): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (isJsonObject(a)) return isJsonObject(b) && equalObjects(a, b);
  if (isJsonObject(b) || a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (!equal(a[at], b[at])) return false;
  return true;
}

function equalObjects(a: JsonObject, b: JsonObject): boolean {
  if (setElements(a) !== undefined) return canonical(a) === canonical(b);
  const names = Object.keys(a);
  if (names.length !== Object.keys(b).length) return false;
  for (const name of names)
    if (!Object.hasOwn(b, name) || !equal(a[name] ?? null, b[name] ?? null)) return false;
  return true;
}

/**
 * The value as its receiver reads it after a transfer as JSON text: a copy that shares nothing with the original. For
 * plain JSON this is several times faster than writing and parsing; other values take that path.
 */
export function received(value: Json): Json {
  try {
    return copyOf(value) ?? null;
  } catch {
    // A value that contains itself overflows the stack. JSON.stringify names the property that closes the circle.
    return copyByText(value) ?? null;
  }
}

/** Undefined for a value that JSON leaves out, such as a function. */
function copyOf(value: unknown): Json | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  // Adding 0 turns -0 into 0.
  if (typeof value === 'number') return Number.isFinite(value) ? value + 0 : null;
  if (typeof value !== 'object') return value === undefined ? undefined : copyByText(value);
  if (Array.isArray(value)) {
    // A list that grows by `push` gets room for 17 items, and most lists are shorter.
    const items = [...(value as Json[])];
    for (let at = 0; at < items.length; at++) items[at] = copyOf(items[at]) ?? null;
    return items;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return copyByText(value);
  const copy: Record<string, Json> = {};
  // Faster than iterating over a list of names. Plain objects inherit no enumerable properties.
  for (const name in value) {
    // Assigning a property named __proto__ would set the copy's prototype.
    if (name === '__proto__' || name === 'toJSON') return copyByText(value);
    const property = copyOf((value as Record<string, unknown>)[name]);
    if (property !== undefined) copy[name] = property;
  }
  return copy;
}

function copyByText(value: unknown): Json | undefined {
  const text = JSON.stringify(value) as string | undefined;
  return text === undefined ? undefined : (JSON.parse(text) as Json);
}

/** The most bytes that a character (`\u0000`) and a number (`-0.0000012345678901234567`) take in JSON text. */
const BYTES_MAX = { character: 6, number: 25 };

/** An upper bound for `textBytes` of a received value. It is much cheaper, because it makes no text. */
export function textBytesAtMost(value: Json): number {
  if (typeof value === 'string') return 2 + BYTES_MAX.character * value.length;
  if (typeof value !== 'object' || value === null) return BYTES_MAX.number;
  let bytes = 2;
  // A name comes with two quotes, a colon and a comma.
  if (isJsonObject(value))
    for (const name in value) bytes += BYTES_MAX.character * name.length + 4 + textBytesAtMost(value[name]);
  else for (const item of value) bytes += textBytesAtMost(item) + 1;
  return bytes;
}

const BEYOND_ASCII = /[\u0080-\uffff]/;

export function textBytes(value: Json): number {
  // A caller in JavaScript can pass a value that has no text.
  const text = (JSON.stringify(value) as string | undefined) ?? '';
  return BEYOND_ASCII.test(text) ? new TextEncoder().encode(text).length : text.length;
}

/** The strings, numbers and booleans in a value at any depth, as text, each with the name of its field. */
export function listScalars(value: Json, name = 'value'): [name: string, text: string][] {
  if (value === null) return [];
  if (typeof value !== 'object') return [[name, String(value)]];
  return Object.entries<Json>(value as JsonObject).flatMap(([field, part]) =>
    listScalars(part, Array.isArray(value) ? name : field),
  );
}

type Defined<T> = { [Field in keyof T]?: Exclude<T[Field], undefined> };

/** A copy of the object without its undefined fields, so that optional fields are absent. Keeps the order of fields. */
export function defined<T extends object>(fields: T): Defined<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Defined<T>;
}

/** The field with a name that a user chose. A name such as `constructor` must not find what all objects inherit. */
export function ownField<Value>(object: Readonly<Record<string, Value>>, name: string): Value | undefined {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}
