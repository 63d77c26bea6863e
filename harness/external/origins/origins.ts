/**
 * Finds the user's line behind each statement of a Node application. The proxy knows which bytes of a connection a
 * statement was, and a script in the instances knows the line behind those bytes (writes.ts).
 */
import { getOrInsert } from '../../base/collections.ts';
import { SCRIPT } from '../../base/loading/compile.ts';
import { placeName } from '../../base/stack.ts';
import type { TracedWrite } from '../../cluster/access.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { CodePlace } from '../../history/code-place.ts';
import { placeAt, withoutPasswords } from '../../platform/read-place.ts';
import { findCommonFrames } from './frames.ts';

/** A statement as the proxy has seen it. */
export interface Sent {
  /** The instance. */
  readonly from: string;
  /** The port at the instance's end of the connection. */
  readonly port: number;
  /** The bytes that the instance had sent on that connection before the chunk with the statement's end, and with it. */
  readonly bytes: readonly [number, number];
}

/**
 * Makes the Node instances note the line behind whatever they send during the work. Returns the work's result, and a
 * function that finds those lines. Needs a cluster whose plan has `tracesOrigins`.
 */
export async function withOrigins<T>(
  cluster: Cluster,
  work: () => Promise<T>,
): Promise<[T, (sent: Sent) => CodePlace | undefined]> {
  const origins = cluster.system?.origins;
  await origins?.begin();
  const working = work();
  await Promise.allSettled([working]);
  const writes = (await origins?.end()) ?? [];
  const helpers = listHelpers(writes);
  const find = ({ from, port, bytes: [before, after] }: Sent): CodePlace | undefined => {
    const inChunk = writes.filter(
      (write) => write.from === from && write.port === port && write.start < after && write.end > before,
    );
    const frames = findCommonFrames(inChunk.map((write) => write.frames));
    const frame = frames.find((one) => !helpers.has(placeName(one))) ?? frames.at(0);
    // Reports get published, and a source map can name any file.
    return frame !== undefined && SCRIPT.test(frame.file) ? withoutPasswords(placeAt(frame)) : undefined;
  };
  return [await working, find];
}

/** The lines that have several callers. Most applications send all statements through one, which tells nothing. */
function listHelpers(writes: readonly TracedWrite[]): Set<string> {
  const callers = new Map<string, string>();
  const helpers = new Set<string>();
  for (const { frames } of writes) {
    const lines = frames.map(placeName);
    for (const [at, caller] of lines.slice(1).entries())
      if (getOrInsert(callers, lines[at], () => caller) !== caller) helpers.add(lines[at]);
  }
  return helpers;
}
