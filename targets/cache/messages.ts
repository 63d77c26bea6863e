/** The messages between cache servers and the store. Keys are canonical JSON. */
import type { Json } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';

/** A value with the version of its write. Version 0: the key was never written, or is deleted. */
export type Row = { readonly value: Json; readonly version: number };

/** A new value for a key. Without a value, the key is deleted. */
export type Update = { readonly name: string; readonly value?: Json };

/** Numbers a write through a cache server, so that the store recognises its copies (applied-writes.ts). */
export type WriteId = {
  readonly session: number;
  readonly write: number;
  /** The oldest write of this session for which the server still waits. */
  readonly oldest: number;
};

/** The cache servers, and the store's version at which this list was written. */
export type Members = { readonly epoch: number; readonly servers: readonly NodeId[] };

export type ServerRequest =
  | { readonly f: 'join' }
  | { readonly f: 'changes'; readonly since: number }
  | { readonly f: 'write'; readonly update: Update; readonly id: WriteId };

/** The store uses up a version for each session's number, so a new session has a higher number than earlier ones. */
export type Joined = { readonly session: number; readonly members: Members };

/** Keys with the version of their last change. `all` if the store cannot tell which keys have changed. */
export type Changed = Readonly<Record<string, number>> | 'all';

/** The server's keys that have changed up to a version, and the members if they have changed too. */
export type Changes = { readonly upTo: number; readonly changed: Changed; readonly members?: Members };
