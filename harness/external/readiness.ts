/** Whether the nodes of an external system are ready for clients, and the wait until they are. */
import { UsageError, messageOf } from '../base/errors.ts';
import { describeThrown, isProgrammingError } from '../base/mistake.ts';
import { sleep } from '../base/time.ts';
import type { NodeId } from '../node/program.ts';
import type { ClusterParts } from './cluster/parts.ts';
import type { Unready } from './deployment.ts';
import { OperationLog } from './exchanges/operation-log.ts';
import { describeOutcome, describeRequest } from '../history/external/exchange.ts';
import { READY_MS, findRole } from './roles.ts';
import { describeExit } from '../history/recovery.ts';

export const ANSWER_MS = 2000;
export const POLL_MS = 100;
const PROGRESS_MS = 5000;

const RESPONSE_LENGTH_MAX = 200;

/** A function that returns false has dropped the response, which usually says what is wrong. */
function describeLastResponse({ exchanges }: OperationLog): string {
  const last = exchanges.findLast(({ method }) => method !== undefined);
  if (last === undefined) return '';
  const body = last.response?.replaceAll(/\s+/g, ' ').trim().slice(0, RESPONSE_LENGTH_MAX) ?? '';
  return ` after ${describeRequest(last)} → ${describeOutcome(last)} ${body}`.trimEnd();
}

export class Readiness {
  readonly #parts: ClusterParts;
  readonly #hasStarted: () => boolean;

  constructor(parts: ClusterParts, hasStarted: () => boolean) {
    this.#parts = parts;
    this.#hasStarted = hasStarted;
  }

  async awaitAll(
    nodes: readonly NodeId[],
    signal: AbortSignal,
    timeoutMs = this.#parts.spec.protocol.readyTimeoutMs ?? READY_MS,
  ): Promise<Unready | undefined> {
    const { plan, deployment, output, usesFaketime } = this.#parts;
    const begun = performance.now();
    let waiting = nodes;
    let reportedAtMs = 0;
    while (!signal.aborted) {
      const reasons = await Promise.all(waiting.map((node) => this.whyUnready(node, ANSWER_MS)));
      waiting = waiting.filter((_, index) => reasons[index] !== undefined);
      if (waiting.length === 0) return undefined;
      for (const node of waiting)
        if ((await deployment.state(node)) === 'down' && !(await this.#restartIfCovered(node)))
          return { node, isLate: false, message: await this.describeExit(node) };
      await sleep(POLL_MS);
      const waitedMs = performance.now() - begun;
      if (waitedMs < Math.min(reportedAtMs + PROGRESS_MS, timeoutMs)) continue;
      const reason = [reasons.find(Boolean), await deployment.hint?.(waiting[0])].filter(Boolean).join('; ');
      if (waitedMs >= timeoutMs) {
        const nodeOutput = deployment.isBorrowed === true ? '' : `. ${output.log(waiting[0]).lastWords()}`;
        const late = `${waiting[0]} was not ready within ${timeoutMs / 1000} s (readyTimeoutMs)`;
        return { node: waiting[0], isLate: true, message: `${late}: ${reason}${nodeOutput}` };
      }
      reportedAtMs = waitedMs;
      const how = usesFaketime ? ' under libfaketime' : '';
      // A simulated wait takes no time that a person would notice.
      if (deployment.simulation === undefined)
        plan.progress(`waiting for ${waiting.join(' ')} to be ready${how}: ${reason}`);
    }
    return { node: waiting[0], isLate: false, message: 'the cluster was stopped before it was ready' };
  }

  /** Whether the node listens on its first port. A worker only has to run. */
  async isListening(node: NodeId): Promise<boolean> {
    const { deployment } = this.#parts;
    return this.#isWorker(node) ? (await deployment.state(node)) === 'running' : deployment.isListening(node);
  }

  /** Without a `ready` function of the user, a node is ready when it listens. */
  async whyUnready(node: NodeId, timeoutMs: number): Promise<string | undefined> {
    const { spec, deployment, access } = this.#parts;
    const systemCheck = access.entries.includes(node) ? spec.protocol.ready : undefined;
    const ready = findRole(spec.roles, node)?.spec.ready ?? systemCheck;
    if (ready === undefined) {
      const listens = (await deployment.state(node)) === 'running' && (await this.isListening(node));
      if (listens) return undefined;
      return this.#isWorker(node) ? 'it is not running' : 'it does not listen on its first port';
    }
    const log = new OperationLog({ now: () => 0, findNode: () => undefined, noteSent: () => undefined });
    try {
      if ((await access.ask(ready, node, timeoutMs, log)) !== false) return undefined;
      return `\`ready\` returned false${describeLastResponse(log)}`;
    } catch (error) {
      // Only a ReferenceError is surely a bug. A TypeError, for example, may come from an incomplete response.
      if (error instanceof ReferenceError && !this.#hasStarted())
        throw new UsageError(`system.ready: ${describeThrown(error, ready)}`, { cause: error });
      return isProgrammingError(error) ? describeThrown(error) : messageOf(error);
    }
  }

  async describeExit(node: NodeId): Promise<string> {
    const { deployment, output } = this.#parts;
    const ending = await deployment.ending(node);
    return `${describeExit(node)} (${ending}). ${output.log(node).lastWords()}`;
  }

  #isWorker(node: NodeId): boolean {
    return findRole(this.#parts.spec.roles, node)?.spec.runs === 'background';
  }

  /** Returns whether the supervisor covers this node, which is down. Until the supervisor watches, this restarts it. */
  async #restartIfCovered(node: NodeId): Promise<boolean> {
    const { supervisor, deployment } = this.#parts;
    if (!supervisor.covers(node)) return false;
    if (!this.#hasStarted()) await supervisor.retryStart(node, deployment);
    return true;
  }
}
