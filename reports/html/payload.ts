/** Packs the data for the page's script into one compressed text inside the page. */
import { stripVTControlCharacters } from 'node:util';
import { gzipSync } from 'node:zlib';
import type { LogEntry } from '../../harness/history/checker.ts';
import { callsAt } from '../../harness/history/operation.ts';
import { buildAuditModel } from '../../harness/store/audit-model.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { Leadership } from '../../harness/store/results.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { findRestart, narrowToHeld } from '../../harness/store/fault-record.ts';
import { buildScene } from '../scene.ts';
import { groupProblems } from '../story.ts';
import { releaseMemory } from '../../harness/base/threads/memory.ts';
import { plural } from '../../harness/base/words.ts';
import { pageJson } from './markup.ts';
import { differences, packHistory, packLogs, packTrace, type LogLine } from './page/columns.ts';
import type { AuditData, MarkedWindow, PageData, TraceData, WalkData } from './page/data.ts';
import type { TracePart } from './trace-part.ts';

/** Most log lines in a page. If there are more, debug lines are left out first, then the oldest lines. */
export const LOG_LINES_MAX = 100_000;
/** Length limits for a log line: its event, its fields, and fields that look like binary data. */
const LENGTH_MAX = { event: 100, fields: 2000, binary: 60 } as const;
/** Length limit for the fields of all lines together. The more lines there are, the shorter each one is cut. */
const LOG_LENGTH_MAX = 20e6;
/** Invalid UTF-8, and characters that are invisible or change the direction of the text around them. */
const UNPRINTABLE = /(?![\t\n\r])[\p{Cc}\p{Cs}\p{Bidi_Control}\uFFFD]/gu;
/** Times are stored as differences, so one absurd time would spoil all later ones. */
const LOG_MS_MAX = 1e13;

/** JSON, gzip, base64. Base64 has no character that is special in HTML. */
export function encodePayload(record: RunRecord, lines: readonly LogLine[], trace?: TracePart): string {
  releaseMemory(record.history);
  const json = pageJson(collectData(record, lines, trace));
  // The columns are no longer needed, and take as much memory as the compressed copies that follow.
  releaseMemory(record.history);
  return gzipSync(json).toString('base64');
}

function collectData(record: RunRecord, lines: readonly LogLine[], trace?: TracePart): PageData {
  const { plan, results, history } = record;
  return {
    concurrency: plan.concurrency,
    nodes: plan.nodes,
    leaders: results.leaders ?? findLoggedLeaders(lines),
    history: packHistory(history),
    faults: results.faults.map(narrowToHeld),
    restarts: results.faults.flatMap((fault) => {
      const period = findRestart(fault);
      return period === undefined ? [] : { nodes: fault.nodes, ...period };
    }),
    problems: groupProblems(results).flatMap(({ problems, decides }, index): MarkedWindow[] => {
      const { period, lasted } = buildScene(problems[0], record);
      const window = lasted ?? period;
      return window === undefined ? [] : [{ number: index + 1, decides, from: window[0], to: window[1] }];
    }),
    audit: auditData(record),
    walks: listWalks(record),
    logs: packLogs(lines),
    exchanges: record.exchanges,
    trace: trace && traceData(trace),
  };
}

/** Leaves out a linearization that does not fit the history, such as one of a history that was cut short later. */
export function listWalks({ results, history }: RunRecord): WalkData[] {
  const isCall = (index: number): boolean => callsAt([index], history).at(0)?.invoke.index === index;
  return groupProblems(results).flatMap(({ problems: [{ linearization }] }, index) => {
    if (linearization === undefined) return [];
    const { order, states, stuck } = linearization;
    const steps = order.concat(stuck.map(({ operation }) => operation));
    const fits = steps.length > 0 && steps.every(isCall) && states.length > order.length;
    return fits ? [{ number: index + 1, order: differences(order), states, stuck }] : [];
  });
}

/** Undefined if the audit has sent nothing. */
function auditData(record: RunRecord): AuditData | undefined {
  const audit = buildAuditModel(record);
  if (audit === undefined || audit.calls.length + audit.repeatCount + audit.outages.length === 0)
    return undefined;
  const { fromNs, toNs, calls, repeatCount } = audit;
  const outages = audit.outages.map(({ attempts, ...outage }) => ({
    ...outage,
    operations: differences(attempts.flatMap(({ index }) => index ?? [])),
    // The steps of a repeated transaction are not stored, and its own key is not one that the user knows.
    repeats: attempts
      .filter(({ index }) => index === undefined)
      .map(({ key, ...repeat }) => (key === undefined || repeat.f === 'txn' ? repeat : { ...repeat, key })),
  }));
  return { fromNs, toNs, callCount: calls.length, repeatCount, outages };
}

function traceData({ items, from, to, omitted }: TracePart): TraceData {
  return { from, to, isWhole: omitted === 0, items: packTrace(items) };
}

function findLoggedLeaders(lines: readonly LogLine[]): Leadership[] {
  return lines.flatMap(({ event, node, ms }) =>
    event === 'became-leader' ? { node, time: ms * NANOS_PER_MS } : [],
  );
}

/** The lines of all nodes in order of time, and the number of lines left out. */
export function logLines({ plan, results, logs }: RunRecord): { lines: LogLine[]; omitted: number } {
  const startMs = results.startedMs ?? Date.parse(plan.started);
  const entries = Object.entries(logs).flatMap(([node, nodeLog]) =>
    nodeLog.map((entry) => ({ node, entry })),
  );
  entries.sort((a, b) => a.entry.time - b.entry.time);
  const kept =
    entries.length <= LOG_LINES_MAX
      ? entries
      : entries.filter(({ entry }) => entry.level !== 'debug').slice(-LOG_LINES_MAX);
  const lengthMax = Math.min(LENGTH_MAX.fields, Math.floor(LOG_LENGTH_MAX / kept.length));
  return {
    lines: kept.map(({ node, entry }) => toLine(node, entry, startMs, lengthMax)),
    omitted: entries.length - kept.length,
  };
}

function toLine(node: string, entry: LogEntry, startMs: number, lengthMax: number): LogLine {
  // The table has a column for the node, so the entry's own field would repeat it.
  const { time, level, event, node: _, ...rest } = entry;
  const fields = Object.entries(rest).map(([name, value]) =>
    name === 'text' && typeof value === 'string' ? value : `${name}=${JSON.stringify(value)}`,
  );
  return {
    node,
    ms: Math.min(Math.max(-LOG_MS_MAX, time - startMs), LOG_MS_MAX),
    level,
    event: shortenLogText(event, LENGTH_MAX.event),
    fields: shortenLogText(fields.join(' '), lengthMax),
  };
}

/** The beginning of a text, without a terminal's colours, and with `�` for what cannot be shown. */
function shortenLogText(text: string, lengthMax: number): string {
  const start = (length: number): string => stripVTControlCharacters(text.slice(0, length));
  // A text counts as binary data if more than a fifth of it is unprintable.
  const unprintable = start(lengthMax).match(UNPRINTABLE)?.length ?? 0;
  const isBinary = unprintable > Math.min(text.length, lengthMax) / 5;
  const length = isBinary ? LENGTH_MAX.binary : lengthMax;
  const rest =
    text.length > length ? ` … (${plural(text.length - length, 'more character')} in node.log)` : '';
  return start(length).replaceAll(UNPRINTABLE, '�') + rest;
}
