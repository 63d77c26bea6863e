/**
 * Decides at compile time whether a client's function *may* fit the signature of its operation (client-types.ts). That
 * is weaker than assignability: only what can never be right is rejected, and the rest is checked during the run. For
 * an operation that returns a number:
 *
 * - `number`, `number | string`, `Json` and `unknown` pass, because some of their values are numbers;
 * - `boolean`, `string[]` and `void` fail.
 *
 * Each type here evaluates to `true` or `false`. For a union, it may evaluate to both, and its comment says which
 * counts. `unknown extends T` asks whether `T` is `unknown` or `any`, and `[T] extends [never]` whether `T` is empty.
 */
import type { JsonObject } from '../../base/json.ts';

/** `Value` with `Replacement` in place of each number, also inside arrays and tuples. */
type ReplaceNumbers<Value, Replacement> = Value extends number
  ? Replacement
  : Value extends unknown[]
    ? { [Index in keyof Value]: ReplaceNumbers<Value[Index], Replacement> }
    : Value;

/** A union that includes `false` if the function cannot receive `Value`, or cannot return `Expected`. */
export type MatchesSignature<Func, Value, Expected> = Func extends (call: infer Call) => infer Result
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
