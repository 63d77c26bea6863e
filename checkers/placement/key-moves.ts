/**
 * Figures for stores that place keys on nodes: the timeline of a key that went wrong, with its moves between owners,
 * and a table of how many keys went wrong in each range. The history tells when the key was written and missed. Only
 * the target knows how its keys are hashed and how its nodes log moves, so it provides a `Locator`. The figures never
 * change a verdict.
 *
 * Moves are timed by the nodes' own clocks. If a clock is wrong, the figure can show a neighbouring move.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { CheckContext, Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import type { Cell, Lane, Mark, TableFigure } from '../../harness/history/figure.ts';
import type { History } from '../../harness/history/operation.ts';
import { capitalized, plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { canonical, type Json } from '../../harness/base/json.ts';

const TIMELINES_MAX = 20;
const MOVES_SHOWN = 2;
const RANGES_SHOWN = 8;
/** The columns of the table. A problem counts in the first column whose name occurs in its kind. */
const COLUMNS = ['lost', 'stale', 'duplicated'];

/** What one owner of a key logged during a move. */
export interface MoveStep extends Pick<Mark, 'label' | 'look'> {
  /** The name of the owner that logged the step. */
  readonly owner: string;
  /** The time of the log entry, by the clock of the node that wrote it. */
  readonly time: number;
}

/** One change of a key's owners. It has at least one step. */
export type Move = readonly MoveStep[];

export interface KeyPlaces {
  /** Returns the name of the key's range, such as `shard 7`. */
  readonly rangeOf: (key: Json) => string;
  /** Returns the changes of the key's owners that the logs show. */
  readonly movesOf: (key: Json) => readonly Move[];
}

/** Finds the ranges and moves of keys in the nodes' logs. Returns undefined if the logs do not have them. */
export type Locator = (logs: CheckContext['logs']) => KeyPlaces | undefined;

export type Damage = Pick<Problem, 'key' | 'kind'>;

/** Adds a failing key's owners over time to a checker's report. Problems need a key, a kind and a lanes figure. */
export function withKeyLives(checker: Checker, locate: Locator): Checker {
  return {
    ...checker,
    async check(history, context) {
      const verdict = await checker.check(history, context);
      return addKeyMoves(verdict, verdict.problems, { ...context, history, locate });
    },
  };
}

type Sources = CheckContext & { readonly history: History; readonly locate: Locator | undefined };

/** `damages` covers all affected keys, including those that the verdict has no room to explain. */
export function addKeyMoves(verdict: Verdict, damages: readonly Damage[], sources: Sources): Verdict {
  if (verdict.valid !== false) return verdict;
  const places = sources.locate?.(sources.logs);
  const problems = verdict.problems.map((problem, place) =>
    places !== undefined && place < TIMELINES_MAX ? withMoves(problem, places, sources) : problem,
  );
  // The table covers all keys, so only the first problem gets it.
  const first = problems.at(0);
  if (first?.key !== undefined && first.figures !== undefined) {
    const table = damageTable(rangesIn(sources.history, places), damages);
    problems[0] = { ...first, figures: [...first.figures, table] };
  }
  return { ...verdict, problems };
}

/** Puts a lane for each owner of the key below the lanes of its calls. */
function withMoves(problem: Problem, places: KeyPlaces, { startedMs }: Sources): Problem {
  const { key, figures = [] } = problem;
  const calls = figures.at(0);
  if (key === undefined || startedMs === undefined || calls?.shape !== 'lanes') return problem;
  const marks = calls.lanes.flatMap((lane) => lane.marks);
  const moves = movesAround(places.movesOf(key), marks, startedMs);
  const shown = moves.slice(0, MOVES_SHOWN).sort(([a], [b]) => a.time - b.time);
  const owners = [...Map.groupBy(shown.flat(), ({ owner }) => owner)].map(([name, steps]): Lane => ({
    name,
    marks: steps.map(({ time, label, look }) => ({ from: { logged: time }, label, ...(look && { look }) })),
  }));
  const rest =
    moves.length > shown.length ? `, with ${shown.length} of its ${moves.length} moves at that time` : '';
  const title = `The history of key ${show(key)} (${places.rangeOf(key)})${rest}`;
  return { ...problem, figures: figures.with(0, { ...calls, title, lanes: [...calls.lanes, ...owners] }) };
}

/**
 * The moves during these calls, sorted by their distance from the last correct response. The nearest move is included
 * even if it was before all calls, because a write can still reach the old owner.
 */
function movesAround(moves: readonly Move[], marks: readonly Mark[], startedMs: number): Move[] {
  // Calls are timed in nanoseconds since the start of the test, and moves in milliseconds since the epoch.
  const timesOf = (selected: readonly Mark[]): number[] =>
    selected
      .flatMap(({ from, to }) => [from, to])
      .flatMap((moment) => (typeof moment === 'number' ? [startedMs + moment / NANOS_PER_MS] : []));
  const times = timesOf(marks.filter(({ look }) => look !== 'state'));
  const first = Math.min(...times);
  const last = Math.max(...times);
  // A mark without a look is a call that succeeded and is not blamed.
  const lastCorrect = Math.max(first, ...timesOf(marks.filter(({ look }) => look === undefined)));
  const distance = (move: Move): number => Math.min(...move.map(({ time }) => Math.abs(time - lastCorrect)));
  return moves
    .filter((move) => move.some(({ time }) => time <= last))
    .sort((a, b) => distance(a) - distance(b))
    .filter((move, place) => place === 0 || move.some(({ time }) => time >= first));
}

type Range = readonly [name: string, keys: readonly Json[]];

const inOrder = (left: string, right: string): number => left.localeCompare(right, 'en', { numeric: true });

/** All keys of the history, in the target's ranges or else in ranges of equal size. */
function rangesIn(history: History, places: KeyPlaces | undefined): Range[] {
  const byName = new Map<string, Json>();
  for (const { key } of history) if (key !== undefined) byName.set(canonical(key), key);
  if (places !== undefined)
    return [...Map.groupBy(byName.values(), places.rangeOf)].sort(([a], [b]) => inOrder(a, b));
  const keys = [...byName].sort(([a], [b]) => inOrder(a, b)).map(([, key]) => key);
  const size = Math.ceil(keys.length / RANGES_SHOWN);
  return [...Map.groupBy(keys, (_, place) => Math.floor(place / size)).values()].map((range) => [
    range.length === 1 ? `key ${show(range[0])}` : `keys ${show(range[0])} to ${show(range.at(-1))}`,
    range,
  ]);
}

function damageTable(ranges: readonly Range[], damages: readonly Damage[]): TableFigure {
  const columnOf = ({ kind }: Damage): string => COLUMNS.find((word) => kind?.includes(word)) ?? 'other';
  const byColumn = Map.groupBy(damages, columnOf);
  const columns = [...new Set([...COLUMNS, ...byColumn.keys()])];
  const damaged = columns.map(
    (column) => new Set(byColumn.get(column)?.map(({ key = null }) => canonical(key))),
  );
  const countByColumn = (keys: readonly Json[]): number[] =>
    damaged.map((names) => keys.filter((key) => names.has(canonical(key))).length);
  const shown = ranges
    .filter(([, keys]) => countByColumn(keys).some((number) => number > 0))
    .slice(0, RANGES_SHOWN);
  const rest = ranges.filter((range) => !shown.includes(range));
  if (rest.length > 0) shown.push([plural(rest.length, 'other range'), rest.flatMap(([, keys]) => keys)]);
  const cellOf = (number: number): Cell => (number === 0 ? 0 : { wrong: number });
  return {
    shape: 'table',
    title: 'Keys with violations, by range',
    columns: ['Range', 'Keys', ...columns.map(capitalized)],
    rows: shown.map(([name, keys]) => [name, keys.length, ...countByColumn(keys).map(cellOf)]),
  };
}
