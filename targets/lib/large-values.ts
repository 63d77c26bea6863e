/**
 * Large values for workloads. The history holds only a short label, such as "17 (1500000 bytes)". The client sends a
 * text of that size in its place, and turns it back into the label if every byte returns. So checkers and reports stay
 * quick. A damaged value gets another label, which checkers report because no client wrote it.
 */
import { canonical, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { ClientFactory } from '../../harness/client/client.ts';

const LABEL = /^\S{1,40} \((\d+) bytes\)/;
/** Each value begins at one of this many positions in the filler, so that pieces of two values differ. */
const OFFSETS = 997;
const BEGINNING_LENGTH = 18;

export function large(id: number | string, bytes: number): string {
  return `${id} (${bytes} bytes)`;
}

/** Names a value in a log. A value of a megabyte or more has the same beginning as its label. */
export function beginningOf(value: Json): string {
  return canonical(value).slice(0, BEGINNING_LENGTH);
}

/** Wraps a client so that it expands labels in requests, and turns large values in responses back into labels. */
export function withLargeValues(factory: ClientFactory): ClientFactory {
  return (context) => {
    const client = factory(context);
    return {
      async invoke(invocation, timeoutMs) {
        const value = mapStrings(invocation.value, expandLabel);
        if (value !== invocation.value) invocation = { ...invocation, value };
        const completion = await client.invoke(invocation, timeoutMs);
        if (completion.type !== 'ok') return completion;
        return { ...completion, value: mapStrings(completion.value, toLabel) };
      },
    };
  };
}

function expandLabel(text: string): string {
  const [label, bytes] = LABEL.exec(text) ?? [];
  if (label !== text) return text;
  const offset = Array.from(label).reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % OFFSETS, 0);
  return label + filler(offset + Number(bytes)).slice(offset + label.length);
}

function toLabel(text: string): string {
  const [label] = LABEL.exec(text) ?? [];
  if (label === undefined) return text;
  return text === expandLabel(label) ? label : `damaged: ${label}`;
}

let fillerCache = '';

/** A text in which each word is its own position, so that no two pieces are alike. */
function filler(length: number): string {
  while (fillerCache.length < length) fillerCache += ` ${fillerCache.length}`;
  return fillerCache.slice(0, length);
}

/** Changes every text inside the value. Returns the value itself if none changes. */
function mapStrings(value: Json, change: (text: string) => string): Json {
  if (typeof value === 'string') return change(value);
  if (typeof value !== 'object' || value === null) return value;
  const parts = Object.values<Json>(value);
  const changed = parts.map((part) => mapStrings(part, change));
  if (changed.every((part, at) => part === parts[at])) return value;
  if (!isJsonObject(value)) return changed;
  return Object.fromEntries(Object.keys(value).map((name, at) => [name, changed[at]]));
}
