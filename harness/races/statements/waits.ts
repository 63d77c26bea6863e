/** Tells whether a request waits for a lock, in the database or by trying again and again. */
import type { ChangeLog } from '../../external/databases/change-log.ts';
import { type Sent, type Traced, now } from './statement.ts';
import type { Traffic } from './traffic.ts';

/** A statement that is younger is not worth asking the database about. */
const BLOCKED_MS = 3;
/** A request that has sent one statement this much more often than usual is retrying for a lock. */
const SPINS = 3;

/** @param usual the serial runs */
export function isSpinning(traffic: Traffic, turn: number, usual: readonly Pick<Traced, 'sent'>[]): boolean {
  const own = traffic.all.filter((one) => one.turn === turn && one.role !== 'routine');
  const last = own.at(-1);
  const count = (all: readonly Sent[]): number =>
    all.filter(({ template }) => template === last?.template).length;
  const spare = count(own) - SPINS;
  return spare >= 0 && usual.every(({ sent }) => count(sent) <= spare);
}

export async function findBlocked(statements: readonly Sent[], log: ChangeLog): Promise<Sent | undefined> {
  for (const statement of statements) {
    const { service, backend, isOpen, isGated, atMs } = statement;
    if (backend === undefined || !isOpen || isGated === true || now() - atMs <= BLOCKED_MS) continue;
    if ((await log.sql.get(service)?.isBlocked([backend])) === true) return statement;
  }
  return undefined;
}
