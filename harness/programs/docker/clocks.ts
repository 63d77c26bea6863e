/**
 * Skews the wall clocks of nodes. libfaketime changes the system clock that a node sees (platform/image/faketime.ts),
 * and the node itself adds the rest of the skew (harness/node/fault-state.ts).
 *
 * libfaketime reads the time from a file that it opens. In a node that cannot open files, libfaketime has no effect, so
 * the node adds the whole skew.
 */
import { UsageError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import type { ClockFault } from '../../node/fault-state.ts';
import type { ClockSkew } from '../../cluster/cluster.ts';
import type { NodeFaultInjector } from '../../cluster/node-faults.ts';
import { clockText } from '../../platform/image/faketime.ts';

export interface ClocksOptions {
  readonly writeClock: (node: NodeId, text: string) => Promise<void>;
  readonly injector: Pick<NodeFaultInjector, 'clocks'>;
  readonly hasFaketime: boolean;
}

export class Clocks {
  readonly #options: ClocksOptions;
  readonly #skews = new Map<NodeId, ClockFault>();
  /** Milliseconds by which libfaketime sets each clock ahead. */
  readonly #systemMs = new Map<NodeId, number>();
  readonly #cannotOpenFiles = new Set<NodeId>();

  constructor(options: ClocksOptions) {
    this.#options = options;
  }

  async skew(node: NodeId, skew: ClockSkew): Promise<void> {
    if (!this.#options.hasFaketime)
      throw new UsageError(
        'The docker runtime cannot skew clocks, because the containers were started without libfaketime. ' +
          'A fault that changes clocks must declare that in its `needs`.',
      );
    this.#skews.set(node, { ...skew, since: Date.now() });
    await this.#apply(node);
  }

  /** A node that cannot open files must add the whole skew itself. */
  async canOpen(node: NodeId, able: boolean): Promise<void> {
    if (able) this.#cannotOpenFiles.delete(node);
    else this.#cannotOpenFiles.add(node);
    if (this.#skews.has(node)) await this.#apply(node);
  }

  /** The content of the node's libfaketime file. */
  textFor(node: NodeId): string {
    return clockText(this.#systemOffsetMs(node));
  }

  #systemOffsetMs(node: NodeId): number {
    return this.#cannotOpenFiles.has(node) ? 0 : (this.#skews.get(node)?.offsetMs ?? 0);
  }

  async #apply(node: NodeId): Promise<void> {
    const { since = 0, offsetMs = 0, ...rest } = this.#skews.get(node) ?? {};
    const systemMs = this.#systemOffsetMs(node);
    if (systemMs !== (this.#systemMs.get(node) ?? 0))
      await this.#options.writeClock(node, this.textFor(node));
    this.#systemMs.set(node, systemMs);
    const remainder = offsetMs === systemMs ? rest : { offsetMs: offsetMs - systemMs, ...rest };
    // `since` is a time on the node's system clock, which libfaketime has already shifted.
    await this.#options.injector.clocks.skew(node, remainder, since + systemMs);
  }
}
