/**
 * Parses and validates `--nemesis`. For example, `partition,kill:majority,packets:loss@leader+corrupt` means any
 * partition, kills of a majority, packet loss at the leader, and corrupt packets.
 *
 * A fault that does not exist, or that the runtime or the target does not support, is refused with a UsageError before
 * anything starts. The parameter `where` is the start of that error's message, such as `--nemesis kill`.
 */
import type { Ability } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import {
  needsPeers,
  supportedKinds,
  requiredAbilities,
  splitKind,
  type FaultFamily,
} from '../../cluster/fault.ts';
import { UsageError, didYouMean } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import { listMaintenance, listSettings } from '../../external/operator.ts';
import type { Target } from '../target/target.ts';

/** A family of faults, and the kinds to pick from. A kind may name the nodes to hit, as in `loss@leader`. */
export interface NemesisPart {
  readonly family: FaultFamily;
  readonly kinds: readonly string[];
}

export function filterKinds(
  parts: readonly NemesisPart[],
  isWanted: (family: FaultFamily, kind: string, kindIndex: number) => boolean,
): NemesisPart[] {
  return parts.flatMap(({ family, kinds }) => {
    const wanted = kinds.filter((kind, index) => isWanted(family, kind, index));
    return wanted.length === 0 ? [] : { family, kinds: wanted };
  });
}

export interface FaultEnvironment {
  readonly families: readonly FaultFamily[];
  readonly runtime: Pick<Runtime, 'name' | 'abilities' | 'lacks'>;
  readonly nodes: readonly NodeId[];
  /** If absent, the target's restrictions on faults are not checked. */
  readonly target?: Pick<Target, 'name' | 'membership' | 'system'>;
  /** False if no node can say that it leads. A family then gets no kind that aims at the leader, unless it is named. */
  readonly hasLeader?: boolean;
}

export function findFamily(
  where: string,
  name: string,
  { families }: Pick<FaultEnvironment, 'families'>,
): FaultFamily {
  const family = families.find((candidate) => candidate.name === name);
  if (family !== undefined) return family;
  const names = families.map((known) => known.name);
  throw new UsageError(
    `${where}: there is no fault "${name}"${didYouMean(name, names)}; expected one of ${names.join(', ')}, or none`,
  );
}

/** Throws a UsageError if the family does not have the kind in `text`, or cannot aim at the nodes after its `@`. */
export function requireKind(
  where: string,
  family: FaultFamily,
  text: string,
  { nodes }: Pick<FaultEnvironment, 'nodes'>,
): void {
  const { kind, aim } = splitKind(text);
  if (!Object.hasOwn(family.kinds, kind)) {
    // Some families also accept an *explicit* kind, which spells out the fault, such as the sides of a partition.
    const problem =
      family.explicit === undefined
        ? `${family.name} has no kind "${kind}"`
        : family.explicit.problem(kind, nodes);
    const hint = didYouMean(kind, Object.keys(family.kinds));
    if (problem !== undefined) throw new UsageError(`${where}: ${problem}${hint}; ${describeKinds(family)}`);
  }
  if (aim === undefined) return;
  if (family.aimed === undefined)
    throw new UsageError(`${where}: ${family.name} chooses its nodes itself; remove "@${aim}"`);
  const problem = family.aimed.problem(aim, nodes);
  if (problem !== undefined)
    throw new UsageError(`${where}: ${problem}; "@" must be followed by one of ${family.aimed.form}`);
}

function describeKinds({ kinds, explicit, aimed }: FaultFamily): string {
  const explicitHint = explicit === undefined ? '' : `, or explicitly ${explicit.form}`;
  const aimHint =
    aimed === undefined ? '' : `; add @ to choose the nodes, as in ${Object.keys(kinds)[0] ?? 'x'}@leader`;
  return `kinds are ${Object.keys(kinds).join(', ')}${explicitHint}${aimHint}`;
}

export function listUsableFamilies(
  families: readonly FaultFamily[],
  { abilities }: Pick<Runtime, 'abilities'>,
  target?: Pick<Target, 'membership' | 'system'>,
): FaultFamily[] {
  return families
    .filter((family) => supportedKinds(family, abilities).length > 0)
    .filter((family) => target === undefined || findTargetObstacle(family, target) === undefined);
}

/** Why the target cannot get faults of this family on any runtime, as words that follow its name, or undefined. */
function findTargetObstacle(
  family: FaultFamily,
  { membership, system }: Pick<Target, 'membership' | 'system'>,
  kind?: string,
): string | undefined {
  if (system !== undefined) return findSystemObstacle(family, system, kind);
  // A target without a `system` is a node program.
  if (family.asks === 'membership' && membership === undefined)
    return 'does not define how to add and remove nodes (`membership` in its defineTarget)';
  return undefined;
}

/** Like `findTargetObstacle`, for an external system. `asks` names what the family needs the target to provide. */
function findSystemObstacle(
  { asks, kinds }: FaultFamily,
  system: NonNullable<Target['system']>,
  kind: string | undefined,
): string | undefined {
  if (asks === 'membership' && !listSettings(system).some(({ members }) => members))
    return 'does not define how to add and remove nodes (`members` in its service)';
  if (asks === 'maintenance') {
    const actions = listMaintenance(system);
    if (actions.length === 0) return 'has no maintenance actions (`maintenance` in its system)';
    // A kind is either one of the family's own kinds, or the name of one of the system's actions.
    const isUnknownAction = kind !== undefined && !Object.hasOwn(kinds, kind) && !actions.includes(kind);
    if (isUnknownAction)
      return `has no maintenance action "${kind}"${didYouMean(kind, actions)}; it has ${actions.join(', ')}`;
  }
  if (asks === 'calls' && system.kind !== 'maelstrom')
    return 'has clients that open their own connections, which splitbrain cannot cut';
  return undefined;
}

/** Throws a UsageError that lists the alternatives if the runtime or the target does not support this kind. */
export function requireSupported(
  where: string,
  family: FaultFamily,
  kind: string,
  environment: FaultEnvironment,
): void {
  const { runtime, families, target } = environment;
  const obstacle = target && findTargetObstacle(family, target, splitKind(kind).kind);
  if (obstacle !== undefined) throw new UsageError(`${where}: ${target?.name ?? ''} ${obstacle}`);
  const lack = describeLack(family, kind, environment);
  if (lack === undefined) return;
  const otherKinds = supportedKinds(family, runtime.abilities).map((other) => `${family.name}:${other}`);
  const usableNames = listUsableFamilies(families, runtime, target).map(({ name }) => name);
  const otherFamilies = usableNames.filter((name) => name !== family.name);
  const alternatives = [...otherKinds, ...otherFamilies].join(', ') || 'no fault at all';
  const place = target === undefined ? 'here' : `to ${target.name}`;
  throw new UsageError(
    `${where}: the ${runtime.name} runtime cannot inject this fault ${place} (it lacks: ${lack}); ` +
      `it supports ${alternatives}`,
  );
}

/** The abilities that the runtime lacks for this kind, with their remedies. Undefined if it lacks none. */
function describeLack(family: FaultFamily, kind: string, { runtime }: FaultEnvironment): string | undefined {
  const missing = requiredAbilities(family, kind).filter((ability) => !runtime.abilities.has(ability));
  const hints = new Set(missing.flatMap((ability) => runtime.lacks?.[ability] ?? []));
  return missing.length === 0 ? undefined : [missing.join(', '), ...hints].join('; ');
}

/** Why no fault of this family can take effect in this environment. Undefined if some can. */
export function explainImpossible(family: FaultFamily, environment: FaultEnvironment): string | undefined {
  const { runtime, target, nodes } = environment;
  const obstacle = target && findTargetObstacle(family, target);
  if (obstacle !== undefined) return `the target ${obstacle}`;
  const kinds = supportedKinds(family, runtime.abilities);
  if (kinds.length === 0)
    return `the ${runtime.name} runtime lacks: ${describeLack(family, Object.keys(family.kinds)[0], environment)}`;
  if (listUsefulKinds(family, environment).length > 0) return undefined;
  const lacksPeers = nodes.length === 1 && kinds.some((kind) => needsPeers(family, kind));
  return lacksPeers ? 'it needs more than one node' : 'it aims at a leader, and the system has no `leads`';
}

/** The supported kinds, without those that would be skipped for lack of a second node or of a leader. */
export function listUsefulKinds(family: FaultFamily, environment: FaultEnvironment): string[] {
  const { nodes, runtime, hasLeader = true } = environment;
  return supportedKinds(family, runtime.abilities)
    .filter((kind) => nodes.length > 1 || !needsPeers(family, kind))
    .filter((kind) => hasLeader || !needsLeader(family, kind));
}

/** The names of the families in a `--nemesis` text, without validation: `kill:one,pause` gives `kill` and `pause`. */
export function listFamilyNames(text: string): string[] {
  if (text === 'none' || text === '') return [];
  return text.split(',').map((part) => part.split(':', 1)[0] ?? '');
}

/** `none` gives no part. An empty text is refused, so that an unset shell variable cannot pass without faults. */
export function parseNemesis(text: string, environment: FaultEnvironment): NemesisPart[] {
  if (text === 'none') return [];
  if (text.trim() === '')
    throw new UsageError('--nemesis: expected fault types, such as partition,kill, or none');
  const parts = text.split(',').map((partText) => parsePart(partText, environment));
  const names = parts.map((part) => part.family.name);
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate === undefined) return parts;
  const remedy = `join its kinds with "+", as in ${duplicate}:a+b`;
  throw new UsageError(`--nemesis: ${duplicate} is listed twice; ${remedy}`);
}

/** Matches each `family:kind` that is aimed at the leader, such as `kill:leader` and all kinds of `hunt`. */
const AIMS_AT_LEADER = /^hunt:|leader|past-lease|split-vote/;

/** Whether the nemesis skips this kind if no node says that it leads. */
export function needsLeader({ name }: FaultFamily, kind: string): boolean {
  return AIMS_AT_LEADER.test(`${name}:${kind}`);
}

/** Parses one family with its kinds, such as `kill:one+all`. A family without kinds gets all kinds that can apply. */
function parsePart(partText: string, environment: FaultEnvironment): NemesisPart {
  const [name, kindsText] = partText.split(':', 2) as [string, string?];
  const family = findFamily('--nemesis', name, environment);
  if (kindsText === undefined) return { family, kinds: listDefaultKinds(family, environment) };
  const kinds = kindsText.split('+');
  for (const kind of kinds) {
    requireKind(`--nemesis ${name}:${kind}`, family, kind, environment);
    requireSupported(`--nemesis ${name}:${kind}`, family, kind, environment);
  }
  return { family, kinds };
}

/** The kinds of a family that the user has named without kinds. Throws a UsageError if none is supported. */
function listDefaultKinds(family: FaultFamily, environment: FaultEnvironment): readonly string[] {
  const kinds = supportedKinds(family, environment.runtime.abilities);
  // If no kind is supported, the family's first kind gives the error message.
  const firstKind = kinds.at(0) ?? Object.keys(family.kinds)[0];
  requireSupported(`--nemesis ${family.name}`, family, firstKind, environment);
  const useful = listUsefulKinds(family, environment);
  // If no kind is useful, all kinds stay, so that the nemesis skips each fault and says why.
  return useful.length > 0 ? useful : kinds;
}

/** The abilities that the runtime must prepare for these faults, including the optional abilities. */
export function collectAbilities(parts: readonly NemesisPart[]): Set<Ability> {
  const listNeeded = ({ family, kinds }: NemesisPart): Ability[] =>
    kinds.flatMap((kind) => requiredAbilities(family, kind));
  return new Set([...parts.flatMap(listNeeded), ...parts.flatMap(({ family }) => family.uses ?? [])]);
}

export function countSpareNodes(parts: readonly NemesisPart[]): number {
  return Math.max(0, ...parts.map(({ family }) => family.spares ?? 0));
}
