/**
 * A cluster that is already running, managed by someone else. splitbrain acts on it only through the target's own
 * functions, and undoes every fault that it began. It only assumes the state of a node from these calls, so `ready` and
 * `carries` must confirm each fault.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { type Ability, getAbilities, withoutAbilities } from '../cluster/abilities.ts';
import {
  type Link,
  type NodeState,
  type Parts,
  type Runtime,
  allLinks,
  linkName,
} from '../cluster/cluster.ts';
import { settleAll, within } from '../base/settle.ts';
import { HarnessError } from '../base/errors.ts';
import type { JsonObject, Json } from '../base/json.ts';
import { describeThrown } from '../base/mistake.ts';
import type { NodeId } from '../node/program.ts';
import { type NodeAddresses, hostAndPort } from '../cluster/access.ts';
import { OutsideCluster } from './cluster/cluster.ts';
import type { Deployment, Site } from './deployment.ts';
import type { Means, Running } from './system.ts';

/** Time for one of the user's functions, which may have to log in to another machine. */
const USER_FUNCTION_MS = 60_000;
const DIAL_MS = 1000;

type Family = keyof NonNullable<Running['faults']>;

const ABILITIES: Readonly<Record<Family, Ability>> = { partition: 'cut', kill: 'kill', pause: 'pause' };

export function runningRuntime(system: Running): Runtime {
  const families = Object.keys(ABILITIES) as Family[];
  const given = families.filter((family) => system.faults?.[family] !== undefined);
  let runtime: Runtime = {
    name: 'running',
    summary: 'a cluster that is already running',
    abilities: getAbilities('running'),
    nodes: Object.keys(system.nodes),
    nemesis: given.join(',') || 'none',
    probe: () => Promise.resolve({ available: true, detail: 'no local requirements' }),
    create: (plan) =>
      new OutsideCluster(plan, { protocol: system, roles: [] }, (site) => new RunningNodes(system, site)),
    reap: () => Promise.resolve([]),
  };
  for (const family of families.filter((each) => !given.includes(each)))
    runtime = withoutAbilities(runtime, [ABILITIES[family]], `define faults.${family} in running()`);
  return runtime;
}

export class RunningNodes implements Deployment {
  readonly runtime = 'running';
  readonly isBorrowed = true;
  readonly links?: Parts['links'];
  readonly #system: Pick<Running, 'nodes' | 'faults' | 'logs'>;
  readonly #site: Site;
  readonly #nodes: readonly NodeId[];
  /** How to undo each fault in force, by its name: `kill of n1`. */
  readonly #inForce = new Map<string, () => Promise<void>>();
  /** The nonces of delivered pings, until the `heard` probe asks for them. */
  readonly #heard = new Set<unknown>();
  readonly #startedAt = Date.now();

  constructor(system: Pick<Running, 'nodes' | 'faults' | 'logs'>, site: Site) {
    this.#system = system;
    this.#site = site;
    this.#nodes = Object.keys(system.nodes);
    const partition = system.faults?.partition;
    if (partition === undefined) return;
    const nameOf = (link: Link): string => `partition of ${linkName(link)}`;
    this.links = {
      cut: (links) =>
        settleAll(links.map((link) => this.#begin(nameOf(link), link.to, partition, () => link))),
      heal: (links) => settleAll(links.map((link) => this.#end(nameOf(link)))),
    };
  }

  async start(): Promise<void> {
    const hasLogs = this.#system.logs !== undefined;
    for (const node of this.#nodes) this.#site.log(node).event('info', 'running-already', { hasLogs });
    // Tests the probes now. Later, an error of a probe only makes its result unknown.
    await Promise.all(allLinks(this.#nodes).map((link) => this.#carries(link)));
  }

  addresses(node: NodeId): NodeAddresses {
    return { reach: this.#system.nodes[node], advertised: this.#system.nodes[node] };
  }

  state(node: NodeId): Promise<NodeState> {
    if (this.#inForce.has(`kill of ${node}`)) return Promise.resolve('down');
    return Promise.resolve(this.#inForce.has(`pause of ${node}`) ? 'paused' : 'running');
  }

  /** The user's kill function may not work on a paused node, and the resume function may not work on a dead one. */
  async kill(node: NodeId): Promise<void> {
    await this.resume(node);
    await this.#injectAtNode('kill', node);
  }

  restart(node: NodeId): Promise<void> {
    return this.#end(`kill of ${node}`);
  }

  pause(node: NodeId): Promise<void> {
    return this.#injectAtNode('pause', node);
  }

  resume(node: NodeId): Promise<void> {
    return this.#end(`pause of ${node}`);
  }

  async isListening(node: NodeId): Promise<boolean> {
    const socket = connect(hostAndPort(Object.values(this.#system.nodes[node])[0]));
    try {
      await within(DIAL_MS, once(socket, 'connect'));
      return true;
    } catch {
      return false;
    } finally {
      socket.destroy();
    }
  }

  ending(): Promise<string> {
    return Promise.resolve('by faults.kill, which was not undone');
  }

  async probe(from: NodeId, name: string, { to, nonce }: JsonObject): Promise<Json> {
    if (name === 'heard') return { heard: this.#heard.delete(nonce) };
    if (name !== 'ping') throw new Error(`no probe ${name}`);
    if (await this.#carries({ from, to: to as NodeId })) this.#heard.add(nonce);
    return { sent: true };
  }

  async collect(): Promise<void> {
    const { logs } = this.#system;
    if (logs === undefined) return;
    const { log, access } = this.#site;
    const copy = async (node: NodeId): Promise<void> => {
      const text = await callTarget(`logs of ${node}`, () => logs(access(node, USER_FUNCTION_MS)));
      log(node).output(text, Date.now(), this.#startedAt);
    };
    await settleAll(this.#nodes.map(copy));
  }

  async stop(): Promise<void> {
    await Promise.allSettled([...this.#inForce.keys()].map((fault) => this.#end(fault)));
    if (this.#inForce.size === 0) return;
    throw new HarnessError(`undo these faults by hand: ${[...this.#inForce.keys()].join(', ')}`);
  }

  #injectAtNode(family: 'kill' | 'pause', node: NodeId): Promise<void> {
    const means = this.#system.faults?.[family];
    if (means === undefined) throw new HarnessError(`running() has no faults.${family}`);
    return this.#begin(`${family} of ${node}`, node, means, () => this.#site.access(node, USER_FUNCTION_MS));
  }

  /** The fault is logged and remembered first, because a `do` that fails may have done a part of its work. */
  async #begin<Subject>(
    fault: string,
    node: NodeId,
    means: Means<Subject>,
    subject: () => Subject,
  ): Promise<void> {
    const log = this.#site.log(node);
    log.event('info', 'fault-begun', { fault });
    const done = callTarget(`\`do\` for the ${fault}`, () => means.do(subject()));
    this.#inForce.set(fault, async () => {
      await Promise.allSettled([done]);
      await callTarget(`\`undo\` for the ${fault}`, () => means.undo(subject()));
      log.event('info', 'fault-undone', { fault });
    });
    await done;
  }

  async #end(fault: string): Promise<void> {
    await this.#inForce.get(fault)?.();
    this.#inForce.delete(fault);
  }

  #carries(link: Link): Promise<boolean | undefined> {
    return callTarget(`\`carries\` for ${linkName(link)}`, () =>
      this.#system.faults?.partition?.carries(link),
    );
  }
}

async function callTarget<T>(what: string, work: () => T | Promise<T>): Promise<T> {
  try {
    return await within(USER_FUNCTION_MS, work());
  } catch (error) {
    throw new HarnessError(`${what} failed: ${describeThrown(error)}`, { cause: error });
  }
}
