/** Checks the JSON that a real node gets from the harness. A schema library would be part of every node's bundle. */
import { type Json, type JsonObject, defined, isJsonObject } from '../base/json.ts';

/** Returns the value, or throws an Error that names the field, the expected value and the actual one. */
type Parser<T> = (value: Json | undefined, field: string) => T;

type Fields<T> = { readonly [Name in keyof Required<T>]: Parser<T[Name]> };

export function mismatch(field: string, expected: string, value: Json | undefined): Error {
  const found = value === undefined ? 'nothing' : JSON.stringify(value);
  return new Error(`${field}: expected ${expected}, found ${found}`);
}

export function matching<T>(expected: string, isValid: (value: unknown) => boolean): Parser<T> {
  return (value, field) => {
    if (!isValid(value)) throw mismatch(field, expected, value);
    return value as T;
  };
}

export const nonEmptyText = matching<string>(
  'a string',
  (value) => typeof value === 'string' && value !== '',
);
export const anyObject = matching<JsonObject>('an object', isJsonObject);

export function number(min = -Infinity, max = Infinity): Parser<number> {
  const expected = `a number${min > -Infinity ? ` from ${min}` : ''}${max < Infinity ? ` to ${max}` : ''}`;
  return matching(
    expected,
    (value) => Number.isFinite(value) && Number(value) >= min && Number(value) <= max,
  );
}

export function textList<T extends string>(choices?: readonly T[]): Parser<T[]> {
  const isValid = (item: T): boolean => choices?.includes(item) ?? typeof item === 'string';
  return matching(
    `a list of ${choices?.join(', ') ?? 'strings'}`,
    (value) => Array.isArray(value) && value.every(isValid),
  );
}

export function optional<T>(parse: Parser<T>): Parser<T | undefined> {
  return (value, field) => (value === undefined ? undefined : parse(value, field));
}

/** Drops unknown fields. With `strict` it refuses them, because a misspelt optional field would silently do nothing. */
export function object<T>(fields: Fields<T>, { strict = false } = {}): Parser<T> {
  const names = Object.keys(fields) as (keyof T & string)[];
  return (value, field) => {
    const given = anyObject(value, field);
    const prefix = field === '' ? '' : `${field}.`;
    const unknown = Object.keys(given).find((name) => !Object.hasOwn(fields, name));
    if (strict && unknown !== undefined)
      throw new Error(`${prefix}${unknown}: expected one of ${names.join(', ')}`);
    const entries = names.map((name) => [name, fields[name](given[name], prefix + name)] as const);
    return defined(Object.fromEntries(entries)) as T;
  };
}
