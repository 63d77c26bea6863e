/**
 * A census is a snapshot of which node holds which connection. A connection counts as a client's only if it was found
 * in a process outside all nodes. One that was not found stays unknown, so a failed lookup never lets it through a cut.
 */
import type { Link } from '../../cluster/cluster.ts';
import { listProcesses, type ProcessEntry } from '../../platform/process-table.ts';
import type { NodeId } from '../../node/program.ts';
import { socketsOf } from '../../platform/process/socket-table.ts';

export interface Census {
  /** The holder of each connection, by `connectionName`. A client has no node. */
  readonly holders: ReadonlyMap<string, { readonly node: NodeId | undefined }>;
  /** Connections from one node straight to a port of another, which pass no proxy. */
  readonly direct: readonly (Link & { readonly port: number })[];
  /** The ports at which nodes receive UDP. */
  readonly udp: readonly { readonly node: NodeId; readonly port: number }[];
}

export function connectionName(from: number | undefined, to: number | undefined): string {
  return `${from}>${to}`;
}

/** @param everywhere whether to search all processes of the machine, and not only the nodes and the harness */
export async function takeCensus(
  nodes: readonly { readonly id: NodeId; pids(table: ProcessEntry[]): number[] }[],
  everywhere: boolean,
): Promise<Census> {
  const table = listProcesses();
  const nodeOf = new Map(nodes.flatMap((node) => node.pids(table).map((pid) => [pid, node.id] as const)));
  const pids = everywhere ? table.map(({ pid }) => pid) : [process.pid, ...nodeOf.keys()];
  const held = (await socketsOf(pids)).map((socket) => ({ ...socket, node: nodeOf.get(socket.pid) }));
  const udpSockets = await socketsOf([...nodeOf.keys()], false, 'udp');
  const listeners = new Map(
    held.filter(({ peerPort }) => peerPort === undefined).map(({ port, node }) => [port, node]),
  );
  return {
    holders: new Map(held.map((socket) => [connectionName(socket.port, socket.peerPort), socket])),
    direct: held.flatMap(({ node: from, peerPort: port = 0 }) => {
      const to = listeners.get(port);
      return from === undefined || to === undefined || from === to ? [] : [{ from, to, port }];
    }),
    udp: udpSockets.flatMap(({ pid, port, peerPort }) => {
      const node = nodeOf.get(pid);
      return node === undefined || peerPort !== undefined ? [] : { node, port };
    }),
  };
}
