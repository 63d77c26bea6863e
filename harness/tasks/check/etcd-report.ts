/**
 * Checks a report of etcd's robustness tests. The plain model checks only requests for the latest revision. Watches and
 * reads of past revisions add constraints to it (checkers/models/etcd/past.ts), so that one search looks for an order
 * that satisfies everything. If that fails, a search with the plain model shows which part is violated.
 */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Audience } from '../../../checkers/models/etcd/audience.ts';
import { listWritten, NO_ORDER, Past, REACH, type Answer } from '../../../checkers/models/etcd/past.ts';
import { requestOf, responseOf } from '../../../checkers/models/etcd/requests.ts';
import { revisionMonitor } from '../../../checkers/models/etcd/revisions.ts';
import { findBrokenGuarantee, readWatch, type Watch } from '../../../checkers/models/etcd/watches.ts';
import type { LinearizableResult, ModelSource } from '../../../checkers/index.ts';
import { UsageError } from '../../base/errors.ts';
import { readText } from '../../base/read-text.ts';
import { defined, isJsonObject } from '../../base/json.ts';
import { newlinesIn } from '../../history/formats/entries/form-reader.ts';
import { JsonReader } from '../../history/formats/entries/json-reader.ts';
import { SourceName } from '../../history/formats/source.ts';
import { isClient, pairCalls, type History, type Operation } from '../../history/operation.ts';
import { overrule, type CheckOptions, type Judgement } from './property.ts';
import type { CheckSource } from './reading/source.ts';

/** The time for a search whose verdict is known already. Its result only describes the history. */
const DESCRIPTION_MS = 1000;

/** Checks the history, perhaps with further operations and another model. */
type RunCheck<Result> = (changes: {
  readonly added?: History;
  readonly madeModel?: ModelSource;
  readonly explain?: boolean;
  readonly limitMs?: number;
}) => Promise<Result>;

export async function checkEtcdReport<Result extends Judgement>(
  source: CheckSource,
  options: CheckOptions,
  check: (source: CheckSource, options: CheckOptions) => Promise<Result>,
): Promise<Result> {
  const endMs = performance.now() + options.timeoutMs;
  const batches: History[] = [];
  for await (const batch of source.operations) batches.push(batch);
  const run: RunCheck<Result> = ({ added = [], madeModel, explain, limitMs = endMs - performance.now() }) =>
    check(
      { ...source, ...defined({ madeModel }), operations: Readable.from([...batches, added]) },
      { ...options, ...defined({ explain }), timeoutMs: Math.max(1, limitMs) },
    );
  const history = batches.flat();
  const responses = listResponses(history);
  const watches = readWatches(source.path);
  const audience = new Audience(watches);
  const past = new Past(responses, audience);
  const violation =
    watches.map(findBrokenGuarantee).find((sentence) => sentence !== undefined) ?? past.findContradiction();
  if (violation !== undefined)
    return overrule(await run({ explain: false, limitMs: DESCRIPTION_MS }), false, violation);

  const added = createRevisionRequirement(history, responses, audience.furthest?.last ?? 0);
  const result = await (past.isEmpty ? run({}) : checkPast(past, added, run));
  // The search has counted the added operation, which is not one of the user's.
  const addedCount = added.length === 0 ? 0 : 1;
  if (result.valid !== false) return addWatchEvents(result, audience.events - addedCount);
  // The model starts with an empty store. If the real store did not, the violation may be false.
  if (isRefutedByRevisions(result) || responses.some(showsEmptyStart)) return result;
  return overrule(result, 'unknown', describeUsedStore(responses));
}

async function checkPast<Result extends Judgement>(
  past: Past,
  added: History,
  run: RunCheck<Result>,
): Promise<Result> {
  const { model, objections } = past.restrictModel();
  const result = await run({ added, madeModel: model, explain: false });
  if (result.valid !== false) return result;
  if (objections.areConclusive) return overrule(result, false, objections.explain());
  // The plain model gives the better explanation, if the history violates that too.
  const plain = await run({});
  if (plain.valid === false) return plain;
  return overrule(result, false, plain.valid === true ? objections.explain() : NO_ORDER);
}

function describeUsedStore(responses: readonly Answer[]): string {
  const first = responses.map(findRevision).find((revision) => revision > 0);
  const detail = first === undefined ? '' : `: the first response has revision ${first}`;
  return (
    `The store may not have been empty at the start${detail}. The history does not fit an empty store. Start the ` +
    'test with an empty store, and with a read, which returns revision 1.'
  );
}

/** Returns no watches unless the path is a directory. Throws a UsageError with the line of a malformed watch. */
function readWatches(path: string): Watch[] {
  const files = globSync('client-*/watch.json', { cwd: path }).sort();
  return files.flatMap((file) => {
    const source = new SourceName(join(path, file));
    const text = readText(source.name);
    const reader = new JsonReader(text, (line, why) => source.malformed(line, why));
    const watches: Watch[] = [];
    for (let line = 1, countedUpTo = 0; reader.skip() < text.length;) {
      line += newlinesIn(text.slice(countedUpTo, reader.position));
      countedUpTo = reader.position;
      const value = reader.form();
      try {
        watches.push(readWatch(value, `${file}:${line}`));
      } catch (error) {
        throw error instanceof UsageError ? source.malformed(line, error.message) : error;
      }
    }
    // etcd's tests write no file for a client without watches.
    if (watches.length === 0)
      throw source.malformed(1, 'the file is empty; remove it if the client had no watches');
    return watches;
  });
}

/** Throws a UsageError that names a malformed operation. */
function listResponses(history: History): Answer[] {
  return pairCalls(history).flatMap(({ invoke: { index, f, value }, completion }) => {
    if (completion?.type !== 'ok' || !isJsonObject(completion.value)) return [];
    const response = { index, f, argument: value, result: completion.value };
    try {
      if (f === 'range' || f === 'txn') requestOf(response);
      responseOf(response);
    } catch (error) {
      throw error instanceof UsageError ? new UsageError(`operation ${index}: ${error.message}`) : error;
    }
    return [response];
  });
}

const findRevision = (response: Answer): number => responseOf(response)?.revision ?? 0;

/**
 * A watch may have seen a later revision than any response, created by a write that timed out. The search would be free
 * to omit that write, so this adds a final operation that requires the store to have reached the revision.
 */
function createRevisionRequirement(
  history: History,
  responses: readonly Answer[],
  revision: number,
): Operation[] {
  const last = history.at(-1);
  if (last === undefined || revision <= 1 || responses.some((response) => findRevision(response) >= revision))
    return [];
  const process =
    history.filter(isClient).reduce((highest, entry) => Math.max(highest, entry.process), 0) + 1;
  const call = { process, f: REACH, time: last.time + 1 };
  return [
    { ...call, index: last.index + 1, type: 'invoke', value: { Reach: {} } },
    { ...call, index: last.index + 2, type: 'ok', value: { Revision: revision } },
  ];
}

/** Only an empty store has revision 1, and its first put makes revision 2. */
function showsEmptyStart(response: Answer): boolean {
  return findRevision(response) === 1 || listWritten(response).some(({ revision }) => revision === 2);
}

/** Two responses that contradict each other are wrong, however the store began. */
function isRefutedByRevisions({ result }: Judgement): boolean {
  const { keys = [] } = (result ?? {}) as Partial<LinearizableResult>;
  return keys.some(({ valid, by }) => valid === false && by === revisionMonitor.name);
}

function addWatchEvents<Result extends Judgement>(result: Result, events: number): Result {
  const { examined } = result;
  if (examined === undefined || examined.judged === 0 || events <= 0) return result;
  return {
    ...result,
    examined: { ...examined, judged: examined.judged + events, what: 'responses and watch events' },
  };
}
