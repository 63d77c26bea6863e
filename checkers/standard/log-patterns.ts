/**
 * Looks through the nodes' logs for entries that should never appear, such as failed assertions, errors, and the
 * reports of race detectors and sanitizers.
 */
import { canonical, isJsonObject, type Json } from '../../harness/base/json.ts';
import { formatCount, listFew, plural } from '../../harness/base/words.ts';
import { isAssertion, isDeclaration } from '../../harness/history/assertions.ts';
import type { Checker, LogEntry, Problem } from '../../harness/history/checker.ts';
import type { Mark } from '../../harness/history/figure.ts';
import { messageTemplate } from '../../harness/history/failure-name.ts';
import { findBugReports, findTraces } from './runtime-reports.ts';

/** An entry that should never be logged. All given fields must match. */
export interface LogPattern {
  /** What a matching entry means, in words for the report, such as "an error". */
  readonly what: string;
  /** Matches only entries of this level. */
  readonly level?: LogEntry['level'];
  /** Matches only entries with exactly this event name. */
  readonly event?: string;
  /** Matches only entries whose JSON text matches this expression. */
  readonly text?: RegExp;
}

/** How runtimes and servers say that an assertion has failed. The word alone also occurs in harmless lines. */
const FAILED_ASSERTIONS = [
  // Java, Python and Node.js
  /assertion(?:failed)?(?:error|exception)\b|\bERR_(?:INTERNAL_)?ASSERTION\b/,
  // C, Go, Rust, Redis and InnoDB
  /assertion[ _-]?(?:has |was |is )?(?:failed|fails|failure|error|violated|violation)\b/,
  // glibc and Rust quote the condition.
  /\bassertion:? [`'"(].{0,1000}[`'")] failed\b/,
  // FFmpeg and many macros of C programs do not.
  /\bassertion .{1,1000} failed (?:at|in) /,
  // PostgreSQL, jemalloc and MongoDB
  /\b(?:failed|violated|tripwire)[ _-]?assertion\b/,
  /\b(?:panic|panicked|fatal)\b.{0,200}\bassertion\b/,
  // The name of an event or a field, or the beginning of a message
  /^assertion(?::|$)/,
];
const ASSERTION = new RegExp(FAILED_ASSERTIONS.map(({ source }) => source).join('|'), 'i');
/** In these protocols an assertion is a credential, and a correct server rejects a wrong one. */
const CREDENTIAL = /\b(?:SAML2?|JWT|OAuth2?|OIDC|WebAuthn|FIDO2?)[ _-]assertion\b/gi;

const DEFAULT_PATTERNS: readonly LogPattern[] = [
  { what: 'a failed assertion', text: ASSERTION },
  { what: 'an error', level: 'error' },
];

/** The most different messages of one pattern on one node that become problems. */
const MESSAGES_MAX = 50;
/** The most matches with one message on one node that the report shows. The rest are counted. */
const MATCHES_SHOWN = 3;
/** Characters of a message that fit into a sentence. */
const MESSAGE_MAX = 80;
const TRACES_SHOWN = 5;
/** Fields that usually repeat a part of the stack. */
const IN_STACK: ReadonlySet<string> = new Set(['stack', 'message', 'error', 'at']);

interface Match {
  readonly line: number;
  readonly pattern: LogPattern;
  readonly entry: LogEntry;
}

function matches({ level, event, text }: LogPattern, entry: LogEntry): boolean {
  if (level !== undefined && entry.level !== level) return false;
  if (event !== undefined && entry.event !== event) return false;
  if (text === undefined) return true;
  const isAssertionPattern = text === ASSERTION;
  // With the flag `g`, `test` would begin where it matched in the previous entry.
  if (!isAssertionPattern) return canonical(withoutQuotedText(entry)).search(text) !== -1;
  // A fault, such as a failing disk, may entitle a node to abort. The fields are searched one by one, because turning
  // each entry into JSON would take most of this checker's time.
  return entry['mayAbort'] !== true && hasFailedAssertion(withoutQuotedText(entry));
}

/**
 * The entry without text that must not match: the clients' commands that a replica applied (agreement.ts), and the
 * names of files and functions in the stack of a request that may have failed on purpose.
 */
function withoutQuotedText(entry: LogEntry): LogEntry {
  if (entry.event === 'applied' && 'commands' in entry) return { ...entry, commands: null };
  return entry.event === 'request-failed' && 'stack' in entry ? { ...entry, stack: null } : entry;
}

function hasFailedAssertion(value: Json): boolean {
  if (typeof value === 'string')
    return /assertion/i.test(value) && ASSERTION.test(value.replace(CREDENTIAL, ''));
  if (typeof value !== 'object' || value === null) return false;
  if (!isJsonObject(value)) return value.some(hasFailedAssertion);
  for (const name in value) if (hasFailedAssertion(name) || hasFailedAssertion(value[name])) return true;
  return false;
}

function firstLine({ message, error, text, stack }: Partial<LogEntry>): string {
  const nested = isJsonObject(error) ? error['message'] : undefined;
  const firstText = [message, error, nested, text, stack].find((field) => typeof field === 'string');
  return firstText?.split('\n', 1)[0] ?? '';
}

function describeEvent(entry: LogEntry): string {
  const line = firstLine(entry);
  return line === '' ? `"${entry.event}"` : `"${entry.event}" (${shorten(line)})`;
}

function shorten(line: string): string {
  return line.length > MESSAGE_MAX ? `${line.slice(0, MESSAGE_MAX)}…` : line;
}

/** The stack of an error, under whichever name the program has logged it. */
function stackIn(value: Json): string | undefined {
  if (typeof value === 'string') return value.includes('\n    at ') ? value : undefined;
  return isJsonObject(value) ? Object.values(value).map(stackIn).find(Boolean) : undefined;
}

/** The entry as JSON. A stack or an exit comes first and as text, because a summary shows only the beginning. */
function entryWords({ line, entry }: Match): string {
  const { output, message, ...ending } = entry;
  if (entry.event === 'ended' && typeof message === 'string' && Array.isArray(output) && output.length > 0)
    return `line ${line}: ${[message, 'Its last output:', ...output.map(String), canonical(ending)].join('\n')}`;
  const stack = stackIn(entry);
  if (stack === undefined) return `line ${line}: ${canonical(entry)}`;
  const otherFields = Object.entries(entry).filter(
    ([name, value]) => !(IN_STACK.has(name) && typeof value === 'string' && stack.includes(value)),
  );
  return `line ${line}: ${stack}\n${canonical(Object.fromEntries(otherFields))}`;
}

function distinct(found: readonly Match[]): Match[] {
  const alike = Map.groupBy(found, ({ entry }) => canonical({ ...entry, time: null, stack: null, at: null }));
  return [...alike.values()].slice(0, MATCHES_SHOWN).map(([first]) => first);
}

const markOf = ({ entry }: Match): Mark => ({
  from: { logged: entry.time },
  label: entry.event,
  look: 'wrong',
});

function explainMatches(node: string, log: readonly LogEntry[], patterns: readonly LogPattern[]): Problem[] {
  const found = log.flatMap((entry, position): Match[] => {
    // The checker `assertions` judges these entries.
    if (isAssertion(entry) || isDeclaration(entry)) return [];
    const pattern = patterns.find((candidate) => matches(candidate, entry));
    return pattern === undefined ? [] : [{ line: position + 1, pattern, entry }];
  });
  // One problem for each message, so that a known error does not hide a later one.
  const origin = ({ entry }: Match): string => messageTemplate(firstLine(entry));
  const groups = patterns.flatMap((pattern) => {
    const ofPattern = found.filter((match) => match.pattern === pattern);
    const alike = [...Map.groupBy(ofPattern, (match) => `${match.entry.event} ${origin(match)}`).values()];
    return alike.slice(0, MESSAGES_MAX);
  });
  return groups.map((group): Problem => {
    const [{ pattern, entry }] = group;
    const shown = distinct(group).map(entryWords);
    const more = group.length > shown.length ? `, and ${group.length - shown.length} more` : '';
    const stack = stackIn(entry);
    const lanes = [{ name: node, node, marks: group.slice(0, MATCHES_SHOWN).map(markOf) }];
    return {
      title: `${node} logged ${pattern.what}`,
      explanation: `In the log of ${node}, ${shown.join('; ')}${more}.`,
      kind: `${pattern.what} in a log: ${entry.event}`,
      origin: origin(group[0]),
      sentence: `${node} logged ${pattern.what}: ${describeEvent(entry)}.`,
      ...(stack !== undefined && { stack }),
      nodes: [node],
      figures: [{ shape: 'lanes', title: `The log of ${node}`, lanes }],
    };
  });
}

/** One problem for each place in the code, so that a known race does not hide another. */
function listReportedBugs(node: string, log: readonly LogEntry[]): Problem[] {
  // `messageTemplate` drops every word with a digit. So directories and line numbers go first, to keep the file's name.
  const byOrigin = Map.groupBy(findBugReports(log), ({ summary }) =>
    messageTemplate(summary.replaceAll(/\S*\/(?=\S)|(?::\d+)+\b/g, '')),
  );
  return [...byOrigin].slice(0, MESSAGES_MAX).map(([origin, [{ position, what, summary, lines }]]) => ({
    title: `${node} logged ${what}`,
    explanation: `In the log of ${node}, line ${position + 1}: ${lines.join('\n')}`,
    kind: `${what} in a log`,
    origin,
    sentence: `${node} logged ${what}: ${summary}.`,
    nodes: [node],
  }));
}

function describeTraces(nodes: readonly (readonly [string, readonly LogEntry[]])[]): string[] {
  const traces = nodes.flatMap(([node, log]) => [...findTraces(log)].map((error) => ({ node, error })));
  if (traces.length === 0) return [];
  const firsts = [...Map.groupBy(traces, ({ error }) => messageTemplate(error)).values()];
  const quotes = firsts.map(([{ node, error }]) => `"${shorten(error)}" (${node})`);
  return [`The logs have stack traces or recovered panics: ${listFew(quotes, TRACES_SHOWN)}.`];
}

/**
 * Fails if a node logged an entry that matches one of the patterns. Without patterns, it looks for errors, failed
 * assertions, and the reports of race detectors and sanitizers. `unknown` if there are no logs.
 */
export function logPatterns(patterns: readonly LogPattern[] = DEFAULT_PATTERNS): Checker {
  return {
    name: 'log-patterns',
    prefixClosed: true,
    check(_history, { logs }) {
      const nodes = Object.entries(logs);
      const lines = nodes.reduce((sum, [, log]) => sum + log.length, 0);
      if (lines === 0) {
        const explanation = "The nodes' logs are empty or were not collected, so there is nothing to check.";
        const problem = { title: 'No logs', explanation };
        return { valid: 'unknown', summary: 'There are no logs.', problems: [problem] };
      }
      // A run has the standard checker beside a user's own, which must not report the same again.
      const isStandard = patterns === DEFAULT_PATTERNS;
      const problems = [
        ...(isStandard ? nodes.flatMap(([node, log]) => listReportedBugs(node, log)) : []),
        ...nodes.flatMap(([node, log]) => explainMatches(node, log, patterns)),
      ];
      const notes = isStandard && problems.length === 0 ? describeTraces(nodes) : [];
      const kinds = new Set(problems.map(({ kind }) => kind)).size;
      const found = kinds === 0 ? 'no suspicious entries' : `${plural(kinds, 'kind')} of suspicious entries`;
      const summary = `${formatCount(lines)} lines in the logs of ${plural(nodes.length, 'node')}: ${found}.`;
      return {
        valid: problems.length === 0,
        summary,
        problems,
        ...(notes.length > 0 && { notes }),
        examined: { judged: lines, what: 'log entries' },
      };
    },
  };
}
