/**
 * Decides linearizability of read-write locks in linear time. It tries one order: every acquire takes effect at its
 * return, every release at its invocation, and crashed acquires are left out. If the lock allows this order, the
 * history is linearizable.
 *
 * If the lock refuses it, the history is not linearizable, provided that each process releases only what it holds:
 * each release follows an acquire of the same kind by the same process that has returned. Then a release always comes
 * after its acquire, in every order, so the lock never refuses a release. And acquiring later or releasing earlier
 * never adds holders. So this order has the fewest holders at each moment. The lock refuses it only if two processes,
 * one of them a writer, must hold the lock at the same time: each from the return of its acquire to the invocation of
 * its release. Crashed calls do not change this: a crashed acquire has no release and is not needed, and a crashed
 * release is best placed at its invocation.
 *
 * If a process releases what it does not hold, this argument fails and the general search decides.
 */
import { NEVER, type Calls } from '../../calls.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { orderBy } from '../order.ts';

const FUNCTIONS = ['acquire-read', 'release-read', 'acquire-write', 'release-write'];

/** The state while a writer holds the lock. Otherwise the state is the number of readers. */
export const WRITER = -1;

const isAcquire = (kind: string): boolean => kind === 'acquire-read' || kind === 'acquire-write';

/** The state after the operation; undefined if the lock refuses it. */
export function nextHolders(holders: number, kind: string): number | undefined {
  if (kind === 'acquire-read') return holders >= 0 ? holders + 1 : undefined;
  if (kind === 'release-read') return holders > 0 ? holders - 1 : undefined;
  if (kind === 'acquire-write') return holders === 0 ? WRITER : undefined;
  return holders === WRITER ? 0 : undefined;
}

class ReadWriteLockCheck {
  readonly #calls: Calls;
  readonly #initial: number;

  constructor(calls: Calls, initial: number) {
    this.#calls = calls;
    this.#initial = initial;
  }

  run(): MonitorVerdict {
    const { columns, functions } = this.#calls;
    const isKnown = functions.map((name) => FUNCTIONS.includes(name));
    const unknown = columns.f.find((f) => !isKnown[f]);
    if (unknown !== undefined) {
      return inapplicable(`${functions[unknown]} is not a read-write lock operation`);
    }
    const moments = new Int32Array(this.#calls.length);
    for (let call = 0; call < moments.length; call++) moments[call] = this.#effectPosition(call);
    const order: number[] = [];
    let holders = this.#initial;
    for (const call of orderBy(moments)) {
      if (moments[call] === NEVER) break;
      const next = nextHolders(holders, this.#calls.nameOf(call));
      if (next === undefined) {
        // A crashed release may be left out.
        if (this.#calls.hasCrashed(call)) continue;
        return this.#explainRefusal(call, moments[call]);
      }
      holders = next;
      order.push(call);
    }
    return { valid: true, order: () => order };
  }

  #effectPosition(call: number): number {
    const { invoked, returned } = this.#calls.columns;
    return isAcquire(this.#calls.nameOf(call)) ? returned[call] : invoked[call];
  }

  /**
   * The verdict if the lock refuses `call` at `moment`. Inapplicable if a process had released what it did not hold.
   */
  #explainRefusal(call: number, moment: number): MonitorVerdict {
    if (this.#initial !== 0) return inapplicable('the lock is held from the start');
    if (!isAcquire(this.#calls.nameOf(call))) {
      return inapplicable('a lock was released while it was not held');
    }
    const wantsWrite = this.#calls.nameOf(call) === 'acquire-write';
    const excludes = (held: number): boolean => wantsWrite || this.#calls.nameOf(held) === 'acquire-write';
    const holder = this.#holdersAt(moment)?.find(excludes);
    if (holder === undefined) {
      return inapplicable('a process released a lock that it did not hold');
    }
    const { process } = this.#calls.columns;
    const wants = wantsWrite ? 'write' : 'read';
    const holds = this.#calls.nameOf(holder) === 'acquire-write' ? 'write' : 'read';
    const reason =
      `process ${process[call]} got the lock to ${wants} while process ${process[holder]}, holding it to ${holds}, ` +
      'had not begun to release';
    return invalid([holder, call], reason);
  }

  /** The acquires that certainly hold the lock at the moment; undefined if a process released what it did not hold. */
  #holdersAt(moment: number): number[] | undefined {
    const { invoked, returned, process } = this.#calls.columns;
    const holding = new Map<number, number[]>();
    for (let call = 0; call < this.#calls.length && invoked[call] < moment; call++) {
      const kind = this.#calls.nameOf(call);
      const client = process[call];
      const held = holding.get(client) ?? [];
      holding.set(client, held);
      if (isAcquire(kind)) {
        if (returned[call] < moment) held.push(call);
        continue;
      }
      const matchingAcquire = kind === 'release-read' ? 'acquire-read' : 'acquire-write';
      const released = held.findLastIndex((acquire) => this.#calls.nameOf(acquire) === matchingAcquire);
      if (released === -1) return undefined;
      held.splice(released, 1);
    }
    return [...holding.values()].flat();
  }
}

/**
 * A monitor for read-write locks. The model's state is the number of readers, or -1 while a writer holds the lock.
 * It always decides if the lock starts free and processes release only what they acquired.
 */
export const readWriteLockMonitor: Monitor = {
  name: 'read-write-lock-holds',
  check(calls, initial) {
    if (typeof initial !== 'number' || !Number.isInteger(initial)) {
      return inapplicable('the initial state is not that of a read-write lock');
    }
    return new ReadWriteLockCheck(calls, initial).run();
  },
};
