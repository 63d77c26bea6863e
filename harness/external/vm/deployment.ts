/** The nodes of a server in one guest, which keeps step with a simulation in which the clients and the nemesis run. */
import assert from 'node:assert';
import { join } from 'node:path';
import { MachineFailure } from '../../base/errors.ts';
import type { JsonObject } from '../../base/json.ts';
import { asPromise, settleAll } from '../../base/settle.ts';
import type { NodeAddresses } from '../../cluster/access.ts';
import type { NodeState, Parts } from '../../cluster/cluster.ts';
import { NodeGroup } from '../../cluster/node-group.ts';
import type { NodeId } from '../../node/program.ts';
import { drawMs } from '../../simulator/options.ts';
import { EPOCH_MS } from '../../simulator/world.ts';
import type { Deployment, Site } from '../deployment.ts';
import { FIRST_STAGE, type Stage } from '../launch.ts';
import { portsOf } from '../pods/service.ts';
import { listClientNodes } from '../roles.ts';
import type { SimulatedOptions } from '../simulated/system.ts';
import { GuestFiles } from './guest/files.ts';
import { Guest } from './guest/guest.ts';
import { WINDOWS } from './guest/layout.ts';
import { OPEN, packTime } from './guest/linux.ts';
import { restoreSnapshot } from './guest/snapshot.ts';
import type { Machine } from './images/machine.ts';
import { PATH } from './images/program.ts';
import { PacketRing } from './inspect/packet-ring.ts';
import type { GuestParts } from './inspect/stopped-guest.ts';
import { findAddresses, findSlot, planLaunch, requireRole } from './launch.ts';
import { GuestSyncs } from './guest/syncs.ts';
import { GuestNetwork } from './network.ts';
import { GuestNode, type Installation } from './node.ts';
import { GuestSocket } from './sockets.ts';
import { VM } from '../../base/simulators.ts';
import { formatDuration, NANOS_PER_MS } from '../../base/time.ts';
import { runOnHost } from '../../simulator/guard/host.ts';

const PROGRESS_MS = 5000;
const RESEED_RANDOM = 0x5207;
const READ_ONLY = 1;
const CLOCK_REALTIME = 0;

interface GuestOptions extends SimulatedOptions {
  readonly machine: Machine;
}

interface StartedGuest {
  readonly guest: Guest;
  readonly files: GuestFiles;
  readonly network: GuestNetwork;
  readonly syncs: GuestSyncs;
  readonly packets: PacketRing;
}

export class GuestDeployment extends NodeGroup<GuestNode> implements Deployment {
  readonly runtime = VM;
  readonly simulation: Deployment['simulation'] & object;
  readonly entries: readonly NodeId[];
  readonly links: Parts['links'] = {
    cut: (links) => this.#running.network.links.cut(links),
    heal: (links) => this.#running.network.links.heal(links),
    shape: (links, shape) => this.#running.network.links.shape(links, shape),
  };
  readonly shutdowns: Parts['shutdowns'] = {
    terminate: (node, graceMs) => this.member(node).terminate(graceMs),
  };
  readonly power: Parts['power'] = {
    cut: (node, isOff) => this.member(node).cutPower(() => this.#site.kill(node).then(isOff)),
  };
  readonly crashes: Parts['crashes'] = {
    arm: (node, crash) => this.member(node).moments.arm(crash),
    ambush: (node, ambush, died) => this.member(node).moments.ambush(ambush, died),
    callOff: (node, ambush) => this.member(node).moments.callOff(ambush),
  };
  readonly fileCalls: Parts['fileCalls'] = {
    intercept: (node, rule) => asPromise(() => this.member(node).moments.rules.intercept(rule)),
  };
  readonly disks: Parts['disks'] = {
    wipe: (node) => this.member(node).inTurn(() => asPromise(() => this.member(node).disk.wipe())),
  };
  readonly #options: GuestOptions;
  readonly #site: Site;
  readonly #mountPathByWindow = new Map<number, string>();
  #started: StartedGuest | undefined;
  #isHandedOver = false;
  #hideProgress = (): void => undefined;

  constructor(options: GuestOptions, site: Site) {
    super();
    const { simulation, copy } = options;
    this.#options = options;
    this.#site = site;
    // The simulator's record knows nothing of the guest, so probes confirm all faults.
    this.simulation = {
      time: simulation.time,
      record: undefined,
      watchActivity: simulation.watchActivity,
      enter: (work) => simulation.enter(work),
      end: () => simulation.end(),
    };
    this.entries = listClientNodes(copy.roles);
  }

  get #running(): StartedGuest {
    assert(this.#started !== undefined, 'the guest has started');
    return this.#started;
  }

  async start(): Promise<void> {
    const { simulation, copy } = this.#options;
    this.#showProgress();
    await copy.load(simulation.harness);
    const running = await this.#startGuest();
    const slots = this.#options.plan.nodes.map((id) => ({ id, slot: findSlot(copy.roles, id) }));
    const hosts = slots.map(({ id, slot }) => `${slot.address} ${id}\n`);
    for (const { id, slot } of slots) {
      running.network.add(id, slot);
      running.packets.add(id, slot, running.network);
      const plan = {
        ...running,
        id,
        slot,
        log: this.#site.log(id),
        simulation,
        hosts: `127.0.0.1 localhost\n::1 localhost\n${hosts.join('')}`,
        mountWindow: (window: number) => this.#mountWindow(window),
      };
      this.members.set(id, new GuestNode(plan, this.#planInstallation(id, FIRST_STAGE)));
    }
    await settleAll([...this.members.keys()].map((id) => this.#site.launch(id, () => this.restart(id))));
  }

  /** A real machine would have written the files of its installation long before the test. */
  settle(): Promise<void> {
    this.#hideProgress();
    return asPromise(() => this.members.forEach(({ disk }) => disk.flush()));
  }

  reinstall(node: NodeId, stage: Stage): Promise<void> {
    const member = this.member(node);
    return member.inTurn(() => asPromise(() => member.reinstall(this.#planInstallation(node, stage))));
  }

  override async state(node: NodeId): Promise<NodeState> {
    this.#assertValid();
    return super.state(node);
  }

  restart(node: NodeId): Promise<void> {
    const member = this.member(node);
    return member.inTurn(() => asPromise(() => member.start()));
  }

  addresses(node: NodeId): NodeAddresses {
    const reach = findAddresses(this.#options.copy.roles, node);
    return { reach, advertised: reach };
  }

  async isListening(node: NodeId): Promise<boolean> {
    const port = this.#findFirstPort(node);
    if ((await this.state(node)) === 'down') return false;
    const isListening = port === undefined || this.#running.network.isListening(node, port);
    this.member(node).moments.isUp ||= isListening;
    return isListening;
  }

  async hint(node: NodeId): Promise<string | undefined> {
    const found = ['tcp', 'tcp6'].flatMap((table) => this.#running.network.listPorts(node, table));
    if (found.length === 0 || (await this.isListening(node))) return undefined;
    const port = this.#findFirstPort(node);
    const remedy = 'pass it `listen`, or give the number in `ports`';
    return `it listens on port ${found.join(', ')}, and not on ${port}: ${remedy}`;
  }

  ending(node: NodeId): Promise<string> {
    return Promise.resolve(this.member(node).ending);
  }

  hasFiles(node: NodeId): Promise<boolean> {
    const { disk, inTurn } = this.member(node);
    return inTurn(() => asPromise(() => disk.hasFiles()));
  }

  probe(node: NodeId, name: string, body: JsonObject): JsonObject {
    if (name === 'power') return this.member(node).disk.lastCut;
    if (this.member(node).state() === 'down') throw new Error(`${node} is down`);
    if (name === 'points') return this.member(node).moments.passes;
    return this.#running.network.probe(node, name, body);
  }

  collect({ disks }: { readonly disks: boolean }): Promise<void> {
    return asPromise(() => {
      if (!disks || this.#started?.guest.failure !== undefined) return;
      for (const [id, node] of this.members)
        node.copyData(join(this.#options.plan.directory, 'nodes', id, 'data'));
    });
  }

  async stop(): Promise<void> {
    const { world, harness } = this.#options.simulation;
    const failure = this.#findFailure();
    this.#hideProgress();
    world.peer = undefined;
    if (!this.#isHandedOver) await harness.awaitReal(async () => this.#started?.guest.close());
    if (failure !== undefined) throw failure;
  }

  /**
   * Takes the guest away from the run, even in the middle of an event. The run's later calls fail, so it ends without
   * another instruction of the guest. The caller must close the guest.
   */
  handOver(): GuestParts {
    this.#assertValid();
    this.#isHandedOver = true;
    this.#running.guest.failure = new MachineFailure('the guest was handed over');
    return { ...this.#running, nodes: [...this.members.values()] };
  }

  /** A few seconds of the guest's time can take a minute, as when three JVMs start. */
  #showProgress(): void {
    const { simulation, plan } = this.#options;
    const show = (): void =>
      plan.progress(
        `the nodes are starting: ${formatDuration(simulation.world.now / NANOS_PER_MS)} of guest time`,
      );
    const timer = runOnHost(undefined, () => setInterval(show, PROGRESS_MS));
    this.#hideProgress = () => runOnHost(undefined, () => clearInterval(timer));
  }

  async #startGuest(): Promise<StartedGuest> {
    const { simulation, machine, plan } = this.#options;
    const { world, harness } = simulation;
    const random = world.random('guest');
    const qemu = await harness.awaitReal(() =>
      restoreSnapshot(machine.hardware, machine.snapshot, random.int(2 ** 31)),
    );
    const guest = new Guest(qemu, world, harness);
    const files = new GuestFiles(guest);
    try {
      const network = new GuestNetwork(guest, files, () => drawMs(simulation.settings.latencyMs, random));
      const syncs = new GuestSyncs(guest, files, (sync) => {
        if (!this.members.values().some((node) => node.takeSync(sync))) sync.release();
      });
      this.#started = { guest, files, network, syncs, packets: new PacketRing(guest) };
    } catch (error) {
      await harness.awaitReal(() => guest.close());
      throw error;
    }
    // Every guest starts from the same snapshot, so it gets this run's randomness and wall clock.
    files.write('/dev/urandom', plan.seed, OPEN.write);
    files.withFile('/dev/urandom', OPEN.write, (file) => guest.call('ioctl', file, RESEED_RANDOM, 0));
    guest.call('clock_settime', CLOCK_REALTIME, packTime(guest.nowNs, EPOCH_MS / 1000));
    world.peer = guest;
    simulation.tcp.dialPeer = (remote) => new GuestSocket(guest, harness, remote);
    return this.#started;
  }

  /** A client that has done something unrepeatable, or a guest that has panicked or hung. */
  #findFailure(): Error | undefined {
    return this.#options.simulation.world.refusal ?? this.#started?.guest.failure;
  }

  #assertValid(): void {
    const failure = this.#findFailure();
    if (failure !== undefined) throw failure;
  }

  #findFirstPort(node: NodeId): number | undefined {
    return portsOf(requireRole(this.#options.copy.roles, node).spec).values().next().value;
  }

  #mountWindow(window: number): string {
    return this.#mountPathByWindow.getOrInsertComputed(window, () => {
      const path = `/run/images/${window}`;
      this.#running.files.makeDirectory(path);
      this.#running.guest.call('mount', `${WINDOWS}/${window}`, path, 'squashfs', READ_ONLY, 0);
      return path;
    });
  }

  #planInstallation(node: NodeId, stage: Stage): Installation {
    const { copy, machine } = this.#options;
    const image = machine.findImage(requireRole(copy.roles, node).name, stage);
    const { args, env, files = {}, data, stopSignal } = planLaunch(copy.roles, node, stage);
    const words = [...image.entrypoint, ...(args ?? image.args)];
    const command = { words, env: { PATH, ...image.env, ...env }, workingDirectory: image.workingDirectory };
    return {
      image,
      data,
      files,
      command,
      stopSignal: (stopSignal ?? image.stopSignal ?? 'SIGTERM') as NodeJS.Signals,
    };
  }
}
