/**
 * `defineTarget`, with which users write a target (target.ts). Most of this file is the type of its parameter, which
 * lets the compiler check the target against its own workloads. That type is an intersection of three parts:
 *
 * - `FieldsWithNames` infers the workloads and checkers, and checks the names of checkers and faults (names.ts). For
 *   example, it rejects a claim with `checker: 'linearisable'`.
 * - `RemainingFields` has all other fields, and types the parameters of the client's functions.
 * - `RequireMatchingTypes` checks what those functions return (client-types.ts).
 *
 * At run time, `defineTarget` only completes the target of an external system (external-target.ts).
 */
import type { ClientFactory } from '../../client/client.ts';
import type { Driver } from '../../external/clients/client.ts';
import type { DataInvariant } from '../../invariants/external/invariant.ts';
import type { System } from '../../external/system.ts';
import type { Checker } from '../../history/checker.ts';
import type { TagsOf } from '../../history/tag.ts';
import type { Claim } from './claim.ts';
import type {
  RequireAllFunctions,
  DeclaredSignatures,
  RequireMatchingTypes,
  RejectUnknownFunctions,
  TypedFunctions,
} from './client-types.ts';
import type { CheckedName, CheckedFaults, StandardCheckerName } from './names.ts';
import type { DefinedTarget, Invariant, Variant } from './target.ts';
import type { Workload } from './workload.ts';
import { type OutsideTarget, completeExternal } from './external-target.ts';

/**
 * The names of the checkers in a list, or `string` if the compiler does not know them all. A *tag* (history/tag.ts)
 * records names in a type, and `TagsOf` gives `string` for a type without a tag. The list itself has a tag if
 * `defineWorkload` has made it. `Checkers extends unknown` treats each list of a union separately.
 */
type CheckerNames<Checkers extends readonly Checker[]> = Checkers extends unknown
  ? string extends TagsOf<Checkers>
    ? NamesOfEachChecker<Checkers>
    : TagsOf<Checkers>
  : never;

/** The tags of the checkers in a tuple. An array, whose `length` is any number, may hold any checker. */
type NamesOfEachChecker<Checkers extends readonly Checker[]> = number extends Checkers['length']
  ? string
  : TagsOf<Checkers[number]['name']>;

/** `Module` is the type of the field `nodeModule`. It stays `never` for an external system, which lacks that field. */
type IfNodeProgram<Module, Then, Else> = [Module] extends [never] ? Else : Then;

/**
 * Checks that `Given` names one of the target's checkers. Any name passes if the workloads are not a tuple. A node
 * program can also fail as `run-away`, if it never stops computing.
 */
type CheckedCheckerName<
  Given extends string,
  Workloads extends readonly Workload[],
  Checkers extends readonly Checker[],
  Module,
> = CheckedName<
  Given,
  number extends Workloads['length']
    ? string
    : | CheckerNames<Workloads[number]['checkers'] | Checkers>
      | StandardCheckerName
      | IfNodeProgram<Module, 'run-away', never>
>;

/** The fields that define or use the names of checkers and faults. They are the same for both kinds of target. */
interface FieldsWithNames<Workloads, Checkers, CheckerName, Family, Nemesis> {
  // `Workload[]` rejects a misspelt field of a workload. `[]` makes the compiler infer a tuple even after a spread.
  readonly workloads?: (Workloads & readonly Workload[]) | readonly [];
  readonly checkers?: Checkers;
  readonly claims?: readonly Claim<CheckerName, Family>[];
  readonly nemesis?: Nemesis;
  // Only `caughtBy` is checked here. A variant's other fields are merely allowed, and `RemainingFields` types them.
  readonly variants?: Readonly<
    Record<
      string,
      Partial<Record<keyof Variant | keyof Driver, unknown>> & { readonly caughtBy?: CheckerName }
    >
  >;
}

type WithoutNameFields<Fields> = Omit<
  Fields,
  keyof FieldsWithNames<unknown, unknown, unknown, unknown, unknown>
>;

/**
 * The type of a field `client`: a factory, or one function per operation. `Declared` has the workloads' signatures,
 * `Given` is inferred from the functions as they are written, and `Rule` is a check of their names (client-types.ts).
 */
type ClientField<Declared, Given, Rule, Connection, Port extends string> =
  | ClientFactory
  | (Given & TypedFunctions<Declared, Connection, Port> & NoInfer<Rule>);

/**
 * The fields besides `FieldsWithNames`, as a union of an external system and a node program. Overloads would be
 * simpler, but the compiler reports an error in an overloaded call far from the wrong field. `defineTarget` explains
 * the type parameters.
 */
type RemainingFields<
  Declared,
  Client,
  VariantClients,
  Connection,
  Port extends string,
  Module,
  CheckerName,
> = (
  | (Omit<WithoutNameFields<OutsideTarget<Connection, Port>>, 'client' | 'invariants'> & {
      readonly client?: ClientField<
        Declared,
        Client,
        RequireAllFunctions<Declared, Client>,
        Connection,
        Port
      >;
    })
  | (Omit<WithoutNameFields<DefinedTarget>, 'invariants'> & {
      readonly nodeModule: Module;
      // A node program must have these two fields. `FieldsWithNames` has their types.
      readonly claims: unknown;
      readonly workloads: unknown;
    })
) & {
  // Inside the union above, the parameters of an invariant's function would get no types.
  readonly invariants?: Readonly<Record<string, IfNodeProgram<Module, Invariant, DataInvariant>>>;
  // A node program's variant must have the three fields of the `Pick`. An external system's variant needs none.
  readonly variants?: {
    readonly [Name in keyof VariantClients]: Driver<Connection, Port> &
      IfNodeProgram<Module, Pick<Variant, 'nodeModule' | 'mistake' | 'caughtBy'>, unknown> & {
        readonly mistake?: string;
        readonly caughtBy?: CheckerName;
        readonly system?: System<Port>;
        readonly client?: ClientField<
          Declared,
          VariantClients[Name],
          RejectUnknownFunctions<Declared, Client, VariantClients[Name]>,
          Connection,
          Port
        >;
      };
  };
};

/**
 * Defines a target, and type-checks it against the operations and checkers of its workloads. Use it for the default
 * export of the target's module.
 * @example
 * export default defineTarget({
 *   name: 'store',
 *   system: compose('compose.yaml', { ports: { http: 8080 } }),
 *   client: {
 *     read: ({ get, key }) => get<number | null>('http', `/keys/${key}`),
 *     write: async ({ put, key, value }) => void (await put('http', `/keys/${key}`, value)),
 *   },
 *   workloads: [readWrite],
 *   claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill'] }],
 * });
 */
export function defineTarget<
  // All type parameters are inferred. `Connection` is what `connect` returns, and `Port` has the system's port names.
  Connection,
  Port extends string,
  const Workloads extends readonly Workload[] = readonly Workload[],
  const Checkers extends readonly Checker[] = [],
  // The type of the client as it is written, and the types of the variants' clients by the variants' names.
  Client = Record<string, unknown>,
  VariantClients = Record<string, Record<string, unknown>>,
  // The literal names that the user has written in `claims`, `caughtBy` and `nemesis`.
  CheckerName extends string = string,
  Family extends string = string,
  Nemesis extends string = string,
  Module extends string = never,
>(
  target: FieldsWithNames<
    Workloads,
    Checkers,
    CheckedCheckerName<CheckerName, Workloads, Checkers, Module>,
    // Only a node program may have fault types of its own. The outer condition changes no result, but without it,
    // TypeScript 7 infers no names from the list in a claim.
    string extends Family ? Family : CheckedFaults<Family, IfNodeProgram<Module, true, false>>,
    CheckedFaults<Nemesis>
  > &
    RemainingFields<
      DeclaredSignatures<Workloads>,
      Client,
      VariantClients,
      Connection,
      Port,
      Module,
      CheckedCheckerName<CheckerName, Workloads, Checkers, Module>
    > &
    NoInfer<RequireMatchingTypes<DeclaredSignatures<Workloads>, Client, VariantClients>>,
): DefinedTarget {
  // The parameter's type only serves the compiler's checks. load-target.ts validates the value.
  const given: object = target;
  return (target.system === undefined ? given : completeExternal(given as OutsideTarget)) as DefinedTarget;
}
