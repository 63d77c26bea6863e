/**
 * Outcomes that a client has reported although its exchanges with the nodes do not support them. Checkers believe the
 * history, and would blame the system for what follows.
 *
 * Such an outcome may be harmless: a poll may return nothing after a timeout, and a read that timed out may count as
 * refused. So an experiment decides. A failed check is repeated with those outcomes as unknown, which is always safe.
 * If the check then passes, the client has caused the violation. For a driver's retries, the repeated check gets one
 * more call with an unknown outcome for each of them.
 */
import { plural } from '../../base/words.ts';
import type { Misreport, Problem, Verdict } from '../checker.ts';
import { errorText } from '../errors.ts';
import { type Call, type History, type Operation, callsAt, isClient } from '../operation.ts';
import { problemSentence } from '../problem-kind.ts';

const CLIENT_BUG_KIND = 'client bug';

export function withUnknownOutcomes(history: History, misreports: readonly Misreport[]): History {
  const invocations = new Set(misreports.flatMap(({ operations }) => operations));
  const open = new Map<Operation['process'], Operation>();
  return history.map((entry) => {
    if (invocations.has(entry.index)) open.set(entry.process, entry);
    const invoke = open.get(entry.process);
    if (invoke === undefined || invoke === entry) return entry;
    open.delete(entry.process);
    return { ...entry, type: 'info', value: invoke.value, error: entry.error ?? 'no response' };
  });
}

/** The history, with new indices, in which each retry of a driver is a new process's call with an unknown outcome. */
export function withDriverRetries(history: History, misreports: readonly Misreport[]): History {
  const retried = misreports.flatMap(({ operations }) => operations);
  const retries = Map.groupBy(retried, (index) => index);
  let process = history.reduce((last, entry) => (isClient(entry) ? Math.max(last, entry.process) : last), 0);
  const entries = history.flatMap((entry): Operation[] => [
    entry,
    ...(retries.get(entry.index) ?? []).flatMap((): Operation[] => {
      const invoke = { ...entry, process: ++process };
      return [invoke, { ...invoke, type: 'info', error: 'no response' }];
    }),
  ]);
  return entries.map((entry, index) => ({ ...entry, index }));
}

/** The history in which false successes have unknown outcomes. A false refusal only makes the checks stricter. */
export function withoutFalseSuccesses(history: History, misreports: readonly Misreport[] = []): History {
  const successes = misreports.filter(({ reported }) => reported === 'ok');
  return successes.length === 0 ? history : withUnknownOutcomes(history, successes);
}

export function findNamedMisreport(
  misreports: readonly Misreport[],
  problems: readonly Problem[],
  history: History,
): { readonly misreport: Misreport; readonly call: Call } | undefined {
  const indices = problems.flatMap(({ operations = [], culprit }) => operations.concat(culprit ?? []));
  const calls = callsAt(indices, history);
  for (const misreport of misreports) {
    const misreported = new Set(misreport.operations);
    const call = calls.find(({ invoke }) => misreported.has(invoke.index));
    if (call !== undefined) return { misreport, call };
  }
  return undefined;
}

export function findClientBug({ problems }: Pick<Verdict, 'problems'>): Problem | undefined {
  return problems.find(({ kind }) => kind === CLIENT_BUG_KIND);
}

/**
 * @param violation the problem that the misreport has caused, if any
 * @param call the misreported operation that this problem names, if any
 */
export function explainMisreport(
  { operations, reported, sentence, remedy }: Misreport,
  violation?: Problem,
  call?: Call,
): Problem {
  const count = plural(operations.length, 'such outcome');
  const isRetry = reported === 'once';
  const correction = isRetry
    ? `${plural(operations.length, 'retry', 'retries')} taken into account`
    : `${count} recorded as unknown`;
  const effect =
    violation === undefined
      ? `The run has ${count}.`
      : `With ${correction}, this violation disappears: ${problemSentence(violation)}`;
  const error = isRetry ? undefined : call?.completion?.error;
  const refusal = error === undefined ? '' : ` The refusal was "${errorText(error)}".`;
  return {
    title: isRetry ? "The client's driver retries" : 'The client has a bug',
    kind: CLIENT_BUG_KIND,
    sentence,
    explanation: `${remedy} ${effect}${refusal}`,
    operations: [...new Set([operations[0], call?.invoke.index ?? operations[0]])],
    culprit: operations[0],
  };
}
