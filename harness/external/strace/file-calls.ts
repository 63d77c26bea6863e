/** The part `fileCalls` of a deployment: a tracer (tracer.ts) for each node, as processes or in containers. */
import { realpathSync } from 'node:fs';
import { moduleBeside } from '../../base/module-url.ts';
import type { CallRule, Interception } from '../../cluster/file-calls.ts';
import { type Remote, invoke } from '../../platform/agents/agent.ts';
import { HelperContainer, type HelperSite } from '../../platform/agents/helper-container.ts';
import { markOf } from '../../platform/owner.ts';
import type { LocalNode } from '../../platform/process/local-node.ts';
import type { RunMarks } from '../../platform/process/marks.ts';
import type { NodeId } from '../../node/program.ts';
import type { ContainerTracer } from './tracer-main.ts';
import { Tracer } from './tracer.ts';

export class FileCalls {
  readonly #createTracer: (node: NodeId) => Remote<Tracer>;
  readonly #tracers = new Map<NodeId, Remote<Tracer>>();
  #rules = 0;

  constructor(createTracer: (node: NodeId) => Remote<Tracer>) {
    this.#createTracer = createTracer;
  }

  async intercept(node: NodeId, rule: CallRule): Promise<Interception> {
    const tracer = this.#tracers.getOrInsertComputed(node, () => this.#createTracer(node));
    const id = ++this.#rules;
    const end = (): Promise<void> => tracer('remove', id);
    try {
      await tracer('add', id, rule);
    } catch (error) {
      await end();
      throw error;
    }
    return { met: () => tracer('met', id), end };
  }

  /** Starts the node's tracer now, which takes seconds on a busy Docker host. A fault reports any error later. */
  async prepare(node: NodeId): Promise<void> {
    await this.#tracers
      .getOrInsertComputed(node, () => this.#createTracer(node))('restarted')
      .catch(() => this.#tracers.delete(node));
  }

  /** Call when the node has started again. */
  async restarted(node: NodeId): Promise<void> {
    await this.#tracers.get(node)?.('restarted');
  }
}

/** Each strace ends with its node. If the harness is killed, the next one finds it by the marks. */
export function traceProcesses(
  find: (node: NodeId) => LocalNode & { readonly disk: { readonly path: string } },
  marks: RunMarks,
): FileCalls {
  return new FileCalls((id) => {
    const node = find(id);
    const tracer = new Tracer({
      data: realpathSync(node.disk.path),
      listPids() {
        const first = node.isDown ? undefined : node.incarnation.pid;
        if (first === undefined) return [];
        return [...new Set([first, ...node.incarnation.members().map(({ pid }) => pid)])];
      },
      started: (pid) => marks.set(`strace of ${id}`, { leader: markOf(pid), tag: undefined }),
    });
    return async (method, ...args) => (await invoke(tracer, [method, ...args])) as never;
  });
}

/** strace runs in a helper, so the user's image needs neither the program nor a capability. */
export function traceContainers(
  site: HelperSite,
  find: (node: NodeId) => { readonly container: string; readonly data: string | undefined },
): FileCalls {
  const helper = new HelperContainer<ContainerTracer>(site, {
    name: 'system-calls',
    script: moduleBeside(import.meta.url, './tracer-main'),
    mounts: [],
    // A helper in the node's own namespace would die with the node, and take too long to start again.
    hostConfig: { PidMode: 'host', CapAdd: ['SYS_PTRACE'] },
  });
  return new FileCalls((node) => {
    const { container, data = '/' } = find(node);
    const tracer = helper.at(node, container, data);
    return async (method, ...args): Promise<never> => {
      if (method === 'restarted') await tracer('follow', find(node).container);
      return (await (tracer as Remote<Tracer>)(method, ...args)) as never;
    };
  });
}
