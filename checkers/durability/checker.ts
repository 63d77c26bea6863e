/**
 * Durability: what a store has acknowledged is still there in the end. Clients `write` different values under many
 * keys, and may `delete` a key. After the last fault, each key is read once more, and the last read of a key decides.
 * The checker tells apart
 *
 * - lost values: an acknowledged one is missing, and no write can have replaced it,
 * - stale ones: an older value is in their place,
 * - resurrected ones: a value is back that had been replaced or deleted,
 * - duplicated ones: a read shows a value twice,
 * - unexpected ones: a read shows a value that no client had written, or whose write had failed,
 * - unread ones: no read began after their write and the last fault. They may be lost, so a run with any cannot pass.
 *
 * It needs no order of all operations. So it also judges systems that are not linearizable. A history of
 * transactions has its keys inside its values, and transactions.ts judges it.
 */
import { isNemesisAction } from '../../harness/history/external/background.ts';
import type { CheckContext, Problem, Verdict } from '../../harness/history/checker.ts';
import { ASKING } from '../../harness/history/formats/independent.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { type Json, canonical } from '../../harness/base/json.ts';
import { entriesOf, getKey } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import type { Named } from '../../harness/history/tag.ts';
import { addKeyMoves, type Damage, type Locator } from '../placement/key-moves.ts';
import { blame, labelledCalls } from '../common/blame.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import { Elements, elementsIn, returnOf, unexpected } from '../common/elements.ts';
import { finding, findingsByKind, verdictOn } from '../common/findings.ts';
import { workloadChecker, type WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { stepsIn } from '../isolation/recorder.ts';
import { findRegisterLosses, valueOf } from './register.ts';
import { findSiblingLosses } from './siblings.ts';
import { judgeFinalReads } from './transactions.ts';
import { examinedWrites, explain, isRead, Value, type Read } from './values.ts';
import { commonestError } from '../standard/error-kinds.ts';
import { showElements } from '../common/excerpt.ts';

export interface DurabilityOptions {
  /**
   * Set to true if a read returns a list of all concurrent values. A write or a delete must then return the values that
   * it replaced. Default: a read returns one value, or null.
   */
  readonly siblings?: boolean;
  /** Set to true for a cache, which may drop values. The checker then skips a key whose last read returns null. */
  readonly mayMiss?: boolean;
  /** Finds in the nodes' logs which nodes held each key, so that the report can show how a lost key moved. */
  readonly locate?: Locator;
}

const name = 'durability';

function listShown(read: Read, siblings: boolean): readonly Json[] {
  if (siblings) return elementsIn(read);
  const { value } = read.completion;
  return value === null ? [] : [value];
}

/** Judges the operations on one key. Reads that begin before the history index `lastFault` may miss values. */
function judgeKey(calls: readonly Call[], options: DurabilityOptions, lastFault: number): Verdict {
  const { siblings = false, mayMiss = false } = options;
  const values = new Elements(Value);
  for (const call of calls) if (call.invoke.f !== 'read') values.of(valueOf(call)).attempt(call);
  const reads = calls.filter(isRead);
  const repeated: { readonly value: Json; readonly read: Read }[] = [];
  for (const read of reads) {
    const shown = listShown(read, siblings).map((value) => values.of(value));
    for (const value of shown) value.appear(read);
    const twice = shown.find((value, at) => shown.indexOf(value) !== at);
    if (twice !== undefined) repeated.push({ value: twice.value, read });
  }
  // A delete counts as a write of null.
  const written = values.all().filter(({ value }) => value !== null);
  const last = reads.findLast(({ invoke }) => invoke.index > lastFault);
  const findLosses = siblings ? findSiblingLosses : findRegisterLosses;
  const isMiss = mayMiss && last?.completion.value === null;
  const losses = last === undefined || isMiss ? [] : findLosses(calls, values, last);
  const neverWritten = written.filter(({ unexpectedIn }) => unexpectedIn !== undefined);
  const { tested = [], unread = [] } = Object.groupBy(
    calls.filter((call) => !isMiss && call.invoke.f !== 'read' && returnOf(call) < Infinity),
    (call) => (last !== undefined && returnOf(call) < last.invoke.index ? 'tested' : 'unread'),
  );
  return verdictOn(
    `${plural(written.length, 'value')}, ${plural(reads.length, 'read')}`,
    [
      ...findingsByKind(['lost', 'stale', 'resurrected'], losses, explain),
      finding('duplicated', repeated, explainDuplicate),
      finding('unexpected', neverWritten, (value) => unexpected('Value', value)),
    ],
    { reads: reads.length, unread: unread.length },
    examinedWrites(tested.length, unread),
  );
}

function explainDuplicate({ value, read }: { readonly value: Json; readonly read: Read }): Problem {
  const label = `read → ${showElements(read.completion.value, [value])}`;
  return {
    title: `Value ${show(value)} was duplicated`,
    explanation: `The read at operation ${read.invoke.index} returned the value more than once.`,
    operations: entriesOf([read]),
    ...blame('duplicated value', read, `returned ${show(value)} more than once`),
    figures: [labelledCalls('A read that repeats a value', [read, label])],
    labels: { [read.invoke.index]: label },
  };
}

const findLastFault = (history: History): number => history.findLast(isNemesisAction)?.index ?? -1;

/** Whether the last read of some key has returned a value. All entries of a cache may have expired by then. */
function endsWithHit(history: History): boolean {
  const reads = history.filter(({ type, f }) => type === 'ok' && f === 'read');
  const last = new Map(reads.map(({ key = null, value }) => [canonical(key), value]));
  return [...last.values()].some((value) => value !== null);
}

/** Adds why acknowledged writes were not read back, if there are any. */
function explainUnread(verdict: Verdict, history: History): Verdict {
  const { examined, details } = verdict;
  const count = Number(details?.['unread'] ?? 0);
  if (examined === undefined || count === 0) return verdict;
  const lastFault = findLastFault(history);
  const error = commonestError(history.filter(({ index }) => index > lastFault));
  const remedy =
    error === undefined
      ? "Make the workload's finalGenerator read every key."
      : `The final reads failed with ${error}. If that means a missing key, return null from the client.`;
  const total = plural(count + examined.judged, 'acknowledged write');
  const unread = `${formatCount(count)} of ${total} could not be read back. ${remedy}`;
  return { ...verdict, examined: { ...examined, unread } };
}

function checkKeys(
  history: History,
  context: CheckContext,
  options: DurabilityOptions,
  harmless: readonly string[],
): Verdict {
  const lastFault = findLastFault(history);
  const damages: Damage[] = [];
  let unread = 0;
  const keys = perKey({
    name,
    functions: ['write', 'delete', 'read'],
    harmless,
    judge(calls) {
      const keyVerdict = judgeKey(calls, options, lastFault);
      for (const { kind = '' } of keyVerdict.problems) damages.push({ key: getKey(calls[0]) ?? null, kind });
      unread += Number(keyVerdict.details?.['unread']);
      return keyVerdict;
    },
  });
  const sources = { ...context, history, locate: options.locate };
  const verdict = addKeyMoves(keys.check(history, context) as Verdict, damages, sources);
  const note =
    unread === 0 || verdict.valid === 'unknown'
      ? ''
      : ` No final read tested ${plural(unread, 'acknowledged value')}.`;
  return { ...verdict, summary: `${verdict.summary}${note}`, details: { ...verdict.details, unread } };
}

function checkTransactions(history: History, context: CheckContext, ignored: readonly string[]): Verdict {
  // A function whose calls name neither a key nor a value, such as a probe of the commit protocol, is harmless.
  const harmless = new Set(history.map(({ f }) => f));
  for (const { invoke, completion } of pairCalls(history)) {
    const mayBeFinalRead = ASKING.has(invoke.f) || stepsIn(completion?.value ?? null).length > 0;
    if (invoke.key !== undefined || invoke.value !== null || mayBeFinalRead) harmless.delete(invoke.f);
  }
  harmless.delete('txn');
  return workloadChecker({
    name,
    functions: ['txn'],
    harmless: [...ignored, ...harmless],
    judge: (calls) => judgeFinalReads(calls, findLastFault(history)),
  }).check(history, context) as Verdict;
}

/**
 * Fails if the last read of a key lacks an acknowledged value, or if a read returns an impossible value. `unknown` if
 * no key was read after a write and after the last fault. It takes histories of `write`, `delete` and `read`, or of
 * `txn`.
 */
export function durability(options: DurabilityOptions = {}): WorkloadChecker & Named<'durability'> {
  const checkerIgnoring = (harmless: readonly string[]): WorkloadChecker => ({
    name,
    ignoring: (...more) => checkerIgnoring([...harmless, ...more]),
    ...(options.mayMiss === true && { applies: endsWithHit }),
    check(history, context) {
      const verdict =
        history.some(({ f }) => f === 'txn') && !harmless.includes('txn')
          ? checkTransactions(history, context, harmless)
          : checkKeys(history, context, options, harmless);
      return explainUnread(verdict, history);
    },
  });
  // The operation `copies` changes nothing. Only the checker `convergence` reads it.
  return checkerIgnoring(['copies']);
}
