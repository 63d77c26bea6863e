/**
 * What the nodes of a simulated application share: the world, the network with its faults, and the harness's host.
 *
 * The harness runs on a host like an instance does. So its proxies, its HTTP helpers and the user's clients are the
 * same code as with real processes, and need not know that their sockets and timers are simulated.
 */
import { setImmediate } from 'node:timers/promises';
import { HarnessError } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';
import { asPromise, within } from '../../base/settle.ts';
import type { ClusterTime } from '../../base/time.ts';
import type { ClusterPlan, ClusterRecord, Parts, WatchActivity } from '../../cluster/cluster.ts';
import { HeardProbes, numberNonces, tallyProbes } from '../../node/network/heard-probes.ts';
import type { NodeId } from '../../node/program.ts';
import { installBuiltins } from '../builtins/install.ts';
import { holdStackLimit } from '../builtins/machine.ts';
import { releaseIdleParsers } from '../builtins/network/http.ts';
import { installNetwork } from '../builtins/network/install.ts';
import { checkNetwork } from '../builtins/network/self-test.ts';
import { describeFailedCheck, findNodeObstacle } from '../builtins/self-test.ts';
import { runForNobody } from '../guard/blame.ts';
import { currentHost, runOnHost } from '../guard/host.ts';
import { SimNetwork } from '../network.ts';
import { type SimSettings, parseSettings } from '../options.ts';
import { World } from '../world.ts';
import { SimHost } from './host.ts';
import { Routes } from './routes.ts';
import { HARNESS, SimTcp } from './tcp.ts';

const SELF_TEST_MS = 500;

export class Simulation {
  readonly world: World;
  readonly time: ClusterTime;
  readonly settings: SimSettings;
  readonly tcp: SimTcp;
  readonly harness: SimHost;
  readonly record: ClusterRecord | undefined;
  readonly watchActivity: WatchActivity = (listener) => (this.world.onActivity = listener);
  readonly #network: SimNetwork;
  readonly #heard = new HeardProbes();
  readonly #ended = Promise.withResolvers<undefined>();
  /** Rejects when the simulation ends. All calls of `enter` share it, so that only one error is created. */
  #stopped: Promise<never> | undefined;

  readonly links: Parts['links'] = {
    cut: (links) => {
      this.#network.cut(links);
      return asPromise(() => this.tcp.reactToFault());
    },
    shape: (links, shape) => {
      this.#network.shape(links, shape);
      return asPromise(() => this.tcp.reactToFault());
    },
    heal: (links) => {
      this.#network.heal(links);
      return asPromise(() => this.tcp.retransmit(links));
    },
    reset: (links) => {
      this.#network.reset(links);
      return asPromise(() => this.tcp.reset(links));
    },
    forget: (links) => {
      this.#network.forget(links);
      return asPromise(() => this.tcp.dropAtReceivers(links));
    },
  };

  constructor(plan: Pick<ClusterPlan, 'seed' | 'nodes' | 'settings'>) {
    const { seed, nodes, settings } = plan;
    installBuiltins();
    installNetwork();
    this.settings = parseSettings(settings);
    this.world = new World(seed);
    this.time = this.world.time;
    // `loss` and `duplicates` apply only to datagrams. Pings stand for TCP, which repairs both.
    this.#network = new SimNetwork(this.world, nodes, { ...this.settings, loss: 0, duplicates: 0 });
    this.record = this.#network.createRecord();
    this.tcp = new SimTcp(new Routes(this.world, this.#network, this.settings), nodes);
    this.harness = new SimHost({ id: HARNESS, world: this.world, tcp: this.tcp });
    this.harness.cleanups.add(holdStackLimit());
    for (const node of nodes) {
      this.#network.attach(node);
      this.#network.connect(node, {
        arrive(take) {
          take();
          return true;
        },
        deliver: (from, parcel) => {
          if ('probe' in parcel) this.#heard.remember(parcel.probe, from);
        },
      });
    }
  }

  /** Does the work on the harness's host, while time passes. It must not wait for anything real. */
  enter<T>(work: () => Promise<T>): Promise<T> {
    if (currentHost() === this.harness || this.harness.hasEnded) return runOnHost(this.harness, work);
    // It begins and ends in events of its own, so that the run does not depend on what the caller does around it.
    const begun = this.time.sleep(0);
    const done = begun.then(() => runOnHost(this.harness, work)).finally(() => this.time.sleep(0));
    this.#stopped ??= this.#ended.promise.then(() =>
      Promise.reject(new HarnessError('the simulation was stopped')),
    );
    return this.time.until(Promise.race([done, this.#stopped]));
  }

  /** Runs code of the harness within the current event. A new event, such as for a log line, would change the run. */
  tellHarness(run: () => void): void {
    runForNobody(() => runOnHost(this.harness, run));
  }

  /** Responds to a probe of links (cluster/probe.ts) in the node's place. Pings share the links with TCP and UDP. */
  probe(node: NodeId, name: string, body: JsonObject): JsonObject {
    const { to, nonce, times = 1 } = body as { to: NodeId; nonce: string; times?: number };
    switch (name) {
      case 'connections':
        return this.#network.connections(node);
      case 'heard':
        return tallyProbes(numberNonces(nonce, times).map((sent) => this.#heard.find(sent)));
      case 'hang-up':
        this.tcp.closeDialled({ from: node, to });
        return { closed: this.#network.hangUp(node, to) };
      case 'ping':
        for (const probe of numberNonces(nonce, times)) this.#network.send(node, to, { probe });
        return { sent: true };
      default:
        throw new Error(`a simulated application has no probe "${name}"`);
    }
  }

  /** Resolves when no event runs any more. Call it from outside. */
  async end(): Promise<void> {
    this.harness.end();
    this.#ended.resolve(undefined);
    do await setImmediate();
    while (this.world.isRunning);
    releaseIdleParsers();
  }
}

let selfTestResult: Promise<string | undefined> | undefined;

/** Why ordinary programs cannot be simulated on this version of Node.js, if so. */
export function testSimulator(): Promise<string | undefined> {
  return (selfTestResult ??= findNodeObstacle().then((found) => found ?? findNetworkObstacle()));
}

async function findNetworkObstacle(): Promise<string | undefined> {
  try {
    const simulation = new Simulation({ seed: 'self-test', nodes: [], settings: {} });
    await simulation.enter(() => within(SELF_TEST_MS, checkNetwork())).finally(() => simulation.end());
    if (simulation.world.refusal !== undefined) throw simulation.world.refusal;
    return undefined;
  } catch (error) {
    return describeFailedCheck('the network', error);
  }
}
