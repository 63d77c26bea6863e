/**
 * Reads all that a running container has written so far. The engine copies output to its log with a delay, and the last
 * line may be the error that fails the run. So a marker is written to the output, and the log is read until the marker
 * appears.
 */
import { randomUUID } from 'node:crypto';
import { messageOf } from '../../base/errors.ts';
import { poll, type Polling } from '../../base/polling.ts';
import { formatDuration } from '../../base/time.ts';

const MARK = 'splitbrain-log-mark-';
/** A mark can land within a long line, which a pipe takes in pieces. */
const MARKS = new RegExp(`${MARK}[\\da-f-]{36}\n`, 'g');
const POLLING = { withinMs: 30_000, everyMs: 100 };

export interface Output {
  /** Adds a line to the output. False if the container is paused or down, and so has stopped writing. */
  readonly write: (line: string) => Promise<boolean>;
  readonly read: () => Promise<string>;
}

/** The log without marks. If its end may be missing, `doubt` says why. */
export async function readWholeLog(
  { write, read }: Output,
  polling: Polling = POLLING,
): Promise<{ readonly text: string; readonly doubt: string | undefined }> {
  const mark = MARK + randomUUID();
  let doubt: string | undefined;
  const isMarked = await write(mark).catch((error: unknown) => {
    doubt = messageOf(error);
    return false;
  });
  const isComplete = (text: string): boolean => !isMarked || text.includes(`${mark}\n`);
  const text = await poll(read, isComplete, polling);
  if (!isComplete(text))
    doubt =
      `Docker did not deliver the complete log in ${formatDuration(polling.withinMs)}; ` +
      `check whether Docker's log driver drops lines`;
  return { text: text.replaceAll(MARKS, ''), doubt };
}
