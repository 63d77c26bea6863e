/**
 * Checks of incoming messages. A damaged message, or one from another version, must not put a string where a
 * term is expected. A node drops a malformed message, and every protocol here tolerates lost messages.
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';

export type Check = (value: Json | undefined) => boolean;

export const natural: Check = (value) => Number.isSafeInteger(value) && Number(value) >= 0;
export const flag: Check = (value) => typeof value === 'boolean';
export const string: Check = (value) => typeof value === 'string';
export const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);

/** A check for every field of every message type. The compiler keeps this table complete. */
export type FieldChecks<M extends { readonly type: string }> = {
  readonly [T in M as T['type']]: { readonly [F in Exclude<keyof T, 'type'>]: Check };
};

/** Builds the type guard for a union of messages from its table of checks. */
export function messageCheck<M extends { readonly type: string } & Json>(
  fields: FieldChecks<M>,
): (value: Json) => value is M {
  const checks = new Map(
    Object.entries<Readonly<Record<string, Check>>>(fields).map(([type, own]) => [type, Object.entries(own)]),
  );
  return (value): value is M => {
    if (!isJsonObject(value) || typeof value.type !== 'string') return false;
    const own = checks.get(value.type);
    return own !== undefined && own.every(([name, check]) => check(value[name]));
  };
}
