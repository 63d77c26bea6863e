/**
 * Noise is what differs between equal serial runs. It is learned by request, row and column, and applies only to trials
 * with that request. variation.ts decides which differences can be noise. A balance or a status that differs is
 * reported instead, since it shows a cache that has outlived the undo.
 */
import { addTo, getOrInsert } from '../../base/collections.ts';
import { type Json, canonical, equal } from '../../base/json.ts';
import type { Change } from '../../external/databases/change.ts';
import { type Observation, type ObservedStatement, type Placed, nameStatement } from '../observation.ts';
import { Ignored } from './ignored.ts';
import { describeMismatch, describeOutcome, toLine } from './show.ts';
import {
  type InTable,
  type Row,
  type State,
  isSameState,
  labelRow,
  listMismatches,
  nameTable,
} from './state.ts';
import { NOW, Variation, hasMask, isPresent } from './variation.ts';
import { WORD, isTime, parseTime, renderValue, splitWords } from './words.ts';

/** By service, table, row and column, and then by the path in the value. */
type Places = Map<string, Map<string, Variation>>;

/** See jobs/queues.ts. */
interface QueueData {
  has(table: InTable): boolean;
  owns(statement: Placed): boolean;
  filter(changes: readonly Change[], requests: readonly string[]): readonly Change[];
}

const nameRow = (change: Change): string => `${nameTable(change)}\n${labelRow(change)}\n`;
const nameScope = (requests: readonly string[]): string => JSON.stringify(requests.toSorted());

/** One serves a whole search: all pairs, all starting states, and fresh starts whose tokens differ. */
export class Noise {
  readonly ignored: Ignored;
  /** Absent until a worker has taken a job. */
  queues: QueueData | undefined;
  /** By the requests of the runs that have shown them. */
  readonly #scopes = new Map<string, Places>();
  readonly #columns = new Set<string>();
  /** By run and scope, until anything is learned. Masking is most of the judge's work. */
  #states = new WeakMap<Observation, Map<string, State>>();

  /** @param ignore the target's */
  constructor(ignore?: readonly string[]) {
    this.ignored = new Ignored(ignore);
  }

  /** As `table.column`. */
  get columns(): string[] {
    return [...this.#columns].map(toLine).sort();
  }

  /**
   * Takes runs of the same serial order from the same state, and learns what differs as noise, if it can be noise.
   * Returns what differs beyond that, as a clause: "it left 1 row in `payment`, and then none".
   *
   * @param runs the second has got other ids than the first, and a third the same
   */
  compare(runs: readonly Observation[], isCacheRuledOut = false): string | undefined {
    const [first, ...others] = runs;
    for (const again of others) {
      const at = first.outcomes.findIndex(({ type }, index) => type !== again.outcomes[index].type);
      if (at < 0) continue;
      const [once, then] = [first, again].map(({ outcomes }) => describeOutcome(outcomes[at]));
      return toLine(`${first.requests[at]} ${once}, and then ${then}`);
    }
    this.#learn(runs, isCacheRuledOut);
    const [found, ...later] = this.mask(runs);
    const expected = later.find((state) => !isSameState(found, state));
    if (expected === undefined) return undefined;
    const { did, instead } = describeMismatch(listMismatches(found, expected)[0], found, expected);
    return toLine(`it ${did}, and then ${instead}`);
  }

  /** Takes what has changed while no request ran. */
  learnTimers(changes: readonly Change[]): void {
    for (const name of this.ignored.learnTimers(changes)) this.#columns.add(name);
    this.#states = new WeakMap();
  }

  leaveOut(queues: QueueData): void {
    this.queues = queues;
    this.#states = new WeakMap();
  }

  /** Call before the runs from another starting state. */
  forgetWords(): void {
    for (const places of this.#scopes.values())
      for (const paths of places.values()) for (const variation of paths.values()) variation.forgetWords();
    this.#states = new WeakMap();
  }

  /** Whether the run has changed anything but noise. */
  hasEffect(run: Observation): boolean {
    return this.mask([run])[0].length > 0;
  }

  /** The states of runs from one starting state, all without the noise of the first one's requests. */
  mask(runs: readonly Observation[]): State[] {
    const { requests } = runs[0];
    const scopes = this.#listScopes(requests);
    return runs.map((run) => {
      const states = getOrInsert(this.#states, run, () => new Map<string, State>());
      return getOrInsert(states, nameScope(requests), () =>
        maskRun(this.#listChanges(run, requests), run, scopes),
      );
    });
  }

  #listScopes(requests: readonly string[]): Places[] {
    const names = new Set([requests, ...requests.map((name) => [name])].map(nameScope));
    return [...names].flatMap((name) => this.#scopes.get(name) ?? []);
  }

  #listChanges({ changes }: Observation, requests: readonly string[]): Change[] {
    const tables = Map.groupBy(
      this.ignored.filter(this.queues?.filter(changes, requests) ?? changes),
      nameTable,
    );
    return [...tables.values()].flatMap(joinUpdate);
  }

  #lacksJob(run: Observation, ...others: readonly Observation[]): boolean {
    const isOfJob = (one: ObservedStatement): boolean => one.isLate && this.queues?.owns(one) !== true;
    const count = ({ sent }: Observation, name: string): number =>
      sent.filter((one) => nameStatement(one) === name).length;
    const writes = others[0].sent.filter((one) => isOfJob(one) && one.footprint.writes.length > 0);
    return [...new Set(writes.map(nameStatement))].some((name) =>
      others.every((other) => count(run, name) < count(other, name)),
    );
  }

  #learn(runs: readonly Observation[], isCacheRuledOut: boolean): void {
    const { requests, ids } = runs[0];
    // If the second run has missed a job, what that job adds to an amount would seem to follow the ids.
    const hasOtherIds = ids.length > 0 && runs.length >= 3 && !this.#lacksJob(runs[1], runs[0], runs[2]);
    const own = getOrInsert(this.#scopes, nameScope(requests), (): Places => new Map());
    const scopes = this.#listScopes(requests);
    const cells = runs.map((run) => groupCells(this.#listChanges(run, requests)));
    for (const [cell, { change, column }] of cells[0]) {
      const values = cells.map((each) => each.get(cell)?.values ?? []);
      const isConstant = values.every((each) => equal(each, values[0]));
      if (isConstant && !scopes.some((places) => places.has(cell))) continue;
      const paths = values.map(groupTexts);
      for (const path of paths[0].keys()) {
        const samples = runs.map(({ span }, at) => ({ texts: paths[at].get(path) ?? [], span }));
        const variation = own.get(cell)?.get(path) ?? new Variation();
        const known = scopes.flatMap((places) => places.get(cell)?.get(path) ?? []);
        variation.learn(
          samples,
          { isCacheRuledOut, hasOtherIds, isNew: change.before === null, role: change.roles?.[column] },
          known,
        );
        if (variation.isEmpty) continue;
        getOrInsert(own, cell, () => new Map<string, Variation>()).set(path, variation);
        this.#columns.add(`${change.table}.${column}`);
      }
    }
    this.#states = new WeakMap();
  }
}

/** The values that were written, by row and column. */
function groupCells(
  changes: readonly Change[],
): Map<string, { change: Change; column: string; values: Json[] }> {
  const cells = new Map<string, { change: Change; column: string; values: Json[] }>();
  for (const [row, alike] of Map.groupBy(changes, nameRow))
    for (const column of new Set(alike.flatMap(({ after }) => Object.keys(after ?? {})))) {
      const values = alike.map(({ after }) => after?.[column] ?? null);
      cells.set(row + column, { change: alike[0], column, values });
    }
  return cells;
}

/** By their paths in the values. */
function groupTexts(values: readonly Json[]): Map<string, string[]> {
  const texts = new Map<string, string[]>();
  for (const value of values)
    renderValue(value, (text, path) => {
      addTo(texts, path, text);
      return '';
    });
  return texts;
}

/** In a table without a key, an update of one row is logged as a deletion and an insertion. */
function joinUpdate(rows: Change[]): Change[] {
  const [gone, come] = [rows.find(({ after }) => after === null), rows.find(({ before }) => before === null)];
  const isUpdate = rows.length === 2 && gone?.key.length === 0 && come !== undefined;
  return isUpdate ? [{ ...gone, after: come.after }] : rows;
}

function maskRun(changes: readonly Change[], run: Observation, scopes: readonly Places[]): State {
  const rows = [...Map.groupBy(changes, nameRow)].flatMap(([row, alike]) => {
    const masks = new Map<string, CellMask>();
    const findMask = (column: string): CellMask =>
      getOrInsert(masks, column, () =>
        createMask(
          scopes.flatMap((places) => places.get(row + column) ?? []),
          run,
        ),
      );
    return alike.flatMap((change) => maskChange(change, findMask) ?? []);
  });
  return rows.sort((a, b) => (a.text < b.text ? -1 : Number(a.text > b.text)));
}

/** Returns undefined if the value has not changed. `before` is absent in a new row. */
type CellMask = (value: Json, before: Json | undefined) => string | undefined;

function createMask(noisy: readonly Map<string, Variation>[], { requests, span }: Observation): CellMask {
  const byPath = new Map<string, (text: string) => string>();
  const mask = (text: string, path: string): string =>
    getOrInsert(byPath, path, () =>
      Variation.createMask(
        noisy.flatMap((paths) => paths.get(path) ?? []),
        span,
      ),
    )(text);
  // A recording is read before any noise has been learned.
  const mayLieAhead = noisy.length > 0 || requests.length === 0;
  return (value, before) =>
    before === value || (before !== undefined && isTouch(before, value, span, mayLieAhead))
      ? undefined
      : renderValue(value, mask);
}

/** Undefined if the change is nothing but noise. */
function maskChange(change: Change, findMask: (column: string) => CellMask): Row | undefined {
  const { service, table, key, roles, before, after } = change;
  const cells = new Map<string, string>();
  let written = after === null ? 'deleted' : '';
  for (const column in after) {
    const masked = findMask(column)(after[column], before?.[column]);
    if (masked === undefined) continue;
    cells.set(column, masked);
    written += `\0${column}\0${masked}`;
  }
  if (before !== null && after !== null && cells.size === 0) return undefined;
  const values = key.map((column) => (before === null ? (cells.get(column) ?? '') : before[column]));
  const isGenerated = before === null && (key.length === 0 || (values as string[]).some(hasMask));
  const id = isGenerated ? undefined : canonical(key.length === 0 ? before : values);
  return {
    service,
    table,
    key,
    roles,
    before,
    after,
    id,
    cells,
    text: [nameTable(change), id, written].join('\0'),
  };
}

/**
 * Whether nothing has changed but times that follow the clock, as the last use of a session and its expiry do.
 *
 * @param mayLieAhead whether a time counts that has moved by no more than the search has lasted
 */
function isTouch(before: Json, after: Json, span: Observation['span'], mayLieAhead: boolean): boolean {
  const [was, is] = [before, after].map((value) => {
    const times: number[] = [];
    const rest = renderValue(value, (text) => {
      times.push(...splitWords(text).flatMap((word) => parseTime(word) ?? []));
      return text.replaceAll(WORD, (word) => (isTime(word) ? NOW : word));
    });
    return { times, rest };
  });
  const followsClock = (time: number, at: number): boolean => {
    const movedMs = time - was.times[at];
    const isAhead =
      mayLieAhead && movedMs > 0 && isPresent(span[0] - movedMs, [performance.timeOrigin, span[0]]);
    return movedMs === 0 || isPresent(time, span) || isAhead;
  };
  return was.rest === is.rest && is.times.every(followsClock);
}
