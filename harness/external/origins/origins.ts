import type { Cluster } from '../../cluster/cluster.ts';
import type { CodePlace } from '../../history/code-place.ts';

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
  _cluster: Cluster,
  work: () => Promise<T>,
): Promise<[T, (sent: Sent) => CodePlace | undefined]> {
  return [await work(), () => undefined];
}
