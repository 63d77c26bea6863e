/**
 * The links of a process cluster. Each link has a proxy, which its sender dials instead of the receiver. Each node has
 * a file of its own with its peers' addresses, so that a name can be removed for one node only.
 */
import { mkdirSync } from 'node:fs';
import { dirname, basename } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import { writeWholeFile } from '../../base/files/run-file.ts';
import { asPromise } from '../../base/settle.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import type { Address } from '../../node/config.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom } from '../../base/random.ts';
import { allLinks, linkName, type Link, type LinkShape } from '../../cluster/cluster.ts';
import { LinkProxy } from '../../cluster/links/link-proxy.ts';

export interface ProcessLinksOptions {
  /** All nodes, including spares. */
  readonly nodes: readonly NodeId[];
  readonly seed: string;
  readonly peerPort: (node: NodeId) => number;
  readonly hostsFile: (node: NodeId) => string;
}

export class ProcessLinks {
  readonly #options: ProcessLinksOptions;
  readonly #proxies = new Map<string, LinkProxy>();
  readonly #unresolved = new Set<string>();

  constructor(options: ProcessLinksOptions) {
    this.#options = options;
    const { nodes, seed, peerPort } = options;
    for (const link of allLinks(nodes)) {
      const receiver = (): Address => ({ host: LOOPBACK, port: peerPort(link.to) });
      const random = createRandom(seed).fork(`link ${linkName(link)}`);
      this.#proxies.set(linkName(link), new LinkProxy(receiver, random));
    }
  }

  /** Opens all proxies and writes all files; returns the addresses (`name:port`) of each node's peers. */
  async open(): Promise<Map<NodeId, Record<NodeId, string>>> {
    const { nodes } = this.#options;
    const peers = new Map<NodeId, Record<NodeId, string>>(nodes.map((node) => [node, {}]));
    for (const link of allLinks(nodes)) {
      const port = await this.#proxy(link).listen();
      peers.getOrInsert(link.from, {})[link.to] = `${link.to}:${port}`;
    }
    for (const node of nodes) this.#writeHosts(node);
    return peers;
  }

  cut(links: readonly Link[]): Promise<void> {
    return this.#onEach(links, (proxy) => proxy.cut());
  }

  heal(links: readonly Link[]): Promise<void> {
    return this.#onEach(links, (proxy) => proxy.heal());
  }

  reset(links: readonly Link[]): Promise<void> {
    return this.#onEach(links, (proxy) => proxy.reset());
  }

  forget(links: readonly Link[]): Promise<void> {
    return this.#onEach(links, (proxy) => proxy.forget());
  }

  async shape(links: readonly Link[], shape: LinkShape): Promise<void> {
    await this.#onEach(links, (proxy) => proxy.shape(shape));
    for (const name of links.map(linkName)) {
      if (shape.unresolved === true) this.#unresolved.add(name);
      else this.#unresolved.delete(name);
    }
    for (const sender of new Set(links.map(({ from }) => from))) this.#writeHosts(sender);
  }

  close(): void {
    for (const proxy of this.#proxies.values()) proxy.close();
  }

  #writeHosts(node: NodeId): void {
    const { nodes, hostsFile } = this.#options;
    const resolvable = nodes.filter((to) => !this.#unresolved.has(linkName({ from: node, to })));
    const file = hostsFile(node);
    mkdirSync(dirname(file), { recursive: true });
    // Replaced atomically, because the node may be reading the file.
    writeWholeFile(dirname(file), basename(file), resolvable.map((name) => `${LOOPBACK} ${name}\n`).join(''));
  }

  #onEach(links: readonly Link[], act: (proxy: LinkProxy) => void): Promise<void> {
    return asPromise(() => links.map((link) => this.#proxy(link)).forEach(act));
  }

  #proxy(link: Link): LinkProxy {
    const proxy = this.#proxies.get(linkName(link));
    if (proxy !== undefined) return proxy;
    throw new HarnessError(`No link ${linkName(link)} in this cluster of ${this.#options.nodes.join(', ')}`);
  }
}
