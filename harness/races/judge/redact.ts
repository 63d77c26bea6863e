/**
 * Makes the application's rows and error messages safe to show in a finding. Users publish reports, for example in CI.
 * So values under names such as `password` are hidden, words that look like tokens are cut, and long texts are
 * shortened.
 */
import { type Json, type JsonObject, isJsonObject } from '../../base/json.ts';
import { HIDDEN, hidePasswords, hideSecrets, nameField, namesSecret } from '../../base/passwords.ts';
import type { Row } from '../observation/state.ts';
import { WORD, isTime, looksRandom, parseEmbeddedJson } from '../observation/words.ts';

const TEXT_LENGTH_MAX = 200;
/** A random word of this length may be a credential, whatever its column is called. */
const TOKEN_LENGTH_MIN = 20;
/** Enough of a token to tell rows apart. */
const TOKEN_PREFIX_LENGTH = 6;

/** Returns the first line of an error message. */
export function redactMessage(message: string): string {
  const [firstLine] = message.split('\n', 1);
  return redactText(hidePasswords(firstLine));
}

/** @param values some or all columns of the row, from before or after its change. Null gives an empty object. */
export function redactRow(row: Row, values: JsonObject | null): JsonObject {
  if (values === null) return {};
  // A Redis key is a row with the columns `key` and `value`. There, the name of the key tells whether it is a secret.
  const isSecretKey = row.kind === 'key' && namesSecret(row.table);
  const redactCell = (column: string, value: Json): Json => {
    if (isSecretKey && column === 'key') return row.table;
    if (isSecretKey && column === 'value') return HIDDEN;
    return redactValue(nameField(values, column), value);
  };
  return Object.fromEntries(
    Object.entries(values).map(([column, value]) => [column, redactCell(column, value)]),
  );
}

function redactValue(name: string, value: Json): Json {
  // `hideSecrets` recognises secrets by the names of properties, and keeps the shape of its argument.
  const withoutSecrets = (hideSecrets({ [name]: parseEmbeddedJson(value) }) as JsonObject)[name];
  if (typeof withoutSecrets === 'string') return redactText(withoutSecrets);
  const isNested = isJsonObject(withoutSecrets) || Array.isArray(withoutSecrets);
  // A nested value is parsed again after the cuts. If it was shortened, it is invalid JSON, and stays a text.
  return isNested ? parseEmbeddedJson(redactText(JSON.stringify(withoutSecrets))) : withoutSecrets;
}

function redactText(text: string): string {
  return shorten(cutTokens(text), TEXT_LENGTH_MAX);
}

/** Replaces each long random word by its beginning, such as `9f86d0…`. */
export function cutTokens(text: string): string {
  return text.replaceAll(WORD, (word) => {
    const isToken = word.length >= TOKEN_LENGTH_MIN && looksRandom(word) && !isTime(word);
    return isToken ? `${word.slice(0, TOKEN_PREFIX_LENGTH)}…` : word;
  });
}

export function shorten(text: string, lengthMax: number): string {
  // The cut may split a surrogate pair, which `toWellFormed` repairs.
  return text.length > lengthMax ? `${text.slice(0, lengthMax - 1).toWellFormed()}…` : text;
}
