/**
 * Maelstrom's messages: one JSON object on each line. JavaScript would round a 64-bit integer and turn 1.0 into 1,
 * which programs in other languages notice. So such numbers keep their text on their way through the harness.
 */
import { isJsonObject, type Json, type JsonObject } from '../../base/json.ts';

export interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: JsonObject;
}

/** Exact JSON numbers: Node.js supports them since version 21, but TypeScript's library lacks the types. */
const ExactJson = JSON as unknown as {
  parse(text: string, revive: (name: string, value: unknown, at: { source: string }) => unknown): unknown;
  rawJSON(text: string): unknown;
  isRawJSON(value: unknown): boolean;
};

/** Finds numbers that `JSON.parse` might change. Lines without any take the fast path. */
const DELICATE_NUMBER = /\d{16}|\d[.eE]/;
const SHOWN_LENGTH_MAX = 200;

function parseNumbers(text: string, convert: (value: number, source: string) => unknown): unknown {
  if (!DELICATE_NUMBER.test(text)) return JSON.parse(text);
  return ExactJson.parse(text, (_, value, { source }) =>
    typeof value === 'number' ? convert(value, source) : value,
  );
}

/** The message, or what is wrong with the line. */
export function parseMessage(line: string): Message | string {
  let parsed: unknown;
  try {
    parsed = parseNumbers(line, (value, source) =>
      String(value) === source ? value : ExactJson.rawJSON(source),
    );
  } catch {
    return line.trimStart().startsWith('{')
      ? 'standard output needs one whole JSON object on each line, from one thread at a time'
      : 'standard output is for messages only; print other text to standard error';
  }
  const { src, dest, body }: Partial<JsonObject> = isJsonObject(parsed) ? parsed : {};
  if (typeof src === 'string' && typeof dest === 'string' && isJsonObject(body)) return { src, dest, body };
  return 'a message needs the strings "src" and "dest", and the object "body"';
}

/** The body as plain JSON, for a history. An integer beyond 53 bits becomes the text of its digits. */
export function plainBody({ body }: Message): JsonObject {
  return parseNumbers(JSON.stringify(body), (value, source) =>
    Number.isSafeInteger(value) || /[.eE]/.test(source) ? value : source,
  ) as JsonObject;
}

/** A value as Clojure prints it, which is how Maelstrom's error texts show it. */
export function inClojure(value: Json): string {
  if (value === null) return 'nil';
  if (typeof value !== 'object' || ExactJson.isRawJSON(value)) return JSON.stringify(value);
  if (!isJsonObject(value)) return `[${value.map(inClojure).join(' ')}]`;
  const fields = Object.entries(value).map(([name, field]) => `${inClojure(name)} ${inClojure(field)}`);
  return `{${fields.join(', ')}}`;
}

export function excerpt(text: string): string {
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
}

/** The errors after which a request has had no effect. Any other code leaves the outcome unknown. */
export const DEFINITE_ERRORS = {
  'node-not-found': 1,
  'not-supported': 10,
  'temporarily-unavailable': 11,
  'malformed-request': 12,
  abort: 14,
  'key-does-not-exist': 20,
  'key-already-exists': 21,
  'precondition-failed': 22,
  'txn-conflict': 30,
} as const;
