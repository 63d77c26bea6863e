/**
 * The contract of faults. A family (partition, kill, pause, …) plans faults from the seed. When the time of a fault
 * comes, the family aims it at the cluster in its present state. A fault is then injected, confirmed by a probe, and
 * healed without disturbing any other.
 */
import { type Json, type JsonObject, isJsonObject } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import type { Random } from '../base/random.ts';
import { type Abilities, type Ability, type Way, listAbilities } from './abilities.ts';
import type { Cluster } from './cluster.ts';
import type { FaultLedger } from './ledger.ts';

export type { FaultLedger };

/** A fault as generated from the seed, independent of any cluster. The history records it as the operation's value. */
export interface FaultPlan {
  readonly family: string;
  /** A kind of the family: `halves`, `one`, `leader`, … */
  readonly kind: string;
  readonly parameters: Json;
}

/** The result of probing a fault from the nodes' side. */
export interface Confirmation {
  readonly confirmed: boolean;
  /**
   * Set if no node could observe the fault. For example, other faults have stopped both ends of a cut link, or the node
   * never reached its crash point. A masked fault counts neither as confirmed nor as an error.
   */
  readonly masked?: true;
  /** For people: "6 of 6 cut links silent". */
  readonly evidence: string;
}

/** What a fault does, as data. Reports use it to rank the suspects of a failure and to draw them. */
export interface FaultEffect {
  /** Some nodes are killed or paused. */
  readonly stops?: boolean;
  /** What stops them, if the fault does nothing else. */
  readonly by?: 'kill' | 'pause' | 'power loss';
  /** The state of each of the fault's nodes, in words that continue "n1 was": `killed`, `slow by 40 ms`. */
  readonly state?: string;
  /** The cut links divide the nodes into these groups. */
  readonly sides?: readonly (readonly NodeId[])[];
  /** The cut links, if they do not divide the nodes into groups: `n1↮n2` both ways, `n1↛n2` one way. */
  readonly links?: readonly string[];
  /** The cut comes and goes. */
  readonly flaps?: boolean;
}

/** A fault that is aimed at certain nodes. */
export interface Fault {
  /** For people: "n1 n2 | n3 n4 n5 cut both ways". */
  readonly description: string;
  readonly nodes: readonly NodeId[];
  /** Without it, reports guess the effect from the description. */
  readonly effect?: FaultEffect;
  /** The plan with the names of the nodes, if `aim` has chosen them. `faults.json` records it for replays. */
  readonly named?: FaultPlan;
  /**
   * Errors that this fault is expected to cause. Its nodes may log them and exit without violating a claim. Each is a
   * substring of the log entry, such as the code of a system error. An empty string matches any error.
   */
  readonly errors?: readonly string[];
  /** Groups of nodes that cannot reach each other while the fault is active. */
  readonly sides?: readonly (readonly NodeId[])[];
  /**
   * If this rejects, the fault may be partly active and must be healed as well. Reports say that the fault holds from
   * the last call of `holds`, or else from when this resolves.
   */
  inject(holds?: () => void): Promise<void>;
  /** Probes whether the fault has its effect. */
  confirm(): Promise<Confirmation>;
  /**
   * Present if the fault occurs at a time that the nodes choose. The nemesis then does not wait for `confirm`, and
   * calls this before it heals. It returns what the probes have seen, and which nodes were affected. Its `errors`
   * replace those of the fault.
   */
  conclude?(): Promise<Confirmation & Partial<Pick<Fault, 'nodes' | 'errors'>>>;
  /** Whether other faults could keep this one from healing now. The nemesis then heals it after the last of them. */
  needsCalm?(): boolean;
  /** Ends the fault and probes that it has ended. Can be repeated if it rejects. */
  heal(): Promise<Confirmation>;
}

export const NO_LEADER = 'no node says that it leads';

/** Splits `loss@leader` into the kind and the nodes to aim at. */
export function splitKind(text: string): { readonly kind: string; readonly aim?: string } {
  const [kind, aim] = text.split('@', 2) as [string, string?];
  return aim === undefined ? { kind } : { kind, aim };
}

/** The node spec of a fault whose family can be aimed. Such a family keeps it as `aim` among its parameters. */
export function plannedAim({ parameters }: FaultPlan): string | undefined {
  return isJsonObject(parameters) && typeof parameters['aim'] === 'string' ? parameters['aim'] : undefined;
}

type FamilyNeeds = Pick<FaultFamily, 'needs' | 'explicit'>;

export function requiredAbilities({ needs, explicit }: FamilyNeeds, kind: string): readonly Ability[] {
  if (isList(needs)) return needs;
  return needs[splitKind(kind).kind] ?? explicit?.needs ?? [];
}

/** Why the cluster cannot inject this kind into its system, if it cannot. */
export function findLack(family: FamilyNeeds, kind: string, lacks: Cluster['lacks']): string | undefined {
  const reasons = requiredAbilities(family, kind).map((ability) => lacks?.[ability]);
  return reasons.find(Boolean);
}

/** How a runtime provides a kind of fault: emulated if any needed ability is, undefined if one is missing. */
export function findInjectionMethod(
  family: FamilyNeeds,
  kind: string,
  abilities: Abilities,
): Way | undefined {
  const ways: Way[] = [];
  for (const ability of requiredAbilities(family, kind)) {
    const way = abilities.get(ability);
    if (way === undefined) return undefined;
    ways.push(way);
  }
  const how = [...new Set(ways.map((way) => way.how))].join('; ') || 'by the harness itself';
  return { means: ways.some(({ means }) => means === 'emulated') ? 'emulated' : 'native', how };
}

/** The kinds that are picked on a runtime with these abilities, unless the user names some. */
export function supportedKinds(family: FaultFamily, abilities: Abilities): string[] {
  return Object.keys(family.kinds)
    .filter((kind) => family.onRequest?.(abilities).includes(kind) !== true)
    .filter((kind) => requiredAbilities(family, kind).every((ability) => abilities.has(ability)));
}

const LINK_ABILITIES = listAbilities('link');

/** Whether this kind makes no sense for a lone node. */
export function needsPeers(
  family: Pick<FaultFamily, 'needs' | 'explicit' | 'withPeers'>,
  kind: string,
): boolean {
  if (family.withPeers?.includes(splitKind(kind).kind) === true) return true;
  return requiredAbilities(family, kind).some((ability) => LINK_ABILITIES.includes(ability));
}

function isList(needs: FaultFamily['needs']): needs is readonly Ability[] {
  return Array.isArray(needs);
}

/** Parses the nodes that a user aims a fault at: the node specs of nemesis/common/aim.ts. */
export interface Aiming {
  /** For people: `one, minority, leader, or nodes by name as n1-n3`. */
  readonly form: string;
  /** Describes what is wrong with the text. Undefined if it is valid for these nodes. */
  problem(text: string, nodes: readonly NodeId[]): string | undefined;
}

/** A fault type, such as `partition`, with its kinds. */
export interface FaultFamily {
  /** The name that `--nemesis` takes. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /** The kinds that `--nemesis name:kind+kind` takes, each with a short description. */
  readonly kinds: Readonly<Record<string, string>>;
  /** Lets users write parameters in place of a kind's name, such as the sides of a partition in `n1-n2/n3-n4-n5`. */
  readonly explicit?: {
    /** The form of the text, for `splitbrain list`: `n1-n2/n3-n4-n5`. */
    readonly form: string;
    /** Describes what is wrong with the text. Undefined if it is a valid kind for these nodes. */
    problem(text: string, nodes: readonly NodeId[]): string | undefined;
    /** Required if the `needs` of the family differ by kind. */
    readonly needs?: readonly Ability[];
  };
  /** Present if users can name the affected nodes after a kind, as in `loss@leader`. */
  readonly aimed?: Aiming;
  /** The abilities that the runtime must have, as one list or as a list for each kind. */
  readonly needs: readonly Ability[] | Readonly<Partial<Record<string, readonly Ability[]>>>;
  /** Optional abilities that the fault type uses. A runtime that has these abilities prepares them before the run. */
  readonly uses?: readonly Ability[];
  /** A feature that the target must have. `calls` means that clients send only through `ClientContext.call`. */
  readonly asks?: 'membership' | 'calls' | 'maintenance';
  /** The kinds that need at least two nodes. You need not list the kinds that need network links. */
  readonly withPeers?: readonly string[];
  /** Default number of spare nodes. */
  readonly spares?: number;
  /**
   * Some kinds are a sequence of steps, such as a rolling restart. This field has the duration of each of these kinds.
   * Other faults would disturb the sequence, so a search also runs these kinds alone. With `Infinity`, one fault lasts
   * for the whole run.
   */
  readonly takesMs?: Readonly<Record<string, number>>;
  /**
   * The shortest and longest duration, for a fault type whose faults must be long. In a test of an application, no
   * other fault is active during such a fault.
   */
  readonly lastsMs?: readonly [least: number, most: number];
  /** The minimum share of a search's runs that use this fault type. Set it if many known bugs need the type. */
  readonly searchShare?: number;
  /**
   * The minimum time between two faults of this type in a search. Set it if the probes take seconds. The nemesis heals
   * one fault at a time, so slow probes would leave no time for other fault types.
   */
  readonly intervalMsMin?: number;
  /** The kinds that are picked twice as often as other kinds. */
  readonly favourites?: readonly string[];
  /** Returns the kinds that are injected only if the user names them, on a runtime with these abilities. */
  readonly onRequest?: (abilities: Abilities) => readonly string[];
  /** Returns further parameters that a fault needs if a schedule has given it these parameters. */
  readonly addedToGiven?: (parameters: JsonObject) => JsonObject;
  /**
   * Validates parameters that a user wrote. Returns a message such as `.nodes.0: expected a string`, or undefined if
   * they are valid. By default, parameters need only have the same form as generated parameters.
   */
  parametersProblem?(kind: string, parameters: Json): string | undefined;
  /** Plans a random fault of this kind. It picks nodes at random unless `aim` is given. It must use only `random`. */
  plan(kind: string, nodes: readonly NodeId[], random: Random, aim?: string): FaultPlan;
  /** Plans a fault that separates exactly these nodes from all other nodes. The progress check uses this fault. */
  takeAway?(nodes: readonly NodeId[], others: readonly NodeId[]): FaultPlan;
  /**
   * Applies the plan to the cluster's present state, and returns the fault without injecting it. If the fault cannot
   * apply, for example because there is no leader, it returns the reason. The fault then counts as skipped.
   */
  aim(plan: FaultPlan, ledger: FaultLedger): Promise<Fault | string>;
}
