/** Lost updates: two transactions read the same version of a key, and both replaced it. */
import { show } from '../../harness/history/words.ts';
import { groupBy } from './columns.ts';
import type { Footprints } from './graph/footprints.ts';
import type { Level } from './levels.ts';
import { nameOfKey } from './versions/read-findings.ts';
import { READ, WRITE, type Transactions } from './versions/transactions.ts';

/** The weakest levels that forbid lost updates. */
export const LOST_UPDATE: readonly Level[] = ['cursor-stability', 'update-atomic'];

interface LostUpdate {
  readonly key: number;
  readonly version: number;
  readonly writers: readonly [number, number];
}

const NONE = -1;
/** The transaction has already written the key. */
const WRITTEN = -2;

/** Adds the lost updates to the findings. Returns the pairs of transactions involved, as `pairOf` encodes them. */
export function findLostUpdates(transactions: Transactions, footprints: Footprints): ReadonlySet<string> {
  const { findings, keys } = transactions;
  const pairs = new Set<string>();
  forEachLost(transactions, footprints, ({ key, version, writers }) => {
    pairs.add(pairOf(...writers));
    findings.add('lost-update', LOST_UPDATE, writers, () => {
      const value = show(footprints.versions.valueOf(version));
      return `T1 and T2 both read ${value} from ${nameOfKey(keys.at(key))}, and both replaced it`;
    });
  });
  return pairs;
}

export function pairOf(first: number, second: number): string {
  return first < second ? `${first} ${second}` : `${second} ${first}`;
}

/** Calls `report` for each transaction that replaced a version after another one had done so. */
function forEachLost(
  transactions: Transactions,
  { versions, keyOf }: Footprints,
  report: (lost: LostUpdate) => void,
): void {
  const { steps, keys } = transactions;
  const { seen, readStep, foundBy } = versions;
  const versionReadAt = new Int32Array(steps.key.length).fill(NONE);
  for (let read = 0; read < seen.length; read++) versionReadAt[readStep[read]] = seen[read];
  // A predicate read is one step with many reads, so these are grouped by step.
  const readsAt = foundBy && groupBy(readStep, steps.key.length);
  /** For each version, the first transaction that replaced it. */
  const firstReplacer = new Int32Array(versions.writer.length).fill(NONE);
  /** For each key, the last transaction that used it, and the version that this transaction read before writing. */
  const lastUser = new Int32Array(keys.size).fill(NONE);
  const versionRead = new Int32Array(keys.size);
  const noteRead = (reader: number, key: number, version: number): void => {
    if (lastUser[key] !== reader || versionRead[key] !== WRITTEN) versionRead[key] = version;
    lastUser[key] = reader;
  };
  for (let step = 0; step < steps.key.length; step++) {
    const key = steps.key.at(step);
    const transaction = steps.transaction.at(step);
    const found = foundBy?.(step);
    if (found !== undefined && readsAt !== undefined) {
      // A predicate read has read the keys that it returned.
      for (const returned of found.keys()) noteRead(transaction, returned, NONE);
      for (const read of readsAt.places.subarray(readsAt.starts[step], readsAt.starts[step + 1]))
        if (found.has(keyOf[seen[read]])) noteRead(transaction, keyOf[seen[read]], seen[read]);
    } else if (steps.f.at(step) === READ) noteRead(transaction, key, versionReadAt[step]);
    else if (steps.f.at(step) === WRITE) {
      const version = lastUser[key] === transaction ? versionRead[key] : NONE;
      lastUser[key] = transaction;
      versionRead[key] = WRITTEN;
      // A read of the transaction's own later write is another anomaly, and the write does not replace that version.
      if (version < 0 || versions.writer[version] === transaction) continue;
      if (firstReplacer[version] === NONE) firstReplacer[version] = transaction;
      else report({ key, version, writers: [firstReplacer[version], transaction] });
    }
  }
}
