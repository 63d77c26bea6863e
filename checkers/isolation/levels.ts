/**
 * The isolation levels, and which of them implies which. The names are Elle's. Adya's names (PL-2, PL-SI, …) and other
 * common names are accepted too.
 *
 * A level forbids certain cycles of dependencies between transactions (`Pattern`). Besides the dependencies, an order
 * counts: none, the order of each session, or real time. So snapshot isolation, strong session snapshot isolation and
 * strong snapshot isolation forbid the same pattern with different orders.
 *
 * Sources: Adya, "Weak Consistency" (1999); Cerone, Bernardi and Gotsman, "A Framework for Transactional Consistency
 * Models with Atomic Visibility" (2015); Biswas and Enea, "On the Complexity of Checking Transactional Consistency"
 * (2019); Bailis et al., "Highly Available Transactions" (2013).
 */

/** What is known about the order of transactions, besides what they read and wrote. */
export type KnownOrder = 'none' | 'session' | 'real-time';

/** The cycles that a level forbids, described by their edges: ww, wr, rw and the known order (README.md). */
export type Pattern =
  /** Only ww and order. */
  | 'writes'
  /** No rw. */
  | 'no-rw'
  /** A transaction read from another one, and afterwards missed one of its writes (a wr or order, and an rw). */
  | 'seen-then-missed'
  /** A transaction saw another one, but missed one of its writes (a wr or order, and an rw). */
  | 'partly-seen'
  /** Two transactions read the same version and replaced it. */
  | 'lost-update'
  | 'partly-seen-or-lost-update'
  /** One rw, and otherwise wr and order. */
  | 'causal'
  /** Exactly one rw, from a read after the step at which the cycle enters its transaction. */
  | 'one-later-rw'
  /** Exactly one rw. */
  | 'one-rw'
  /** At most one rw from a transaction that writes nothing. */
  | 'one-reader'
  /** Each rw comes right after a wr or an order edge. */
  | 'prefix'
  /** No rw right after another one. */
  | 'separate-rw'
  /** Every cycle. */
  | 'all';

interface LevelDefinition {
  readonly forbids: Pattern;
  readonly order: KnownOrder;
  /** The strongest levels that are weaker than this one. */
  readonly implies: readonly string[];
}

const define = (forbids: Pattern, order: KnownOrder, ...implies: readonly string[]): LevelDefinition => ({
  forbids,
  order,
  implies,
});

/** All levels, the weakest first: each comes after those that it implies. */
export const LEVELS = {
  'read-uncommitted': define('writes', 'none'),
  'read-committed': define('no-rw', 'none', 'read-uncommitted'),
  'monotonic-atomic-view': define('seen-then-missed', 'none', 'read-committed'),
  'cursor-stability': define('lost-update', 'none', 'read-committed'),
  'read-atomic': define('partly-seen', 'none', 'monotonic-atomic-view'),
  'update-atomic': define('partly-seen-or-lost-update', 'none', 'read-atomic', 'cursor-stability'),
  'causal-cerone': define('causal', 'none', 'read-atomic'),
  'monotonic-view': define('one-later-rw', 'none', 'read-committed'),
  'consistent-view': define('one-rw', 'none', 'cursor-stability', 'monotonic-view'),
  // It differs from consistent view only by the start times that a database chooses, and no history shows these.
  'forward-consistent-view': define('one-rw', 'none', 'consistent-view'),
  'update-serializable': define('one-reader', 'none', 'forward-consistent-view'),
  'repeatable-read': define('all', 'none', 'cursor-stability', 'monotonic-atomic-view'),
  'parallel-snapshot-isolation': define(
    'one-rw',
    'none',
    'update-atomic',
    'consistent-view',
    'causal-cerone',
  ),
  prefix: define('prefix', 'none', 'causal-cerone'),
  'snapshot-isolation': define(
    'separate-rw',
    'none',
    'parallel-snapshot-isolation',
    'prefix',
    'forward-consistent-view',
  ),
  serializable: define('all', 'none', 'repeatable-read', 'snapshot-isolation', 'update-serializable'),
  'strong-session-read-uncommitted': define('writes', 'session', 'read-uncommitted'),
  'strong-session-read-committed': define(
    'no-rw',
    'session',
    'read-committed',
    'strong-session-read-uncommitted',
  ),
  causal: define('causal', 'session', 'strong-session-read-committed', 'causal-cerone'),
  'strong-session-snapshot-isolation': define('separate-rw', 'session', 'snapshot-isolation', 'causal'),
  'strong-session-serializable': define(
    'all',
    'session',
    'serializable',
    'strong-session-snapshot-isolation',
  ),
  'strong-read-uncommitted': define('writes', 'real-time', 'strong-session-read-uncommitted'),
  'strong-read-committed': define(
    'no-rw',
    'real-time',
    'strong-session-read-committed',
    'strong-read-uncommitted',
  ),
  'strong-snapshot-isolation': define(
    'separate-rw',
    'real-time',
    'strong-session-snapshot-isolation',
    'strong-read-committed',
  ),
  'strict-serializable': define(
    'all',
    'real-time',
    'strong-session-serializable',
    'strong-snapshot-isolation',
  ),
} as const satisfies Record<string, LevelDefinition>;

/** The name of an isolation level, such as `read-committed`, `snapshot-isolation` or `serializable`. */
export type Level = keyof typeof LEVELS;

/** The names of all isolation levels that can be checked. */
export const levels = Object.keys(LEVELS) as Level[];

/** Few databases promise these levels, so they are decided only for a user who asks for them. */
const RARE: readonly Level[] = [
  'causal-cerone',
  'monotonic-view',
  'forward-consistent-view',
  'update-serializable',
];
const COMMON = levels.filter((level) => !RARE.includes(level));

const WEAKER = Object.fromEntries(
  levels.map((level) => {
    const found = new Set<Level>([level]);
    for (const reached of found) for (const implied of LEVELS[reached].implies) found.add(implied as Level);
    return [level, [...found]];
  }),
);

/** The level, and all levels that it implies. */
export function weakerThan(level: Level): readonly Level[] {
  return WEAKER[level];
}

/** The level, and all levels that imply it. */
export function strongerThan(level: Level): readonly Level[] {
  return levels.filter((other) => weakerThan(other).includes(level));
}

export function weakestOf(candidates: readonly Level[]): readonly Level[] {
  return candidates.filter(
    (level) => !weakerThan(level).some((other) => other !== level && candidates.includes(other)),
  );
}

export function strongestOf(candidates: readonly Level[]): readonly Level[] {
  return candidates.filter(
    (level) => !candidates.some((other) => other !== level && weakerThan(other).includes(level)),
  );
}

/** The levels that a kind of history can tell apart, and what each of them forbids in such a history. */
export interface Scale {
  /** The levels that a full answer covers. */
  readonly levels: readonly Level[];
  /** The level that is checked if the user names none. */
  readonly strongest: Level;
  readonly definitionOf: (level: Level) => { readonly forbids: Pattern; readonly order: KnownOrder };
  /** The name that a level has on this scale. Undefined if the level cannot be judged on this scale. */
  readonly nameOf: (level: Level) => Level | undefined;
}

export const TIMED: Scale = {
  levels: COMMON,
  strongest: 'strict-serializable',
  definitionOf: (level) => LEVELS[level],
  nameOf: (level) => level,
};

/** The scale for histories without invocations. Each level means what it always does, but real time is unknown. */
export const COMPLETIONS: Scale = {
  ...TIMED,
  levels: COMMON.filter((level) => LEVELS[level].order !== 'real-time'),
  strongest: 'strong-session-serializable',
  nameOf: (level) => (LEVELS[level].order === 'real-time' ? undefined : level),
};

/**
 * The scale for formats without times. The tools for such histories (Plume, PolySI, AWDIT) include
 * session order at every level. What they call read committed is monotonic atomic view here.
 */
export const TIMELESS: Scale = {
  // These tools have no cursor stability. On request, it is this scale's read committed without lost updates.
  levels: COMMON.filter((level) => !/^(strong|strict|monotonic|cursor)-/.test(level)),
  strongest: 'serializable',
  definitionOf: (level) => ({
    forbids: LEVELS[level === 'read-committed' ? 'monotonic-atomic-view' : level].forbids,
    order: 'session',
  }),
  nameOf(level) {
    if (LEVELS[level].order === 'real-time') return undefined;
    if (level === 'causal-cerone') return 'causal';
    if (level === 'monotonic-atomic-view') return 'read-committed';
    return level.replace(/^strong-session-/, '') as Level;
  },
};
