/** Whether the nodes of an external system are ready for clients, and the wait until they are. */
import { UsageError, messageOf } from '../base/errors.ts';
import { describeThrown, isProgrammingError } from '../base/mistake.ts';
import { sleep } from '../base/time.ts';
import type { NodeId } from '../node/program.ts';
import type { Deployment, Site, Unready } from './deployment.ts';
import type { Protocol } from './system.ts';
import { describeExit } from '../history/recovery.ts';

export const ANSWER_MS = 2000;
export const POLL_MS = 100;
/** Interval of the progress lines about a node that is not ready. */
const PROGRESS_MS = 5000;

export interface ReadinessOptions extends Pick<Site, 'log'> {
  readonly deployment: Deployment;
  readonly timeoutMs: number;
  /** The user's check of this node. Without one, a node is ready when it listens. */
  readonly findCheck: (node: NodeId) => Protocol['ready'];
  readonly ask: (check: Protocol['ready'], node: NodeId, timeoutMs: number) => Promise<unknown>;
  /** False for a worker. */
  readonly needsPort: (node: NodeId) => boolean;
  readonly hasStarted: () => boolean;
  /** Whether this node, which is down, is restarted. During the first start, this function does that. */
  readonly comesBack: (node: NodeId) => Promise<boolean>;
  readonly progress: (waiting: readonly NodeId[], reason: string) => void;
}

export class Readiness {
  readonly #options: ReadinessOptions;

  constructor(options: ReadinessOptions) {
    this.#options = options;
  }

  /** Waits until all these nodes are ready. If one is not, says which and why. */
  async awaitAll(
    nodes: readonly NodeId[],
    signal: AbortSignal,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<Unready | undefined> {
    const { deployment, log, comesBack, progress } = this.#options;
    const begun = performance.now();
    let waiting = nodes;
    let told = 0;
    while (!signal.aborted) {
      const reasons = await Promise.all(waiting.map((node) => this.whyUnready(node, ANSWER_MS)));
      waiting = waiting.filter((_, index) => reasons[index] !== undefined);
      if (waiting.length === 0) return undefined;
      for (const node of waiting)
        if ((await deployment.state(node)) === 'down' && !(await comesBack(node)))
          return { node, isLate: false, message: await this.describeExit(node) };
      await sleep(POLL_MS);
      const waitedMs = performance.now() - begun;
      if (waitedMs < Math.min(told + PROGRESS_MS, timeoutMs)) continue;
      const reason = [reasons.find(Boolean), await deployment.hint?.(waiting[0])].filter(Boolean).join('; ');
      if (waitedMs >= timeoutMs) {
        const output = deployment.isBorrowed === true ? '' : `. ${log(waiting[0]).lastWords()}`;
        const late = `${waiting[0]} was not ready within ${timeoutMs / 1000} s (readyTimeoutMs)`;
        return { node: waiting[0], isLate: true, message: `${late}: ${reason}${output}` };
      }
      told = waitedMs;
      progress(waiting, reason);
    }
    return { node: waiting[0], isLate: false, message: 'the cluster was stopped before it was ready' };
  }

  /** Whether the node listens on its first port. A node that needs no port only has to run. */
  async isListening(node: NodeId): Promise<boolean> {
    const { deployment, needsPort } = this.#options;
    return needsPort(node) ? deployment.isListening(node) : (await deployment.state(node)) === 'running';
  }

  async whyUnready(node: NodeId, timeoutMs: number): Promise<string | undefined> {
    const { deployment, findCheck, ask, needsPort, hasStarted } = this.#options;
    const ready = findCheck(node);
    if (ready === undefined) {
      const listens = (await deployment.state(node)) === 'running' && (await this.isListening(node));
      if (listens) return undefined;
      return needsPort(node) ? 'it does not listen on its first port' : 'it is not running';
    }
    try {
      return (await ask(ready, node, timeoutMs)) === false ? '`ready` returned false' : undefined;
    } catch (error) {
      // Only a ReferenceError is surely a bug. A TypeError, for example, may come from an incomplete response.
      if (error instanceof ReferenceError && !hasStarted())
        throw new UsageError(`system.ready: ${describeThrown(error, ready)}`, { cause: error });
      return isProgrammingError(error) ? describeThrown(error) : messageOf(error);
    }
  }

  async describeExit(node: NodeId): Promise<string> {
    const { deployment, log } = this.#options;
    const ending = await deployment.ending(node);
    return `${describeExit(node)} (${ending}). ${log(node).lastWords()}`;
  }
}
