/**
 * chrome-trace.json: a run in Chrome's Trace Event Format, for Perfetto (ui.perfetto.dev) and its SQL. Each client and
 * each node has a track. Faults and problems may overlap, so they are async events. Messages are flows between nodes.
 *
 * An operation takes about ten times the room that it takes in the page. So only a short run that failed or was traced
 * writes this file by itself.
 */
import { pairCalls } from '../harness/history/operation.ts';
import { findRunTraits } from '../harness/history/external/run-traits.ts';
import { callWords, nodeOf } from '../harness/history/words.ts';
import type { Reporter, RunRecord } from '../harness/store/reporter.ts';
import { narrowToHeld } from '../harness/store/fault-record.ts';
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../harness/base/time.ts';
import { DELIVERED } from './html/page/diagram/trace-items.ts';
import { logLines } from './html/payload.ts';
import { tracePart, type TracePart } from './html/trace-part.ts';
import { type Period, buildScene } from './scene.ts';
import { problemSentence } from '../harness/history/problem-kind.ts';
import { groupProblems } from './story.ts';
import { toShownRecord } from './shown-record.ts';

/** A run counts as short up to this many entries of history and logs. */
const SHORT_ENTRIES = 20_000;
const NANOS_PER_MICRO = 1000;
/** The groups of tracks, which the format calls processes. */
const GROUPS = { Problems: 1, Faults: 2, Clients: 3, Nodes: 4 } as const;

export const chromeTrace: Reporter = {
  name: 'chrome-trace',
  file: 'chrome-trace.json',
  wanted: ({ plan, results, history, logs, trace }) =>
    findRunTraits(plan).hasClients &&
    (results.valid === false || trace !== undefined) &&
    Object.values(logs).reduce((entries, log) => entries + log.length, history.length) <= SHORT_ENTRIES,
  render: (record) => render(toShownRecord(record)),
};

interface Track {
  readonly pid: number;
  readonly tid: number;
}

/** An event of the format, except that its times are in nanoseconds since the start of the test. */
interface TraceEvent extends Track {
  /** `X`: a slice. `i`: an instant. `b`, `e`: the ends of an async event. `s`, `f`: the ends of a flow. */
  readonly ph: 'X' | 'i' | 'b' | 'e' | 's' | 'f';
  readonly cat: string;
  readonly name: string;
  readonly ts: number;
  readonly dur?: number;
  readonly id?: number;
  /** `e`: the flow ends in the slice around this time, and not in the next one. */
  readonly bp?: 'e';
  readonly args?: object;
}

/** Gives each track an id when it is first used. */
class Tracks {
  /** The metadata events that name the groups and the tracks. */
  readonly names: object[] = Object.entries(GROUPS).map(([name, pid]) => ({
    ph: 'M',
    name: 'process_name',
    pid,
    args: { name },
  }));
  readonly #known = new Map<string, Track>();

  getOrAdd(pid: number, name: string): Track {
    return this.#known.getOrInsertComputed(name, () => {
      // Perfetto treats a thread whose tid equals its pid as the main thread, so the tids begin above the pids.
      const track = { pid, tid: this.names.length + 1 };
      this.names.push({ ph: 'M', name: 'thread_name', ...track, args: { name } });
      return track;
    });
  }
}

function render(record: RunRecord): string {
  const { plan, results } = record;
  const tracks = new Tracks();
  const { lines, omitted } = logLines(record);
  const trace = tracePart(record);
  const logged = lines.map(({ node, ms, level, event, fields }): TraceEvent => {
    const track = tracks.getOrAdd(GROUPS.Nodes, `${node} log`);
    const ts = Math.round(ms * NANOS_PER_MS);
    return { ph: 'i', cat: 'log', name: event, ...track, ts, args: { level, fields } };
  });
  const events = [
    ...periodEvents(record),
    ...operationEvents(record, tracks),
    ...logged,
    ...messageEvents(trace, tracks),
  ];
  // Perfetto drops events before time 0, and nodes boot before the test begins. Whole seconds keep times comparable.
  const earliest = events.reduce((least, { ts }) => Math.min(least, ts), 0);
  const shift = Math.ceil(-earliest / NANOS_PER_SECOND) * NANOS_PER_SECOND;
  const timed = events.map(({ ts, dur, ...event }) => ({
    ...event,
    ts: (ts + shift) / NANOS_PER_MICRO,
    dur: dur && dur / NANOS_PER_MICRO,
  }));
  const metadata = {
    summary: results.summary,
    notes: results.notes,
    command: plan.command,
    testBeginsAtMs: shift / NANOS_PER_MS,
    omitted: { logLines: omitted, traceEvents: trace?.omitted ?? 0 },
  };
  return `${JSON.stringify({ traceEvents: [...tracks.names, ...timed], metadata })}\n`;
}

function periodEvents(record: RunRecord): TraceEvent[] {
  const { durationNs, summary, faults } = record.results;
  const events: TraceEvent[] = [];
  let id = 0;
  const add = (pid: number, cat: string, name: string, [from, to]: Period, args: object): void => {
    const event = { pid, cat, name, tid: pid, id: ++id };
    events.push({ ph: 'b', ...event, ts: from, args }, { ph: 'e', ...event, ts: to });
  };
  add(GROUPS.Clients, 'test', 'the test', [0, durationNs], { summary });
  for (const { start, end = Math.max(start, durationNs), description, ...args } of faults.map(narrowToHeld))
    add(GROUPS.Faults, 'fault', description, [start, end], args);
  for (const problem of groupProblems(record.results).flatMap((group) => group.problems)) {
    const { period } = buildScene(problem, record);
    const args = { title: problem.title, explanation: problem.explanation };
    if (period !== undefined) add(GROUPS.Problems, 'problem', problemSentence(problem), period, args);
  }
  return events;
}

/** A slice for each call. A client goes on under a new process number after an unknown outcome, on the same track. */
function operationEvents({ plan, results, history }: RunRecord, tracks: Tracks): TraceEvent[] {
  return pairCalls(history).map((call) => {
    const { index, process, time, f, key } = call.invoke;
    const { type: outcome = 'info', time: end = results.durationNs, error } = call.completion ?? {};
    const track = tracks.getOrAdd(GROUPS.Clients, `client ${Number(process) % plan.concurrency}`);
    const args = { index, process, f, key, outcome, error, node: nodeOf(call) };
    return { ph: 'X', cat: 'operation', name: callWords(call), ...track, ts: time, dur: end - time, args };
  });
}

/** A flow needs a slice at each end, so sending and arrival take one nanosecond. A lost message has no flow. */
function messageEvents(trace: TracePart | undefined, tracks: Tracks): TraceEvent[] {
  return (trace?.items ?? []).flatMap(
    ({ kind, node, to, type, time, end, fate, content }, index): TraceEvent[] => {
      if (kind !== 'message') return [];
      const at = (where: string, ts: number): Omit<TraceEvent, 'ph'> => ({
        cat: 'message',
        name: type,
        ...tracks.getOrAdd(GROUPS.Nodes, `${where} messages`),
        ts,
      });
      const sent: TraceEvent = { ph: 'X', ...at(node, time), dur: 1, args: { to, fate, content } };
      if (fate !== DELIVERED || to === undefined || end === undefined) return [sent];
      return [
        sent,
        { ph: 's', ...at(node, time), id: index + 1 },
        { ph: 'X', ...at(to, end), dur: 1, args: { from: node } },
        { ph: 'f', ...at(to, end), id: index + 1, bp: 'e' },
      ];
    },
  );
}
