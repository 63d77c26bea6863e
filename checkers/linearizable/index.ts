/**
 * Linearizability (Herlihy and Wing 1990): is there an order of the operations that the model allows, in which each
 * operation takes effect between its invocation and its return?
 *
 * With `auto`, a history is checked key by key if the model is a product of its keys (`Model.perKey`), even with
 * `split: false`. By locality (Herlihy and Wing, theorem 1) the verdict is the same. The price: the witness has no
 * single order over all keys. `algorithm: 'frontier'` with `split: false` searches the whole.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { worst, type Checker, type Validity, type Verdict } from '../../harness/history/checker.ts';
import type { History, Operation } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { compareResponses, ResponseCheck } from '../common/responses.ts';
import { guarded, ModelError, withPlace, type PlacedOperation } from '../models/guard.ts';
import { isBuiltIn } from '../models/index.ts';
import { loadModel, type LoadedModel, type ModelSource } from '../models/load.ts';
import type { Model } from '../models/model.ts';
import { examinedAnswers } from '../models/observing.ts';
import { confirmLoss, pictureOf, buildProof } from './explain/illustrate.ts';
import { createWrongReadExplainer } from './explain/wrong-read.ts';
import type { PartOutcome } from './part-search.ts';
import { searchParts, type Progress } from './parts.ts';
import type { Calls } from './calls.ts';
import { recordBatches, recordCalls } from './record.ts';
import { keyResult, problemOf, problemsOf, summaryOf, type LinearizableResult } from './result.ts';
import type { Algorithm, Reduction } from './search.ts';
import { requireKnown, sizeOf, splitCalls, withoutSilent, type Part } from './split.ts';
import { DEFAULT_MEMORY_BYTES, DEFAULT_TIMEOUT_MS } from './deadline.ts';

export type {
  FailingPrefix,
  KeyResult,
  LinearizableResult,
  OperationEvidence,
  StuckEvidence,
} from './result.ts';
export type { Progress } from './parts.ts';
export { algorithms } from './search.ts';
export type { Algorithm, Reduction } from './search.ts';

export interface LinearizableOptions {
  /** The initial state, which is passed to the model's `init`. Default: the model's initial state. */
  readonly init?: Json | undefined;
  /**
   * Whether each key is checked separately. Set to false if the keys are not independent. The algorithm `auto` still
   * splits the history if the model has `perKey`. Default: true.
   */
  readonly split?: boolean;
  /**
   * The algorithm for the check. The default, `auto`, first tries the model's fast algorithms (`monitors`). If they
   * cannot decide, it alternates between several general search algorithms.
   */
  readonly algorithm?: Algorithm;
  /** Memory limit for the search of one key, in bytes. Default 1 GiB. */
  readonly memoryBytes?: number;
  /** Set to true to get a valid order of the operations for a history that passes. Default: false. */
  readonly witness?: boolean;
  /** Set to false to get only the verdict, without an explanation of a failure. Default: true. */
  readonly explain?: boolean;
  /**
   * Roughly how many milliseconds the checker may always spend on explaining a failing key. The checker converts this
   * time to a fixed number of steps, so the explanation is the same on every machine. Default: 100.
   */
  readonly explainMs?: number;
  /** The optimizations of the search to disable, in order to test the checker itself. Default: none. */
  readonly without?: readonly Reduction[];
}

export interface CheckOptions extends LinearizableOptions {
  /** The meaning of the operations. If you pass a model object, the search blocks the calling thread. */
  readonly model: ModelSource;
  /** Milliseconds after which the verdict is `unknown`. Default 60,000. */
  readonly timeoutMs?: number;
  /** The maximum number of threads that a long search uses. Default: the number of cores. */
  readonly threads?: number;
  /** Called whenever the checker has the verdict on another key. */
  readonly onProgress?: (progress: Progress) => void;
}

/**
 * The entries of a history in order of index, either all at once or in batches as they are read. With batches, the
 * check keeps only the calls in memory and not an object for each entry.
 */
export type HistorySource = Iterable<Operation> | AsyncIterable<readonly Operation[]>;

const DEFAULT_ALGORITHM = 'auto';
const DEFAULT_EXPLAIN_MS = 100;

/**
 * Decides whether a history is linearizable. A history of writes alone is linearizable whatever the system did:
 * `examined.judged` is 0 then.
 *
 * Throws a UsageError if the model does not exist, `init` does not fit the model, or the model does not support an
 * operation's `f`. The verdict is `unknown`, with the reason in `why`, if the model throws or changes its states, or if
 * a response has another key than its request.
 *
 * @example
 * const { valid, keys } = await checkLinearizable(history, { model: 'cas-register', init: 0, timeoutMs: 10_000 });
 */
export async function checkLinearizable(
  history: HistorySource,
  options: CheckOptions,
): Promise<LinearizableResult> {
  const loaded = await loadModel(options.model);
  const responses = new ResponseCheck();
  // Only built-in models require a response to have the key of its request.
  const source = isBuiltIn(loaded.model) ? observeResponses(history, responses) : history;
  const { result } = await checkParts(source, loaded, options);
  if (result.valid !== true || responses.violation === undefined) return result;
  return { ...result, valid: 'unknown', why: responses.violation.explanation };
}

/** Like `checkLinearizable`, for a caller that compares the responses with their requests itself. */
export async function decideLinearizability(
  history: HistorySource,
  options: CheckOptions,
): Promise<LinearizableResult> {
  return (await checkParts(history, await loadModel(options.model), options)).result;
}

function observeResponses(history: HistorySource, responses: ResponseCheck): HistorySource {
  if (Symbol.iterator in history) {
    const entries = Array.from(history);
    responses.add(entries);
    return entries;
  }
  return (async function* () {
    for await (const batch of history) {
      responses.add(batch);
      yield batch;
    }
  })();
}

/** The result, and the calls of each of its keys. */
async function checkParts(
  history: HistorySource,
  loaded: LoadedModel,
  options: CheckOptions,
): Promise<{ readonly result: LinearizableResult; readonly parts: readonly Part[] }> {
  const begun = performance.now();
  const { model } = loaded;
  const identity = { model: model.name, algorithm: options.algorithm ?? DEFAULT_ALGORITHM };
  try {
    const { parts, outcomes } = await searchHistory(history, loaded, options);
    const keys = parts.map((part, position) => keyResult(model, part, outcomes[position]));
    const judged = outcomes.reduce((sum, outcome) => sum + outcome.judged, 0);
    const result = {
      ...identity,
      valid: worst(keys.map((key) => key.valid)),
      why: null,
      operations: parts.reduce((sum, part) => sum + sizeOf(part).length, 0),
      examined: examinedAnswers(judged, model),
      configurations: keys.reduce((sum, key) => sum + key.configurations, 0),
      keys,
      tookMs: performance.now() - begun,
    };
    return { result, parts };
  } catch (error) {
    if (!(error instanceof ModelError)) throw error;
    const unchecked = {
      valid: 'unknown',
      why: error.message,
      operations: 0,
      examined: examinedAnswers(0, model),
      configurations: 0,
      keys: [],
    } as const;
    return { result: { ...identity, ...unchecked, tookMs: performance.now() - begun }, parts: [] };
  }
}

async function searchHistory(
  history: HistorySource,
  loaded: LoadedModel,
  options: CheckOptions,
): Promise<{ readonly parts: readonly Part[]; readonly outcomes: readonly PartOutcome[] }> {
  const { init, algorithm = DEFAULT_ALGORITHM, without = [], threads, onProgress } = options;
  const { memoryBytes = DEFAULT_MEMORY_BYTES, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const { witness = false, explain = true, explainMs = DEFAULT_EXPLAIN_MS } = options;
  const { model } = loaded;
  // A wrong `init` must fail before a long history is read.
  guarded(model, 'init', undefined, () => model.init(init));
  const parts = splitIntoParts(await record(history, model), model, options);
  const settings = { algorithm, init, memoryBytes, witness, explain, explainMs, without };
  const outcomes = await searchParts(parts, { loaded, settings, timeoutMs, threads, onProgress }).catch(
    (error: unknown) => {
      throw withPlace(error, { model, init }, operationsIn(parts));
    },
  );
  return { parts, outcomes };
}

function record(history: HistorySource, model: Model): Calls | Promise<Calls> {
  return Symbol.iterator in history ? recordCalls(history, model) : recordBatches(history, model);
}

/** Splits the calls into parts. It is a separate function so that `recorded` can be freed while they are searched. */
function splitIntoParts(recorded: Calls, model: Model, options: CheckOptions): Part[] {
  const { split = true, without = [], algorithm = DEFAULT_ALGORITHM } = options;
  requireKnown(recorded, model);
  try {
    const calls = without.includes('silent') ? recorded : withoutSilent(recorded, model);
    const isProduct = algorithm === 'auto' && model.perKey !== undefined;
    return split || isProduct ? splitCalls(calls, model) : [{ key: undefined, calls }];
  } catch (error) {
    throw withPlace(error, { model, init: options.init }, operationsIn([{ calls: recorded }]));
  }
}

function* operationsIn(parts: readonly Pick<Part, 'calls'>[]): Generator<PlacedOperation, void> {
  for (const { calls } of parts) {
    for (const [call, invoked] of calls.columns.invoked.entries())
      yield { ...calls.operation(call), invoked };
  }
}

/**
 * Fails if the history is not linearizable for the model, as in `linearizable('kv')`. Reports one problem per key.
 * @example
 * const checkers = [linearizable('register', { init: 0 })]; // For the `checkers` of a workload or target.
 */
export function linearizable(
  model: ModelSource,
  options: LinearizableOptions = {},
): Checker & Named<'linearizable'> {
  return {
    name: 'linearizable',
    check: (history, { timeoutMs }) => checkAndExplain(history, { ...options, model, timeoutMs }),
    async online() {
      const { init, split = true } = options;
      // Loaded on demand, so that `splitbrain check` starts without the compressor.
      const { BatchedLinearizability } = await import('./online-batches.ts');
      return new BatchedLinearizability({ model: (await loadModel(model)).model, init, split });
    },
  };
}

async function checkAndExplain(history: History, options: CheckOptions): Promise<Verdict> {
  const { init, memoryBytes = DEFAULT_MEMORY_BYTES, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  // Building proofs must end within half of the time limit, so that it cannot time out this checker.
  const deadline = performance.now() + timeoutMs / 2;
  const limits = { memoryBytes, remainingMs: () => deadline - performance.now() };
  const loaded = await loadModel(options.model);
  const { result, parts } = await checkParts(history, loaded, options);
  // A proof is a longest order and a second opinion. Reports show it only for the first problem of each kind.
  const provenKinds = new Set<string>();
  const started = { model: loaded.model, init };
  const explainWrongRead = createWrongReadExplainer(history, started);
  const problems = problemsOf(result, (key) => {
    const confirmed = confirmLoss(key, history);
    const problem = { ...problemOf(confirmed), ...pictureOf(confirmed, history), ...explainWrongRead(key) };
    if (problem.kind === undefined || provenKinds.has(problem.kind)) return problem;
    provenKinds.add(problem.kind);
    const part = parts[result.keys.indexOf(key)];
    return { ...problem, ...buildProof(key, part, started, limits) };
  });
  const { valid, examined } = result;
  const verdict = { valid, summary: summaryOf(result), problems, examined, details: detailsOf(result) };
  // A user's model and `add-and-get` see both request and response, so a difference between the two is no error.
  const modelChecksResponses = typeof loaded.reference !== 'string' || loaded.reference === 'add-and-get';
  return modelChecksResponses ? verdict : compareResponses(verdict, history);
}

/** The result for programs: the number of keys by verdict, and the keys that are not valid. */
function detailsOf({ keys, examined: _examined, ...whole }: LinearizableResult): JsonObject {
  const count = (valid: Validity): number => keys.filter((key) => key.valid === valid).length;
  const wrong = keys.filter((key) => key.valid !== true).map((key) => ({ ...key }) as unknown as JsonObject);
  return { ...whole, keys: { valid: count(true), invalid: count(false), unknown: count('unknown') }, wrong };
}
