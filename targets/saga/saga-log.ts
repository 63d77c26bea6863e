/**
 * The log of sagas: each saga from its request to its end, with the state of each step (Garcia-Molina and Salem,
 * "Sagas", section 4). For clients that retry, the log keeps the outcomes of the sagas that ended last. Sagas are
 * numbered, so that a few numbers (the horizon) describe all that the log has forgotten.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { canonical, equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext } from '../../harness/node/program.ts';
import { crc32OfValue } from '../lib/storage/checksum.ts';
import { DurableState } from '../lib/storage/durable-state.ts';
import { unknownRecord } from '../lib/storage/record.ts';
import { isBehind, type Horizon } from './messages.ts';
import type { SagaRequest } from './request.ts';

const FILE = 'sagas.journal';
export const OUTCOMES_KEPT = 10_000;

/**
 * What is known of a step. `begun`: it was asked for. `abandoned`: no answer came, so it may have been done. A
 * compensated step keeps its first outcome, because that has decided how the saga went on.
 */
export type StepState = {
  readonly is: 'begun' | 'done' | 'refused' | 'abandoned';
  readonly isCompensated?: true;
  readonly clock: number;
  readonly result?: Json;
  readonly why?: string;
};

/** How a saga ended: why it was compensated, or, if it succeeded, the result of each step. */
export type Outcome = { readonly why: string } | { readonly results: JsonObject };

export interface OpenSaga {
  readonly request: SagaRequest;
  readonly number: number;
  readonly steps: Map<string, StepState>;
}

/** `sum` is the checksum of the request. */
type EndedSaga = { readonly number: number; readonly sum: number; readonly outcome: Outcome };

export type SagaRecord =
  | { readonly f: 'begin-saga'; readonly id: string; readonly number: number; readonly request: SagaRequest }
  | { readonly f: 'transaction'; readonly id: string; readonly step: string; readonly state: StepState }
  | ({ readonly f: 'end-saga'; readonly id: string } & EndedSaga)
  /** Forgets the saga with this id, and advances the horizon. In a rewritten journal, the id is empty. */
  | { readonly f: 'forget'; readonly id: string; readonly below: number };

export class SagaLog {
  readonly kept: number;
  readonly #context: NodeContext;
  readonly #state: DurableState;
  readonly #open = new Map<string, OpenSaga>();
  /** In the order of their ends. */
  readonly #ended = new Map<string, EndedSaga>();
  /** The numbers of the sagas in both maps, in ascending order. */
  #numbers = new Set<number>();
  #next = 0;
  /** No saga from this number on is forgotten. */
  #below = 0;

  constructor(context: NodeContext) {
    const { outcomesKept = OUTCOMES_KEPT } = context.options;
    this.#context = context;
    this.kept = Number(outcomesKept);
    if (!Number.isSafeInteger(outcomesKept) || this.kept < 1)
      throw new UsageError('the option "outcomesKept" must be a positive integer');
    this.#state = new DurableState(context.disk, FILE, () => this.#checkedImage());
  }

  async recover(): Promise<void> {
    await this.#state.recover((record) => this.#apply(recordOf(record)));
    this.#numbers = new Set([...this.#numbers].sort((a, b) => a - b));
    const { horizon } = this;
    const remembered = [...this.#open.values(), ...this.#ended.values()];
    const isAnyBehind = remembered.some(({ number }) => isBehind(horizon, number));
    always(!isAnyBehind, 'no remembered saga counts as forgotten after a restart');
  }

  get open(): ReadonlyMap<string, OpenSaga> {
    return this.#open;
  }

  get next(): number {
    return this.#next;
  }

  /** Read it before waiting for `durable`, because a crash must not take back what other nodes have learnt. */
  get horizon(): Horizon {
    const except: number[] = [];
    for (const number of this.#numbers) {
      if (number >= this.#below) break;
      except.push(number);
    }
    sometimes(except.length > 0, 'a saga is remembered behind the horizon');
    return { below: this.#below, except };
  }

  begin(request: SagaRequest): OpenSaga {
    const { id } = request;
    always(!this.#open.has(id) && !this.#ended.has(id), 'a remembered id begins no second saga', { id });
    const isNewNumber = this.#next >= this.#below && !this.#numbers.has(this.#next);
    always(isNewNumber, 'no two sagas have one number', { id });
    const saga = this.#begin(request, this.#next);
    this.write({ f: 'begin-saga', id, number: saga.number, request });
    return saga;
  }

  note({ request: { id }, steps }: OpenSaga, step: string, state: StepState): void {
    const known = steps.get(step)?.is ?? 'begun';
    always(known === 'begun' || known === state.is, 'the outcome of a step never changes', { id, step });
    this.#record({ f: 'transaction', id, step, state });
  }

  end({ request, number }: OpenSaga, outcome: Outcome): void {
    always(this.#open.get(request.id)?.number === number, 'a saga ends once', { id: request.id });
    const expectedSize = Math.min(this.#ended.size + 1, this.kept);
    this.#record({ f: 'end-saga', id: request.id, number, sum: crc32OfValue(request), outcome });
    // Forgetting has records of its own, so that a restart with a greater `outcomesKept` does not undo it.
    for (const [id, ended] of this.#ended) {
      if (this.#ended.size <= this.kept) break;
      this.#record({ f: 'forget', id, below: ended.number + 1 });
    }
    const keepsLatest = this.#ended.size === expectedSize && this.#ended.has(request.id);
    always(keepsLatest, 'the log keeps the latest outcomes, and no more');
  }

  outcome(id: string): Outcome | undefined {
    return this.#ended.get(id)?.outcome;
  }

  numberOf(id: string): number | undefined {
    return (this.#open.get(id) ?? this.#ended.get(id))?.number;
  }

  conflictsWith(request: SagaRequest): boolean {
    const open = this.#open.get(request.id);
    if (open !== undefined) return canonical(open.request) !== canonical(request);
    const ended = this.#ended.get(request.id);
    return ended !== undefined && ended.sum !== crc32OfValue(request);
  }

  durable(): Promise<void> {
    return this.#state.durable();
  }

  /** Whether a crash can no longer lose this outcome, or this state of a step. */
  isStored(fact: Outcome | StepState | undefined): boolean {
    return !this.#unsynced.some(
      (record) =>
        (record.f === 'end-saga' && record.outcome === fact) ||
        (record.f === 'transaction' && record.state === fact),
    );
  }

  /** Whether the saga's number and this horizon are durable, so that messages may carry them. */
  mayTell(number: number, horizon: Horizon): boolean {
    return !this.#unsynced.some(
      (record) =>
        (record.f === 'begin-saga' && record.number === number) ||
        (record.f === 'forget' && isBehind(horizon, record.below - 1)),
    );
  }

  get #unsynced(): readonly SagaRecord[] {
    return this.#state.unsynced as readonly SagaRecord[];
  }

  protected write(record: SagaRecord): void {
    this.#state.record(record);
  }

  #record(record: SagaRecord): void {
    this.#apply(record);
    this.write(record);
  }

  #begin(request: SagaRequest, number: number): OpenSaga {
    const saga: OpenSaga = { request, number, steps: new Map() };
    this.#open.set(request.id, saga);
    this.#addNumber(number);
    return saga;
  }

  #addNumber(number: number): void {
    this.#numbers.add(number);
    this.#next = Math.max(this.#next, number + 1);
  }

  #apply(record: SagaRecord): void {
    const { f, id } = record;
    if (f === 'begin-saga') this.#begin(record.request, record.number);
    else if (f === 'transaction') this.#open.get(id)?.steps.set(record.step, record.state);
    else if (f === 'end-saga') {
      const { number, sum, outcome } = record;
      this.#open.delete(id);
      this.#ended.set(id, { number, sum, outcome });
      this.#addNumber(number);
    } else {
      const ended = this.#ended.get(id);
      if (ended !== undefined) this.#numbers.delete(ended.number);
      this.#ended.delete(id);
      this.#below = Math.max(this.#below, record.below);
      this.#next = Math.max(this.#next, record.below);
    }
  }

  /** A bug in the image would otherwise show only after a restart. */
  #checkedImage(): SagaRecord[] {
    const image = [...this.#image()];
    const rebuilt = new SagaLog(this.#context);
    for (const record of image) rebuilt.#apply(record);
    always(equal(rebuilt.#summary(), this.#summary()), 'a rewritten journal rebuilds the log of sagas');
    return image;
  }

  #summary(): Json {
    const open = [...this.#open.values()].map(({ request, number, steps }) => [request, number, [...steps]]);
    return [this.#next, this.#below, this.#numbers.size, open, [...this.#ended]];
  }

  *#image(): Iterable<SagaRecord> {
    yield { f: 'forget', id: '', below: this.#below };
    for (const [id, ended] of this.#ended) yield { f: 'end-saga', id, ...ended };
    for (const [id, { request, number, steps }] of this.#open) {
      yield { f: 'begin-saga', id, number, request };
      for (const [step, state] of steps) yield { f: 'transaction', id, step, state };
    }
  }
}

function recordOf(record: Json): SagaRecord {
  const kinds = ['begin-saga', 'transaction', 'end-saga', 'forget'];
  if (isJsonObject(record) && typeof record['f'] === 'string' && kinds.includes(record['f'])) {
    return record as SagaRecord;
  }
  throw unknownRecord(FILE, record);
}
