/**
 * Compares the history of a replay with the history that the original run has stored. A simulated run must repeat byte
 * for byte, so the comparison is of the lines of the history file. A difference means that the code has changed, or
 * that it is not deterministic. A hidden secret matches any text, because machines differ in the secrets they know.
 */
import { formatLine } from '../../history/formats/jsonl.ts';
import type { History, Operation } from '../../history/operation.ts';
import type { StoredRun } from './stored-run.ts';
import { matchesHidden } from '../../base/passwords.ts';
import { findCut } from '../../history/time-up.ts';
import { attempt } from '../../base/attempt.ts';

export type HistoryComparison =
  | {
      readonly same: true;
      /** The number of entries, all of which are equal byte for byte. */
      readonly entries: number;
    }
  | {
      readonly same: false;
      /** The index of the first entry that differs. */
      readonly entry: number;
      /** The recorded line of that entry. Undefined if the recorded history has ended. */
      readonly before: string | undefined;
      /** The new line of that entry. Undefined if the new history has ended. */
      readonly now: string | undefined;
    };

/** If the recorded run was interrupted, its history only has to be a prefix of the repeated history. */
export function compareHistories(
  { history = '', complete }: Pick<StoredRun, 'history' | 'complete'>,
  repeated: History,
): HistoryComparison {
  // After the last line break there is nothing, or a partial line from a run that was killed.
  const recordedLines = history.split('\n').slice(0, -1);
  // An interrupted history ends with an entry about its cut, which the repetition does not have.
  const last = attempt(() => JSON.parse(recordedLines.at(-1) ?? '') as Operation);
  if (!complete && last && findCut([last]) !== undefined) recordedLines.pop();
  const repeatedLines = repeated.map((entry) => formatLine(entry).trimEnd());
  const length = complete ? Math.max(recordedLines.length, repeatedLines.length) : recordedLines.length;
  for (let entry = 0; entry < length; entry++) {
    if (!isSameEntry(recordedLines.at(entry), repeatedLines.at(entry)))
      return { same: false, entry, before: recordedLines[entry], now: repeatedLines[entry] };
  }
  return { same: true, entries: length };
}

function isSameEntry(recorded: string | undefined, repeated: string | undefined): boolean {
  if (recorded === repeated) return true;
  if (recorded === undefined || repeated === undefined) return false;
  return matchesHidden(recorded, repeated);
}
