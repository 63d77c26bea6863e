/**
 * The node's log: one JSON entry per line, with the fields of `LogEntry` (harness/history/checker.ts). Lines are
 * written synchronously to standard output, so that the last line before a crash is in the log.
 */
import type { JsonObject } from '../base/json.ts';
import type { NodeClock, NodeId, NodeLog } from './program.ts';

export function createLog(node: NodeId, clock: NodeClock, write: (line: string) => void): NodeLog {
  return createEntryLog(node, clock, (entry) => write(formatLogLine(entry)));
}

export function formatLogLine(entry: JsonObject): string {
  return `${JSON.stringify(entry)}\n`;
}

/** A log that passes each entry to `take`. The entry still shares the values of its fields with the program. */
export function createEntryLog(node: NodeId, clock: NodeClock, take: (entry: JsonObject) => void): NodeLog {
  const logAt = (level: string, event: string, fields?: JsonObject): void => {
    const time = clock.wall();
    // The standard fields are set twice: first so that they lead the line, and then so that `fields` cannot replace
    // them.
    const entry = { time, level, event, node, ...fields };
    entry.time = time;
    entry.level = level;
    entry.event = event;
    entry.node = node;
    take(entry);
  };
  return {
    debug: (event, fields) => logAt('debug', event, fields),
    info: (event, fields) => logAt('info', event, fields),
    warn: (event, fields) => logAt('warn', event, fields),
    error: (event, fields) => logAt('error', event, fields),
  };
}
