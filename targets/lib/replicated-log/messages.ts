/**
 * Checks of incoming messages. A damaged message, or one from another version, must not put a string where a
 * term is expected. A node drops a malformed message, and every protocol here tolerates lost messages.
 *
 * A protocol declares its messages once, as a table of checks by type and field. Their types follow from the table.
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';

export type Check<T extends Json | undefined = Json | undefined> = (value: Json | undefined) => value is T;

export const natural: Check<number> = (value): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;
export const flag: Check<boolean> = (value) => typeof value === 'boolean';
export const string: Check<string> = (value) => typeof value === 'string';

export function optional<T extends Json>(check: Check<T>): Check<T | undefined> {
  return (value) => value === undefined || check(value);
}

export function nullable<T extends Json>(check: Check<T>): Check<T | null> {
  return (value) => value === null || check(value);
}

export function list<T extends Json>(check: Check<T>): Check<readonly T[]> {
  return (value): value is readonly T[] => Array.isArray(value) && value.every(check);
}

type MessageTable = Readonly<Record<string, Readonly<Record<string, Check>>>>;
type Accepted<C> = C extends Check<infer T> ? T : never;
type OptionalKeys<Checks> = {
  [F in keyof Checks]: undefined extends Accepted<Checks[F]> ? F : never;
}[keyof Checks];
type Values<Checks> = { readonly [F in keyof Checks]: Exclude<Accepted<Checks[F]>, undefined> };

export type Fields<Checks> = Omit<Values<Checks>, OptionalKeys<Checks>> & Partial<Values<Checks>>;

export type InferMessage<Table, Type extends keyof Table = keyof Table> = {
  [T in Type]: { readonly type: T } & Fields<Table[T]>;
}[Type];

export function messageCheck<Table extends MessageTable>(table: Table) {
  const checks = new Map(Object.entries(table).map(([type, fields]) => [type, Object.entries(fields)]));
  return (value: unknown): value is InferMessage<Table> => {
    if (!isJsonObject(value) || typeof value.type !== 'string') return false;
    const fieldChecks = checks.get(value.type);
    return fieldChecks !== undefined && fieldChecks.every(([name, check]) => check(value[name]));
  };
}
