/**
 * Finds the exception behind a response such as "500 Internal Server Error" in the output of the instances. Frameworks
 * keep it from the client, and log it between lines that also speak of errors. So a line with the name of a class is
 * preferred, and of a chain the last: Python ends with the exception that escaped, and Java with the root cause.
 */
import { stripVTControlCharacters } from 'node:util';
import { hidePasswords } from '../../base/passwords.ts';
import { poll } from '../../base/polling.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { OutsideCluster } from '../../external/cluster/cluster.ts';
import { CrashReader } from '../../external/crash.ts';
import type { NodeId } from '../../node/program.ts';

/** A server may respond first and log afterwards. One that logs nothing costs all of this time. */
const LATE_LINES = { withinMs: 500, everyMs: 25 };
const LENGTH_MAX = 200;
/** From the name of the class to the end of its message. A log in JSON has the stack after an escaped line break. */
const EXCEPTION = new RegExp(
  String.raw`(?:${[
    String.raw`(?<![\w.$])[\w.$]*(?:Error|Exception)(?: \[\w+\])?(?:: | \()`,
    // Ruby, and then Python and Java, whose classes have any name
    String.raw`\b(?:[A-Z]\w*::)+[A-Z]\w*(?:: | \()`,
    String.raw`^(?:\w+\.)+[A-Z]\w*(?:: |$)`,
    // Go
    String.raw`\bpanic(?: serving \S+)?: `,
  ].join('|')}).*?(?=\\n|$)`,
);
/** Lines that only repeat the status. */
const ACCESS_LOG = /Internal Server Error|HTTP\/[\d.]+"/i;

/**
 * Returns the work's result and, by instance, the exception that it has logged during the work, in one line.
 *
 * @param listFailed the instances whose exceptions are wanted, and worth a short wait
 */
export async function withExceptions<T>(
  cluster: Cluster,
  work: () => Promise<T>,
  listFailed: (result: T) => readonly NodeId[],
): Promise<[T, ReadonlyMap<NodeId, string>]> {
  if (!(cluster instanceof OutsideCluster)) return [await work(), new Map()];
  const earlier = new Map(cluster.nodes.map((node) => [node, cluster.entries(node).at(-1)]));
  const result = await work();
  const readOutput = (node: NodeId): string[] => {
    const entries = cluster.entries(node);
    const since = entries.slice(entries.findLastIndex((entry) => entry === earlier.get(node)) + 1);
    return since.flatMap(({ text }) => (typeof text === 'string' ? stripVTControlCharacters(text) : []));
  };
  const failed = listFailed(result);
  await poll(
    () => failed.map((node) => findNamedException(readOutput(node))),
    (named) => !named.includes(undefined),
    LATE_LINES,
  );
  const found = failed.flatMap((node) => {
    const exception = findException(readOutput(node));
    return exception === undefined ? [] : [[node, exception] as const];
  });
  return [result, new Map(found)];
}

export function findException(lines: readonly string[]): string | undefined {
  const reader = new CrashReader();
  for (const line of lines) if (!ACCESS_LOG.test(line)) reader.read(line);
  const found = findNamedException(lines) ?? reader.error;
  if (found === undefined) return undefined;
  const shown = hidePasswords(found.trim());
  return shown.length > LENGTH_MAX ? `${shown.slice(0, LENGTH_MAX - 1).toWellFormed()}…` : shown;
}

function findNamedException(lines: readonly string[]): string | undefined {
  const named = lines.filter((line) => EXCEPTION.test(line.replace(ACCESS_LOG, '')));
  // Indented lines are mostly the fields and the source lines of an exception.
  const line = named.findLast((text) => /^\S/.test(text)) ?? named.at(0);
  return line && EXCEPTION.exec(line.replace(ACCESS_LOG, ''))?.[0];
}
