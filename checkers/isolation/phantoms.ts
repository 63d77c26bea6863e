/**
 * Phantoms: a predicate read did not return a key, and another transaction then changed that key. Elle names cycles
 * with such an anti-dependency without `-item`. Repeatable read allows them (Adya 1999), and so do the weaker levels.
 * A key that the predicate read did return is no phantom: the transaction has read it like any other.
 */
import { addTo } from '../../harness/base/collections.ts';
import { Footprints } from './graph/footprints.ts';
import { weakerThan, type Level } from './levels.ts';
import { VersionBuilder, NO_WRITER } from './versions/versions.ts';

export const ALLOW_PHANTOMS: readonly Level[] = weakerThan('repeatable-read');

/** Whether this read is part of a predicate read that did not return the key. */
export function isUnreturned({ versions, keyOf }: Footprints, read: number): boolean {
  return versions.foundBy?.(versions.readStep[read])?.has(keyOf[versions.seen[read]]) === false;
}

/**
 * The same history without phantoms. A reader still depends on the writer of a version that it did not return. So such
 * a read moves to an added key, which only that writer changes. The other keys and versions keep their numbers.
 */
export function removePhantoms(footprints: Footprints): Footprints {
  const { versions } = footprints;
  const { first, writer, firstRead, reader, seen, readStep } = versions;
  if (versions.foundBy === undefined || !seen.some((_, read) => isUnreturned(footprints, read)))
    return footprints;
  const builder = new VersionBuilder(seen.length);
  const movedByWriter = new Map<number, number[]>();
  for (let key = 0; key < versions.keys; key++) {
    builder.begin(writer[first[key]]);
    builder.endOrder();
    for (let version = first[key] + 1; version < first[key + 1]; version++) builder.add(writer[version]);
    for (let read = firstRead[key]; read < firstRead[key + 1]; read++) {
      const source = writer[seen[read]];
      if (!isUnreturned(footprints, read)) builder.read(reader[read], seen[read], readStep[read]);
      else if (source !== NO_WRITER) addTo(movedByWriter, source, read);
    }
  }
  for (const [source, reads] of movedByWriter) {
    const version = builder.begin(source);
    builder.endOrder();
    for (const read of reads) builder.read(reader[read], version, readStep[read]);
  }
  return new Footprints(
    { ...versions, ...builder.end((version) => versions.valueOf(version)) },
    footprints.transactions,
  );
}
