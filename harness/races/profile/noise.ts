/**
 * Noise is what differs between equal serial runs. It is learned by request, row and column, and applies only to trials
 * with that request. variation.ts decides which differences can be noise. A balance or a status that differs is
 * reported instead, since it shows a cache that has outlived the undo.
 */
import { addTo, getOrInsert } from '../../base/collections.ts';
import { type Json, canonical, equal } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import type { Observation } from '../observation/observation.ts';
import {
  type Row,
  type State,
  groupByTable,
  isDeleted,
  isInserted,
  isUpdated,
  labelRow,
  nameTable,
} from '../observation/state.ts';
import { hasMask, listTimes, maskTimes, renderValue } from '../observation/words.ts';
import type { NoisyPlaces, ProfileData } from './data.ts';
import type { Ignored } from './ignored.ts';
import type { Queues } from './queues.ts';
import { type Variation, createTextMask, isPresent, learnVariation } from './variation.ts';

/** Returns undefined if the value has not changed. `before` is absent in a new row. */
type CellMask = (value: Json, before: Json | undefined) => string | undefined;

const nameRow = (change: Change): string => `${nameTable(change)}\n${labelRow(change)}\n`;
const nameScope = (requests: readonly string[]): string => JSON.stringify(requests.toSorted());

export class Noise {
  readonly #data: ProfileData;
  readonly #ignored: Ignored;
  readonly #queues: Queues;
  /** By the queues' tables, run and scope, until anything is learned. Masking is most of the judge's work. */
  #states = new WeakMap<object, WeakMap<Observation, Map<string, State>>>();

  constructor(data: ProfileData, ignored: Ignored, queues: Queues) {
    this.#data = data;
    this.#ignored = ignored;
    this.#queues = queues;
  }

  /** See `AppProfile.learnEqualRuns`. */
  learn(runs: readonly Observation[], isCacheRuledOut: boolean): void {
    const { requests } = runs[0];
    const facts = {
      spans: runs.map(({ span }) => span),
      isCacheRuledOut,
      hasOtherIds: this.#differOnlyInIds(runs),
    };
    const learned = getOrInsert(this.#data.noise, nameScope(requests), (): NoisyPlaces => new Map());
    const scopes = this.#listScopes(requests);
    const cells = runs.map((run) => groupCells(this.#listChanges(run, requests)));
    for (const [cell, { change, column }] of cells[0]) {
      const values = cells.map((ofRun) => ofRun.get(cell)?.values ?? []);
      const isConstant = values.every((ofRun) => equal(ofRun, values[0]));
      if (isConstant && !scopes.some((places) => places.has(cell))) continue;
      const paths = values.map(groupTexts);
      const circumstances = { ...facts, isNew: isInserted(change), role: change.roles?.[column] };
      for (const path of paths[0].keys()) {
        const variation = learned.get(cell)?.get(path) ?? (new Map() as Variation);
        const known = scopes.flatMap((places) => places.get(cell)?.get(path) ?? []);
        const texts = paths.map((ofRun) => ofRun.get(path) ?? []);
        learnVariation(variation, texts, circumstances, known);
        if (variation.size === 0) continue;
        getOrInsert(learned, cell, () => new Map<string, Variation>()).set(path, variation);
        this.#data.noiseColumns.add(`${change.table}.${column}`);
      }
    }
    this.#states = new WeakMap();
  }

  /** Takes what has changed while no request ran. */
  learnTimers(changes: readonly Change[]): void {
    for (const name of changes.flatMap((change) => this.#ignored.learnTimer(change)))
      this.#data.noiseColumns.add(name);
    this.#states = new WeakMap();
  }

  /** Call before the runs from another starting state. An id that is fresh in one state can be old in another. */
  forgetWords(): void {
    for (const paths of this.#data.noise.values().flatMap((places) => places.values()))
      for (const { agreed } of paths.values().flatMap((variation) => variation.values())) agreed.clear();
    this.#states = new WeakMap();
  }

  /** Whether the run has changed anything but noise. */
  hasEffect(run: Observation): boolean {
    return this.findState(run).length > 0;
  }

  /** The data that the run has left, without the noise of these requests. */
  findState(run: Observation, requests = run.requests): State {
    const byRun = getOrInsert(
      this.#states,
      this.#data.queues,
      () => new WeakMap<Observation, Map<string, State>>(),
    );
    const byScope = getOrInsert(byRun, run, () => new Map<string, State>());
    return getOrInsert(byScope, nameScope(requests), () => this.#maskRun(run, requests));
  }

  /** The states of runs from one starting state, all without the noise of the first run's requests. */
  mask(runs: readonly Observation[]): State[] {
    return runs.map((run) => this.findState(run, runs[0].requests));
  }

  #listScopes(requests: readonly string[]): NoisyPlaces[] {
    const names = new Set([requests, ...requests.map((name) => [name])].map(nameScope));
    return [...names].flatMap((name) => this.#data.noise.get(name) ?? []);
  }

  #listChanges({ changes }: Observation, requests: readonly string[]): Change[] {
    return groupByTable(this.#ignored.filter(this.#queues.filter(changes, requests))).flatMap(joinUpdate);
  }

  /** If the second run has missed a job, what that job adds to an amount would seem to follow the ids. */
  #differOnlyInIds(runs: readonly Observation[]): boolean {
    if (runs.length < 3 || runs[0].ids.length === 0) return false;
    const ofJobs = runs[0].sent.filter((statement) => statement.isJob && !this.#queues.owns(statement));
    const names = new Set(ofJobs.flatMap(({ name, footprint }) => (footprint.writes.length > 0 ? name : [])));
    return [...names].every((name) => {
      const [first, second, third] = runs.map(
        ({ sent }) => sent.filter((other) => other.name === name).length,
      );
      return second >= Math.min(first, third);
    });
  }

  #maskRun(run: Observation, requests: readonly string[]): State {
    const scopes = this.#listScopes(requests);
    const rows = [...Map.groupBy(this.#listChanges(run, requests), nameRow)].flatMap(([row, changes]) => {
      const masks = new Map<string, CellMask>();
      const listNoise = (column: string): Map<string, Variation>[] =>
        scopes.flatMap((places) => places.get(row + column) ?? []);
      const findMask = (column: string): CellMask =>
        getOrInsert(masks, column, () => createCellMask(listNoise(column), run, this.#data.startedMs));
      return changes.flatMap((change) => maskChange(change, findMask) ?? []);
    });
    return rows.sort((a, b) => (a.text < b.text ? -1 : Number(a.text > b.text)));
  }
}

/** The values that were written, by row and column. */
function groupCells(
  changes: readonly Change[],
): Map<string, { change: Change; column: string; values: Json[] }> {
  const cells: ReturnType<typeof groupCells> = new Map();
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
  if (rows.length !== 2) return rows;
  const deleted = rows.find(isDeleted);
  const inserted = rows.find(isInserted);
  return deleted?.key.length === 0 && inserted !== undefined ? [{ ...deleted, after: inserted.after }] : rows;
}

function createCellMask(
  noisy: readonly Map<string, Variation>[],
  { requests, span }: Observation,
  startedMs: number,
): CellMask {
  const byPath = new Map<string, (text: string) => string>();
  const listVariations = (path: string): Variation[] => noisy.flatMap((paths) => paths.get(path) ?? []);
  const mask = (text: string, path: string): string =>
    getOrInsert(byPath, path, () => createTextMask(listVariations(path), span))(text);
  // A recording is read before any noise has been learned.
  const mayLieAhead = noisy.length > 0 || requests.length === 0;
  // An expiry follows the clock if it has moved by no more than the search has lasted.
  const followsClock = (time: number, movedMs: number): boolean => {
    if (movedMs === 0 || isPresent(time, span)) return true;
    return mayLieAhead && movedMs > 0 && isPresent(span[0] - movedMs, [startedMs, span[0]]);
  };
  return (value, before) => {
    if (before === undefined) return renderValue(value, mask);
    return before === value || isTouch(before, value, followsClock) ? undefined : renderValue(value, mask);
  };
}

/** Undefined if the change is nothing but noise. */
function maskChange(change: Change, findMask: (column: string) => CellMask): Row | undefined {
  const { kind, service, table, key, roles, constraints, before, after } = change;
  const cells = new Map<string, string>();
  let written = after === null ? 'deleted' : '';
  for (const column in after) {
    const masked = findMask(column)(after[column], before?.[column]);
    if (masked === undefined) continue;
    cells.set(column, masked);
    written += `\0${column}\0${masked}`;
  }
  if (isUpdated(change) && cells.size === 0) return undefined;
  const id = identifyRow(change, cells);
  const text = [nameTable(change), id, written].join('\0');
  // A spread is slow, and a write may have 100,000 rows.
  return { kind, service, table, key, roles, constraints, before, after, id, cells, text };
}

function identifyRow({ key, before }: Change, cells: Row['cells']): Row['id'] {
  if (before !== null) return canonical(key.length === 0 ? before : key.map((column) => before[column]));
  const values = key.map((column) => cells.get(column) ?? '');
  return key.length === 0 || values.some(hasMask) ? undefined : canonical(values);
}

/** Whether nothing has changed but times that follow the clock, as the last use of a session and its expiry do. */
function isTouch(
  before: Json,
  after: Json,
  followsClock: (time: number, movedMs: number) => boolean,
): boolean {
  const [was, is] = [before, after].map((value) => {
    const times: number[] = [];
    const rest = renderValue(value, (text) => {
      times.push(...listTimes(text));
      return maskTimes(text);
    });
    return { times, rest };
  });
  return was.rest === is.rest && is.times.every((time, at) => followsClock(time, time - was.times[at]));
}
