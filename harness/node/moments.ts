/**
 * Carries out an ambush: wraps the program's context on every runtime, and crashes the node at one of its moments.
 *
 * The node chooses the moment itself, because no list of its moments exists. A heartbeat is sent a thousand times for
 * each compaction, and both should get the same number of crashes. So the chance to die at a moment grows with the time
 * since the last moment of the same name.
 */
import { attempt } from '../base/attempt.ts';
import { createRandom, type Random } from '../base/random.ts';
import type { Ambush, MomentClass } from './fault-state.ts';
import { readMessageType } from './message-type.ts';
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

interface ActiveAmbush {
  readonly ambush: Ambush;
  readonly random: Random;
  readonly since: number;
  readonly lastSeenMs: Map<string, number>;
  /** The files that were appended to during this ambush, and not synced since. */
  readonly unsynced: Set<string>;
  sentAt: number;
  status: Pick<NodeStatus, 'role' | 'epoch'> | undefined;
  /** Once a moment is chosen: that moment, and how many more pass until the node dies. */
  chosen?: { readonly moment: string; momentsLeft: number };
}

export class Moments {
  readonly #options: MomentsOptions;
  #active: ActiveAmbush | undefined;
  #running: RunningNode | undefined;
  #hasDied = false;

  constructor(options: MomentsOptions) {
    this.#options = options;
  }

  lay(ambush: Ambush | undefined): void {
    this.#active = ambush && {
      ambush,
      random: createRandom(ambush.seed),
      since: this.#options.now(),
      lastSeenMs: new Map(),
      unsynced: new Set(),
      sentAt: -Infinity,
      status: undefined,
    };
    if (this.#active?.ambush.on.includes('start') === true)
      this.#active.chosen = { moment: 'began to recover', momentsLeft: this.#active.ambush.later };
  }

  watch(context: NodeContext): NodeContext {
    const { network, failPoint } = context;
    return {
      ...context,
      network: {
        send: (to, message, bytes) => {
          // A real process runs a little longer after `die`, and must not finish its broadcast meanwhile.
          if (this.#hasDied) return;
          network.send(to, message, bytes);
          if (this.#active !== undefined) this.pass('send', `sent ${readMessageType(message)}`);
        },
        receive: (handler) => network.receive(handler),
      },
      disk: this.#watchDisk(context.disk),
      failPoint: (name) => {
        failPoint(name);
        if (this.#active !== undefined) this.pass('point', `passed ${name}`);
      },
    };
  }

  started(running: RunningNode): void {
    this.#running = running;
  }

  /** Call when the answer to a request has left. The harness's own requests do not count. */
  answered(path: string): void {
    if (this.#active !== undefined && !path.startsWith('_/')) this.pass('answer', `answered ${path}`);
  }

  #watchDisk(disk: NodeDisk): NodeDisk {
    const passAfter = (work: Promise<void>, kind: MomentClass, verb: string, file: string): Promise<void> => {
      if (this.#active === undefined) return work;
      return work.then(() => {
        this.#active?.unsynced.delete(file);
        this.pass(kind, `${verb} ${maskNumbers(file)}`);
      });
    };
    return {
      read: (name, range) => disk.read(name, range),
      append: (name, bytes) => {
        disk.append(name, bytes);
        this.#active?.unsynced.add(name);
        if (this.#active !== undefined) this.pass('disk', `appended to ${maskNumbers(name)}`);
      },
      sync: (name) => passAfter(disk.sync(name), 'disk', 'synced', name),
      replace: (name, bytes) => passAfter(disk.replace(name, bytes), 'compaction', 'replaced', name),
      remove: (name) => passAfter(disk.remove(name), 'compaction', 'removed', name),
    };
  }

  /** Call just after the moment. The node may die there. */
  pass(kind: MomentClass, moment: string): void {
    const active = this.#active;
    if (active === undefined) return;
    const { ambush } = active;
    if (kind === 'send' || kind === 'answer') active.sentAt = this.#options.now();
    if (active.chosen === undefined) {
      const isUnsynced = ambush.on.includes('unsynced') && this.#hasSentUnsynced(active);
      const momentClass = isUnsynced ? 'unsynced' : kind;
      const roleChange = this.#noteRoleChange(active);
      if (roleChange === undefined && !this.#decideToChoose(active, momentClass, moment)) return;
      active.chosen = { moment: roleChange ?? moment, momentsLeft: ambush.later };
    }
    active.chosen.momentsLeft--;
    if (active.chosen.momentsLeft >= 0) return;
    this.#active = undefined;
    this.#hasDied = true;
    const first = active.chosen.moment;
    this.#options.die(first === moment ? moment : `${first} and then ${moment}`, ambush);
  }

  #hasSentUnsynced({ sentAt, unsynced }: ActiveAmbush): boolean {
    const hasJustSent = this.#options.now() - sentAt <= SAME_WORK_MS;
    return hasJustSent && (this.#options.hasUnsyncedData?.() ?? unsynced.size > 0);
  }

  #decideToChoose(
    { ambush, random, since, lastSeenMs }: ActiveAmbush,
    kind: MomentClass,
    moment: string,
  ): boolean {
    // A node that is still starting is spared, because the fault that restarts it waits for it to come up.
    if (this.#running === undefined || !ambush.on.includes(kind)) return false;
    if (ambush.except?.includes(moment) === true) return false;
    const now = this.#options.now();
    const last = lastSeenMs.get(moment);
    lastSeenMs.set(moment, now);
    // Crashes are a Poisson process with a mean gap of `meanMs`. The names that have been seen share its rate equally.
    // A new name may be rare, so it gets the full rate since the ambush was laid.
    const waitedMs = last === undefined ? now - since : (now - last) / lastSeenMs.size;
    return ambush.meanMs === 0 || random.chance(1 - Math.exp(-waitedMs / ambush.meanMs));
  }

  /** A program announces no change of its role, so the change is noticed at the next thing that the program does. */
  #noteRoleChange(active: ActiveAmbush): string | undefined {
    const { on } = active.ambush;
    if (!on.includes('role') && !on.includes('lead')) return undefined;
    const before = active.status;
    const status = this.#status();
    if (status === undefined) return undefined;
    active.status = status;
    const { role = 'a node', epoch } = status;
    const hasChanged = before !== undefined && (before.role !== status.role || before.epoch !== epoch);
    const triggersAmbush = on.includes('lead') ? role === 'leader' || role === 'primary' : hasChanged;
    return triggersAmbush ? `became ${role}${epoch === undefined ? '' : ` of epoch ${epoch}`}` : undefined;
  }

  #status(): ActiveAmbush['status'] {
    // Programs expect `status` to be called between two events. In the middle of one, it may throw.
    return attempt(() => this.#running && { ...this.#running.status() });
  }
}

/** Files that differ only in a number, such as the segments of a log, make one moment. */
function maskNumbers(name: string): string {
  return name.replaceAll(/\d+/g, '#');
}
