/** Lost updates: two transactions read the same version of a key, and both replaced it. */
import { show } from '../../harness/history/words.ts';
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
/** The transaction has not read the key, or has already written it. */
const UNREAD = -1;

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

export function pairOf(one: number, other: number): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}

/** Calls `report` for each transaction that replaced a version after another one had done so. */
function forEachLost(
  transactions: Transactions,
  { versions }: Footprints,
  report: (lost: LostUpdate) => void,
): void {
  const { steps, keys } = transactions;
  const seenAt = new Int32Array(steps.key.length).fill(NONE);
  for (let read = 0; read < versions.seen.length; read++)
    seenAt[versions.readStep[read]] = versions.seen[read];
  /** For each version, the first transaction that replaced it. */
  const replaced = new Int32Array(versions.writer.length).fill(NONE);
  /** For each key, the last transaction that used it, and the version that this transaction read before writing. */
  const user = new Int32Array(keys.size).fill(NONE);
  const latest = new Int32Array(keys.size);
  for (let step = 0; step < steps.key.length; step++) {
    const [key, writer] = [steps.key.at(step), steps.transaction.at(step)];
    const isFirst = user[key] !== writer;
    user[key] = writer;
    if (steps.f.at(step) === READ) latest[key] = isFirst || latest[key] !== UNREAD ? seenAt[step] : UNREAD;
    else if (isFirst) latest[key] = UNREAD;
    else if (steps.f.at(step) === WRITE && latest[key] !== UNREAD && transactions.tookEffect(writer)) {
      const version = latest[key];
      latest[key] = UNREAD;
      if (replaced[version] === NONE) replaced[version] = writer;
      else report({ key, version, writers: [replaced[version], writer] });
    }
  }
}
