/**
 * The type of an outside system's client, as the target's workloads declare it (define-workload.ts). These types refuse
 * only what cannot be right. A result that may fit passes, such as `unknown` or `Json`, and the run checks it.
 */
import type { Json, JsonObject } from '../../base/json.ts';
import type { TypeOf } from '../../client/signature.ts';
import type { TagsOf } from '../../history/tag.ts';
import type { Perform } from '../../external/clients/client.ts';

/** The signatures of each workload, and `undefined` for one without any. Only a list that is written out counts. */
export type DeclaredBy<Workloads extends readonly unknown[]> = number extends Workloads['length']
  ? undefined
  : SignaturesOf<Workloads[number]>;

type SignaturesOf<Workload> = Workload extends { generator: infer Generator; checkers: infer Checkers }
  ? string extends TagsOf<Generator> | TagsOf<Checkers>
    ? undefined
    : NonNullable<Generator[keyof Generator]>
  : undefined;

type NamesIn<Declared> = Declared extends object ? keyof Declared : never;

/** The type of a part of the signatures of `F`, in any of the workloads. */
type PartOf<Declared, F, Part extends string, Default> = Declared extends object
  ? F extends keyof Declared
    ? Declared[F] extends Record<Part, infer Shape>
      ? TypeOf<Shape>
      : Default
    : never
  : never;

type ResultOf<Declared, F> = PartOf<Declared, F, 'returns', unknown>;

/** A workload without signatures may use the same names for other values. */
type ValueOf<Declared, F> = F extends (undefined extends Declared ? never : NamesIn<Declared>)
  ? PartOf<Declared, F, 'value', null>
  : F extends 'cas'
    ? readonly [expected: Json, next: Json]
    : Json;

/** The value with another type for its numbers. */
type With<Value, Numbers> = Value extends number
  ? Numbers
  : Value extends unknown[]
    ? { [At in keyof Value]: With<Value[At], Numbers> }
    : Value;

/**
 * A number that allows `value as string`, as the `Json` of untyped workloads does. No value has the second type.
 * `NoInfer` keeps the compiler from dropping it.
 */
type NumberValue = number | (number & NoInfer<string & { readonly 'is text': never }>);

/**
 * Gives each function the type of its value. A function with a type of its own passes here, and `Fits` checks it. The
 * compiler resolves a conditional type before it has read `connect`, so the functions stand outside of one. The last
 * part only keeps `Others` from giving types to the known names too.
 */
export type Takes<Declared, Connection, Port extends string> = {
  readonly [F in string & (NamesIn<Declared> | 'cas')]?:
    | Perform<With<ValueOf<Declared, F>, NumberValue>, Connection, Port>
    | (F extends NamesIn<Declared> ? CallableFunction : never);
} & Others<Connection, Port> &
  ([Declared] extends [unknown] ? Partial<Record<NamesIn<Declared> | 'cas', unknown>> : never);

type Others<Connection, Port extends string> = Readonly<
  Record<string, Perform<Json, Connection, Port> | undefined>
>;

/**
 * Requires the right type of each function whose value or result can only be wrong. The condition makes the compiler
 * infer all results first. Otherwise a result would depend on its own check.
 */
export type Fits<Declared, Client, Own> = [WrongIn<Declared, Client | Own[keyof Own]>] extends [never]
  ? unknown
  : {
      readonly client?: Mended<Declared, Client>;
      readonly variants?: { readonly [Name in keyof Own]: { readonly client?: Mended<Declared, Own[Name]> } };
    };

type Mended<Declared, Client> = {
  readonly [F in WrongIn<Declared, Client>]: Client[F & keyof Client] extends (
    call: infer Call,
  ) => infer Result
    ? (
        call: Omit<Call, 'value'> & { value: ValueOf<Declared, F> },
      ) => Result extends Promise<unknown> ? Promise<ResultOf<Declared, F>> : ResultOf<Declared, F>
    : never;
};

type WrongIn<Declared, Client> = undefined extends Declared
  ? never
  : Client extends unknown
    ? string extends keyof Client
      ? never
      : {
          [F in keyof Client & NamesIn<Declared>]: false extends IsRight<
            Client[F],
            ValueOf<Declared, F>,
            ResultOf<Declared, F>
          >
            ? F
            : never;
        }[keyof Client & NamesIn<Declared>]
    : never;

/**
 * Includes false if the function cannot take the value, or cannot return the result. It may declare a number as text,
 * because drivers convert it. If it may say no by a `Refusal`, it may say yes by anything.
 */
type IsRight<Code, Value, Wanted> = Code extends (call: infer Call) => infer Result
  ? | (Call extends { value: infer Taken } ? MayBe<Taken, Value | With<Value, number | string>> : true)
    | MayReturn<Awaited<Result>, undefined extends Wanted ? Wanted | number | string | object : Wanted>
  : true;

/** A function that only throws passes. One that never returns anything passes only if nothing is wanted. */
type MayReturn<Given, Wanted> = unknown extends Given
  ? true
  : [Given] extends [never]
    ? true
    : [Given] extends [Nothing]
      ? undefined extends Wanted
        ? true
        : false
      : MayBe<Given, Wanted>;

type Nothing = ReturnType<() => void>;

/** Whether a value of the given type can be of the wanted one. Null tells us nothing: most results may be null. */
type MayBe<Given, Wanted, Telling = Exclude<Given, null | Nothing>> = unknown extends Given
  ? true
  : [Telling] extends [never]
    ? true
    : true extends Overlap<Telling, Wanted>
      ? true
      : false;

/** `JsonObject` is what the HTTP helpers return by default, whatever the answer is. */
type Overlap<Given, Wanted> = Given extends Wanted
  ? true
  : Wanted extends Given
    ? true
    : JsonObject extends Given
      ? true
      : Given extends { toJSON(): infer Stored }
        ? MayBe<Stored, Wanted>
        : PartsOverlap<Given, Wanted>;

type PartsOverlap<Given, Wanted> = Wanted extends readonly (infer Item)[]
  ? Given extends readonly (infer GivenItem)[]
    ? MayBe<GivenItem, Item>
    : false
  : [Given, Wanted] extends [object, object]
    ? Given extends Iterable<unknown>
      ? false
      : (string extends keyof Wanted ? never : keyof Wanted) extends keyof Given
        ? MayBe<Given[keyof Given & keyof Wanted], Wanted[keyof Wanted]>
        : false
    : false;

/** Requires a function for each operation, unless the client's type does not name its functions. */
export type Complete<Declared, Client> =
  IsOpen<Client> extends true ? unknown : Readonly<Record<NamesIn<Declared>, unknown>>;

/** Refuses a function of a variant that replaces nothing. */
export type Replacing<Declared, Client, Own> = true extends IsOpen<Client> | IsOpen<Own>
  ? unknown
  : undefined extends Declared
    ? unknown
    : { readonly [F in Exclude<keyof Own, keyof Client | NamesIn<Declared>>]: 'the name of no operation' };

type IsOpen<Client> = string extends keyof Client ? true : 'is open' extends keyof Client ? true : false;
