/**
 * Finds the exception behind a response such as "500 Internal Server Error" in the output of the instances.
 *
 * Many logged lines mention errors, so a line with the name of an exception class is preferred. Of several such lines
 * the last counts, because Python ends a chain with the exception that escaped, and Java ends it with the root cause.
 */
import { stripVTControlCharacters } from 'node:util';
import { poll } from '../../base/polling.ts';
import { hideInName } from '../../base/secrets/hide.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { OutsideCluster } from '../../external/cluster/cluster.ts';
import { CrashReader } from '../../external/crash.ts';
import type { NodeId } from '../../node/program.ts';

/** A server may respond first and log afterwards. The wait is short, because a server that logs nothing uses it all. */
const LOG_WAIT = { withinMs: 500, everyMs: 25 };
const EXCEPTION_LENGTH_MAX = 200;

const EXCEPTION_STARTS = [
  // `TypeError: `, `java.sql.SQLException: `, `Error [ERR_X]: `
  String.raw`(?<![\w.$])[\w.$]*(?:Error|Exception)(?: \[\w+\])?(?:: | \()`,
  // Ruby: `ActiveRecord::RecordNotUnique (`
  String.raw`\b(?:[A-Z]\w*::)+[A-Z]\w*(?:: | \()`,
  // Python and Java, with any class name at the start of a line: `psycopg2.errors.UniqueViolation: `
  String.raw`^(?:\w+\.)+[A-Z]\w*(?:: |$)`,
  // Go: `panic: `, `panic serving 127.0.0.1:5000: `
  String.raw`\bpanic(?: serving \S+)?: `,
];
/** Matches from the class name to the end of the message. In a JSON log, the message ends at an escaped line break. */
const EXCEPTION = new RegExp(String.raw`(?:${EXCEPTION_STARTS.join('|')}).*?(?=\\n|$)`);
/** Marks a line that only repeats the HTTP status, such as `"POST /tags HTTP/1.1" 500 Internal Server Error`. */
const ACCESS_LOG = /Internal Server Error|HTTP\/[\d.]+"/i;

/**
 * Runs `work`. Returns its result, and the exception that each failed instance has logged meanwhile, if any.
 *
 * @param listFailedInstances picks, from the result, the instances whose output is searched
 */
export async function withExceptions<T>(
  cluster: Cluster,
  work: () => Promise<T>,
  listFailedInstances: (result: T) => readonly NodeId[],
): Promise<[result: T, exceptionsByInstance: ReadonlyMap<NodeId, string>]> {
  if (!(cluster instanceof OutsideCluster)) return [await work(), new Map()];
  const lastOldEntries = new Map(cluster.nodes.map((node) => [node, cluster.entries(node).at(-1)]));
  const result = await work();
  const readNewLines = (node: NodeId): string[] => {
    const entries = cluster.entries(node);
    const lastOldIndex = entries.findLastIndex((entry) => entry === lastOldEntries.get(node));
    return entries
      .slice(lastOldIndex + 1)
      .flatMap(({ text }) => (typeof text === 'string' ? stripVTControlCharacters(text) : []));
  };

  const failedInstances = listFailedInstances(result);
  await poll(
    () => failedInstances.map((instance) => findNamedException(readNewLines(instance))),
    (exceptions) => !exceptions.includes(undefined),
    LOG_WAIT,
  );
  const exceptionsByInstance = new Map<NodeId, string>();
  for (const instance of failedInstances) {
    const exception = findException(readNewLines(instance));
    if (exception !== undefined) exceptionsByInstance.set(instance, exception);
  }
  return [result, exceptionsByInstance];
}

/** Returns the exception in these lines of output, shortened and without passwords, or undefined if there is none. */
export function findException(lines: readonly string[]): string | undefined {
  // If no line names an exception class, the reader of crash logs picks the line that looks most like an error.
  const crashReader = new CrashReader();
  for (const line of lines) if (!ACCESS_LOG.test(line)) crashReader.read(line);
  const exception = findNamedException(lines) ?? crashReader.error;
  if (exception === undefined) return undefined;
  const text = hideInName(exception.trim());
  if (text.length <= EXCEPTION_LENGTH_MAX) return text;
  return `${text.slice(0, EXCEPTION_LENGTH_MAX - 1).toWellFormed()}…`;
}

function findNamedException(lines: readonly string[]): string | undefined {
  // Without the removal, `Internal Server Error: /tags` would look like an exception of the class `Error`.
  const matchException = (line: string): string | undefined =>
    EXCEPTION.exec(line.replace(ACCESS_LOG, ''))?.[0];
  const candidates = lines.filter((line) => matchException(line) !== undefined);
  // An indented line is usually a field or a source line of an exception, so it counts only if there is no other line.
  const bestLine = candidates.findLast((line) => /^\S/.test(line)) ?? candidates.at(0);
  return bestLine === undefined ? undefined : matchException(bestLine);
}
