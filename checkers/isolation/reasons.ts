/**
 * Finds the key and the versions behind a dependency. To save memory, an edge of the graph holds only its two
 * transactions and its kind. Two transactions may share several keys, and a key counts only if the history or the
 * user's assumptions put its two versions in the order that the edge claims.
 */
import type { VersionPair } from './graph/assumptions.ts';
import type { Dependency } from './graph/cycles.ts';
import type { Footprints } from './graph/footprints.ts';
import { RW, WR } from './graph/graph.ts';
import { isUnreturned } from './phantoms.ts';

/** `earlier` is the version that the first transaction used, and `later` the second's. */
export interface Reason {
  readonly key: number;
  readonly earlier: number;
  readonly later: number;
  /** The read that is part of the dependency, unless it is between two writes. */
  readonly read?: number;
  /** Why `earlier` comes first: its place is known, the writer of `later` read it, or the user assumes so. */
  readonly basis: 'known' | 'read' | 'assumed';
}

export class Reasons {
  readonly #footprints: Footprints;
  readonly #assumed: readonly VersionPair[];
  /** Built on first use. */
  #assumedAfter: ReadonlyMap<number, readonly VersionPair[]> | undefined;

  constructor(footprints: Footprints, assumed: readonly VersionPair[]) {
    this.#footprints = footprints;
    this.#assumed = assumed;
  }

  /** The clearest reason for a ww, wr or rw edge. */
  find(dependency: Dependency): Reason | undefined {
    const distance = ({ earlier, later, basis }: Reason): number =>
      basis === 'known' ? later - earlier : Infinity;
    // Two infinite distances give NaN, which `|| 0` turns into a tie.
    return this.#listReasons(dependency)
      .sort((a, b) => this.#rank(a) - this.#rank(b) || distance(a) - distance(b) || 0)
      .at(0);
  }

  #listReasons({ from, to, kind }: Dependency): Reason[] {
    const footprints = this.#footprints;
    const { seen } = footprints.versions;
    if (kind === WR) return [...footprints.readsOf(to)].flatMap((read) => this.#readFrom(from, read));
    if (kind === RW)
      return [...footprints.readsOf(from)].flatMap((read) => this.#replacedBy(to, seen[read], read));
    return [...footprints.writesOf(from)].flatMap((version) => this.#replacedBy(to, version));
  }

  /** Lower is clearer. A phantom comes last, because the name of a cycle tells whether it needs one. */
  #rank({ read, basis }: Reason): number {
    const { versions } = this.#footprints;
    const isPhantom = read !== undefined && isUnreturned(this.#footprints, read);
    const isPredicateRead = read !== undefined && versions.foundBy?.(versions.readStep[read]) !== undefined;
    // The weights compare the three properties in this order.
    return 4 * Number(isPhantom) + 2 * Number(basis === 'assumed') + Number(isPredicateRead);
  }

  #readFrom(writer: number, read: number): Reason[] {
    const footprints = this.#footprints;
    const version = footprints.versions.seen[read];
    if (footprints.sourceOf(version) !== writer) return [];
    const key = footprints.keyOf[version];
    // A list may end with elements that no committed transaction appended.
    let written = version;
    while (footprints.versions.writer[written] !== writer) written--;
    return [{ key, earlier: written, later: version, read, basis: 'known' }];
  }

  #replacedBy(writer: number, earlier: number, read?: number): Reason[] {
    const footprints = this.#footprints;
    const { seen, writer: writerOf } = footprints.versions;
    const key = footprints.keyOf[earlier];
    const later = footprints.writeOf(writer, key);
    if (later === undefined) return [];
    const reason = { key, earlier, later, ...(read !== undefined && { read }) };
    if (footprints.isOrdered(earlier)) {
      if (later > earlier) return [{ ...reason, basis: 'known' }];
    } else if (
      later !== earlier &&
      footprints.readsOf(writer).some((writerRead) => seen[writerRead] === earlier)
    )
      return [{ ...reason, basis: 'read' }];
    this.#assumedAfter ??= Map.groupBy(this.#assumed, ([first]) => first);
    const pair = this.#assumedAfter.get(earlier)?.find(([, second]) => writerOf[second] === writer);
    return pair === undefined ? [] : [{ ...reason, later: pair[1], basis: 'assumed' }];
  }
}
