/**
 * The node's log: one JSON entry per line, with the fields of `LogEntry` (harness/history/checker.ts). Lines are
 * written synchronously to standard output, so that the last line before a crash is in the log.
 */
import type { JsonObject } from '../base/json.ts';
import type { NodeClock, NodeId, NodeLog } from './program.ts';

/** A log that passes each line, with its newline, to `write`. */
export function createLog(node: NodeId, clock: NodeClock, write: (line: string) => void): NodeLog {
  return createEntryLog(node, clock, (entry) => write(lineOf(entry)));
}

export function lineOf(entry: JsonObject): string {
  return `${JSON.stringify(entry)}\n`;
}

/** A log that passes each entry to `take`. The entry still shares the values of its fields with the program. */
export function createEntryLog(node: NodeId, clock: NodeClock, take: (entry: JsonObject) => void): NodeLog {
  const entry = (level: string, event: string, fields?: JsonObject): void => {
    const time = clock.wall();
    // The head is set twice: first so that it leads the line, and last so that `fields` cannot overwrite it.
    const whole = { time, level, event, node, ...fields };
    whole.time = time;
    whole.level = level;
    whole.event = event;
    whole.node = node;
    take(whole);
  };
  return {
    debug: (event, fields) => entry('debug', event, fields),
    info: (event, fields) => entry('info', event, fields),
    warn: (event, fields) => entry('warn', event, fields),
    error: (event, fields) => entry('error', event, fields),
  };
}
