/**
 * Schedules the acquires and releases of a lock with `total` permits (1 for a mutex), so that the number of held
 * permits stays between 0 and `total`.
 *
 * The algorithm goes through the operations by deadline and performs each as late as possible. If an acquire is due
 * and all permits are held, it first performs an open release. If a release is due and no permit is held, it first
 * performs an open acquire. Among several open operations it takes the one with the earliest deadline. Crashed
 * operations have no deadline and may be left out, so they come last. If no operation is open that could help, the
 * history is not linearizable.
 *
 * This is exact. Take any linearization, and the first place where it differs from the schedule.
 *
 * - It performs an operation x before x is due or needed. Delay x until then. The number of held permits stays within
 *   its bounds, unless the linearization performs an operation y of the other kind later that depends on x. Then
 *   delay both: together they leave the number of held permits unchanged, and while both are open they fit at any
 *   moment in one of their two orders, because total >= 1.
 * - It performs z where the schedule performs x, which is due before z. Exchange them: x is open now, and z is still
 *   open where x was performed. If x had crashed and was left out, z has crashed as well and can be left out.
 *
 * These steps turn the linearization into the schedule. So if the schedule gets stuck, there is no linearization.
 */
import { type Calls, NEVER } from '../../calls.ts';
import { DeadlineHeap } from '../../../common/deadline-heap.ts';
import { invalid, type MonitorVerdict } from '../monitor.ts';
import { orderBy } from '../order.ts';

/** The operations, by number, with the positions between which each takes effect. */
export interface LockOperations {
  /** 1 for an acquire, 0 for a release. */
  readonly acquires: Uint8Array;
  readonly earliest: Int32Array;
  /** NEVER for a crashed operation. */
  readonly latest: Int32Array;
}

export interface Permits {
  readonly held: number;
  readonly total: number;
}

/** The scheduled operations in order. `stuck` is the operation that was due but that the lock refused, if any. */
export interface LockSchedule {
  readonly done: readonly number[];
  readonly stuck?: number;
}

/** Lets the schedule skip a sort, because calls usually come in order of invocation. */
function isAscending(positions: Int32Array): boolean {
  for (let at = 1; at < positions.length; at++) {
    if (positions[at] < positions[at - 1]) return false;
  }
  return true;
}

/** Schedules all completed operations, and the crashed ones that they need. */
export function scheduleLock(operations: LockOperations, { held, total }: Permits): LockSchedule {
  const { acquires, earliest, latest } = operations;
  const isDone = new Uint8Array(acquires.length);
  const open = { acquires: new DeadlineHeap(latest), releases: new DeadlineHeap(latest) };
  const byEarliest = isAscending(earliest) ? undefined : orderBy(earliest);
  const done: number[] = [];
  let arrived = 0;
  let heldNow = held;

  const perform = (operation: number): void => {
    isDone[operation] = 1;
    done.push(operation);
    heldNow += acquires[operation] === 1 ? 1 : -1;
  };
  /** Performs an open operation of one kind; false if there is none. */
  const performOpen = (heap: DeadlineHeap): boolean => {
    let next = heap.pop();
    while (next !== undefined && isDone[next] === 1) next = heap.pop();
    if (next === undefined) return false;
    perform(next);
    return true;
  };

  for (const due of orderBy(latest)) {
    const deadline = latest[due];
    if (deadline === NEVER) break;
    for (; arrived < earliest.length; arrived++) {
      const operation = byEarliest?.[arrived] ?? arrived;
      if (earliest[operation] > deadline) break;
      (acquires[operation] === 1 ? open.acquires : open.releases).push(operation);
    }
    if (isDone[due] === 1) continue;
    const isAcquire = acquires[due] === 1;
    const isBlocked = heldNow === (isAcquire ? total : 0);
    if (isBlocked) {
      const isUnblocked = performOpen(isAcquire ? open.releases : open.acquires);
      if (!isUnblocked) return { done, stuck: due };
    }
    perform(due);
  }
  return { done };
}

/** Marks the acquires that the same process began to release before `until`, and these releases. */
function markPairedCalls(calls: Calls, acquires: Uint8Array, until: number): Uint8Array {
  const { invoked, process } = calls.columns;
  const paired = new Uint8Array(calls.length);
  const holding = new Map<number, number>();
  for (let call = 0; call < calls.length && invoked[call] < until; call++) {
    const client = process[call];
    if (acquires[call] === 1) {
      holding.set(client, call);
      continue;
    }
    const acquired = holding.get(client);
    if (acquired === undefined) continue;
    paired[call] = paired[acquired] = 1;
    holding.delete(client);
  }
  return paired;
}

/**
 * Explains with a few calls why the lock refuses the operation `stuck` after the operations in `done`.
 *
 * If an acquire is stuck, all permits are held and no release is open. So the completed acquires outnumber the
 * releases, and any `free permits + 1` of these acquires conflict by themselves. The most helpful ones are those that
 * their own process did not release. For a stuck release the same holds with the roles exchanged.
 */
export function explainStuck(
  calls: Calls,
  acquires: Uint8Array,
  { held, total }: Permits,
  done: readonly number[],
  stuck: number,
): MonitorVerdict {
  const isAcquire = acquires[stuck] === 1;
  const conflictSize = isAcquire ? total - held + 1 : held + 1;
  const paired = markPairedCalls(calls, acquires, calls.columns.returned[stuck]);
  const conflict = [stuck];
  const sameKind = done.filter((call) => acquires[call] === acquires[stuck] && !calls.hasCrashed(call));
  // The last of this list are the most helpful: the unpaired calls, and among them the latest.
  const candidates = [
    ...sameKind.filter((call) => paired[call] === 1),
    ...sameKind.filter((call) => paired[call] === 0),
  ];
  for (const call of candidates.reverse()) if (conflict.length < conflictSize) conflict.push(call);
  return invalid(conflict, describeStuck(isAcquire, held, total));
}

function describeStuck(isAcquire: boolean, held: number, total: number): string {
  const initiallyHeld = held === 0 ? '' : `, ${held} from the start`;
  if (!isAcquire) return `a release succeeded although no lock or permit was held${initiallyHeld}`;
  const permits = total === 1 ? 'the lock' : `all ${total} permits`;
  return (
    `an acquire succeeded while ${permits} must have been held${initiallyHeld} ` +
    'and no release had begun that could have freed one'
  );
}
