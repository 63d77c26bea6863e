/**
 * The names of anomalies, as in Elle, and which are special cases of others.
 *
 * Cycles are named by their dependencies (Adya 1999). `-item` marks those without predicate reads. `-process` and
 * `-realtime` mark those that also need the order of a process or real time.
 */
import type { Cycle } from './graph/cycles.ts';
import { REAL_TIME, RW, SESSION, WR } from './graph/graph.ts';
import type { KnownOrder, Level } from './levels.ts';

/** A response with other steps than its request. It could hide any anomaly, so every question forbids it. */
export const WRONG_RESPONSE = 'wrong-response';

/** For each anomaly, the more general anomalies that it is a special case of. */
const IMPLIED: Readonly<Record<string, readonly string[]>> = {
  G0: ['G1c'],
  G1a: ['G1'],
  G1b: ['G1'],
  G1c: ['G1'],
  G1: [],
  'G-single-item': ['G-single', 'G-nonadjacent-item'],
  'G-single': ['G-nonadjacent'],
  'G-nonadjacent-item': ['G-nonadjacent', 'G2-item'],
  'G-nonadjacent': ['G2'],
  'G2-item': ['G2'],
  G2: [],
  'garbage-read': ['G1a'],
  'incompatible-order': ['G1a'],
  'dirty-update': ['G1a'],
  'future-read': ['G1c'],
  'lost-update': ['G2-item'],
  'predicate-read-miss': [],
  'duplicate-elements': [],
  'cyclic-versions': [],
  internal: [],
};

/** The suffixes of cycle names, the weakest order first. A cycle under one order is also a cycle under the next. */
const SUFFIX: Readonly<Record<KnownOrder, string>> = {
  none: '',
  session: '-process',
  'real-time': '-realtime',
};
const SUFFIXES = Object.values(SUFFIX);

/** Whether the name is G1, or begins with G0, G1c, G2 or `G-`. G1a and G1b are single reads. */
export function isCycle(name: string): boolean {
  return /^G(0|1c|1$|2|-)/.test(name);
}

/** The names of all anomalies that the isolation checker can look for. */
export const anomalyNames: readonly string[] = Object.keys(IMPLIED).flatMap((name) =>
  isCycle(name) ? SUFFIXES.map((suffix) => name + suffix) : [name],
);

/** The anomaly, and all more general anomalies. */
export function impliedBy(name: string): ReadonlySet<string> {
  const found = new Set([name]);
  for (const current of found) {
    const suffix = SUFFIX[orderIn(current)];
    const plain = current.slice(0, current.length - suffix.length);
    for (const implied of IMPLIED[plain] ?? []) found.add(isCycle(implied) ? implied + suffix : implied);
    const next = SUFFIXES.at(SUFFIXES.indexOf(suffix) + 1);
    if (isCycle(plain) && next !== undefined) found.add(plain + next);
  }
  return found;
}

/** Whether the cycle has anti-dependencies, and none of them comes from a predicate read. */
function isItemCycle(kind: CycleKind, hasPredicate: boolean): boolean {
  return kind !== 'G0' && kind !== 'G1c' && !hasPredicate;
}

export function cycleName(kind: CycleKind, order: KnownOrder, hasPredicate: boolean): string {
  return `${kind}${isItemCycle(kind, hasPredicate) ? '-item' : ''}${SUFFIX[order]}`;
}

/** The kinds of cycles that a search looks for, the worst first. */
export type CycleKind = 'G0' | 'G1c' | 'G-single' | 'G-nonadjacent' | 'G2';

export interface CycleName {
  readonly name: string;
  readonly excludes: readonly Level[];
}

/** For each kind of cycle, and each order that it may need, the weakest level that forbids it. */
export const FORBIDDEN_BY: Readonly<Record<CycleKind, Readonly<Record<KnownOrder, Level>>>> = {
  G0: {
    none: 'read-uncommitted',
    session: 'strong-session-read-uncommitted',
    'real-time': 'strong-read-uncommitted',
  },
  G1c: {
    none: 'read-committed',
    session: 'strong-session-read-committed',
    'real-time': 'strong-read-committed',
  },
  'G-single': {
    none: 'consistent-view',
    session: 'strong-session-snapshot-isolation',
    'real-time': 'strong-snapshot-isolation',
  },
  'G-nonadjacent': {
    none: 'snapshot-isolation',
    session: 'strong-session-snapshot-isolation',
    'real-time': 'strong-snapshot-isolation',
  },
  G2: { none: 'serializable', session: 'strong-session-serializable', 'real-time': 'strict-serializable' },
};

export function orderIn(name: string): KnownOrder {
  if (name.endsWith('-realtime')) return 'real-time';
  return name.endsWith('-process') ? 'session' : 'none';
}

export function plainName(name: string): string {
  return name.replace(/(-item)?(-process|-realtime)?$/, '');
}

/** The weakest level that forbids this kind of cycle. */
export function weakestLevelForbidding(cycle: string): Level {
  const kind = plainName(cycle);
  return FORBIDDEN_BY[kind === 'G1' ? 'G1c' : (kind as CycleKind)][orderIn(cycle)];
}

/**
 * Names a cycle.
 *
 * @param asked the order that the user asked for. If that is real time, process order counts as real time
 * @param hasPredicate whether a predicate read causes one of the cycle's anti-dependencies
 */
export function classifyCycle(cycle: Cycle, asked: KnownOrder, hasPredicate: boolean): CycleName {
  const kind = kindOfCycle(cycle);
  const order = orderNeededBy(cycle, asked);
  const name = cycleName(kind, order, hasPredicate);
  const level = FORBIDDEN_BY[kind][order];
  if (!isItemCycle(kind, hasPredicate) || order !== 'none') return { name, excludes: [level] };
  // Repeatable read forbids every item cycle. It is weaker than serializable, and not comparable to the other levels.
  return { name, excludes: kind === 'G2' ? ['repeatable-read'] : [level, 'repeatable-read'] };
}

function orderNeededBy(cycle: Cycle, asked: KnownOrder): KnownOrder {
  if (cycle.some(({ kind }) => kind === REAL_TIME)) return 'real-time';
  if (!cycle.some(({ kind }) => kind === SESSION)) return 'none';
  return asked === 'real-time' ? 'real-time' : 'session';
}

function kindOfCycle(cycle: Cycle): CycleKind {
  const kinds = cycle.map(({ kind }) => kind);
  const antiDependencies = kinds.filter((kind) => kind === RW).length;
  if (antiDependencies === 0) return kinds.includes(WR) ? 'G1c' : 'G0';
  if (antiDependencies === 1) return 'G-single';
  const hasAdjacent = kinds.some((kind, place) => kind === RW && kinds.at(place - 1) === RW);
  return hasAdjacent ? 'G2' : 'G-nonadjacent';
}
