/** Parses the requests of clients. A malformed request gets a refusal that names the field, and has no effect. */
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { malformed } from '../lib/requests.ts';
import { fits, VALUE_BYTES_MAX } from '../lib/sizes.ts';
import type { Row, Update } from './messages.ts';

/** The key as canonical JSON. Keys can be any JSON. */
export function parseKey(body: JsonObject): string {
  return canonical(requiredField(body, 'key'));
}

export function parseUpdate(body: JsonObject): Update {
  return { name: parseKey(body), value: requiredField(body, 'value') };
}

export function parseToken(body: JsonObject): string {
  const token = requiredField(body, 'token');
  if (typeof token !== 'string') throw malformed('token', 'must be a string');
  return token;
}

export function parseRow(body: JsonObject): Row {
  const row = requiredField(body, 'row');
  if (isJsonObject(row) && 'value' in row && Number.isSafeInteger(row.version) && Number(row.version) >= 0) {
    if (!fits(row.value))
      throw malformed('row', `must have a "value" of at most ${VALUE_BYTES_MAX} bytes as JSON`);
    return { value: row.value, version: Number(row.version) };
  }
  throw malformed('row', 'must have a "value" and a "version", as the store returned them');
}

function requiredField(body: JsonObject, field: string): Json {
  const { [field]: value } = body as Readonly<Record<string, Json | undefined>>;
  if (value === undefined) throw malformed(field, 'is missing');
  return value;
}
