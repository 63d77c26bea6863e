/**
 * The versions of one key, and how two copies become one. A copy holds the versions that no other one replaces, which
 * are called siblings. Joining copies gives the same result in whatever order and however often it happens. So replicas
 * that have heard of the same writes have the same siblings, and a message can be sent again at any time.
 *
 * Nothing limits the siblings of a key, because their writers may not know of each other. So copies travel in pieces.
 */
import type { Json } from '../../harness/base/json.ts';
import { hash32 } from '../lib/rings/ring.ts';
import { firstPiece, inPieces, PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { has, union, type Dot, type Dots } from './dots.ts';
import type { DynamoOptions } from './options.ts';

/** Versions up to this size are sent at once, and do not wait for other large messages (peers.ts). */
export const SMALL_BYTES_MAX = 32 * 1024;
/** The number of eras until every owner has a version or its replacement. rounds.ts explains the count. */
const ERAS_TO_SPREAD = 4;
/**
 * The number of eras until the versions that a write replaced are gone from all nodes and messages. A replaced version
 * can be one era younger than the write. A node that has left can also hand that version to a new owner at the last
 * moment, which takes two more rounds.
 */
export const ERAS_TO_FORGET = ERAS_TO_SPREAD + 3;

export type Version = {
  readonly dot: Dot;
  /** The dots of this key that the writer had seen. This version replaces those versions. */
  readonly past: Dots;
  /** For each coordinator in `past`, the last era in which one of these dots was first replaced (contexts.ts). */
  readonly replacedIn: Readonly<Record<string, number>>;
  readonly value: Json;
  /** A tombstone replaces versions like any other, but reads do not show it. */
  readonly isTombstone?: boolean;
  /** The coordinator's wall clock when it made this version. Only `joinLatest` looks at it. */
  readonly time: number;
  /** The size of the other fields as JSON. It is measured once, because a value can be large. */
  readonly bytes: number;
};

export type Versions = readonly Version[];

export type Join = (a: Versions, b: Versions) => Versions;

export const joinSiblings: Join = (a, b) => {
  // Most joins are of equal copies.
  if (a.length === b.length && a.every((version, at) => isSame(version, b[at]))) return a;
  const all = unionByDot(a, b);
  if (all.length < 2) return all;
  const replaced = union(all.map(({ past }) => past));
  return all.filter(({ dot }) => !has(replaced, dot));
};

/** Last writer wins: keeps the version with the latest time. Of equal times, the same one wins on every replica. */
export const joinLatest: Join = (a, b) => {
  const latestFirst = unionByDot(a, b).toSorted((left, right) => right.time - left.time);
  return latestFirst.slice(0, 1);
};

export function joinOf({ lastWriterWins }: DynamoOptions): Join {
  return lastWriterWins ? joinLatest : joinSiblings;
}

/** The versions of both copies, each once, in the order of their names. */
function unionByDot(a: Versions, b: Versions): Versions {
  const byName = new Map([...b, ...a].map((version) => [nameOf(version), version]));
  return [...byName].toSorted(([left], [right]) => (left < right ? -1 : 1)).map(([, version]) => version);
}

export function isSame(a: Version, b: Version): boolean {
  return a.dot[1] === b.dot[1] && a.dot[0] === b.dot[0];
}

export function nameOf({ dot: [coordinator, count] }: Version): string {
  return `${coordinator}/${count}`;
}

export function without(versions: Versions, others: Versions): Versions {
  const names = new Set(others.map(nameOf));
  return versions.filter((version) => !names.has(nameOf(version)));
}

export function isSmall(versions: Versions, pieceBytes = PIECE_BYTES_MAX): boolean {
  return versions.reduce((sum, { bytes }) => sum + bytes, 0) <= Math.min(SMALL_BYTES_MAX, pieceBytes);
}

/** Splits versions into pieces that each fit into a message. A piece has at least one version. */
export function piecesOf(versions: Versions, pieceBytes = PIECE_BYTES_MAX): Versions[] {
  return inPieces(versions, ({ bytes }) => bytes, pieceBytes);
}

export function pieceOf(versions: Versions, pieceBytes = PIECE_BYTES_MAX): Versions {
  return firstPiece(versions, ({ bytes }) => bytes, pieceBytes).items;
}

export function hasSpread(madeIn: number, era: number): boolean {
  return era >= madeIn + ERAS_TO_SPREAD;
}

export function isForgettable(madeIn: number, era: number): boolean {
  return era >= madeIn + ERAS_TO_FORGET;
}

/** A number that is almost certainly different for different copies. 0 for no versions. */
export function digestOf(versions: Versions): number {
  return versions.length === 0 ? 0 : hash32(versions.map(nameOf).join());
}
