/**
 * Parses `--nemesis`: families of faults separated by commas, each with the kinds to draw from, as in
 * `partition,kill:majority,packets:loss@leader+corrupt`. A family that does not exist, that the runtime does not
 * support or that the target does not allow is refused before anything starts.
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

/** A family of faults and the kinds to draw from. A kind may name the nodes to strike: `loss@leader`. */
export interface NemesisPart {
  readonly family: FaultFamily;
  readonly kinds: readonly string[];
}

/** Everything that a requested fault is checked against. */
export interface FaultEnvironment {
  readonly families: readonly FaultFamily[];
  readonly runtime: Pick<Runtime, 'name' | 'abilities' | 'lacks' | 'simulates'>;
  readonly nodes: readonly NodeId[];
  /** If absent, the target's restrictions on faults are not checked. */
  readonly target?: Pick<Target, 'name' | 'membership' | 'system'>;
  /** False if no node can say that it leads. A search sets it, because each of its runs has only one kind. */
  readonly hasLeader?: boolean;
}

/** The family of that name. Throws a UsageError that lists the names. */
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

/** Throws a UsageError when the family has no such kind, or cannot aim it so. */
export function requireKind(
  where: string,
  family: FaultFamily,
  text: string,
  { nodes }: Pick<FaultEnvironment, 'nodes'>,
): void {
  const { kind, aim } = splitKind(text);
  if (!Object.hasOwn(family.kinds, kind)) {
    const problem =
      family.explicit === undefined
        ? `${family.name} has no kind "${kind}"`
        : family.explicit.problem(kind, nodes);
    const hint = didYouMean(kind, Object.keys(family.kinds));
    if (problem !== undefined) throw new UsageError(`${where}: ${problem}${hint}; ${kindsWords(family)}`);
  }
  if (aim === undefined) return;
  if (family.aimed === undefined)
    throw new UsageError(`${where}: ${family.name} chooses its nodes itself; remove "@${aim}"`);
  const problem = family.aimed.problem(aim, nodes);
  if (problem !== undefined)
    throw new UsageError(`${where}: ${problem}; "@" must be followed by one of ${family.aimed.form}`);
}

function kindsWords({ kinds, explicit, aimed }: FaultFamily): string {
  const form = explicit === undefined ? '' : `, or explicitly ${explicit.form}`;
  const at =
    aimed === undefined ? '' : `; add @ to choose the nodes, as in ${Object.keys(kinds)[0] ?? 'x'}@leader`;
  return `kinds are ${Object.keys(kinds).join(', ')}${form}${at}`;
}

/** The families of which the runtime supports at least one kind and that the target allows. */
export function ableFamilies(
  families: readonly FaultFamily[],
  { abilities }: Pick<Runtime, 'abilities'>,
  target?: Pick<Target, 'membership' | 'system'>,
): FaultFamily[] {
  return families.filter(
    (family) =>
      supportedKinds(family, abilities).length > 0 &&
      (target === undefined || obstacleOf(family, target) === undefined),
  );
}

/** Why this family cannot be used with the target on any runtime, as the words that follow the target's name. */
function obstacleOf(
  { asks, kinds }: FaultFamily,
  { membership, system }: Pick<Target, 'membership' | 'system'>,
  kind?: string,
): string | undefined {
  if (system === undefined)
    return asks === 'membership' && membership === undefined
      ? 'does not define how to add and remove nodes (`membership` in its defineTarget)'
      : undefined;
  if (asks === 'membership' && !listSettings(system).some(({ members }) => members))
    return 'does not define how to add and remove nodes (`members` in its service)';
  if (asks === 'maintenance') {
    const actions = listMaintenance(system);
    if (actions.length === 0) return 'has no maintenance actions (`maintenance` in its system)';
    if (kind !== undefined && !Object.hasOwn(kinds, kind) && !actions.includes(kind))
      return `has no maintenance action "${kind}"${didYouMean(kind, actions)}; it has ${actions.join(', ')}`;
  }
  if (asks === 'calls' && system.kind !== 'maelstrom')
    return 'has clients that open their own connections, which splitbrain cannot cut';
  return undefined;
}

/**
 * Throws a UsageError, with the alternatives, when the runtime does not support this kind or the target does not allow
 * it.
 */
export function requireAble(
  where: string,
  family: FaultFamily,
  kind: string,
  { runtime, families, target }: FaultEnvironment,
): void {
  const obstacle = target && obstacleOf(family, target, splitKind(kind).kind);
  if (obstacle !== undefined) throw new UsageError(`${where}: ${target?.name ?? ''} ${obstacle}`);
  const lacking = requiredAbilities(family, kind).filter((ability) => !runtime.abilities.has(ability));
  if (lacking.length === 0) return;
  const can = supportedKinds(family, runtime.abilities).map((able) => `${family.name}:${able}`);
  const hints = new Set(lacking.flatMap((ability) => runtime.lacks?.[ability] ?? []));
  const place = target === undefined ? 'here' : `to ${target.name}`;
  const others = ableFamilies(families, runtime, target).map((other) => other.name);
  throw new UsageError(
    `${where}: the ${runtime.name} runtime cannot inject this fault ${place} (it lacks: ` +
      `${[lacking.join(', '), ...hints].join('; ')}); it supports ` +
      ([...can, ...others.filter((other) => other !== family.name)].join(', ') || 'no fault at all'),
  );
}

export function familiesIn(text: string): string[] {
  if (text === 'none' || text === '') return [];
  return text.split(',').map((part) => part.split(':', 1)[0] ?? '');
}

/**
 * Parses the text; `none` gives no part. An empty text is refused: a script whose variable is empty must not pass
 * because there were no faults.
 */
export function parseNemesis(text: string, environment: FaultEnvironment): NemesisPart[] {
  if (text === 'none') return [];
  if (text.trim() === '')
    throw new UsageError('--nemesis: expected fault types, such as partition,kill, or none');
  const parts = text.split(',').map((words) => partOf(words, environment));
  const names = parts.map((part) => part.family.name);
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) {
    throw new UsageError(`--nemesis: ${twice} is listed twice; join its kinds with "+", as in ${twice}:a+b`);
  }
  return parts;
}

/** The nemesis would skip these faults if no node says that it leads, and their time would be lost. */
export function needsLeader({ name }: FaultFamily, kind: string): boolean {
  return /^hunt:|leader|past-lease|split-vote/.test(`${name}:${kind}`);
}

/** Parses one family. If no kinds are named, takes all that the system can have, and requires at least one. */
function partOf(words: string, environment: FaultEnvironment): NemesisPart {
  const [name, text] = words.split(':', 2) as [string, string?];
  const family = findFamily('--nemesis', name, environment);
  if (text === undefined) {
    const kinds = supportedKinds(family, environment.runtime.abilities);
    requireAble(`--nemesis ${name}`, family, kinds.at(0) ?? Object.keys(family.kinds)[0], environment);
    const { nodes, runtime, hasLeader = true } = environment;
    // In the simulator, a seed keeps the faults that it has always had.
    if (runtime.simulates === true) return { family, kinds };
    const useful = kinds
      .filter((kind) => nodes.length > 1 || !needsPeers(family, kind))
      .filter((kind) => hasLeader || !needsLeader(family, kind));
    // If none is left, the nemesis skips each fault and says why.
    return { family, kinds: useful.length > 0 ? useful : kinds };
  }
  const kinds = text.split('+');
  for (const kind of kinds) {
    requireKind(`--nemesis ${name}:${kind}`, family, kind, environment);
    requireAble(`--nemesis ${name}:${kind}`, family, kind, environment);
  }
  return { family, kinds };
}

export function collectAbilities(parts: readonly NemesisPart[]): Set<Ability> {
  const needed = parts.flatMap(({ family, kinds }) =>
    kinds.flatMap((kind) => requiredAbilities(family, kind)),
  );
  return new Set([...needed, ...parts.flatMap(({ family }) => family.uses ?? [])]);
}

export function sparesWanted(parts: readonly NemesisPart[]): number {
  return Math.max(0, ...parts.map(({ family }) => family.spares ?? 0));
}
