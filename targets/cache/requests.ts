/** Parses the requests of clients. A malformed request gets a refusal that names the field, and has no effect. */
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { malformed } from '../lib/requests.ts';
import { fits, VALUE_BYTES_MAX } from '../lib/sizes.ts';
import type { Row, Update } from './messages.ts';

/** The key as canonical JSON. Keys can be any JSON. */
export function nameOf(body: JsonObject): string {
  return canonical(given(body, 'key'));
}

export function updateOf(body: JsonObject): Update {
  return { name: nameOf(body), value: given(body, 'value') };
}

export function tokenOf(body: JsonObject): string {
  const token = given(body, 'token');
  if (typeof token !== 'string') throw malformed('token', 'must be a string');
  return token;
}

/** A row as the store has returned it. */
export function rowOf(body: JsonObject): Row {
  const row = given(body, 'row');
  if (isJsonObject(row) && 'value' in row && Number.isSafeInteger(row.version) && Number(row.version) >= 0) {
    if (!fits(row.value))
      throw malformed('row', `must have a "value" of at most ${VALUE_BYTES_MAX} bytes as JSON`);
    return { value: row.value, version: Number(row.version) };
  }
  throw malformed('row', 'must have a "value" and a "version", as the store returned them');
}

function given(body: JsonObject, field: string): Json {
  const { [field]: value } = body as Readonly<Record<string, Json | undefined>>;
  if (value === undefined) throw malformed(field, 'is missing');
  return value;
}
