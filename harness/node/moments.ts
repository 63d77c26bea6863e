/**
 * Moments: the crash points that every program has without marking them. An answer or a message has left, the disk has
 * done something, or the role has changed. The nemesis lays an *ambush* in a node, and the node dies at one of them.
 * All runtimes wrap the program's context with this file. Without an ambush, a moment costs one comparison.
 *
 * The node chooses the moment itself, because no list of its moments exists. A heartbeat is sent a thousand times for
 * each compaction, and both deserve the same number of crashes. So the chance to die at a moment grows with the time
 * since the last moment of the same name. Each name then kills at the same rate, however often it comes.
 */
import { attempt } from '../base/attempt.ts';
import { createRandom, type Random } from '../base/random.ts';
import type { Ambush, MomentClass } from './fault-state.ts';
import { typeOf } from './message-type.ts';
import type { NodeContext, NodeDisk, NodeStatus, RunningNode } from './program.ts';

export interface MomentsOptions {
  /** Milliseconds on a monotonic clock. */
  now(): number;
  /** Ends the node. What has left it must still arrive. `moment` completes "The node died just after it …". */
  die(moment: string, ambush: Ambush): void;
  /** For a program whose disk `watch` does not wrap. */
  readonly hasUnsyncedData?: (() => boolean) | undefined;
}

/** A write that follows a message within this time belongs to the same piece of work. */
const SAME_WORK_MS = 0.1;

interface Waiting {
  readonly ambush: Ambush;
  readonly random: Random;
  readonly since: number;
  /** When each moment came last. */
  readonly seen: Map<string, number>;
  /** The files that were appended to during this ambush, and not synced since. */
  readonly unsynced: Set<string>;
  /** When the latest message or response left. */
  sentAt: number;
  status: Pick<NodeStatus, 'role' | 'epoch'> | undefined;
  /** Once a moment is chosen: that moment, and how many more pass until the node dies. */
  chosen?: { readonly moment: string; left: number };
}

export class Moments {
  readonly #options: MomentsOptions;
  #waiting: Waiting | undefined;
  #running: RunningNode | undefined;
  #hasDied = false;

  constructor(options: MomentsOptions) {
    this.#options = options;
  }

  /** Lays an ambush in place of the last one. Undefined calls it off. */
  lay(ambush: Ambush | undefined): void {
    this.#waiting = ambush && {
      ambush,
      random: createRandom(ambush.seed),
      since: this.#options.now(),
      seen: new Map(),
      unsynced: new Set(),
      sentAt: -Infinity,
      status: undefined,
      ...(ambush.on.includes('start') && { chosen: { moment: 'began to recover', left: ambush.later } }),
    };
  }

  /** The same context, with its moments watched. */
  watch(context: NodeContext): NodeContext {
    const { network, failPoint } = context;
    return {
      ...context,
      network: {
        send: (to, message, bytes) => {
          // A real process lives on for an instant, and must not finish its broadcast.
          if (this.#hasDied) return;
          network.send(to, message, bytes);
          if (this.#waiting !== undefined) this.pass('send', `sent ${typeOf(message)}`);
        },
        receive: (handler) => network.receive(handler),
      },
      disk: this.#watchDisk(context.disk),
      failPoint: (name) => {
        failPoint(name);
        if (this.#waiting !== undefined) this.pass('point', `passed ${name}`);
      },
    };
  }

  started(running: RunningNode): void {
    this.#running = running;
  }

  /** Call when the answer to a request has left. The harness's own requests do not count. */
  answered(path: string): void {
    if (this.#waiting !== undefined && !path.startsWith('_/')) this.pass('answer', `answered ${path}`);
  }

  #watchDisk(disk: NodeDisk): NodeDisk {
    const after = (work: Promise<void>, kind: MomentClass, done: string, file: string): Promise<void> =>
      this.#waiting === undefined
        ? work
        : work.then(() => {
            this.#waiting?.unsynced.delete(file);
            this.pass(kind, `${done} ${fileWords(file)}`);
          });
    return {
      read: (name, range) => disk.read(name, range),
      append: (name, bytes) => {
        disk.append(name, bytes);
        this.#waiting?.unsynced.add(name);
        if (this.#waiting !== undefined) this.pass('disk', `appended to ${fileWords(name)}`);
      },
      sync: (name) => after(disk.sync(name), 'disk', 'synced', name),
      replace: (name, bytes) => after(disk.replace(name, bytes), 'compaction', 'replaced', name),
      remove: (name) => after(disk.remove(name), 'compaction', 'removed', name),
    };
  }

  /** Call just after the moment. The node may die there. */
  pass(kind: MomentClass, moment: string): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    const { ambush } = waiting;
    if (kind === 'send' || kind === 'answer') waiting.sentAt = this.#options.now();
    if (waiting.chosen === undefined) {
      const isUnsynced = ambush.on.includes('unsynced') && this.#isAheadOfDisk(waiting);
      const chosen =
        this.#changeOfRole(waiting) ??
        (this.#isChosen(waiting, isUnsynced ? 'unsynced' : kind, moment) ? moment : undefined);
      if (chosen === undefined) return;
      waiting.chosen = { moment: chosen, left: ambush.later };
    }
    if (waiting.chosen.left-- > 0) return;
    this.#waiting = undefined;
    this.#hasDied = true;
    const first = waiting.chosen.moment;
    this.#options.die(first === moment ? moment : `${first} and then ${moment}`, ambush);
  }

  #isAheadOfDisk({ sentAt, unsynced }: Waiting): boolean {
    const hasJustSent = this.#options.now() - sentAt <= SAME_WORK_MS;
    return hasJustSent && (this.#options.hasUnsyncedData?.() ?? unsynced.size > 0);
  }

  #isChosen({ ambush, random, since, seen }: Waiting, kind: MomentClass, moment: string): boolean {
    // A node that is still starting is spared, because the fault that restarts it waits for it to come up.
    if (this.#running === undefined || !ambush.on.includes(kind)) return false;
    if (ambush.except?.includes(moment) === true) return false;
    const now = this.#options.now();
    const last = seen.get(moment);
    seen.set(moment, now);
    // Known moments share the rate. One that has not come before may be rare, so it gets the whole.
    const waitedMs = last === undefined ? now - since : (now - last) / seen.size;
    return ambush.meanMs === 0 || random.chance(1 - Math.exp(-waitedMs / ambush.meanMs));
  }

  /** A program announces no change of its role, so the change is noticed at the next thing that the program does. */
  #changeOfRole(waiting: Waiting): string | undefined {
    const { on } = waiting.ambush;
    if (!on.includes('role') && !on.includes('lead')) return undefined;
    const before = waiting.status;
    const status = this.#status();
    if (status === undefined) return undefined;
    waiting.status = status;
    const { role = 'a node', epoch } = status;
    const isNew = before !== undefined && (before.role !== status.role || before.epoch !== epoch);
    const isWanted = on.includes('lead') ? role === 'leader' || role === 'primary' : isNew;
    return isWanted ? `became ${role}${epoch === undefined ? '' : ` of epoch ${epoch}`}` : undefined;
  }

  #status(): Waiting['status'] {
    // Programs expect this question only between two events. In the middle of one, their state may be incomplete.
    return attempt(() => this.#running && { ...this.#running.status() });
  }
}

/** Files that differ only in a number, such as the segments of a log, make one moment. */
function fileWords(name: string): string {
  return name.replaceAll(/\d+/g, '#');
}
