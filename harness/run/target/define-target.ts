/**
 * `defineTarget`: the form in which users write a target. Its types check the client and the claims against the
 * workloads, and an external system gets its defaults here, so that all other code sees one complete target.
 */
import type { ClientFactory } from '../../client/client.ts';
import { forwardToInstance } from '../../external/app/instance-client.ts';
import { type Driver, type Operations, clientOf } from '../../external/clients/client.ts';
import type { DataInvariant } from '../../external/invariants/invariant.ts';
import type { Role, System } from '../../external/system.ts';
import type { Checker } from '../../history/checker.ts';
import type { TagsOf } from '../../history/tag.ts';
import type { Claim } from './claim.ts';
import type { Complete, DeclaredBy, Fits, Replacing, Takes } from './client-types.ts';
import type { Among, Faults, StandardCheckerName } from './names.ts';
import type { DefinedTarget, ExternalTarget, Invariant, OfBothKinds, Target, Variant } from './target.ts';
import type { Workload } from './workload.ts';

interface OutsideParts<Connection, Port extends string> extends Driver<Connection, Port> {
  /** How to start or reach the nodes, for example the result of `service` or `compose`. */
  readonly system: System<Port>;
  /** How clients perform operations: one function per operation name, or a `ClientFactory`. */
  readonly client?: Operations<Connection, Port> | ClientFactory;
}

/** A target for an external system, whose code does not know about splitbrain. */
export interface OutsideTarget<Connection = unknown, Port extends string = string>
  extends OutsideParts<Connection, Port>, Pick<DefinedTarget, OfBothKinds | 'requests' | 'ignore'> {
  /** A one-sentence description of the target. */
  readonly summary?: string;
  /** The number of nodes. Default: 3. A system with `roles`, a Compose file and a running cluster ignore it. */
  readonly nodes?: number;
  /** Conditions on the data in the system's databases, by name. They are checked during the run and at its end. */
  readonly invariants?: Readonly<Record<string, DataInvariant>>;
  /** The properties that the target guarantees. Without claims, every checker must pass under every fault. */
  readonly claims?: readonly Claim[];
  /**
   * Other versions of the target by name, each with a different system or client. A variant's client functions replace
   * the target's functions of the same name. If a variant has a `mistake`, reports say that its bug is deliberate.
   */
  readonly variants?: Readonly<
    Record<string, Partial<OutsideParts<Connection, Port> & Pick<Variant, 'mistake' | 'caughtBy'>>>
  >;
}

/** The names of the checkers in a list, or `string` if the compiler does not know them all. */
type NamesOf<Checkers extends readonly Checker[]> = Checkers extends unknown
  ? string extends TagsOf<Checkers>
    ? number extends Checkers['length']
      ? string
      : TagsOf<Checkers[number]['name']>
    : TagsOf<Checkers>
  : never;

/** The name of one of a target's checkers. A node program can also fail as `run-away`. */
type CheckerOf<
  Given extends string,
  Workloads extends readonly Workload[],
  Checkers extends readonly Checker[],
  Module,
> = Among<
  Given,
  number extends Workloads['length']
    ? string
    : | NamesOf<Workloads[number]['checkers'] | Checkers>
      | StandardCheckerName
      | ([Module] extends [never] ? never : 'run-away')
>;

/** The fields in which both kinds of target name checkers and faults. */
interface Naming<Workloads, Checkers, CheckerName, Family, Nemesis> {
  /** `Workload` refuses a misspelt field. `[]` keeps a list that begins with a spread a tuple. */
  readonly workloads?: (Workloads & readonly Workload[]) | readonly [];
  readonly checkers?: Checkers;
  readonly claims?: readonly Claim<CheckerName, Family>[];
  readonly nemesis?: Nemesis;
  readonly variants?: Readonly<
    Record<
      string,
      Partial<Record<keyof Variant | keyof Driver, unknown>> & { readonly caughtBy?: CheckerName }
    >
  >;
}

type Unnamed<Kind> = Omit<Kind, keyof Naming<0, 0, 0, 0, 0>>;

type ClientFor<Declared, Given, Rule, Connection, Port extends string> =
  | ClientFactory
  | (Given & Takes<Declared, Connection, Port> & NoInfer<Rule>);

/**
 * The other fields of either kind of target. Overloads would be simpler, but the compiler reports a mistake in an
 * overloaded call far from its place. `Client` is the type of the client as it is written, and `Own` has those of the
 * variants by name.
 */
type Parts<Declared, Client, Own, Connection, Port extends string, Module, CheckerName> = (
  | (Omit<Unnamed<OutsideTarget<Connection, Port>>, 'client' | 'invariants'> & {
      readonly client?: ClientFor<Declared, Client, Complete<Declared, Client>, Connection, Port>;
    })
  | (Omit<Unnamed<DefinedTarget>, 'invariants'> & {
      readonly nodeModule: Module;
      readonly claims: unknown;
      readonly workloads: unknown;
    })
) & {
  // In the union above, a function would get the parameters of neither kind.
  readonly invariants?: Readonly<Record<string, [Module] extends [never] ? DataInvariant : Invariant>>;
  readonly variants?: {
    readonly [Name in keyof Own]: Driver<Connection, Port> &
      ([Module] extends [never] ? unknown : Pick<Variant, 'nodeModule' | 'mistake' | 'caughtBy'>) & {
        readonly mistake?: string;
        readonly caughtBy?: CheckerName;
        readonly system?: System<Port>;
        readonly client?: ClientFor<
          Declared,
          Own[Name],
          Replacing<Declared, Client, Own[Name]>,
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
  Connection,
  Port extends string,
  const Workloads extends readonly Workload[] = readonly Workload[],
  const Checkers extends readonly Checker[] = [],
  Client = Record<string, unknown>,
  VariantClients = Record<string, Record<string, unknown>>,
  CheckerName extends string = string,
  Family extends string = string,
  Nemesis extends string = string,
  Module extends string = never,
>(
  target: Naming<
    Workloads,
    Checkers,
    CheckerOf<CheckerName, Workloads, Checkers, Module>,
    // Without this condition, TypeScript 7 infers no names from the list in a claim.
    string extends Family ? Family : Faults<Family, [Module] extends [never] ? false : true>,
    Faults<Nemesis>
  > &
    Parts<
      DeclaredBy<Workloads>,
      Client,
      VariantClients,
      Connection,
      Port,
      Module,
      CheckerOf<CheckerName, Workloads, Checkers, Module>
    > &
    NoInfer<Fits<DeclaredBy<Workloads>, Client, VariantClients>>,
): DefinedTarget {
  const given: object = target;
  return (target.system === undefined ? given : completeExternal(given as OutsideTarget)) as DefinedTarget;
}

export function completeExternal(target: OutsideTarget): ExternalTarget {
  const variants = Object.entries(target.variants ?? {}).map(
    ([name, variant]) => [name, withClient(variant, target)] as const,
  );
  const { count = 3 } = target.system as { count?: number };
  const defaults = { summary: 'an external system', nodes: count, workloads: [], claims: [] };
  return { ...defaults, ...withClient(target, target), variants: Object.fromEntries(variants) };
}

/** The client of an application whose instances perform the operations themselves. The target is not validated yet. */
function findInstanceClient({ system, workloads }: Partial<OutsideTarget>): Operations | undefined {
  const roles = system?.kind === 'roles' ? Object.values<Partial<Role> | undefined>({ ...system.roles }) : [];
  if (!roles.some((role) => role?.start)) return undefined;
  const all = (Array.isArray(workloads) ? workloads : []) as readonly (Partial<Workload> | undefined)[];
  return forwardToInstance(
    all.flatMap((workload) => Object.keys({ ...workload?.operations })),
    all.flatMap((workload) => workload?.background?.detached ?? []),
  );
}

/** A target or one of its variants, with a client in place of its operations. */
function withClient<Own extends Partial<OutsideParts<unknown, string>>>(
  parts: Own,
  target: OutsideTarget,
): Omit<Own, 'client'> & Pick<Target, 'client'> {
  const { client: own, ...rest } = parts;
  // A `start` beside a `client` runs a server, and so does that of a variant.
  const hasServer = target.client !== undefined && findInstanceClient(target) !== undefined;
  const forwarding =
    own === undefined && !hasServer ? findInstanceClient({ ...target, ...parts }) : undefined;
  const client = own ?? forwarding ?? target.client;
  if (typeof client !== 'object') return { ...rest, ...(client && { client }) };
  const inherited = typeof target.client === 'object' ? target.client : {};
  const factory = clientOf({ ...inherited, ...client }, { ...target, ...parts });
  return { ...rest, client: Object.assign(factory, forwarding && { forwards: true }) };
}
