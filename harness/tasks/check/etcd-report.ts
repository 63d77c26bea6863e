/**
 * Checks all of a report of etcd's robustness tests. The model alone judges the latest revision. Here the watches and
 * the reads of past revisions restrict it (checkers/models/etcd/past.ts), so that one search finds an order that fits
 * them all. If there is none, a second search with the plain model may have to tell whether they are to blame.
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
import { readText } from '../../base/files/text.ts';
import { defined, isJsonObject } from '../../base/json.ts';
import { newlinesIn } from '../../history/formats/entries/form-reader.ts';
import { JsonReader } from '../../history/formats/entries/json-reader.ts';
import { SourceName } from '../../history/formats/source.ts';
import { isClient, pairCalls, type History, type Operation } from '../../history/operation.ts';
import { overrule, type CheckOptions, type Judgement } from './property.ts';
import type { CheckSource } from './reading/source.ts';

/** The time for a search whose verdict is known already. Its result only describes the history. */
const BRIEF_MS = 1000;

/** Checks the history, perhaps with further operations and another model. */
type Run<Found> = (changes: {
  readonly added?: History;
  readonly madeModel?: ModelSource;
  readonly explain?: boolean;
  readonly limitMs?: number;
}) => Promise<Found>;

/** Runs the check, once or twice, on a source whose model is `etcd`. */
export async function checkEtcdReport<Found extends Judgement>(
  source: CheckSource,
  options: CheckOptions,
  check: (source: CheckSource, options: CheckOptions) => Promise<Found>,
): Promise<Found> {
  const endMs = performance.now() + options.timeoutMs;
  const batches: History[] = [];
  for await (const batch of source.operations) batches.push(batch);
  const run: Run<Found> = ({ added = [], madeModel, explain, limitMs = endMs - performance.now() }) =>
    check(
      { ...source, ...defined({ madeModel }), operations: Readable.from([...batches, added]) },
      { ...options, ...defined({ explain }), timeoutMs: Math.max(1, limitMs) },
    );
  const history = batches.flat();
  const answers = listAnswers(history);
  const watches = readWatches(source.path);
  const audience = new Audience(watches);
  const past = new Past(answers, audience);
  const broken =
    watches.map(findBrokenGuarantee).find((sentence) => sentence !== undefined) ?? past.findContradiction();
  if (broken !== undefined) return overrule(await run({ explain: false, limitMs: BRIEF_MS }), false, broken);

  const added = demandRevision(history, answers, audience.furthest?.last ?? 0);
  const found = await (past.isEmpty ? run({}) : checkPast(past, added, run));
  if (found.valid !== false) return countEvents(found, audience.events - (added.length === 0 ? 0 : 1));
  if (isRefutedByRevisions(found) || answers.some(showsEmptyStart)) return found;
  return overrule(found, 'unknown', describeUsedStore(answers));
}

async function checkPast<Found extends Judgement>(
  past: Past,
  added: History,
  run: Run<Found>,
): Promise<Found> {
  const found = await run({ added, madeModel: past.restrictModel(), explain: false });
  if (found.valid !== false) return found;
  if (past.isToBlame) return overrule(found, false, past.explainFailure());
  const plain = await run({});
  if (plain.valid === false) return plain;
  return overrule(found, false, plain.valid === true ? past.explainFailure() : NO_ORDER);
}

function describeUsedStore(answers: readonly Answer[]): string {
  const first = answers.map(findRevision).find((revision) => revision > 0);
  const sign = first === undefined ? '' : `: the first response has revision ${first}`;
  return (
    `The store may not have been empty at the start${sign}. The history does not fit an empty store. Start the ` +
    'test with an empty store, and with a read, which returns revision 1.'
  );
}

/** None unless the path is a directory. Throws a UsageError that names the line of a malformed watch. */
function readWatches(path: string): Watch[] {
  const files = globSync('client-*/watch.json', { cwd: path }).sort();
  return files.flatMap((file) => {
    const source = new SourceName(join(path, file));
    const text = readText(source.name);
    const reader = new JsonReader(text, (line, why) => source.malformed(line, why));
    const watches: Watch[] = [];
    for (let line = 1, counted = 0; reader.skip() < text.length;) {
      line += newlinesIn(text.slice(counted, reader.position));
      counted = reader.position;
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
function listAnswers(history: History): Answer[] {
  return pairCalls(history).flatMap(({ invoke: { index, f, value }, completion }) => {
    if (completion?.type !== 'ok' || !isJsonObject(completion.value)) return [];
    const answer = { index, f, argument: value, result: completion.value };
    try {
      if (f === 'range' || f === 'txn') requestOf(answer);
      responseOf(answer);
    } catch (error) {
      throw error instanceof UsageError ? new UsageError(`operation ${index}: ${error.message}`) : error;
    }
    return [answer];
  });
}

const findRevision = (answer: Answer): number => responseOf(answer)?.revision ?? 0;

/**
 * A watch may have seen later revisions than any response, made by writes that timed out. A search would leave those
 * writes out, so a last operation demands them.
 */
function demandRevision(history: History, answers: readonly Answer[], revision: number): Operation[] {
  const last = history.at(-1);
  if (last === undefined || revision <= 1 || answers.some((answer) => findRevision(answer) >= revision))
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
function showsEmptyStart(answer: Answer): boolean {
  return findRevision(answer) === 1 || listWritten(answer).some(({ revision }) => revision === 2);
}

/** Two responses that contradict each other are wrong, however the store began. */
function isRefutedByRevisions({ result }: Judgement): boolean {
  const { keys = [] } = (result ?? {}) as Partial<LinearizableResult>;
  return keys.some(({ valid, by }) => valid === false && by === revisionMonitor.name);
}

function countEvents<Found extends Judgement>(found: Found, events: number): Found {
  const { examined } = found;
  if (examined === undefined || examined.judged === 0 || events <= 0) return found;
  return {
    ...found,
    examined: { ...examined, judged: examined.judged + events, what: 'responses and watch events' },
  };
}
