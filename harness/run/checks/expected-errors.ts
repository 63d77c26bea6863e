/**
 * An error in a node's log fails a run, unless a fault explains it: a program whose disk a fault has filled may rightly
 * log an error and exit. Each fault lists in `errors` the texts that its nodes are expected to log, such as `ENOSPC`,
 * and this file turns such errors into warnings before the checkers read the logs.
 */
import { SILENT_EXIT } from '../../programs/silent-exit.ts';
import type { CheckContext, LogEntry } from '../../history/checker.ts';
import { canonical } from '../../base/json.ts';
import type { FaultRecord } from '../../store/results.ts';
import { mentionsFullDisk } from '../../history/recorder.ts';

/** A fault that allows any error lists this text, which is part of every message. */
const ANY_ERROR = '';

/** Local nodes share the harness's disk, so `ENOSPC` is expected too if `harnessProblems` tell of a full disk. */
export function downgradeExpectedErrors(
  logs: CheckContext['logs'],
  faults: readonly Pick<FaultRecord, 'nodes' | 'errors'>[] = [],
  harnessProblems: readonly { readonly explanation: string }[] = [],
): CheckContext['logs'] {
  const wasDiskFull = harnessProblems.some(({ explanation }) => mentionsFullDisk(explanation));
  return Object.fromEntries(
    Object.entries(logs).map(([node, log]) => {
      const expectedTexts = faults.flatMap(({ nodes, errors = [] }) => (nodes.includes(node) ? errors : []));
      if (wasDiskFull) expectedTexts.push('ENOSPC');
      if (expectedTexts.length === 0) return [node, log];
      return [node, log.map((entry) => downgradeIfExpected(entry, expectedTexts))];
    }),
  );
}

function downgradeIfExpected(entry: LogEntry, expectedTexts: readonly string[]): LogEntry {
  if (entry.level !== 'error') {
    const isAnyErrorExpected = expectedTexts.includes(ANY_ERROR);
    // An external system's output has no levels, and some servers word a deliberate abort as a failed assertion. The
    // mark tells the checkers not to take such a line for a bug.
    return entry.event === 'output' && isAnyErrorExpected ? { ...entry, mayAbort: true } : entry;
  }
  const line = canonical(entry);
  // A node that has exited without a message has no text to compare, so any expected error explains the exit.
  const isExpected = entry.event === SILENT_EXIT || expectedTexts.some((text) => line.includes(text));
  return isExpected ? { ...entry, level: 'warn' } : entry;
}
