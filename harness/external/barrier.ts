/**
 * The contract of the *barrier* around an application, which keeps the target's programs and functions from the user's
 * own databases. harness/project/barrier implements it, because that takes knowledge of the user's project.
 */
import type { UsageError } from '../base/errors.ts';
import type { NodeId } from '../node/program.ts';

export interface ProcessStart {
  readonly command: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
}

export interface BarrierSite {
  /** The `state` that all functions of the target get. It tells their calls from those for another cluster. */
  readonly state: object;
  readonly isLocal: boolean;
  /** Each `host:port` that leads to a node. Only asked once a program has started. */
  readonly listAddresses: () => readonly string[];
  readonly onRefusal: (error: UsageError) => void;
}

export interface EnclosedNode {
  readonly node: NodeId;
  readonly isMigration: boolean;
  /** Whether the barrier also holds the node's changes of files. */
  readonly guardsFiles: boolean;
  readonly directory: string;
  /** The ports on loopback that belong to the cluster. */
  readonly ownPorts: readonly number[];
}

export interface Barrier {
  /** Returns how to start a local process behind the barrier. */
  enclose(start: ProcessStart, node: EnclosedNode): ProcessStart;
  /** The ports that a container must not dial outside its cluster. */
  readonly closedPorts: readonly number[];
  /** Call it if a container has dialled one of these ports. */
  refusePort(node: NodeId, port: number): void;
  /** Calls `onRefusal` now if the barrier has refused a local process, which it otherwise does a moment later. */
  check(): void;
  close(): void;
}

/**
 * Resolves to undefined if the user has switched the barrier off. Rejects with a UsageError if this machine lacks it,
 * and a local process could reach a database of the user.
 */
export type RaiseBarrier = (site: BarrierSite) => Promise<Barrier | undefined>;
