/**
 * All calls of a history as columns of numbers, in order of invocation. A page with a million calls would spend seconds
 * on making an object for each. So the pictures read the columns, and a call becomes an object only when it is shown.
 */
import type { Operation, ProcessId } from '../../../harness/history/operation.ts';
import { FINAL_READ, nodeOf } from '../../../harness/history/words.ts';
import { entryAt, type Entries } from './columns.ts';
import type { Keyed } from './keys.ts';

export type Outcome = 'ok' | 'fail' | 'info';

/** In the order of drawing: `info` comes last, on top of the others. */
export const OUTCOMES: readonly Outcome[] = ['ok', 'fail', 'info'];

export interface PlacedCall {
  readonly row: number;
  readonly invoke: Operation;
  readonly completion: Operation | undefined;
  readonly outcome: Outcome;
  readonly start: number;
  /** Time of the completion, or the end of the history if there is none. */
  readonly end: number;
  readonly lane: number;
  readonly isAudit: boolean;
}

/** In `completions`, marks a call that has no completion. */
const NONE = -1;

export class CallTable {
  readonly length: number;
  /** The time of the history's last entry. */
  readonly last: number;
  readonly starts: Float64Array;
  readonly ends: Float64Array;
  /** Positions in OUTCOMES. */
  readonly outcomes: Uint8Array;
  readonly lanes: Int32Array;
  readonly laneCount: number;
  /** The rows of the calls that have a completion, in order of their ends. */
  readonly completed: readonly number[];
  readonly #entries: Entries;
  readonly #pairs: Pairs;
  readonly #auditFrom: number;
  readonly #processesByLane: ReadonlyMap<number, readonly Process[]>;

  constructor(entries: Entries, concurrency: number, auditFrom = Infinity) {
    this.#auditFrom = auditFrom;
    this.#entries = entries;
    this.#pairs = pairEntries(entries);
    const { invocations, completions, owners, processes, completed, last } = this.#pairs;
    const time = entries.column('time');
    const type = entries.column('type');
    this.length = invocations.length;
    this.last = last;
    this.starts = new Float64Array(this.length);
    this.ends = new Float64Array(this.length).fill(last);
    this.outcomes = new Uint8Array(this.length).fill(OUTCOMES.indexOf('info'));
    for (let row = 0; row < this.length; row++) {
      this.starts[row] = time(invocations[row]);
      if (completions[row] === NONE) continue;
      this.ends[row] = time(completions[row]);
      this.outcomes[row] = OUTCOMES.indexOf(type(completions[row]) as Outcome);
    }
    this.completed = completed.sort((a, b) => this.ends[a] - this.ends[b]);
    const lanes = this.#assignLanes(processes, concurrency);
    this.#processesByLane = Map.groupBy(processes, (_, owner) => lanes[owner]);
    this.lanes = owners.map((owner) => lanes[owner]);
    this.laneCount = lanes.reduce((count, lane) => Math.max(count, lane + 1), concurrency);
  }

  at(row: number): PlacedCall {
    const { invocations, completions } = this.#pairs;
    return {
      row,
      invoke: entryAt(this.#entries, invocations[row]),
      completion: completions[row] === NONE ? undefined : entryAt(this.#entries, completions[row]),
      outcome: OUTCOMES[this.outcomes[row]],
      start: this.starts[row],
      end: this.ends[row],
      lane: this.lanes[row],
      isAudit: this.starts[row] >= this.#auditFrom,
    };
  }

  /** `process 2`, or `process 2…` if further processes follow it in its lane. */
  nameLane(lane: number): string {
    return `process ${this.nameProcesses(lane)}`;
  }

  nameProcesses(lane: number): string {
    const processes = this.#processesByLane.get(lane) ?? [];
    return `${processes.at(0)?.id ?? lane}${processes.length > 1 ? '…' : ''}`;
  }

  /** Returns a function that reads this field of a call's invocation, by row. */
  invoked<Field extends keyof Operation>(field: Field): (row: number) => Operation[Field] {
    const column = this.#entries.column(field);
    return (row) => column(this.#pairs.invocations[row]);
  }

  /** Reads the fields of an invocation that name its keys, by row. */
  keyFields(): (row: number) => Keyed {
    const fAt = this.invoked('f');
    const keyAt = this.invoked('key');
    const valueAt = this.invoked('value');
    return (row) => ({ f: fAt(row), key: keyAt(row), value: valueAt(row) });
  }

  /** Like `nodeOf`, by row. */
  nodes(): (row: number) => string | undefined {
    const { invocations, completions } = this.#pairs;
    const node = this.#entries.column('node');
    const fAt = this.invoked('f');
    return (row) => {
      if (fAt(row) === FINAL_READ) return nodeOf(this.at(row));
      return (completions[row] === NONE ? undefined : node(completions[row])) ?? node(invocations[row]);
    };
  }

  named(indices: ReadonlySet<number>): PlacedCall[] {
    const { invocations, completions } = this.#pairs;
    const index = this.#entries.column('index');
    const isNamed = (place: number): boolean => place !== NONE && indices.has(index(place));
    const calls: PlacedCall[] = [];
    for (let row = 0; row < this.length; row++) {
      if (isNamed(invocations[row]) || isNamed(completions[row])) calls.push(this.at(row));
    }
    return calls;
  }

  /**
   * The lane of a process is its number modulo the number of threads, as Jepsen numbers processes. Histories from other
   * tools may number them differently. If the lane is busy, the process goes to the first free lane.
   */
  #assignLanes(processes: readonly Process[], concurrency: number): number[] {
    // Without a known concurrency, there may be no lane yet.
    const busyUntil: (number | undefined)[] = Array.from({ length: concurrency }, () => -Infinity);
    return processes.map(({ id, firstRow, lastRow }) => {
      const isFree = (lane: number): boolean => (busyUntil[lane] ?? -Infinity) <= this.starts[firstRow];
      const preferred = concurrency > 0 ? id % concurrency : 0;
      const found = isFree(preferred) ? preferred : busyUntil.findIndex((_, lane) => isFree(lane));
      const lane = found === -1 ? busyUntil.length : found;
      busyUntil[lane] = this.ends[lastRow];
      return lane;
    });
  }
}

interface Process {
  readonly id: number;
  readonly firstRow: number;
  lastRow: number;
}

interface Pairs {
  /** For each call: the history positions of its invocation and completion, and its owner's index in `processes`. */
  readonly invocations: Int32Array;
  readonly completions: Int32Array;
  readonly owners: Int32Array;
  readonly processes: readonly Process[];
  readonly completed: number[];
  readonly last: number;
}

/** Like `pairCalls`, without objects. */
function pairEntries(entries: Entries): Pairs {
  const process = entries.column('process');
  const type = entries.column('type');
  const time = entries.column('time');
  const invocations = new Int32Array(entries.length);
  const completions = new Int32Array(entries.length).fill(NONE);
  const owners = new Int32Array(entries.length);
  const processIndices = new Map<ProcessId, number>();
  const processes: Process[] = [];
  const completed: number[] = [];
  let rows = 0;
  let last = 0;
  for (let index = 0; index < entries.length; index++) {
    last = Math.max(last, time(index));
    const id = process(index);
    let owner = processIndices.get(id);
    if (typeof id === 'number' && type(index) === 'invoke') {
      if (owner === undefined) {
        owner = processes.push({ id, firstRow: rows, lastRow: rows }) - 1;
        processIndices.set(id, owner);
      }
      invocations[rows] = index;
      owners[rows] = owner;
      processes[owner].lastRow = rows++;
    } else if (owner !== undefined) {
      // A process has one call at a time, so a completion belongs to its last call, unless that has one already.
      const { lastRow } = processes[owner];
      if (completions[lastRow] !== NONE) continue;
      completions[lastRow] = index;
      completed.push(lastRow);
    }
  }
  return {
    invocations: invocations.subarray(0, rows),
    completions,
    owners: owners.subarray(0, rows),
    processes,
    completed,
    last,
  };
}
