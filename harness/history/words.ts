/** Values and operations in words. Checkers and reports share them, so that both name a thing the same way. */
import { canonical, isJsonObject, setElements, type Json } from '../base/json.ts';
import { capitalized } from '../base/words.ts';
import type { Call } from './operation.ts';
import { hideSecrets } from '../base/passwords.ts';

/** Number of items or characters shown at both ends of a long value. A wrong element is usually near the end. */
const LIST_ENDS = { first: 2, last: 8 } as const;
const TEXT_ENDS = { first: 8, last: 40 } as const;

/**
 * A value as people write it: `nil` for null, `#{1,2}` for a set, otherwise JSON. The middle of a long value is
 * left out, and so are secrets.
 */
export function show(given: Json | undefined): string {
  if (given === undefined) return '?';
  // Secrets are hidden before the value is shortened, which could remove the name that identifies them.
  const value = hideSecrets(given);
  if (value === null) return 'nil';
  if (typeof value === 'string') return JSON.stringify(withoutMiddle(value, TEXT_ENDS));
  if (Array.isArray(value)) return `[${showItems(value as readonly Json[])}]`;
  const elements = isJsonObject(value) ? setElements(value) : undefined;
  return elements === undefined ? JSON.stringify(value) : `#{${showItems(elements)}}`;
}

/** An error's text with short durations. A history keeps all digits of the time that was left for a request. */
export function withRoundedMs(text: string): string {
  return text.replaceAll(/\b\d+\.\d{3,}(?= ms\b)/g, (digits) => {
    const ms = Number(digits);
    return String(ms < 10 ? Number(ms.toPrecision(2)) : Math.round(ms));
  });
}

/** A key as a text, as the client of an external system gets it. */
export function keyText(key: Json): string {
  return typeof key === 'string' ? key : JSON.stringify(key);
}

/** Like `show`. A key that is one word is whole and has no quotes, so that a reader can paste it. */
export function showKey(key: Json): string {
  return typeof key === 'string' && /^[!-~]{1,200}$/.test(key) ? key : show(key);
}

function showItems(items: readonly Json[]): string {
  const list = (part: readonly Json[]): string => part.map((item) => JSON.stringify(item)).join(',');
  const omitted = items.length - LIST_ENDS.first - LIST_ENDS.last;
  if (omitted <= 1) return list(items);
  return `${list(items.slice(0, LIST_ENDS.first))}, … ${omitted} more …, ${list(items.slice(-LIST_ENDS.last))}`;
}

function withoutMiddle(text: string, { first, last }: { first: number; last: number }): string {
  const omitted = text.length - first - last;
  if (omitted <= 20) return text;
  return `${text.slice(0, first)} … ${omitted} characters … ${text.slice(-last)}`;
}

/** `write 5`, `read → 3`, or `add 1 → ?` if the result is unknown. */
export function operationWords(f: string, argument: Json, result: Json | undefined): string {
  const call = argument === null ? f : `${f} ${show(argument)}`;
  if (result === undefined) return `${call} → ?`;
  const addsNothing = result === null || canonical(result) === canonical(argument);
  return addsNothing ? call : `${call} → ${show(result)}`;
}

/** Like `operationWords`, for a call. An empty read is `read → nil`, because the nil may be what is wrong. */
export function callWords({ invoke: { f, value }, completion }: Call): string {
  if (completion?.type === 'fail') return `${operationWords(f, value, null)} (failed)`;
  if (completion?.type !== 'ok') return operationWords(f, value, undefined);
  if (f === 'read' && completion.value === null) return `${operationWords(f, value, null)} → nil`;
  return operationWords(f, value, completion.value);
}

/** This operation reads the node that its argument names, whichever node its client is connected to. */
export const FINAL_READ = 'final-read';

/** The node that answered, or else the node that was asked. Undefined if the history names no nodes. */
export function nodeOf({ invoke, completion }: Call): string | undefined {
  const node = completion?.node ?? invoke.node;
  if (node === undefined) return undefined;
  return invoke.f === FINAL_READ && typeof invoke.value === 'string' ? invoke.value : node;
}

/** The call as the subject of a sentence: `Read on n5`, or `Read by process 3` if the history names no nodes. */
export function subjectOf(call: Call, words: string = call.invoke.f): string {
  const node = nodeOf(call);
  return `${capitalized(words)} ${node === undefined ? `by process ${call.invoke.process}` : `on ${node}`}`;
}
