/**
 * Delays and breaks the statements of instances that start together, while they take locks and migrate. The nemesis
 * cannot test that code, because it begins only after the start.
 *
 * A program may exit if a connection breaks during its start, so it is restarted, as in production. The start has
 * failed only if an instance does not come up after the disturbance has ended.
 */
import { sleep } from '../../base/time.ts';
import type { StatementTrouble } from '../../cluster/application.ts';
import type { StartTrouble } from '../../history/external/startup.ts';
import type { NodeId } from '../../node/program.ts';
import type { ApplicationControl } from './control.ts';
import type { Supervisor } from './supervisor.ts';

/** From the first connection on, because a busy machine may take longer than this to load a program. */
const DURATION_MS = 4000;
const POLL_MS = 100;
/** The time that an instance gets to exit after the last broken connection. */
const AFTERMATH_MS = 500;
/** Each statement gets its own delay. Instances run the same code, so they stay close and overtake each other often. */
const SHARE = { delayed: 1, broken: 0.15 };

export class DisturbedStart {
  readonly #trouble: StartTrouble;
  readonly #application: ApplicationControl;
  readonly #supervisor: Supervisor;
  readonly #ending = new AbortController();
  readonly #signal: AbortSignal;
  #begun: Promise<void> | undefined;
  #ended: Promise<unknown> | undefined;

  constructor(
    trouble: StartTrouble,
    application: ApplicationControl,
    supervisor: Supervisor,
    stopped: AbortSignal,
  ) {
    this.#trouble = trouble;
    this.#application = application;
    this.#supervisor = supervisor;
    this.#signal = AbortSignal.any([stopped, this.#ending.signal]);
  }

  /** The trouble begins just before the first instance starts. Its databases are ready by then. */
  wrap(node: NodeId, start: () => Promise<void>): () => Promise<void> {
    if (!this.#application.instances.includes(node)) return start;
    if (this.#trouble.breaks !== undefined) this.#supervisor.cover(node);
    return () => (this.#begun ??= this.#begin()).then(start);
  }

  /** Call when all instances are ready, and check them again afterwards. */
  async end(): Promise<void> {
    this.#ending.abort();
    await this.#ended;
    if (this.#trouble.breaks !== undefined) await sleep(AFTERMATH_MS);
  }

  async #begin(): Promise<void> {
    const { delayMs, breaks } = this.#trouble;
    const from = this.#application.instances;
    const troubles: StatementTrouble[] = [];
    if (delayMs !== undefined) troubles.push({ kind: 'delay', from, share: SHARE.delayed, delayMs });
    if (breaks !== undefined) troubles.push({ kind: breaks, from, share: SHARE.broken, delayMs: 0 });
    const ends = await Promise.all(troubles.map((trouble) => this.#application.disturb(trouble)));
    this.#ended = this.#wait().finally(() => Promise.all(ends.map((end) => end())));
    // If the start fails, nobody calls `end`.
    this.#ended.catch(() => undefined);
  }

  async #wait(): Promise<void> {
    const { instances } = this.#application;
    const hasConnected = async (): Promise<boolean> =>
      (await this.#application.listCallers()).some((node) => instances.includes(node));
    while (!this.#signal.aborted && !(await hasConnected())) await sleep(POLL_MS, this.#signal);
    await sleep(DURATION_MS, this.#signal);
  }
}
