/** Parses fields of clients' requests. A malformed request gets a refusal that names the field, and has no effect. */
import { canonical, type JsonObject } from '../../harness/base/json.ts';
import { Refusal } from '../../harness/node/program.ts';

export function malformed(field: string, rule: string): Refusal {
  return new Refusal(`bad-request: "${field}" ${rule}`);
}

export function keyOf({ key = null }: JsonObject): string {
  return canonical(key);
}

export function textOf(body: JsonObject, field: string): string {
  const value = body[field];
  if (typeof value === 'string') return value;
  throw malformed(field, 'must be a string');
}

export function numberOf(body: JsonObject, field: string): number {
  const value = body[field];
  if (typeof value === 'number' && value > Number.MAX_SAFE_INTEGER)
    throw malformed(field, 'must be below 2^53');
  if (typeof value === 'number' && value >= 0) return value;
  throw malformed(field, 'must be a non-negative number');
}

export function optionalNumberOf(body: JsonObject, field: string): number | undefined {
  const { [field]: value = null } = body;
  return value === null ? undefined : numberOf(body, field);
}
