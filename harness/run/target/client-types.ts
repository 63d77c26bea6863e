/**
 * The types with which `defineTarget` (define-target.ts) checks an external system's client against the target's
 * workloads. A client has one function per operation. A workload made by `defineWorkload` declares a *signature* for
 * each operation: the `value` that the function receives, and what the function `returns`. For example, with
 * `read: { returns: is.number }`, a client whose `read` returns a boolean does not compile.
 *
 * These types reject only what cannot be right. A result that may fit, such as `unknown` or `Json`, passes here, and is
 * checked at run time (client/results.ts). may-match.ts compares a single function with its signature.
 *
 * Throughout the file, `Declared` is the result of `DeclaredSignatures`, `F` is the name of an operation, and `Client`
 * is the type of the client as the user has written it. A rule that is met evaluates to `unknown`, which adds nothing
 * to an intersection. A rule that is broken evaluates to the expected type, so that the compiler's error shows it.
 */
import type { Json } from '../../base/json.ts';
import type { TypeOf } from '../../client/signature.ts';
import type { TagsOf } from '../../history/tag.ts';
import type { Perform } from '../../external/clients/client.ts';
import type { MatchesSignature } from './may-match.ts';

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

/** Without a signature, any JSON value may come. Only `cas` (compare and set) is known to take a pair. */
type UndeclaredValue<F> = F extends 'cas' ? readonly [expected: Json, next: Json] : Json;

/**
 * Gives the parameter of each client function its type, so that users need no annotations. A function that annotates
 * its parameter passes here as a `CallableFunction`, and `RequireMatchingTypes` checks it.
 *
 * The intersection has three parts:
 *
 * 1. The declared operations and `cas`, each with its type of value. This part is outside any conditional type,
 *    because the compiler would resolve that before it infers `Connection` from the target's `connect`.
 * 2. All other names, which receive any JSON value.
 * 3. The names of part 1 again, as `unknown`. Its condition is always true. This part only keeps the index signature of
 *    part 2 from also giving its parameter type to the functions of part 1.
 */
export type TypedFunctions<Declared, Connection, Port extends string> = {
  readonly [F in string & (OperationNames<Declared> | 'cas')]?:
    | Perform<DeclaredValue<Declared, F>, Connection, Port>
    | (F extends OperationNames<Declared> ? CallableFunction : never);
} & OtherFunctions<Connection, Port> &
  ([Declared] extends [unknown] ? Partial<Record<OperationNames<Declared> | 'cas', unknown>> : never);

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

export type RequireAllFunctions<Declared, Client> =
  MayHaveAnyFunction<Client> extends true ? unknown : Readonly<Record<OperationNames<Declared>, unknown>>;

/**
 * The rule that each function of a variant's client is a declared operation, or replaces a function of `Client`. Any
 * other function must have an impossible type, whose text then appears in the compiler's error.
 */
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
