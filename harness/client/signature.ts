/**
 * What an operation takes and returns. A shape is both a type for the compiler and a test at run time, so a workload
 * declares it once. Shapes do not use zod, because a target's workloads are bundled into its node program.
 */
import { type Json, isJsonObject } from '../base/json.ts';

/** Describes the type of an operation's argument or result. Create shapes with `is`. */
export interface Shape<T = unknown> {
  /** The type in TypeScript syntax, for error messages. */
  readonly words: string;
  /** Returns whether the value has this type. */
  fits(value: unknown): value is T;
}

export type TypeOf<S> = S extends Shape<infer T> ? T : never;

export interface Signature {
  /** For `splitbrain list`: `{ key, value } sets the value`. */
  readonly does: string;
  /** The value that the client's function gets. Default: null. */
  readonly value?: Shape;
  /** The function's result. Default: no checker reads it. */
  readonly returns?: Shape;
}

/** By the name of the operation. */
export type Signatures = Readonly<Record<string, Signature>>;

function shape<T>(words: string, fits: (value: unknown) => boolean): Shape<T> {
  return { words, fits: (value): value is T => fits(value) };
}

const joinWords = (shapes: readonly Shape[], between: string): string =>
  shapes.map(({ words }) => words).join(between);

/** Inside a list or an object, undefined counts as null, as in the history. */
const fitsAsJson = (part: Shape, value: unknown): boolean => part.fits(value ?? null);

/** A Map, a Set and a Buffer do not survive as JSON. */
const hasFields = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isJsonObject(value) && !(Symbol.iterator in value);

/**
 * Builds the types of operations' arguments and results for `defineWorkload`.
 *
 * @example is.either(is.list(is.number), is.null)
 */
export const is = {
  number: shape<number>('number', (value) => typeof value === 'number'),
  string: shape<string>('string', (value) => typeof value === 'string'),
  boolean: shape<boolean>('boolean', (value) => typeof value === 'boolean'),
  null: shape<null>('null', (value) => value === null),
  json: shape<Json>('Json', (value) => value !== undefined),
  /** As a result: the function may return nothing, and throw a `Refusal` in place of returning false. */
  nothing: shape<undefined>('undefined', (value) => value === undefined),
  exactly: <const Text extends string>(text: Text): Shape<Text> =>
    shape(`'${text}'`, (value) => value === text),
  either: <Choices extends Shape[]>(...choices: Choices): Shape<TypeOf<Choices[number]>> =>
    shape(joinWords(choices, ' | '), (value) => choices.some((choice) => choice.fits(value))),
  list: <Item>(item: Shape<Item>): Shape<Item[]> =>
    shape(
      /^\w+$/.test(item.words) ? `${item.words}[]` : `(${item.words})[]`,
      (value) => Array.isArray(value) && value.every((element) => fitsAsJson(item, element)),
    ),
  tuple: <Items extends Shape[]>(...items: Items): Shape<{ [At in keyof Items]: TypeOf<Items[At]> }> =>
    shape(
      `[${joinWords(items, ', ')}]`,
      (value) =>
        Array.isArray(value) &&
        value.length === items.length &&
        items.every((item, at) => fitsAsJson(item, value[at])),
    ),
  /** An object with at least these fields. */
  object: <Fields extends Record<string, Shape>>(
    fields: Fields,
  ): Shape<{ [Name in keyof Fields]: TypeOf<Fields[Name]> }> => {
    const entries = Object.entries(fields);
    return shape(
      `{ ${entries.map(([name, { words }]) => `${name}: ${words}`).join(', ')} }`,
      (value) => hasFields(value) && entries.every(([name, field]) => fitsAsJson(field, value[name])),
    );
  },
  /** An object with any names. */
  record: <Item>(item: Shape<Item>): Shape<Record<string, Item>> =>
    shape(
      `Record<string, ${item.words}>`,
      (value) => hasFields(value) && Object.values(value).every((element) => fitsAsJson(item, element)),
    ),
};
