/**
 * Zones (Gibbons and Korach 1997) reduce one version of a register to two moments in real time. The write and the
 * reads of a version are its cluster. The *first return* is the earliest return in the cluster, and the *last
 * start* is the latest invocation. One version must come before another if and only if its first return is before
 * the other's last start.
 *
 * A crashed write that no client read may never have happened. It forbids nothing, so it has no zone.
 */
import type { Json } from '../../harness/base/json.ts';
import type { OperationEvidence } from '../linearizable/index.ts';
import { evidenceOf, type ClientCall } from './client-calls.ts';
import type { Version } from './versions.ts';

export interface Zone {
  readonly version: Version;
  /** Index of the write's invocation. -Infinity for the initial value. */
  readonly writeInvoked: number;
  /** Index and time of the first return. -Infinity for the initial value. */
  readonly firstReturn: number;
  readonly firstReturnAt: number;
  /** The call that returned first. Undefined for the initial value. */
  readonly firstToReturn: ClientCall | undefined;
  readonly lastRead: ClientCall | undefined;
}

/** A value of a register, with the operations that show when that value was current. */
export interface ZoneEvidence {
  /** The value that was written, or the initial value. */
  readonly value: Json;
  /** The operation that wrote the value. Null for the initial value. */
  readonly write: OperationEvidence | null;
  /** The write or read of this value that ended first. Null for the initial value. */
  readonly firstToReturn: OperationEvidence | null;
  /** The read of this value that began last. Null if no client read the value. */
  readonly lastRead: OperationEvidence | null;
}

function zoneOf(version: Version): Zone {
  const { write, reads } = version;
  const lastRead = reads.at(-1);
  if (write === undefined) {
    return {
      version,
      writeInvoked: -Infinity,
      firstReturn: -Infinity,
      firstReturnAt: -Infinity,
      firstToReturn: undefined,
      lastRead,
    };
  }
  const firstToReturn = [write, ...reads].reduce((first, call) =>
    (call.returned ?? Infinity) < (first.returned ?? Infinity) ? call : first,
  );
  return {
    version,
    writeInvoked: write.invoked,
    firstReturn: firstToReturn.returned ?? Infinity,
    firstReturnAt: firstToReturn.returnedAt ?? Infinity,
    firstToReturn,
    lastRead,
  };
}

/** The zones of a key's versions, in order of first return. */
export function zonesOf(versions: readonly Version[]): Zone[] {
  return versions
    .map(zoneOf)
    .filter(({ firstReturn }) => firstReturn !== Infinity)
    .sort((a, b) => (a.firstReturn < b.firstReturn ? -1 : 1));
}

export function zoneEvidence({ version, firstToReturn, lastRead }: Zone): ZoneEvidence {
  const toEvidence = (call: ClientCall | undefined): OperationEvidence | null =>
    call === undefined ? null : evidenceOf(call);
  return {
    value: version.value,
    write: toEvidence(version.write),
    firstToReturn: toEvidence(firstToReturn),
    lastRead: toEvidence(lastRead),
  };
}
