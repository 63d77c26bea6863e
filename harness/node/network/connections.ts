/**
 * Counts of a node's connections with each peer since the node started. The harness reads them through
 * `_/connections` to confirm faults that affect connections instead of messages. A reset breaks a connection, a
 * half-open connection falls silent at the sender, and a missing name prevents new connections.
 */

/**
 * Why a connection that this node dialled ended or never opened.
 *
 * - `unresolved`: the peer's name has no address.
 * - `unreachable`: no process accepted the connection.
 * - `silent`: the peer did not acknowledge data within the sender's timeout.
 * - `broken`: the connection broke, or the peer closed it.
 * - `closed`: this node closed it gracefully.
 */
export type ConnectionEnd = 'unresolved' | 'unreachable' | 'silent' | 'broken' | 'closed';

/** Connections with one peer. `open` is this node's view, which the peer may not share. */
export type PeerConnections = {
  /** Connections to the peer, on which this node sends. `opened` counts those that the peer answered. */
  readonly out: Readonly<DialCounts> & { readonly open: boolean };
  /**
   * Connections from the peer, on which the peer sends. `opened` counts those that began with a valid hello, `open`
   * those that have not ended yet, and `damaged` those that ended because a frame had a wrong checksum.
   */
  readonly in: { readonly opened: number; readonly open: number; readonly damaged: number };
};

type DialCounts = { dialled: number; opened: number; readonly ended: Record<ConnectionEnd, number> };

export function createDialCounts(): DialCounts {
  return { dialled: 0, opened: 0, ended: { unresolved: 0, unreachable: 0, silent: 0, broken: 0, closed: 0 } };
}
