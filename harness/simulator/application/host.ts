/** The host (guard/host.ts) of one start of an application's instance, or of the harness that drives them. */
import { AsyncResource } from 'node:async_hooks';
import type { UsageError } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Cause } from '../event-loop.ts';
import { type Subject, createSubject } from '../event-queue.ts';
import { runForNobody } from '../guard/blame.ts';
import type { NetworkHost } from '../builtins/network/handle.ts';
import { type Host, runOnHost } from '../guard/host.ts';
import { EVENT, type World, standStill } from '../world.ts';
import type { MomentRandom } from '../moment-random.ts';

export interface SimHostOptions {
  readonly id: string;
  readonly world: World;
  readonly tcp?: NetworkHost['tcp'];
  /** Default: true time. */
  readonly wall?: () => number;
  /** Runs an event on the node's event loop. The harness has none, and is never late. */
  readonly perform?: (cause: Cause, run: () => void) => void;
  readonly sent?: NetworkHost['sent'];
}

export class SimHost implements Host {
  readonly tcp: NetworkHost['tcp'] | undefined;
  readonly sent: NetworkHost['sent'];
  readonly id: string;
  readonly random: Random;
  readonly momentRandom: MomentRandom;
  readonly handles = new Set<object>();
  readonly cleanups = new Set<() => void>();
  hasEnded = false;
  readonly #options: SimHostOptions;
  readonly #subject: Subject;
  readonly #startNs: number;
  /**
   * The latest due time for each delay. The world shuffles simultaneous events, but equal timers must keep their order.
   */
  readonly #lastDueNs = new Map<number, number>();

  constructor(options: SimHostOptions) {
    const { id, world } = options;
    this.id = id;
    this.tcp = options.tcp;
    this.tcp?.boot(id);
    this.sent = options.sent;
    this.#options = options;
    this.#subject = createSubject(id);
    this.#startNs = world.now;
    this.random = world.random(`host/${id}/${world.now}`);
    this.momentRandom = world.place(`math/${id}`);
  }

  wall(): number {
    return this.#options.wall?.() ?? this.#options.world.wall();
  }

  monotonic(): number {
    return (this.#options.world.now - this.#startNs) / NANOS_PER_MS;
  }

  after(ms: number, run: () => void, cause: Cause = 'timer'): () => void {
    if (this.hasEnded) return () => undefined;
    const { world, perform } = this.#options;
    const dueNs = Math.max(world.now + Math.ceil(ms * NANOS_PER_MS), (this.#lastDueNs.get(ms) ?? 0) + 1);
    this.#lastDueNs.set(ms, dueNs);
    const context = new AsyncResource('Simulated');
    let isActive = true;
    const fire = (): void => {
      if (isActive) run();
    };
    const programKind = cause === 'timer' ? EVENT.timer : EVENT.disk;
    const kind = perform === undefined ? EVENT.wait : programKind;
    const due = (): void => this.perform(cause, context, fire);
    const event = world.after((dueNs - world.now) / NANOS_PER_MS, kind, due, this.#subject);
    return () => {
      isActive = false;
      world.cancel(event);
    };
  }

  perform(cause: Cause, context: AsyncResource, run: () => void): void {
    const { perform } = this.#options;
    const enter = (code: () => void): void => context.runInAsyncScope(() => runOnHost(this, code));
    if (this.hasEnded) return;
    if (perform === undefined) enter(() => throwInContext(run));
    else perform(cause, () => enter(run));
  }

  awaitReal<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      if (this.hasEnded) return;
      runForNobody(() => {
        const result = runOnHost(undefined, () => standStill((async () => work())()));
        // The caller handles a rejection, but only in the later event.
        result.catch(() => undefined);
        this.handles.add(result);
        const arrive = (): void => {
          this.handles.delete(result);
          resolve(result);
        };
        this.after(0, arrive, 'io');
      });
    });
  }

  refuse(error: UsageError): void {
    this.#options.world.refuse(error);
  }

  end(): void {
    this.hasEnded = true;
    for (const cleanup of this.cleanups) cleanup();
    this.cleanups.clear();
    this.handles.clear();
  }
}

/** Rethrows an error in the current asynchronous context, which tells whether a client's driver threw it. */
function throwInContext(run: () => void): void {
  try {
    run();
  } catch (error) {
    process.nextTick(() => {
      throw error;
    });
  }
}
