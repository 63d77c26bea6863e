/**
 * The types with which `defineTarget` (define-target.ts) checks an external system's client against the target's
 * workloads. A client has one function per operation. A workload made by `defineWorkload` declares a *signature* for
 * each operation: the `value` that the function receives, and what the function `returns`. For example, with
 * `read: { returns: is.number }`, a client whose `read` returns a boolean does not compile.
 *
 * These types reject only what cannot be right. A result that may fit, such as `unknown` or `Json`, passes here, and is
 * checked at run time (client/results.ts).
 *
 * Throughout the file, `Declared` is the result of `DeclaredSignatures`, `F` is the name of an operation, and `Client`
 * is the type of the client as the user has written it. A rule that is met evaluates to `unknown`, which adds nothing
 * to an intersection. A rule that is broken evaluates to the expected type, so that the compiler's error shows it.
 */
import type { Json, JsonObject } from '../../base/json.ts';
import type { TypeOf } from '../../client/signature.ts';
import type { TagsOf } from '../../history/tag.ts';
import type { Perform } from '../../external/clients/client.ts';

/**
 * A union with one member per workload: an object of its signatures by operation name, or `undefined` if it declares
 * none. It is only `undefined` unless the list is a tuple, because an array's type does not say what it holds.
 */
export type DeclaredSignatures<Workloads extends readonly unknown[]> = number extends Workloads['length']
  ? undefined
  : WorkloadSignatures<Workloads[number]>;

/**
 * `defineWorkload` tags the types of the generator and the checkers (history/tag.ts), and the generator's tag holds the
 * signatures. They apply only while both tags are there, and so not to a copy that replaces either field.
 */
type WorkloadSignatures<Workload> = Workload extends { generator: infer Generator; checkers: infer Checkers }
  ? string extends TagsOf<Generator> | TagsOf<Checkers>
    ? undefined
    : NonNullable<Generator[keyof Generator]>
  : undefined;

/** The names of the operations that any of the workloads declares. */
type OperationNames<Declared> = Declared extends object ? keyof Declared : never;

/** The type that the workloads declare in this field of the signature of `F`, or `Default` where they omit it. */
type SignatureField<Declared, F, Field extends string, Default> = Declared extends object
  ? F extends keyof Declared
    ? Declared[F] extends Record<Field, infer Shape>
      ? TypeOf<Shape>
      : Default
    : never
  : never;

type DeclaredResult<Declared, F> = SignatureField<Declared, F, 'returns', unknown>;

/**
 * The type of the value that the function `F` receives. If any workload has no signatures, the declarations are
 * ignored, because that workload may send other values under the same names.
 */
type DeclaredValue<Declared, F> = F extends (undefined extends Declared ? never : OperationNames<Declared>)
  ? SignatureField<Declared, F, 'value', null>
  : UndeclaredValue<F>;

type UndeclaredValue<F> = F extends 'cas' ? readonly [expected: Json, next: Json] : Json;

/** `Value` with `Replacement` in place of each number, also inside arrays and tuples. */
type ReplaceNumbers<Value, Replacement> = Value extends number
  ? Replacement
  : Value extends unknown[]
    ? { [Index in keyof Value]: ReplaceNumbers<Value[Index], Replacement> }
    : Value;

/**
 * A number that users may cast with `value as string`, as they can the `Json` values of untyped workloads. No value has
 * the union's second type, which only permits that cast. `NoInfer` keeps the compiler from simplifying it away.
 */
type CastableNumber = number | (number & NoInfer<string & { readonly 'is text': never }>);

/**
 * Gives the parameter of each client function its type, so that users need no annotations. A function that annotates
 * its parameter passes here as a `CallableFunction`, and `RequireMatchingTypes` checks it.
 *
 * The compiler resolves a conditional type before it has inferred `Connection` from the target's `connect`, so the
 * functions stand outside of any conditional type. The last part of the intersection only keeps `OtherFunctions` from
 * giving types to the declared names too.
 */
export type TypedFunctions<Declared, Connection, Port extends string> = {
  readonly [F in string & (OperationNames<Declared> | 'cas')]?:
    | Perform<ReplaceNumbers<DeclaredValue<Declared, F>, CastableNumber>, Connection, Port>
    | (F extends OperationNames<Declared> ? CallableFunction : never);
} & OtherFunctions<Connection, Port> &
  ([Declared] extends [unknown] ? Partial<Record<OperationNames<Declared> | 'cas', unknown>> : never);

/** The functions for operations without a signature. They receive any JSON value. */
type OtherFunctions<Connection, Port extends string> = Readonly<
  Record<string, Perform<Json, Connection, Port> | undefined>
>;

/**
 * The rule that no function of the target's client, or of a variant's client, contradicts its signature. The outer
 * condition makes the compiler infer all results first. Otherwise a result's type would depend on its own check.
 *
 * `VariantClients` has the type of each variant's client, by the variant's name.
 */
export type RequireMatchingTypes<Declared, Client, VariantClients> = [
  MismatchedNames<Declared, Client | VariantClients[keyof VariantClients]>,
] extends [never]
  ? unknown
  : {
      readonly client?: ExpectedFunctions<Declared, Client>;
      readonly variants?: {
        readonly [Name in keyof VariantClients]: {
          readonly client?: ExpectedFunctions<Declared, VariantClients[Name]>;
        };
      };
    };

/** The type that each mismatched function should have. An asynchronous function stays asynchronous. */
type ExpectedFunctions<Declared, Client> = {
  readonly [F in MismatchedNames<Declared, Client>]: Client[F & keyof Client] extends (
    call: infer Call,
  ) => infer Result
    ? (
        call: Omit<Call, 'value'> & { value: DeclaredValue<Declared, F> },
      ) => Result extends Promise<unknown>
        ? Promise<DeclaredResult<Declared, F>>
        : DeclaredResult<Declared, F>
    : never;
};

/**
 * The names of the client's functions that contradict their signatures. There are none if a workload has no signatures,
 * or if the client's type does not name its functions. `Client extends unknown` checks each client of a union alone.
 */
type MismatchedNames<Declared, Client> = undefined extends Declared
  ? never
  : Client extends unknown
    ? string extends keyof Client
      ? never
      : {
          [F in keyof Client & OperationNames<Declared>]: false extends MatchesSignature<
            Client[F],
            DeclaredValue<Declared, F>,
            DeclaredResult<Declared, F>
          >
            ? F
            : never;
        }[keyof Client & OperationNames<Declared>]
    : never;

/** A union that includes `false` if the function cannot receive `Value`, or cannot return `Expected`. */
type MatchesSignature<Func, Value, Expected> = Func extends (call: infer Call) => infer Result
  ? MayReceive<Call, Value> | MayReturn<Awaited<Result>, AcceptedResult<Expected>>
  : true;

/** A function may annotate a number as a string, because database drivers convert between the two. */
type MayReceive<Call, Value> = Call extends { value: infer Annotated }
  ? MayBe<Annotated, Value | ReplaceNumbers<Value, number | string>>
  : true;

/**
 * An operation that need not return anything reports a failure by throwing, for example a `Refusal`. So nearly any
 * result means success, such as the response object of a driver.
 */
type AcceptedResult<Expected> = undefined extends Expected ? Expected | number | string | object : Expected;

/**
 * Whether a function with the result type `Actual` may return an `Expected`. A function that only throws (`never`)
 * passes. A function that returns nothing (`void`) passes only if no result is required.
 */
type MayReturn<Actual, Expected> = unknown extends Actual
  ? true
  : [Actual] extends [never]
    ? true
    : [Actual] extends [Void]
      ? undefined extends Expected
        ? true
        : false
      : MayBe<Actual, Expected>;

/** The type `void`, which the linter allows only as a return type. */
type Void = ReturnType<() => void>;

/**
 * Whether some value of the type `Actual` can be an `Expected`. Null and undefined are ignored: most results may be
 * null, so `boolean | null` would otherwise pass for `number | null`.
 */
type MayBe<Actual, Expected, NonNull = Exclude<Actual, null | Void>> = unknown extends Actual
  ? true
  : [NonNull] extends [never]
    ? true
    : true extends Overlaps<NonNull, Expected>
      ? true
      : false;

/**
 * Includes `true` if a member of the union `Actual` has a value in common with `Expected`. `JsonObject` always passes,
 * because the HTTP helpers return that type by default, whatever the response is. An object with `toJSON`, such as a
 * Date, counts as what the history stores for it.
 */
type Overlaps<Actual, Expected> = Actual extends Expected
  ? true
  : Expected extends Actual
    ? true
    : JsonObject extends Actual
      ? true
      : Actual extends { toJSON(): infer Stored }
        ? MayBe<Stored, Expected>
        : ContentsOverlap<Actual, Expected>;

/** Compares two arrays by their items, and two objects by their fields. */
type ContentsOverlap<Actual, Expected> = Expected extends readonly (infer ExpectedItem)[]
  ? Actual extends readonly (infer ActualItem)[]
    ? MayBe<ActualItem, ExpectedItem>
    : false
  : [Actual, Expected] extends [object, object]
    ? FieldsOverlap<Actual, Expected>
    : false;

/** `Actual` must have every field that `Expected` names. An array, a Map or a Set is not an object with fields. */
type FieldsOverlap<Actual, Expected> =
  Actual extends Iterable<unknown>
    ? false
    : (string extends keyof Expected ? never : keyof Expected) extends keyof Actual
      ? MayBe<Actual[keyof Actual & keyof Expected], Expected[keyof Expected]>
      : false;

/** The rule that the target's client has a function for each declared operation. */
export type RequireAllFunctions<Declared, Client> =
  MayHaveAnyFunction<Client> extends true ? unknown : Readonly<Record<OperationNames<Declared>, unknown>>;

/** The rule that each function of a variant's client is a declared operation, or replaces a function of `Client`. */
export type RejectUnknownFunctions<Declared, Client, VariantClient> = true extends
  | MayHaveAnyFunction<Client>
  | MayHaveAnyFunction<VariantClient>
  ? unknown
  : undefined extends Declared
    ? unknown
    : {
        readonly [
          F in Exclude<keyof VariantClient, keyof Client | OperationNames<Declared>>
        ]: 'the name of no operation';
      };

/**
 * Whether the client's type does not list its functions, so that rules about their names cannot apply. A spread of
 * `Operations` (external/clients/client.ts) loses the index signature, but keeps the marker `'is open'`.
 */
type MayHaveAnyFunction<Client> = string extends keyof Client
  ? true
  : 'is open' extends keyof Client
    ? true
    : false;
