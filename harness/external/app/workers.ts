/**
 * A worker has no port that would show when it is ready, or that it works at all. Its first connection to a service
 * shows both. The wait for it has a limit, because a worker may connect only when it has something to do.
 */
import { eventually } from '../../base/polling.ts';
import { sleep } from '../../base/time.ts';
import type { NodeId } from '../../node/program.ts';
import { type PlacedRole, listNodes } from '../roles.ts';
import type { ApplicationControl } from './control.ts';

const FIRST_CONNECTION = { withinMs: 10_000, everyMs: 100 };
const WATCH_MS = 500;

export class Workers {
  readonly #application: ApplicationControl;
  #unconnected: readonly NodeId[];

  constructor(roles: readonly PlacedRole[], application: ApplicationControl) {
    this.#application = application;
    this.#unconnected = listNodes(roles, ({ runs }) => runs === 'background');
  }

  get caveats(): string[] {
    return this.#unconnected.map(
      (node) =>
        `The worker ${node} never connected to a service at the address that it was given, so it was not tested. ` +
        'Make it use that address, or remove the worker.',
    );
  }

  /** @param requireUp rejects if a node has exited */
  async awaitConnections(requireUp: () => Promise<void>): Promise<void> {
    if (this.#unconnected.length > 0)
      await eventually(() => requireUp().then(() => this.#updateUnconnected()), FIRST_CONNECTION);
  }

  /** Never rejects. */
  async watch(stopped: AbortSignal): Promise<void> {
    while (this.#unconnected.length > 0 && !stopped.aborted) {
      await this.#updateUnconnected().catch(() => undefined);
      await sleep(WATCH_MS, stopped);
    }
  }

  /** Returns whether all have connected. */
  async #updateUnconnected(): Promise<boolean> {
    const callers = await this.#application.listCallers();
    this.#unconnected = this.#unconnected.filter((node) => !callers.includes(node));
    return this.#unconnected.length === 0;
  }
}
