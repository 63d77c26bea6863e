/**
 * Finds what a language's runtime prints when it notices a bug and lets the program carry on. A race detector or a
 * sanitizer has proved a bug, so log-patterns.ts fails for its reports. A stack trace proves none, because correct
 * servers print one for a broken connection, so traces are only shown.
 *
 * The patterns match the runtimes' exact headings, after whatever prefix a logger has added.
 */
import type { LogEntry } from '../../harness/history/checker.ts';

export interface BugReport {
  /** The position of its first line in the log. */
  readonly position: number;
  readonly what: 'a data race' | 'a sanitizer report';
  /** The kind of bug and its place in the code. */
  readonly summary: string;
  readonly lines: readonly string[];
}

const GO_RACE = /(?:^|\s)WARNING: DATA RACE\s*$/;
/** A sanitizer's other warnings, such as those about its own memory, lack the colon or the process id. */
const SANITIZER =
  /(?:ERROR: \w+Sanitizer: .*|WARNING: MemorySanitizer: .*|WARNING: ThreadSanitizer: .* \(pid=\d+\))/;
/** A line of C or C++, or what stands for it in a program without symbols. */
const PLACE = /[^\s:]+\.(?:[chi]|cc|hh|[chit](?:pp|xx)|inc|inl|tcc)(?::\d+)+|<unknown>|\(\S+\+0x[\da-f]+\)/;
/** UndefinedBehaviorSanitizer has no heading. Go prints the same words, but after a network address. */
const UNDEFINED_BEHAVIOR = new RegExp(`(?:${PLACE.source}): runtime error: .*`, 'i');
/** A sanitizer also reports a deliberate abort, and the end of memory. */
const ABORT = /Sanitizer: (?:SEGV|ABRT|BUS|ILL|TRAP|out of memory|requested allocation|allocator is out)/;
const SUMMARY = /SUMMARY: (\w+Sanitizer: .*)/;
const REPORT_END = /={18}\s*$|SUMMARY: /;
/** A function in a stack of Go, unless it is the runtime's own. */
const GO_FUNCTION = /(?:^|\s)(?!runtime\.|sync[./]|internal\/)(\S+\.\S+)\(\)\s*$/;
const REPORT_LINES_MAX = 200;

/** The lines that begin a trace and name its error. */
const TRACE_HEADINGS = [
  // Go: net/http, and the middleware of frameworks
  /\bpanic serving \S+: |\b(?:panic recovered|recovered from (?:a )?panic)\b/i,
  // Java, and old versions of Rust
  /^Exception in thread ".*" \S|\bthread '.*' panicked at '/,
];
/** Rust has the message on the next line, and Python after the indented frames. */
const BEFORE_ERROR = /\bthread '.*'(?: \(\d+\))? panicked at \S+:$|Traceback \(most recent call last\):$/;
/** In Java, Node.js and Go, the error comes before the first of these lines. */
const FRAME = /^\s+at (?:\S+\(.*\)|.*[./]\S*:\d+(?::\d+)?\)?(?: \{)?$)|^goroutine \d+ \[running\]:$/;
const TRACE_CONTINUATION = /^\s|^Caused by: |^stack backtrace:/;

function readOutput(entry: LogEntry | undefined): string | undefined {
  const text = entry?.event === 'output' ? entry['text'] : undefined;
  return typeof text === 'string' ? text : undefined;
}

/** The lines of the report that begins at this position. */
function readReport(log: readonly LogEntry[], position: number): string[] {
  const lines = log.slice(position, position + REPORT_LINES_MAX).flatMap((entry) => readOutput(entry) ?? []);
  const last = lines.findIndex((line) => REPORT_END.test(line));
  return last < 0 ? lines : lines.slice(0, last + 1);
}

function summarizeGoRace(lines: readonly string[]): string {
  const goFunction = lines.map((line) => GO_FUNCTION.exec(line)?.[1]).find(Boolean);
  return goFunction === undefined ? 'DATA RACE' : `DATA RACE in ${goFunction}`;
}

export function* findBugReports(log: readonly LogEntry[]): Generator<BugReport> {
  for (const [position, entry] of log.entries()) {
    const text = readOutput(entry);
    // Nearly every line ends here, so the slower patterns cost nothing.
    if (text === undefined || !/DATA RACE|Sanitizer: |: runtime error: /.test(text)) continue;
    const undefinedBehavior = UNDEFINED_BEHAVIOR.exec(text)?.[0];
    if (undefinedBehavior !== undefined) {
      yield { position, what: 'a sanitizer report', summary: undefinedBehavior, lines: [text] };
      continue;
    }
    const heading = (GO_RACE.exec(text) ?? SANITIZER.exec(text))?.[0];
    if (heading === undefined || (entry['mayAbort'] === true && ABORT.test(heading))) continue;
    const lines = readReport(log, position);
    const summary = GO_RACE.test(text)
      ? summarizeGoRace(lines)
      : (SUMMARY.exec(lines.at(-1) ?? '')?.[1] ?? heading);
    const what = /data race/i.test(heading) ? 'a data race' : 'a sanitizer report';
    yield { position, what, summary, lines };
  }
}

/** The error of each stack trace or recovered panic in a node's log, unless a fault entitles the node to abort. */
export function* findTraces(log: readonly LogEntry[]): Generator<string> {
  /** The latest line outside a trace, unless it was yielded. If a frame follows, it was that trace's error. */
  let candidate: string | undefined;
  /** The heading of a trace whose error has not come yet. */
  let heading: string | undefined;
  for (const entry of log) {
    const text = readOutput(entry);
    if (text === undefined || entry['mayAbort'] === true) continue;
    if (FRAME.test(text)) {
      if (candidate !== undefined) yield candidate;
      candidate = undefined;
    } else if (BEFORE_ERROR.test(text)) {
      heading = text;
    } else if (!TRACE_CONTINUATION.test(text)) {
      const isError = heading !== undefined || TRACE_HEADINGS.some((pattern) => pattern.test(text));
      if (isError) yield text;
      candidate = isError ? undefined : text;
      heading = undefined;
    }
  }
  if (heading !== undefined) yield heading;
}
