/** The commands and queries of the tree, and how they are parsed from the requests of clients. */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { Refusal } from '../../harness/node/program.ts';
import { numberOf, optionalNumberOf, textOf } from '../lib/requests.ts';

/** A command that changes the tree. `sequence` is its number in the session, from 1. */
export type Update = { readonly session: number; readonly sequence: number; readonly path: string } & (
  | {
      readonly f: 'create';
      readonly data: Json;
      readonly ephemeral: boolean;
      readonly sequential: boolean;
    }
  /** Fails if the node has another version; null matches every version. With `create`, a missing node is created. */
  | { readonly f: 'set'; readonly data: Json; readonly version: number | null; readonly create: boolean }
  | { readonly f: 'delete'; readonly version: number | null }
);

export type TreeCommand =
  | { readonly f: 'open-session'; readonly ttlMs: number }
  | { readonly f: 'close-session'; readonly session: number }
  | { readonly f: 'expire-session'; readonly session: number }
  | Update;

/** A query, which needs a live session if it names one. */
export type SessionQuery = { readonly session: number | null } & (
  | { readonly f: 'session' }
  | { readonly f: 'get'; readonly path: string }
  | { readonly f: 'children'; readonly path: string }
  | WatchQuery
);

export type WatchQuery = {
  readonly f: 'change';
  readonly path: string;
  /** The zxid of the last change that the client has seen. Null if the node did not exist. */
  readonly since: number | null;
};

export type TreeQuery = SessionQuery | { readonly f: 'sessions' };

export type Stat = {
  readonly data: Json;
  /** The number of times its data was set. */
  readonly version: number;
  /** The zxids of the node's creation and of its last change. */
  readonly czxid: number;
  readonly mzxid: number;
  readonly owner: number | null;
};

export type ChildStat = Pick<Stat, 'data' | 'czxid' | 'owner'> & { readonly name: string };

export type Change = {
  readonly type: 'created' | 'changed' | 'deleted';
  readonly zxid: number;
  /** The node's version after this change; null if it was deleted. */
  readonly version: number | null;
};

/** A request writes the root as `/`. The tree uses '', so that a path is its parent's path, a slash and a name. */
export const ROOT = '';

const PATH = /^(\/[^/]+)+$/;

/** Upper limit for the timeout of a session and the wait of a watch. */
const LONGEST_MS = 60_000;

export function parsePath(body: JsonObject): string {
  const path = textOf(body, 'path');
  if (path === '/') return ROOT;
  if (PATH.test(path)) return path;
  throw new Refusal('bad-request: "path" must be an absolute path, such as "/locks/a"');
}

export function parseSession(body: JsonObject): number | null {
  return optionalNumberOf(body, 'session') ?? null;
}

export function parseDuration(body: JsonObject, field: string): number {
  return Math.min(numberOf(body, field), LONGEST_MS);
}

export function parseUpdate(f: Update['f'], body: JsonObject): Update {
  const common = {
    session: numberOf(body, 'session'),
    sequence: numberOf(body, 'sequence'),
    path: parsePath(body),
  };
  const { data = null, ephemeral, sequential, create } = body;
  const version = optionalNumberOf(body, 'version') ?? null;
  switch (f) {
    case 'create':
      return { f, ...common, data, ephemeral: ephemeral === true, sequential: sequential === true };
    case 'set':
      return { f, ...common, data, version, create: create === true };
    case 'delete':
      return { f, ...common, version };
  }
}

export function parseWatch(body: JsonObject): SessionQuery & WatchQuery {
  const since = optionalNumberOf(body, 'since') ?? null;
  return { f: 'change', session: parseSession(body), path: parsePath(body), since };
}
