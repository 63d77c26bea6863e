/**
 * Learns an application's noise, and returns the data of a run with that noise masked. A mask can hide a bug, so noise
 * is learned for each cell, and the noise of the request `pay` is masked only in runs that include `pay`. variation.ts
 * decides which differences within a cell are noise.
 */
import { type Json, equal } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import type { Observation } from '../observation/observation.ts';
import { type Row, type State, groupByTable, isDeleted, isInserted } from '../observation/state.ts';
import { groupByCell, groupTextsByPath, toCellKey, toRowKey } from './cells.ts';
import type { CellNoise, NoiseByCell, ProfileData, QueueTables } from './data.ts';
import type { Ignored } from './ignored.ts';
import { type CellMask, createCellMask, maskChange } from './masking.ts';
import type { Queues } from './queues.ts';
import { type Circumstances, type Variation, type WordNoise, learnVariation } from './variation.ts';

interface CellSamples {
  readonly valuesByRun: readonly (readonly Json[])[];
  readonly circumstances: Circumstances;
}

/** For each run: its masked states, by `toRequestsKey` of the requests whose noise is masked. */
type StatesByRun = WeakMap<Observation, Map<string, State>>;

const toRequestsKey = (requests: readonly string[]): string => JSON.stringify(requests.toSorted());

export class Noise {
  readonly #data: ProfileData;
  readonly #ignored: Ignored;
  readonly #queues: Queues;
  /**
   * Caches `findState`, because masking is most of the judge's work. The cache is replaced whenever noise is learned.
   * Its key is `ProfileData.queues`, which is replaced whenever something is learned about queues.
   */
  #stateCache = new WeakMap<QueueTables, StatesByRun>();

  constructor(data: ProfileData, ignored: Ignored, queues: Queues) {
    this.#data = data;
    this.#ignored = ignored;
    this.#queues = queues;
  }

  /**
   * Learns from two or three equal runs. The databases' sequences must have given the second run other ids than the
   * first, and a third run the same ids as the first.
   *
   * @param isCacheRuledOut whether the instances were restarted before each run
   */
  learn(runs: readonly Observation[], isCacheRuledOut: boolean): void {
    const { requests } = runs[0];
    const spans = runs.map(({ span }) => span);
    const hasOtherIds = this.#canRevealSequenceIds(runs);
    const noiseOfRequests = this.#data.noise.getOrInsertComputed(
      toRequestsKey(requests),
      (): NoiseByCell => new Map(),
    );
    const applicableNoise = this.#listApplicableNoise(requests);
    const cellsByRun = runs.map((run) => groupByCell(this.#listComparedChanges(run, requests)));
    for (const [cellKey, { change, column }] of cellsByRun[0]) {
      const valuesByRun = cellsByRun.map((cells) => cells.get(cellKey)?.values ?? []);
      const knownNoises = applicableNoise.flatMap((noise) => noise.get(cellKey) ?? []);
      const isConstant = valuesByRun.every((values) => equal(values, valuesByRun[0]));
      // A constant value in a noisy cell is worth learning, because it is then exempt from the cell's mask.
      if (isConstant && knownNoises.length === 0) continue;

      const role = change.roles?.[column];
      const circumstances = { spans, isCacheRuledOut, hasOtherIds, isNewRow: isInserted(change), role };
      const cellNoise: CellNoise = noiseOfRequests.get(cellKey) ?? new Map<string, Variation>();
      extendCellNoise(cellNoise, { valuesByRun, circumstances }, knownNoises);
      if (cellNoise.size === 0) continue;
      noiseOfRequests.set(cellKey, cellNoise);
      this.#data.noiseColumns.add(`${change.table}.${column}`);
    }
    this.#stateCache = new WeakMap();
  }

  /** Learns from the changes that were made while no request ran, such as a worker's heartbeat. */
  learnTimers(changes: readonly Change[]): void {
    for (const name of changes.flatMap((change) => this.#ignored.learnTimer(change)))
      this.#data.noiseColumns.add(name);
    this.#stateCache = new WeakMap();
  }

  /**
   * Forgets which words were constant in the noisy cells. Call this before runs that begin with other data: an id that
   * is newly generated in one starting state can belong to an existing row in another.
   */
  forgetConstantWords(): void {
    for (const noiseByCell of this.#data.noise.values())
      for (const cellNoise of noiseByCell.values())
        for (const variation of cellNoise.values())
          for (const { agreed } of variation.values()) agreed.clear();
    this.#stateCache = new WeakMap();
  }

  hasEffect(run: Observation): boolean {
    return this.findState(run).length > 0;
  }

  /** Returns the rows that the run has changed, with the noise of `requests` masked. */
  findState(run: Observation, requests = run.requests): State {
    const statesByRun = this.#stateCache.getOrInsertComputed(
      this.#data.queues,
      (): StatesByRun => new WeakMap(),
    );
    const states = statesByRun.getOrInsertComputed(run, () => new Map<string, State>());
    return states.getOrInsertComputed(toRequestsKey(requests), () => this.#maskRun(run, requests));
  }

  /** Returns the state of each run. To make the states comparable, all get the masks of the first run's requests. */
  mask(runs: readonly Observation[]): State[] {
    return runs.map((run) => this.findState(run, runs[0].requests));
  }

  /** Returns the noise that was learned for these requests together, and for each of them by itself. */
  #listApplicableNoise(requests: readonly string[]): NoiseByCell[] {
    const keys = new Set([toRequestsKey(requests), ...requests.map((request) => toRequestsKey([request]))]);
    return [...keys].flatMap((key) => this.#data.noise.get(key) ?? []);
  }

  /** Returns the run's changes without the internal data of job queues, and without ignored data. */
  #listComparedChanges({ changes }: Observation, requests: readonly string[]): Change[] {
    const compared = this.#ignored.removeIgnoredData(this.#queues.removeInternalData(changes, requests));
    return groupByTable(compared).flatMap(joinKeylessUpdate);
  }

  /**
   * Whether a value that differs only in the second of three runs must come from a sequence, which gave that run other
   * ids. That does not follow if the second run has missed a job: an amount that the job adds would differ likewise.
   */
  #canRevealSequenceIds(runs: readonly Observation[]): boolean {
    const hasSkippedIds = runs.length >= 3 && runs[0].ids.length > 0;
    if (!hasSkippedIds) return false;
    const [first, second, third] = runs;
    const jobWrites = first.sent
      .filter((statement) => statement.isJob && !this.#queues.usesOnlyInternalData(statement))
      .filter(({ footprint }) => footprint.writes.length > 0);
    const isMissingInSecondRun = (name: string): boolean =>
      countNamed(second, name) < Math.min(countNamed(first, name), countNamed(third, name));
    return ![...new Set(jobWrites.map(({ name }) => name))].some(isMissingInSecondRun);
  }

  #maskRun(run: Observation, requests: readonly string[]): State {
    const applicableNoise = this.#listApplicableNoise(requests);
    const changesByRow = Map.groupBy(this.#listComparedChanges(run, requests), toRowKey);
    const rows: Row[] = [];
    for (const [rowKey, changes] of changesByRow) {
      const createMask = (column: string): CellMask => {
        const cellNoises = applicableNoise.flatMap((noise) => noise.get(toCellKey(rowKey, column)) ?? []);
        return createCellMask(cellNoises, run, this.#data.startedMs);
      };
      const masksByColumn = new Map<string, CellMask>();
      for (const change of changes) {
        const row = maskChange(change, (column) => masksByColumn.getOrInsertComputed(column, createMask));
        if (row !== undefined) rows.push(row);
      }
    }
    return rows.sort((a, b) => Number(a.text > b.text) - Number(a.text < b.text));
  }
}

/**
 * Adds to `cellNoise` what the samples show, for each path within the cell's JSON value.
 *
 * @param knownNoises all that is known about the cell in runs of these requests. Its masks are taken over.
 */
function extendCellNoise(
  cellNoise: CellNoise,
  { valuesByRun, circumstances }: CellSamples,
  knownNoises: readonly CellNoise[],
): void {
  const pathsByRun = valuesByRun.map(groupTextsByPath);
  for (const path of pathsByRun[0].keys()) {
    const variation: Variation = cellNoise.get(path) ?? new Map<number, WordNoise>();
    const knownVariations = knownNoises.flatMap((noise) => noise.get(path) ?? []);
    const textsByRun = pathsByRun.map((paths) => paths.get(path) ?? []);
    learnVariation(variation, textsByRun, circumstances, knownVariations);
    if (variation.size > 0) cellNoise.set(path, variation);
  }
}

function countNamed({ sent }: Observation, name: string): number {
  return sent.filter((statement) => statement.name === name).length;
}

/** In a table without a key, an update of one row is logged as a deletion and an insertion. This rejoins the two. */
function joinKeylessUpdate(changesOfTable: Change[]): Change[] {
  if (changesOfTable.length !== 2) return changesOfTable;
  const deleted = changesOfTable.find(isDeleted);
  const inserted = changesOfTable.find(isInserted);
  const isKeylessUpdate = deleted?.key.length === 0 && inserted !== undefined;
  return isKeylessUpdate ? [{ ...deleted, after: inserted.after }] : changesOfTable;
}
