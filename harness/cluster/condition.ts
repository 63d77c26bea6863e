/**
 * Conditions: lasting disturbances of links and nodes, such as delays, wrong clocks and full disks. Faults overlap, but
 * a cluster has only one state for each link and node. So whenever a fault begins or ends, this file adds up the
 * conditions of all active faults. `KINDS` has the rules for each kind of condition.
 */
import { defined } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import type { DiskOperation } from '../node/fault-state.ts';
import { linkName, type ClockSkew, type DiskTrouble, type Link, type LinkShape } from './cluster.ts';
import type { FullCluster } from './full-cluster.ts';

export type Condition =
  | { readonly of: 'links'; readonly links: readonly Link[]; readonly shape: LinkShape }
  | { readonly of: 'clocks'; readonly skews: ReadonlyMap<NodeId, ClockSkew> }
  | { readonly of: 'disks'; readonly nodes: readonly NodeId[]; readonly trouble: DiskTrouble }
  | { readonly of: 'pace'; readonly nodes: readonly NodeId[]; readonly busyMs: number }
  | { readonly of: 'processors'; readonly nodes: readonly NodeId[]; readonly share: number }
  | { readonly of: 'descriptors'; readonly nodes: readonly NodeId[] };

/** The effect that each kind of condition has on one link or node. */
interface Effects {
  links: LinkShape;
  clocks: ClockSkew;
  disks: DiskTrouble;
  pace: number;
  processors: number;
  /** Whether the node is out of file descriptors. */
  descriptors: boolean;
}

type Kind = keyof Effects;
type ConditionOfKind<K extends Kind> = Extract<Condition, { readonly of: K }>;
type Subject<K extends Kind> = K extends 'links' ? Link : NodeId;
type Changes<K extends Kind> = readonly (readonly [Subject<K>, Effects[K]])[];

interface Rules<K extends Kind> {
  /** The effect on a link or node that no condition disturbs. */
  readonly none: Effects[K];
  readonly add: (a: Effects[K], b: Effects[K]) => Effects[K];
  readonly effects: (condition: ConditionOfKind<K>) => Iterable<readonly [Subject<K>, Effects[K]]>;
  readonly apply: (cluster: FullCluster, changes: Changes<K>) => Promise<void>;
}

const KINDS: { readonly [K in Kind]: Rules<K> } = {
  links: {
    none: {},
    add: addShapes,
    effects: ({ links, shape }) => links.map((link) => [link, shape]),
    apply: async (cluster, changes) => {
      await shapeTogether(cluster, changes);
    },
  },
  clocks: {
    none: {},
    add: addSkews,
    effects: ({ skews }) => skews,
    apply: oneByOne((cluster, node, skew) => cluster.clocks.skew(node, skew)),
  },
  disks: {
    none: {},
    add: addTroubles,
    effects: ({ nodes, trouble }) => nodes.map((node) => [node, trouble]),
    apply: oneByOne((cluster, node, trouble) => cluster.disks.break(node, trouble)),
  },
  pace: {
    none: 0,
    add: (a, b) => a + b,
    effects: ({ nodes, busyMs }) => nodes.map((node) => [node, busyMs]),
    apply: oneByOne((cluster, node, busyMs) => cluster.processors.slow(node, busyMs)),
  },
  processors: {
    none: 1,
    add: (a, b) => a * b,
    effects: ({ nodes, share }) => nodes.map((node) => [node, share]),
    apply: oneByOne((cluster, node, share) => cluster.processors.throttle(node, share)),
  },
  descriptors: {
    none: false,
    add: (a, b) => a || b,
    effects: ({ nodes }) => nodes.map((node) => [node, true]),
    apply: oneByOne((cluster, node, limited) => cluster.descriptors.limit(node, limited)),
  },
};

/** The sum of all conditions of this kind on a link or node: `effectOf('clocks', 'n1', ledger.conditions())`. */
export function effectOf<K extends Kind>(
  kind: K,
  subject: Subject<K>,
  conditions: readonly Condition[],
): Effects[K] {
  return sumEffects(kind, conditions).get(toKey(subject)) ?? KINDS[kind].none;
}

/** The sum of all conditions of this kind on each link or node that one of them disturbs, by `toKey`. */
function sumEffects<K extends Kind>(kind: K, conditions: readonly Condition[]): Map<string, Effects[K]> {
  const { none, add, effects } = KINDS[kind];
  const sums = new Map<string, Effects[K]>();
  for (const condition of conditions) {
    if (condition.of !== kind) continue;
    // A condition counts once for a subject, even if it names the subject twice.
    const seen = new Set<string>();
    for (const [subject, effect] of effects(condition as ConditionOfKind<K>)) {
      const key = toKey(subject);
      if (!seen.has(key)) sums.set(key, add(sums.get(key) ?? none, effect));
      seen.add(key);
    }
  }
  return sums;
}

/** Applies the sum of `conditions` to all links and nodes that `changed` disturbs. */
export function applyConditions<K extends Kind>(
  cluster: FullCluster,
  changed: ConditionOfKind<K>,
  conditions: readonly Condition[],
): Promise<void> {
  const kind: K = changed.of;
  const { none, effects, apply } = KINDS[kind];
  const sums = sumEffects(kind, conditions);
  const getSum = (subject: Subject<K>): Effects[K] => sums.get(toKey(subject)) ?? none;
  const changes: Changes<K> = [...effects(changed)].map(([subject]) => [subject, getSum(subject)]);
  return apply(cluster, changes);
}

function toKey(subject: Link | NodeId): string {
  return typeof subject === 'string' ? subject : linkName(subject);
}

function oneByOne<Effect>(
  apply: (cluster: FullCluster, node: NodeId, effect: Effect) => Promise<void>,
): (cluster: FullCluster, changes: readonly (readonly [NodeId, Effect])[]) => Promise<void> {
  return async (cluster, changes) => {
    for (const [node, effect] of changes) await apply(cluster, node, effect);
  };
}

/** Gives links of equal shape to the runtime in one call, because some runtimes shape several links at once. */
async function shapeTogether(cluster: FullCluster, changes: Changes<'links'>): Promise<void> {
  const groups = Map.groupBy(changes, ([, shape]) => JSON.stringify(shape));
  for (const group of groups.values()) {
    const links = group.map(([link]) => link);
    const [[, shape]] = group;
    await cluster.links.shape(links, shape);
  }
}

/** Delays add up, the lower rate applies, and shares combine as independent probabilities. */
function addShapes(a: LinkShape, b: LinkShape): LinkShape {
  return defined({
    delayMs: sum(a.delayMs, b.delayMs),
    jitterMs: sum(a.jitterMs, b.jitterMs),
    rate: combine(a.rate, b.rate, Math.min),
    loss: combine(a.loss, b.loss, combineChances),
    duplicate: combine(a.duplicate, b.duplicate, combineChances),
    reorder: combine(a.reorder, b.reorder, (one, other) => ({
      share: combineChances(one.share, other.share),
      byMs: Math.max(one.byMs, other.byMs),
    })),
    corrupt: combine(a.corrupt, b.corrupt, combineChances),
    closeMs: sum(a.closeMs, b.closeMs),
    unresolved: combine(a.unresolved, b.unresolved, (one, other) => one || other),
  });
}

function addSkews(a: ClockSkew, b: ClockSkew): ClockSkew {
  return defined({
    offsetMs: sum(a.offsetMs, b.offsetMs),
    driftMs: sum(a.driftMs, b.driftMs),
    strobe: combine(a.strobe, b.strobe, (one, other) => ({
      offsetMs: one.offsetMs + other.offsetMs,
      everyMs: Math.min(one.everyMs, other.everyMs),
    })),
  });
}

function addTroubles(a: DiskTrouble, b: DiskTrouble): DiskTrouble {
  return defined({
    full: combine(a.full, b.full, (one, other) => one || other),
    failing: combine(a.failing, b.failing, combineChances),
    failingOn: uniteFailingOperations(a, b),
    slowMs: sum(a.slowMs, b.slowMs),
  });
}

/** The operations that either trouble makes fail. As in `DiskTrouble`, undefined means all operations. */
function uniteFailingOperations(a: DiskTrouble, b: DiskTrouble): readonly DiskOperation[] | undefined {
  const failing = [a, b].filter((trouble) => trouble.failing !== undefined);
  if (failing.some(({ failingOn }) => failingOn === undefined)) return undefined;
  const operations = failing.flatMap(({ failingOn = [] }) => failingOn);
  return operations.length === 0 ? undefined : [...new Set(operations)];
}

function combine<T>(a: T | undefined, b: T | undefined, join: (a: T, b: T) => T): T | undefined {
  return a === undefined || b === undefined ? (a ?? b) : join(a, b);
}

const sum = (a: number | undefined, b: number | undefined): number | undefined =>
  combine(a, b, (one, other) => one + other);

const combineChances = (a: number, b: number): number => 1 - (1 - a) * (1 - b);

/** Whether these conditions slow down everything that the node does, so that answers may come too late. */
export function isSlowed(node: NodeId, conditions: readonly Condition[]): boolean {
  return effectOf('pace', node, conditions) > 0 || effectOf('processors', node, conditions) < 1;
}
