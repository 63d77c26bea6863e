/**
 * Reads the nodes' logs. A broken node may print anything, in any amount, and its run still needs a report. So binary
 * output is only counted, long lines of output are shortened, and only the beginning of a huge log is read.
 */
import { type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import type { LogEntry } from '../history/checker.ts';
import { isJsonObject } from '../base/json.ts';
import { listFew } from '../base/words.ts';
import { LIMITS } from '../base/limits.ts';
import { parseLine } from './shapes.ts';
import { readFirstBytes } from '../history/formats/input.ts';

const LOGS_MAX = { bytes: LIMITS.logBytes.most, lines: LIMITS.logLines.most };
const OUTPUT_BYTES_MAX = 10_000;
/** A line is binary if more than this share of it is unprintable. */
const UNPRINTABLE_SHARE = 0.25;
const UNPRINTABLE = /[^\P{Cc}\t\r]|\uFFFD/gu;
const NEWLINE = 0x0a;
/** The event of the entry that stands for the unread rest of a log. */
const UNREAD = 'rest-of-log-not-read';

/** The log of each node, empty if the node left none. Lines that are not log entries become `output` entries. */
export function readNodeLogs(
  directory: string,
  nodes: readonly string[],
  max = LOGS_MAX,
): Record<string, LogEntry[]> {
  const paths = nodes.map((node) => join(directory, 'nodes', node, 'node.log'));
  const allStats = paths.map((path) => statSync(path, { throwIfNoEntry: false }));
  const sizes = allStats.map((stats) => stats?.size ?? 0);
  const bytesMax = findFairShare(sizes, max.bytes);
  const files = allStats.map(
    (stats, index) => stats && { stats, bytes: readFirstBytes(paths[index], Math.min(stats.size, bytesMax)) },
  );
  const lineCounts = files.map((file) => (file ? countLines(file.bytes) : 0));
  const linesMax = findFairShare(lineCounts, max.lines);
  return Object.fromEntries(files.map((file, index) => [nodes[index], file ? readLog(file, linesMax) : []]));
}

/** Names the logs that were not read to their end, with the limit and the remedy. Undefined if all were. */
export function describeUnreadLogs(logs: Readonly<Record<string, readonly LogEntry[]>>): string | undefined {
  const nodes = Object.keys(logs).filter((node) => logs[node].at(-1)?.event === UNREAD);
  if (nodes.length === 0) return undefined;
  const limit = `${LIMITS.logLines.words} or ${LIMITS.logBytes.words}`;
  return (
    `the logs of all nodes exceed ${limit}, so only the beginning was read for ${listFew(nodes)}; ` +
    'lower the log level or --time-limit'
  );
}

/** The most that each log may take of the total. What a short log does not need goes to the longer ones. */
function findFairShare(sizes: readonly number[], total: number): number {
  let left = total;
  for (const [index, size] of sizes.toSorted((a, b) => a - b).entries()) {
    const share = Math.floor(left / (sizes.length - index));
    if (size > share) return share;
    left -= size;
  }
  return Infinity;
}

function countLines(bytes: Buffer): number {
  let count = 0;
  for (let start = 0; start < bytes.length; count++) {
    const newline = bytes.indexOf(NEWLINE, start);
    start = newline < 0 ? bytes.length : newline + 1;
  }
  return count;
}

/** A line of a log: an entry, a string for other text, or for binary output the number of its bytes. */
type Line = LogEntry | string | number;

function readLog({ stats, bytes }: { stats: Stats; bytes: Buffer }, linesMax: number): LogEntry[] {
  const { lines, end } = parseLines(bytes, linesMax);
  // Output has no time, so it gets the time of the previous entry, or of the first entry if there is no previous one.
  let time = lines.find((line) => typeof line === 'object')?.time ?? stats.mtimeMs;
  const entries = lines.map((line): LogEntry => {
    if (typeof line === 'number') return { time, level: 'info', event: 'binary-output', bytes: line };
    if (typeof line === 'string') return { time, level: 'info', event: 'output', text: line };
    time = line.time;
    return line;
  });
  if (end < stats.size) entries.push({ time, level: 'warn', event: UNREAD, bytes: stats.size - end });
  return entries;
}

/** The first non-empty lines, with adjacent binary lines merged, and the offset after them. */
function parseLines(bytes: Buffer, linesMax: number): { lines: Line[]; end: number } {
  const lines: Line[] = [];
  let start = 0;
  for (let count = 0; start < bytes.length && count < linesMax; count++) {
    const newline = bytes.indexOf(NEWLINE, start);
    const end = newline < 0 ? bytes.length : newline;
    const line = parseLogLine(bytes.subarray(start, end));
    const last = lines.at(-1);
    if (typeof line === 'number' && typeof last === 'number') lines[lines.length - 1] = last + 1 + line;
    else if (line !== '') lines.push(line);
    start = Math.min(end + 1, bytes.length);
  }
  return { lines, end: start };
}

function parseLogLine(bytes: Buffer): Line {
  const text = bytes.toString('utf8', 0, OUTPUT_BYTES_MAX);
  const entry = text.trimStart().startsWith('{') ? parseLine(bytes.toString(), isLogEntry) : undefined;
  if (entry !== undefined) return entry;
  const unprintable = text.length - text.replaceAll(UNPRINTABLE, '').length;
  if (unprintable > text.length * UNPRINTABLE_SHARE) return bytes.length;
  return bytes.length > OUTPUT_BYTES_MAX
    ? `${text} … and ${bytes.length - OUTPUT_BYTES_MAX} more bytes`
    : text;
}

const LEVELS: ReadonlySet<unknown> = new Set(['debug', 'info', 'warn', 'error']);

function isLogEntry(value: unknown): value is LogEntry {
  if (!isJsonObject(value)) return false;
  return (
    typeof value['time'] === 'number' && typeof value['event'] === 'string' && LEVELS.has(value['level'])
  );
}
